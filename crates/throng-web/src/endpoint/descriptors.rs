//! File descriptors: raises the process limit, and keeps one in reserve.

use std::{fs::File, io};

use futures_util::FutureExt;
use tokio::net::TcpListener;

use super::Limits;
use crate::telemetry;

/// `ENFILE` and `EMFILE`: the system or the process has no file descriptor left.
const EXHAUSTED: [i32; 2] = [23, 24];
/// The lowest hard limit of common systems. A lower one was set on purpose or by mistake.
const USUAL_LIMIT_MIN: u64 = 4_096;

/// Raises the process's limit of file descriptors to its maximum, and logs it if [`Limits`] allow more
/// connections. That is no warning on a usual system with the default limits.
pub(super) fn raise_limit(limits: &Limits) {
    let needed = |limits: &Limits| limits.sockets_max.saturating_add(limits.connections_max) as u64;
    // Systems without such a limit return an error.
    let Ok(granted) = rlimit::increase_nofile_limit(u64::MAX) else { return };
    let wanted = needed(limits);
    if granted >= wanted {
        return;
    }
    if wanted == needed(&Limits::default()) && granted >= USUAL_LIMIT_MIN {
        telemetry::descriptors_limited(granted);
    } else {
        telemetry::descriptors_few(granted, wanted);
    }
}

/// Whether an error means that no file descriptor is left.
pub(super) fn is_exhausted(error: &io::Error) -> bool {
    error.raw_os_error().is_some_and(|code| EXHAUSTED.contains(&code))
}

/// A reserved file descriptor, used to reject clients when no other is left.
///
/// Without it, new clients would wait in the kernel's queue without an answer. With it, the listener closes
/// them at once, and they can try another server or come back.
pub(super) struct Reserve(Option<File>);

impl Reserve {
    pub(super) fn new() -> Reserve {
        Reserve(take())
    }

    /// Accepts and closes one waiting connection; returns whether there was one.
    pub(super) fn reject_one(&mut self, socket: &TcpListener) -> bool {
        let Some(reserve) = self.0.take().or_else(take) else { return false };
        drop(reserve);
        let has_rejected = matches!(socket.accept().now_or_never(), Some(Ok(_)));
        self.0 = take();
        has_rejected
    }
}

fn take() -> Option<File> {
    File::open("/dev/null").ok()
}
