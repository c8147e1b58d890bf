//! Queries a server's state and message trace for its page.

use std::{
    future::poll_fn,
    pin::pin,
    task::Poll,
    time::{Duration, Instant},
};

use throng_runtime::{
    CallError, PendingReply, ProcessId,
    sys::{self, Following, Status, SysEvent},
};
use tokio::time::timeout;

use crate::looks::Looks;

/// How long a refresh of the page waits for a busy server. A later reply appears with a later refresh.
const PAGE_TIMEOUT: Duration = Duration::from_millis(200);
/// Timeout of the query itself. It is long, because a query stays in the server's queue: each page sends one
/// and keeps waiting for it.
const QUERY_TIMEOUT: Duration = Duration::from_secs(3_600);
/// Limits of a trace.
pub(crate) const TRACE_TIME: Duration = Duration::from_secs(30);
pub(crate) const TRACE_EVENTS: usize = 100;

/// The queries of one page, and their latest results.
#[derive(Default)]
pub(crate) struct Inspection {
    pub(crate) state: State,
    /// How long the current query has been waiting for the server.
    pub(crate) busy: Option<Duration>,
    pub(crate) trace: Option<Trace>,
    pub(crate) looks: Looks,
    /// The latest action on stored data or jobs.
    #[cfg(feature = "durable")]
    pub(crate) action: crate::stored::Progress,
    /// The current query, and when it was sent.
    pending: Option<(Instant, PendingReply<Status>)>,
}

/// The latest known state of a process.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) enum State {
    /// The server has not replied yet.
    #[default]
    Pending,
    /// The process is no server.
    NoServer,
    /// The server has no `inspect` of its own.
    NotShown,
    /// The output of `inspect`.
    Shown(String),
}

/// A trace of a server's messages.
pub(crate) struct Trace {
    pub(crate) events: Vec<SysEvent>,
    phase: TracePhase,
}

enum TracePhase {
    /// The server has not replied yet.
    Starting(PendingReply<Following>),
    Running(Following),
    Ended,
}

impl Inspection {
    /// Updates the state and the trace. Sends a new query only after the server has replied to the previous
    /// one.
    pub(crate) async fn refresh(&mut self, process: ProcessId) {
        let query = || (Instant::now(), sys::get_status(process).timeout(QUERY_TIMEOUT));
        let (sent, reply) = self.pending.get_or_insert_with(query);
        match timeout(PAGE_TIMEOUT, reply).await {
            Ok(reply) => (self.state, self.busy, self.pending) = (State::of(reply), None, None),
            Err(_) => self.busy = Some(sent.elapsed()),
        }
        if let Some(trace) = &mut self.trace {
            trace.refresh().await;
        }
        self.looks.refresh();
    }

    /// Starts to trace the server, and discards an earlier trace.
    pub(crate) fn start_trace(&mut self, process: ProcessId) {
        let following = sys::follow(process, TRACE_EVENTS, TRACE_TIME).timeout(TRACE_TIME);
        self.trace = Some(Trace { events: Vec::new(), phase: TracePhase::Starting(following) });
    }
}

impl State {
    fn of(reply: Result<Status, CallError>) -> State {
        match reply {
            // The default `inspect` writes the server's type.
            Ok(Status { server: Some(server), state, .. }) if state == server => State::NotShown,
            Ok(Status { server: Some(_), state, .. }) => State::Shown(state),
            Err(CallError::Panicked { reason, .. }) => {
                State::Shown(format!("`GenServer::inspect` panicked: {reason}"))
            }
            Err(CallError::Overloaded { .. } | CallError::Timeout { .. }) => State::Pending,
            // The process has ended, or is the page's own channel.
            Ok(_) | Err(_) => State::NoServer,
        }
    }
}

impl Trace {
    pub(crate) fn is_over(&self) -> bool {
        matches!(self.phase, TracePhase::Ended)
    }

    /// Takes the events that have arrived, without waiting.
    async fn refresh(&mut self) {
        if let TracePhase::Starting(reply) = &mut self.phase
            && let Poll::Ready(reply) = poll_once(reply).await
        {
            self.phase = reply.map_or(TracePhase::Ended, TracePhase::Running);
        }
        while let TracePhase::Running(following) = &mut self.phase
            && let Poll::Ready(event) = poll_once(following.next()).await
        {
            match event {
                Some(event) => self.events.push(event),
                None => self.phase = TracePhase::Ended,
            }
        }
    }
}

/// Polls a future once.
async fn poll_once<T>(future: impl Future<Output = T>) -> Poll<T> {
    let mut future = pin!(future);
    poll_fn(|cx| Poll::Ready(future.as_mut().poll(cx))).await
}

#[cfg(test)]
mod tests {
    use std::fmt;

    use throng_runtime::{Address, Ctx, GenServer, Handled, Handler, Init, Message, Node, Pid};
    use tokio::sync::oneshot;

    use super::*;

    /// Counts the messages that it has handled.
    struct Worker(usize);

    impl GenServer for Worker {
        type Args = ();

        async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
            Ok(Worker(0))
        }

        fn inspect(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "{} handled", self.0)
        }
    }

    /// A job that signals its start, and ends with a signal from the test.
    struct Job {
        started: oneshot::Sender<()>,
        finish: oneshot::Receiver<()>,
    }

    impl Message for Job {
        type Reply = ();
    }

    impl Handler<Job> for Worker {
        async fn handle(&mut self, Job { started, finish }: Job, _: &mut Ctx<Self>) -> Handled<Job> {
            let _ = started.send(());
            let _ = finish.await;
            self.0 += 1;
            Ok(())
        }
    }

    async fn worker() -> (Node, Pid<Worker>) {
        let node = Node::new("test");
        let worker = node.start(Worker::child(())).await.unwrap();
        (node, worker)
    }

    #[tokio::test]
    async fn a_busy_server_delays_no_page_and_gets_one_query() {
        let (_node, worker) = worker().await;
        let mut inspection = Inspection::default();
        let shown = |number| State::Shown(format!("{number} handled"));
        inspection.refresh(worker.into()).await;
        assert_eq!((&inspection.state, inspection.busy), (&shown(0), None));

        let ((started, is_busy), (done, finish)) = (oneshot::channel(), oneshot::channel());
        worker.cast(Job { started, finish }).unwrap();
        is_busy.await.unwrap();
        inspection.refresh(worker.into()).await;
        let first = inspection.busy;
        inspection.refresh(worker.into()).await;
        assert!(first.is_some() && inspection.busy > first, "it was asked again: {:?}", inspection.busy);
        assert_eq!(inspection.state, shown(0));

        done.send(()).unwrap();
        worker.sync().await.unwrap();
        inspection.refresh(worker.into()).await;
        assert_eq!((&inspection.state, inspection.busy), (&shown(1), None));
    }

    #[tokio::test]
    async fn a_process_that_is_no_server_has_no_state() {
        let (node, mut inspection) = (Node::new("test"), Inspection::default());
        let process = node.spawn(async |_| std::future::pending::<()>().await);
        inspection.refresh(process).await;
        assert_eq!(inspection.state, State::NoServer);
    }

    #[tokio::test]
    async fn a_trace_ends_at_its_limit() {
        let (_node, worker) = worker().await;
        let mut inspection = Inspection::default();
        inspection.start_trace(worker.into());
        // Each job causes two events.
        for _ in 0..TRACE_EVENTS {
            worker.cast(Job { started: oneshot::channel().0, finish: oneshot::channel().1 }).unwrap();
        }
        worker.sync().await.unwrap();
        inspection.refresh(worker.into()).await;
        let trace = inspection.trace.unwrap();
        assert!(trace.is_over() && trace.events[0].message.ends_with("Job"));
        assert_eq!(trace.events.len(), TRACE_EVENTS);
    }
}
