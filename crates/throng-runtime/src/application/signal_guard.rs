//! Signal handling after `run` has returned.
//!
//! The second SIGTERM or SIGINT then ends the program, in case it hangs.
//!
//! ```text
//!   run returns ─► first signal ─► one second of grace ─► each further signal ends the program
//!                  (may have come before, if it stopped the program)
//! ```
//!
//! Handled by a separate thread, as the runtime of the program may have ended or hang.

use std::{
    io::{self, Read},
    os::unix::net::UnixStream,
    process,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::Instant,
};

use signal_hook::{
    SigId,
    consts::{SIGINT, SIGTERM},
    flag,
    low_level::{self, emulate_default_handler, pipe, unregister},
};

use super::stop_listener::SAME_REQUEST;
use crate::sync::Mutex;

/// While a guard exists, SIGTERM and SIGINT are handled by the running program. After the last one is
/// dropped, they end the process.
pub(super) struct SignalGuard {
    /// Time of the first signal.
    pub(super) first_signal: Option<Instant>,
}

static STATE: Mutex<SignalState> =
    Mutex::new(SignalState { count: 0, acquired: 0, ends_program: None, notifications: Vec::new() });

struct SignalState {
    count: usize,
    /// Number of guards acquired so far.
    acquired: u64,
    /// Whether the next signal ends the program.
    ends_program: Option<Arc<AtomicBool>>,
    /// Registrations that notify [`LateSignals`].
    notifications: Vec<SigId>,
}

impl SignalGuard {
    pub(super) fn acquire() -> io::Result<Self> {
        let mut state = STATE.lock();
        for signal in state.notifications.drain(..) {
            unregister(signal);
        }
        match &state.ends_program {
            Some(flag) => flag.store(false, Ordering::SeqCst),
            None => {
                let ends_program = Arc::new(AtomicBool::new(false));
                for signal in [SIGTERM, SIGINT] {
                    if is_first_process() {
                        flag::register_conditional_shutdown(signal, exit_code(signal), ends_program.clone())?;
                    } else {
                        flag::register_conditional_default(signal, ends_program.clone())?;
                    }
                }
                state.ends_program = Some(ends_program);
            }
        }
        state.count += 1;
        state.acquired += 1;
        Ok(SignalGuard { first_signal: None })
    }
}

impl Drop for SignalGuard {
    fn drop(&mut self) {
        let mut state = STATE.lock();
        state.count -= 1;
        if state.count == 0 && LateSignals::start(&mut state, self.first_signal).is_err() {
            state.end_program_with_the_next();
        }
    }
}

impl SignalState {
    fn end_program_with_the_next(&self) {
        if let Some(ends_program) = &self.ends_program {
            ends_program.store(true, Ordering::SeqCst);
        }
    }
}

/// Waits for the first signal after the program has stopped, and for those that belong to it.
struct LateSignals {
    /// Receives a byte for each signal.
    signals: UnixStream,
    /// Signals that arrived since the first one.
    came: [(i32, Arc<AtomicBool>); 2],
    /// Number of the last guard. If another was acquired since, this wait is obsolete.
    guard: u64,
}

impl LateSignals {
    fn start(state: &mut SignalState, first_signal: Option<Instant>) -> io::Result<()> {
        let (signals, tell) = UnixStream::pair()?;
        let came = [SIGTERM, SIGINT].map(|signal| (signal, Arc::new(AtomicBool::new(false))));
        for (signal, came) in &came {
            state.notifications.push(flag::register(*signal, came.clone())?);
            state.notifications.push(pipe::register(*signal, tell.try_clone()?)?);
        }
        let late_signals = Self { signals, came, guard: state.acquired };
        // An error means that another guard was acquired, or that the program is about to end.
        let run = move || drop(late_signals.run(first_signal));
        thread::Builder::new().name("throng-signals".to_owned()).spawn(run).map(drop)
    }

    fn run(mut self, first_signal: Option<Instant>) -> io::Result<()> {
        let first_signal = match first_signal {
            Some(at) => at,
            None => {
                self.signals.read_exact(&mut [0])?;
                self.came.iter().for_each(|(_, came)| came.store(false, Ordering::SeqCst));
                Instant::now()
            }
        };
        while let Some(left) = SAME_REQUEST.checked_sub(first_signal.elapsed()).filter(|left| !left.is_zero())
        {
            self.signals.set_read_timeout(Some(left))?;
            match self.signals.read_exact(&mut [0]) {
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Err(error),
                Ok(()) | Err(_) => {}
            }
        }
        let state = STATE.lock();
        if state.count == 0 && state.acquired == self.guard {
            state.end_program_with_the_next();
            // A signal that arrived before the flag was set has had no effect yet.
            if let Some((signal, _)) = self.came.iter().find(|(_, came)| came.load(Ordering::SeqCst)) {
                end_program(*signal)?;
            }
        }
        Ok(())
    }
}

fn end_program(signal: i32) -> io::Result<()> {
    if is_first_process() {
        low_level::exit(exit_code(signal));
    }
    emulate_default_handler(signal)
}

/// Whether this is the first process of a container, which signals do not end by default.
pub(super) fn is_first_process() -> bool {
    process::id() == 1
}

/// Exit code that shells report for a program that was ended by a signal.
fn exit_code(signal: i32) -> i32 {
    128 + signal
}
