//! Keeps a SIGTERM or SIGINT that process 1 gets before it runs its applications.
//!
//! The kernel drops the signals for which the first process of a container has no handler. The signal does
//! not end the program at once, because the program may have a handler of its own.

use std::sync::{
    Arc, LazyLock, Once,
    atomic::{AtomicBool, Ordering::SeqCst},
};

use signal_hook::{
    consts::{SIGINT, SIGTERM},
    flag,
};

use super::signal_guard::is_first_process;

static HAS_ARRIVED: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);

/// Begins to record the signals, once per program.
pub(crate) fn record() {
    static RECORDING: Once = Once::new();
    if is_first_process() {
        RECORDING.call_once(|| {
            for signal in [SIGTERM, SIGINT] {
                // `run` reports it if handlers cannot be installed.
                let _ = flag::register(signal, HAS_ARRIVED.clone());
            }
        });
    }
}

/// Whether a signal has arrived before the first call. Later signals have other handlers.
pub(super) fn take() -> bool {
    static WAS_TAKEN: AtomicBool = AtomicBool::new(false);
    !WAS_TAKEN.swap(true, SeqCst) && HAS_ARRIVED.load(SeqCst)
}
