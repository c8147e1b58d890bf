//! Unwinds the copy of a stack, by the tables that panics use. So a program needs no frame pointers.

use std::{fs::File, ops::Range};

use framehop::{
    ExplicitModuleSectionInfo, Module,
    x86_64::{CacheX86_64, UnwindRegsX86_64, UnwinderX86_64},
};

use super::read_memory;
use crate::observe::stacks::{
    FRAMES_MAX,
    raw::{
        return_addresses,
        signal::{LoadedObject, loaded_objects},
    },
};

/// The encoding of a pointer as four signed bytes that count from their own address.
const RELATIVE_I32: u8 = 0x1b;
/// A frame pointer is searched for in this number of words.
const SEARCHED_WORDS: usize = 2_048;

pub(super) struct Unwinder {
    tables: UnwinderX86_64<Vec<u8>>,
    cache: CacheX86_64,
    code: Vec<Range<u64>>,
    /// The outermost return address of each thread but the first.
    thread_start: Option<usize>,
}

/// The copy of a stack, from its stack pointer on.
pub(super) struct Stack {
    pub(super) start: u64,
    pub(super) words: Vec<u64>,
}

struct Unwound {
    addresses: Vec<usize>,
    /// Whether it has reached the start of the thread.
    is_complete: bool,
}

impl Unwinder {
    /// Copies the tables of the program and its libraries.
    pub(super) fn new(memory: &File) -> Unwinder {
        let thread_start = return_addresses().into_iter().rfind(|address| *address != 0);
        let mut unwinder = Unwinder {
            tables: UnwinderX86_64::new(),
            cache: CacheX86_64::new(),
            code: Vec::new(),
            thread_start,
        };
        for object in loaded_objects() {
            if let Some(module) = read_module(memory, &object) {
                unwinder.tables.add_module(module);
            }
            unwinder.code.extend(object.code);
        }
        unwinder
    }

    /// The return addresses of a stack, innermost first.
    ///
    /// The kernel does not tell the frame pointer of a sleeping thread, and the standard library's frames
    /// need it. Then each place that looks like a frame's record is tried.
    pub(super) fn unwind(
        &mut self,
        stack: &Stack,
        instruction: u64,
        frame_pointer: Option<u64>,
    ) -> Vec<usize> {
        let mut best = self.unwind_from(stack, instruction, frame_pointer.unwrap_or(0));
        if frame_pointer.is_some() {
            return best.addresses;
        }
        for (index, return_address) in stack.words.iter().skip(1).take(SEARCHED_WORDS).enumerate() {
            if best.is_complete {
                break;
            }
            if self.code.iter().any(|code| code.contains(return_address)) {
                let tried = self.unwind_from(stack, instruction, stack.start + 8 * index as u64);
                if tried.is_complete || tried.addresses.len() > best.addresses.len() {
                    best = tried;
                }
            }
        }
        best.addresses
    }

    fn unwind_from(&mut self, stack: &Stack, instruction: u64, frame_pointer: u64) -> Unwound {
        let registers = UnwindRegsX86_64::new(instruction, stack.start, frame_pointer);
        let mut read = |address| stack.word_at(address).ok_or(());
        let mut frames = self.tables.iter_frames(instruction, registers, &mut self.cache, &mut read);
        let mut addresses = Vec::new();
        while addresses.len() < FRAMES_MAX {
            match frames.next() {
                Ok(Some(frame))
                    if self.code.iter().any(|code| code.contains(&frame.address_for_lookup())) =>
                {
                    // As a return address does, it points behind the instruction that is meant.
                    addresses.push(frame.address_for_lookup() as usize + 1);
                }
                Ok(_) | Err(_) => break,
            }
        }
        // Any zero on the stack ends the frames, so only the last address shows that they are right.
        Unwound { is_complete: addresses.last() == self.thread_start.as_ref(), addresses }
    }
}

impl Stack {
    fn word_at(&self, address: u64) -> Option<u64> {
        let index = address.checked_sub(self.start)? / 8;
        self.words.get(usize::try_from(index).ok()?).copied()
    }
}

fn read_module(memory: &File, object: &LoadedObject) -> Option<Module<Vec<u8>>> {
    let read = |range: &Range<u64>| read_memory(memory, range.start, (range.end - range.start) as usize).ok();
    let header_range = object.eh_frame_hdr.clone()?;
    let header = read(&header_range)?;
    // The header begins with its version, three encodings, and the address of the frames' table.
    let [1, RELATIVE_I32, _, _, offset @ ..] = *header.first_chunk::<8>()? else { return None };
    let frames_start = (header_range.start + 4).checked_add_signed(i32::from_le_bytes(offset).into())?;
    let frames_range =
        frames_start..object.segments.iter().find(|segment| segment.contains(&frames_start))?.end;

    let addresses = object.segments.first()?.start..object.segments.last()?.end;
    let sections = ExplicitModuleSectionInfo {
        base_svma: addresses.start,
        eh_frame: Some(read(&frames_range)?),
        eh_frame_svma: Some(frames_range),
        eh_frame_hdr: Some(header),
        eh_frame_hdr_svma: Some(header_range),
        ..ExplicitModuleSectionInfo::default()
    };
    Some(Module::new(String::new(), addresses.clone(), addresses.start, sections))
}
