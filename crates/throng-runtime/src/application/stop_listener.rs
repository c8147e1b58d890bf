//! Requests of the operator: stop the program, or write a state dump.

use std::{
    future::poll_fn,
    io,
    pin::pin,
    task::Poll,
    time::{Duration, Instant},
};

use tokio::sync::watch;

use super::{
    service_manager::{self, ServiceState},
    signals::Signals,
};
use crate::{node::Node, observe::introspect, scheduler};

/// Request of the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OperatorRequest {
    /// [`Node::shut_down`].
    ShutDown,
    /// SIGTERM or SIGINT.
    Stop,
    /// SIGUSR1.
    #[cfg_attr(not(unix), expect(dead_code, reason = "there is no such signal elsewhere"))]
    Dump,
}

/// Receives the operator's requests, by signals and by [`Node::shut_down`].
pub(crate) struct StopListener {
    signals: Signals,
    /// Notified by [`Node::shut_down`].
    shutdown: watch::Receiver<bool>,
    /// Number of stop signals. Signals that belong to the previous one are not counted.
    signals_counted: u32,
    /// Time of the last counted signal.
    last_signal: Option<Instant>,
}

/// Signals within this time count as one, as tools that forward signals often send them twice.
pub(super) const SAME_REQUEST: Duration = Duration::from_secs(1);

impl StopListener {
    /// Starts handling the signals.
    pub(crate) fn listen(node: &Node) -> io::Result<Self> {
        let signals = Signals::listen()?;
        set_stopping(node, false);
        Ok(Self { signals, shutdown: node.shutdown().subscribe(), signals_counted: 0, last_signal: None })
    }

    /// Awaits `work`, or returns `None` at a request to stop. Writes dumps when requested.
    pub(crate) async fn until_stop_requested<F: Future>(
        &mut self,
        node: &Node,
        work: F,
    ) -> Option<F::Output> {
        self.until_signal(0, node, work).await
    }

    /// Awaits an orderly stop, or returns `None` at the second signal. The first one was the reason for the
    /// stop, or only asks for what is in progress.
    pub(crate) async fn until_interrupted<F: Future>(&mut self, node: &Node, stop: F) -> Option<F::Output> {
        self.until_signal(2, node, stop).await
    }

    async fn until_signal<F: Future>(&mut self, signals: u32, node: &Node, work: F) -> Option<F::Output> {
        let mut work = pin!(work);
        loop {
            let either = {
                let mut request = pin!(self.next());
                poll_fn(|cx| match work.as_mut().poll(cx) {
                    Poll::Ready(output) => Poll::Ready(Ok(output)),
                    Poll::Pending => request.as_mut().poll(cx).map(Err),
                })
                .await
            };
            match either {
                Ok(output) => return Some(output),
                Err(OperatorRequest::Dump) => introspect::write_dump(node),
                Err(request) => {
                    if request == OperatorRequest::Stop {
                        self.count_signal(scheduler::now());
                    }
                    if self.signals_counted >= signals {
                        return None;
                    }
                }
            }
        }
    }

    fn count_signal(&mut self, now: Instant) {
        if self.last_signal.is_none_or(|last| now.saturating_duration_since(last) >= SAME_REQUEST) {
            self.signals_counted += 1;
            self.last_signal = Some(now);
        }
    }

    /// Marks the node as stopping, so that further calls of [`Node::shut_down`] have no effect, and tells the
    /// service manager.
    pub(crate) fn begin_to_stop(&self, node: &Node) {
        set_stopping(node, true);
        service_manager::notify(ServiceState::Stopping);
    }

    async fn next(&mut self) -> OperatorRequest {
        let (mut shutdown, mut signal) = (pin!(self.shutdown.changed()), pin!(self.signals.next()));
        poll_fn(|cx| match shutdown.as_mut().poll(cx) {
            Poll::Ready(_) => Poll::Ready(OperatorRequest::ShutDown),
            Poll::Pending => signal.as_mut().poll(cx),
        })
        .await
    }
}

/// Sets the flag without notifying the receivers.
fn set_stopping(node: &Node, is_stopping: bool) {
    node.shutdown().send_if_modified(|stopping| {
        *stopping = is_stopping;
        false
    });
}
