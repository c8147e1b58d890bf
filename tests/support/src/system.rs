//! Ports and signals of the operating system.

use std::{
    net::TcpListener,
    process::{self, Command},
    sync::atomic::{AtomicU32, Ordering},
};

/// A free port of loopback, and another one at each call.
///
/// It is below the ports that the system assigns, so it stays free while its server is down.
pub fn free_port() -> u16 {
    static TRIED: AtomicU32 = AtomicU32::new(0);
    let candidate = |_| {
        let number = process::id().wrapping_mul(64).wrapping_add(TRIED.fetch_add(1, Ordering::Relaxed));
        20_000 + (number % 12_000) as u16
    };
    let mut candidates = (0..12_000).map(candidate);
    candidates.find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok()).expect("no port is free")
}

/// Sends a signal, such as `TERM`, to a process that the test started.
#[track_caller]
pub fn signal(name: &str, process: u32) {
    assert!(try_signal(name, process), "SIG{name} could not be sent to process {process}");
}

/// Returns whether the signal was sent. The shell's `kill` is there even without the program of that name.
pub(crate) fn try_signal(name: &str, process: u32) -> bool {
    let kill = Command::new("sh").args(["-c", &format!("kill -s {name} {process}")]).output();
    kill.is_ok_and(|kill| kill.status.success())
}
