//! Operating system signals that stop a program or request a dump.

use std::io;
#[cfg(unix)]
use std::{future::poll_fn, mem, task::Poll, time::Instant};

use tokio::signal;

use super::stop_listener::OperatorRequest;
#[cfg(unix)]
use super::{early_signal, signal_guard::SignalGuard};

#[cfg(unix)]
pub(super) struct Signals {
    guard: SignalGuard,
    terminate: signal::unix::Signal,
    interrupt: signal::unix::Signal,
    dump: signal::unix::Signal,
    has_early_signal: bool,
}

#[cfg(unix)]
impl Signals {
    pub(super) fn listen() -> io::Result<Self> {
        use signal::unix::{SignalKind, signal};
        Ok(Self {
            guard: SignalGuard::acquire()?,
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
            dump: signal(SignalKind::user_defined1())?,
            has_early_signal: early_signal::take(),
        })
    }

    pub(super) async fn next(&mut self) -> OperatorRequest {
        poll_fn(|cx| {
            let terminated = self.terminate.poll_recv(cx).is_ready();
            let interrupted = self.interrupt.poll_recv(cx).is_ready();
            if mem::take(&mut self.has_early_signal) || terminated || interrupted {
                self.guard.first_signal.get_or_insert_with(Instant::now);
                return Poll::Ready(OperatorRequest::Stop);
            }
            self.dump.poll_recv(cx).map(|_| OperatorRequest::Dump)
        })
        .await
    }
}

#[cfg(not(unix))]
pub(super) struct Signals;

#[cfg(not(unix))]
impl Signals {
    pub(super) fn listen() -> io::Result<Self> {
        Ok(Self)
    }

    pub(super) async fn next(&mut self) -> OperatorRequest {
        if signal::ctrl_c().await.is_err() {
            std::future::pending::<()>().await;
        }
        OperatorRequest::Stop
    }
}
