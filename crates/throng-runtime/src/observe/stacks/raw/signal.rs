//! A signal handler that copies the stack of its thread, and the timers that send its signal.
//!
//! The handler does not unwind: an unwinder takes locks that the interrupted code may hold.
//!
//! A timer counts the CPU time of one thread. Since Linux 5.10 it signals that thread on its way back from
//! the kernel, so no system call fails with `EINTR`. SIGURG is ignored by default, so a late one is harmless.
//!
//! # Why this is sound
//!
//! The handler takes no lock and allocates nothing. It uses atomics, `pread`, and thread-locals that need no
//! initialisation or have had it, and it restores `errno`. The kernel passes it valid addresses of the
//! signal's information and context. The kernel also copies the stack, from `/proc/self/mem`, so a wrong
//! address is an error and no fault. It writes into the atomics of a [`Buffer`] that the handler has taken by
//! an exchange, and that nobody else touches until the handler has released it.
//!
//! A timer is deleted once, by its owner. The callback of `dl_iterate_phdr` gets the address of a live `Vec`,
//! and reads the headers only during its call, while the loader keeps their object.

use std::{
    ffi::{c_int, c_void},
    fs::File,
    io, mem,
    ops::Range,
    os::fd::AsRawFd,
    ptr, slice,
    sync::{
        OnceLock,
        atomic::{AtomicU8, AtomicU64, Ordering},
    },
    thread,
    time::Duration,
};

use crossbeam_utils::atomic::AtomicCell;
use parking_lot::Mutex;

use crate::{
    observe::stacks::SampleError,
    pid::ProcessId,
    process_table::{self, Origin},
    scheduler::{
        activity::{self, MessageName},
        current,
    },
};

/// The innermost 128 KiB of a stack are copied.
pub(crate) const STACK_WORDS: usize = 16 << 10;
/// The threads of all cores may be signalled at the same tick. Beyond this number, samples are dropped.
const BUFFERS_MAX: usize = 64;

const FREE: u8 = 0;
const WRITING: u8 = 1;
const FULL: u8 = 2;

static SHARED: OnceLock<Shared> = OnceLock::new();

/// What the handler and the readers share.
pub(crate) struct Shared {
    /// The memory of this program.
    pub(crate) memory: File,
    buffers: Vec<Buffer>,
    reader: Mutex<()>,
}

struct Buffer {
    state: AtomicU8,
    tag: AtomicU64,
    /// The instruction pointer, the stack pointer and the frame pointer.
    registers: [AtomicU64; 3],
    process: AtomicU64,
    origin: AtomicU64,
    message: AtomicCell<Option<MessageName>>,
    length: AtomicU64,
    words: Box<[AtomicU64]>,
}

/// What the handler has copied.
pub(crate) struct StackCopy {
    pub(crate) instruction_pointer: u64,
    pub(crate) stack_pointer: u64,
    pub(crate) frame_pointer: u64,
    /// The stack from `stack_pointer` on.
    pub(crate) words: Vec<u64>,
    pub(crate) process: Option<ProcessId>,
    pub(crate) origin: Option<Origin>,
    pub(crate) message: Option<MessageName>,
}

/// Signals a thread whenever it has computed for an interval, until it is dropped.
pub(crate) struct CpuTimer(libc::timer_t);

/// The program, or one of its shared libraries.
pub(crate) struct LoadedObject {
    pub(crate) segments: Vec<Range<u64>>,
    pub(crate) code: Vec<Range<u64>>,
    pub(crate) eh_frame_hdr: Option<Range<u64>>,
}

/// Installs the handler, unless that is done.
pub(crate) fn install() -> Result<&'static Shared, SampleError> {
    let memory = File::open("/proc/self/mem")?;
    let shared = SHARED.get_or_init(|| Shared::new(memory));
    let handler: extern "C" fn(c_int, *mut libc::siginfo_t, *mut c_void) = handle;
    // SAFETY: zeros are a valid `sigaction`, with an empty mask.
    let mut action: libc::sigaction = unsafe { mem::zeroed() };
    // SAFETY: this only reads the current action into a valid place.
    check(unsafe { libc::sigaction(libc::SIGURG, ptr::null(), &mut action) })?;
    if ![libc::SIG_DFL, libc::SIG_IGN, handler as usize].contains(&action.sa_sigaction) {
        return Err(SampleError::SignalTaken);
    }
    action.sa_sigaction = handler as usize;
    action.sa_flags = libc::SA_SIGINFO | libc::SA_RESTART;
    // SAFETY: the handler has the signature of `SA_SIGINFO`, and is safe in any interrupted code.
    check(unsafe { libc::sigaction(libc::SIGURG, &action, ptr::null_mut()) })?;
    Ok(shared)
}

extern "C" fn handle(_: c_int, info: *mut libc::siginfo_t, context: *mut c_void) {
    // SAFETY: the kernel passes these two to a handler with `SA_SIGINFO`.
    let (info, context) = unsafe { (&*info, &*context.cast::<libc::ucontext_t>()) };
    if info.si_code != libc::SI_TIMER {
        return;
    }
    let Some(shared) = SHARED.get() else { return };
    let Some(buffer) = shared.buffers.iter().find(|buffer| buffer.begin_write()) else { return };
    let registers = [libc::REG_RIP, libc::REG_RSP, libc::REG_RBP];
    let registers = registers.map(|register| context.uc_mcontext.gregs[register as usize]);
    // SAFETY: the signal of a timer has a value. `errno` is this thread's. The buffer has room for these
    // bytes, may be written through a shared reference, and is this handler's alone.
    let (tag, bytes) = unsafe {
        let errno = *libc::__errno_location();
        let words = buffer.words.as_ptr().cast_mut().cast();
        let bytes = libc::pread(shared.memory.as_raw_fd(), words, size_of_val(&*buffer.words), registers[1]);
        *libc::__errno_location() = errno;
        (info.si_value().sival_ptr.addr(), bytes)
    };
    for (register, value) in buffer.registers.iter().zip(registers) {
        register.store(value.cast_unsigned(), Ordering::Relaxed);
    }
    let process = current::id();
    buffer.process.store(process.map_or(0, ProcessId::to_bits), Ordering::Relaxed);
    buffer.origin.store(process.and_then(process_table::origin).map_or(0, Origin::pack), Ordering::Relaxed);
    buffer.message.store(process.and(activity::current_message()));
    buffer.tag.store(tag as u64, Ordering::Relaxed);
    buffer.length.store(u64::try_from(bytes).unwrap_or(0) / 8, Ordering::Relaxed);
    buffer.state.store(FULL, Ordering::Release);
}

impl Shared {
    fn new(memory: File) -> Shared {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let buffers = (0..(2 * cores).clamp(8, BUFFERS_MAX)).map(|_| Buffer::new()).collect();
        Shared { memory, buffers, reader: Mutex::new(()) }
    }

    /// Takes the copies that timers with this tag have caused, and drops those of tags that are not in use.
    pub(crate) fn take_copies(&self, tag: u64, is_in_use: impl Fn(u64) -> bool) -> Vec<StackCopy> {
        let _only_reader = self.reader.lock();
        let mut copies = Vec::new();
        for buffer in self.buffers.iter().filter(|buffer| buffer.state.load(Ordering::Acquire) == FULL) {
            let its_tag = buffer.tag.load(Ordering::Relaxed);
            if its_tag == tag {
                copies.push(buffer.read());
            } else if is_in_use(its_tag) {
                continue;
            }
            buffer.state.store(FREE, Ordering::Release);
        }
        copies
    }
}

impl Buffer {
    fn new() -> Buffer {
        Buffer {
            state: AtomicU8::new(FREE),
            tag: AtomicU64::new(0),
            registers: Default::default(),
            process: AtomicU64::new(0),
            origin: AtomicU64::new(0),
            message: AtomicCell::new(None),
            length: AtomicU64::new(0),
            words: (0..STACK_WORDS).map(|_| AtomicU64::new(0)).collect(),
        }
    }

    fn begin_write(&self) -> bool {
        const { assert!(AtomicCell::<Option<MessageName>>::is_lock_free()) };
        self.state.compare_exchange(FREE, WRITING, Ordering::Acquire, Ordering::Relaxed).is_ok()
    }

    fn read(&self) -> StackCopy {
        let load = |word: &AtomicU64| word.load(Ordering::Relaxed);
        let [instruction_pointer, stack_pointer, frame_pointer] = self.registers.each_ref().map(load);
        StackCopy {
            instruction_pointer,
            stack_pointer,
            frame_pointer,
            words: self.words[..load(&self.length) as usize].iter().map(load).collect(),
            process: ProcessId::from_bits(load(&self.process)),
            origin: Origin::unpack(load(&self.origin)),
            message: self.message.load(),
        }
    }
}

impl CpuTimer {
    /// Starts a timer for the thread with this id of the system.
    pub(crate) fn start(thread: i32, interval: Duration, tag: u64) -> io::Result<CpuTimer> {
        // The id that `pthread_getcpuclockid` computes: the clock of one thread, as the scheduler counts.
        let clock = (!thread << 3) | 0b110;
        // SAFETY: zeros are a valid `sigevent`.
        let mut event: libc::sigevent = unsafe { mem::zeroed() };
        event.sigev_notify = libc::SIGEV_THREAD_ID;
        event.sigev_notify_thread_id = thread;
        event.sigev_signo = libc::SIGURG;
        event.sigev_value.sival_ptr = ptr::without_provenance_mut(tag as usize);
        let mut id = ptr::null_mut();
        // SAFETY: both addresses are valid. The kernel refuses a thread that is not this program's.
        check(unsafe { libc::timer_create(clock, &mut event, &mut id) })?;
        let timer = CpuTimer(id);

        assert!(interval.as_secs() == 0 && !interval.is_zero(), "an interval is a part of a second");
        let interval = libc::timespec { tv_sec: 0, tv_nsec: interval.subsec_nanos().into() };
        let times = libc::itimerspec { it_interval: interval, it_value: interval };
        // SAFETY: the timer exists, and the old times are not asked for.
        check(unsafe { libc::timer_settime(timer.0, 0, &times, ptr::null_mut()) })?;
        Ok(timer)
    }
}

impl Drop for CpuTimer {
    fn drop(&mut self) {
        // SAFETY: the timer exists until this call.
        unsafe { libc::timer_delete(self.0) };
    }
}

pub(crate) fn loaded_objects() -> Vec<LoadedObject> {
    extern "C" fn add(info: *mut libc::dl_phdr_info, _: usize, objects: *mut c_void) -> c_int {
        // SAFETY: the loader passes an object's information, and the address that it was given.
        let (info, objects) = unsafe { (&*info, &mut *objects.cast::<Vec<LoadedObject>>()) };
        if info.dlpi_phdr.is_null() {
            return 0;
        }
        // SAFETY: the object has this number of headers there.
        let headers = unsafe { slice::from_raw_parts(info.dlpi_phdr, info.dlpi_phnum.into()) };
        let range = |header: &libc::Elf64_Phdr| {
            let start = info.dlpi_addr.wrapping_add(header.p_vaddr);
            start..start.saturating_add(header.p_memsz)
        };
        let loaded = headers.iter().filter(|header| header.p_type == libc::PT_LOAD);
        objects.push(LoadedObject {
            segments: loaded.clone().map(range).collect(),
            code: loaded.filter(|header| header.p_flags & libc::PF_X != 0).map(range).collect(),
            eh_frame_hdr: headers.iter().find(|header| header.p_type == libc::PT_GNU_EH_FRAME).map(range),
        });
        0
    }
    let mut objects: Vec<LoadedObject> = Vec::new();
    // SAFETY: the callback takes the address of such a `Vec`, and uses it only during this call.
    unsafe { libc::dl_iterate_phdr(Some(add), ptr::from_mut(&mut objects).cast()) };
    objects
}

fn check(result: c_int) -> io::Result<()> {
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}
