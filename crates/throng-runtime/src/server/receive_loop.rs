//! Runs a server: `init`, the receive loop, `terminate`.

use std::{
    future::poll_fn,
    panic::{AssertUnwindSafe, catch_unwind},
    pin::{Pin, pin},
    task::{Context, Poll, ready},
};

use super::{
    GenServer, InitError,
    burst::{BurstEnd, burst},
    context_pool::ServerState,
};
use crate::{
    address::call::ReplyCell,
    error::StartError,
    exit::Exit,
    mailbox::{
        RunningHandler,
        inbox::{Inbox, InboxEvent},
    },
    node::Node,
    observe::{
        panics::contain,
        report,
        sys::{self, SysEventKind},
    },
    pid::ProcessId,
    process::{
        Ctx, attachments,
        guarded::{Guarded, Interrupted, poll_guarded},
        lifecycle::{self, AbandonOnDrop},
    },
    process_table,
    scheduler::{Next, activity},
};

/// Settled with the outcome of `init`, for the caller that starts the server.
pub(super) type InitReply = ReplyCell<Result<(), StartError>>;

/// Runs `init`; then the process continues as [`serve`].
pub(super) async fn start<S: GenServer>(
    id: ProcessId,
    node: Node,
    args: S::Args,
    started: AbandonOnDrop<InitReply>,
) -> Next {
    let (mut ctx, mut inbox) = ServerState::<S>::acquire(id, node);
    let outcome = {
        let mut init = pin!(Some(async { S::init(args, &mut ctx).await }));
        poll_fn(|cx| poll_guarded(init.as_mut(), &mut *inbox, cx)).await
    };
    let server = match outcome {
        Ok(Ok(server)) => server,
        Ok(Err(error)) => return fail(started, *inbox, &ctx, error.into()),
        Err(interrupted) => return fail(started, *inbox, &ctx, interrupted.into()),
    };
    inbox.start_serving();
    report_started(started, Ok(()));
    Next::Continue(Box::pin(serve(server, ServerState::Active { ctx, inbox })))
}

/// The receive loop. Each server holds this future for its whole life, so it is kept small: captured values
/// are used in place, and what the server does not need while it waits is in the [context pool](ServerState).
#[expect(clippy::manual_async_fn, reason = "an async fn would store captured values twice")]
pub(super) fn serve<S: GenServer>(
    mut server: S,
    mut state: ServerState<S>,
) -> impl Future<Output = Next> + Send {
    async move {
        let ending = 'receive: loop {
            let (ctx, inbox) = state.active();
            if let Some(reason) = ctx.take_stop() {
                break Ending::Terminate { reason, during: inbox.during };
            }
            let handling = 'start: {
                if let Some(event) = poll_fn(|cx| poll_event(&mut state, cx)).await {
                    let (ctx, inbox) = state.active();
                    match start_handler(event, &mut server, ctx, inbox) {
                        Ok(handler) => break 'start Guarded::new(handler, inbox),
                        Err(Some(ending)) => break 'receive *ending,
                        Err(None) => continue 'receive,
                    }
                }
                match burst(&mut server, &mut state).await {
                    BurstEnd::Done => continue 'receive,
                    BurstEnd::Waiting(handler, inbox) => Guarded::new(handler, inbox),
                    BurstEnd::Panicked(reason, during) => {
                        break 'receive Ending::Terminate { reason: *reason, during };
                    }
                }
            };
            let handled = handling.await;
            let (ctx, inbox) = state.active();
            if let Err(interrupted) = handled {
                break match *interrupted {
                    Interrupted::Panicked(reason) => Ending::Terminate { reason, during: inbox.during },
                    Interrupted::Ended(reason) => Ending::Immediate(reason),
                };
            }
            if inbox.is_observed() {
                note_handled(ctx, inbox);
            }
        };
        let (ctx, inbox) = state.active();
        #[expect(
            clippy::blocks_in_conditions,
            reason = "moved as a whole, it takes no space during the wait"
        )]
        let last = match { ending } {
            Ending::Terminate { reason, during } => {
                // Messages that it has taken no longer count as queued.
                inbox.flush_taken_count();
                terminate(reason, during, &mut server, ctx)
            }
            Ending::Immediate(reason) => return end(server, state, &reason),
        };
        let last = Guarded::new(last, inbox).await;
        let reason = exit_reason(&mut state, last);
        end(server, state, &reason)
    }
}

/// The size of a server's future.
pub(super) const fn server_bytes<A, B, F>(_: fn(A, B) -> F) -> usize {
    size_of::<F>()
}

/// Waits for the next event, without a context in the meantime. `None` stands for messages that a [`burst`]
/// can handle.
#[inline(always)]
fn poll_event<S: GenServer>(state: &mut ServerState<S>, cx: &mut Context<'_>) -> Poll<Option<InboxEvent>> {
    let (ctx, inbox) = state.active();
    let next = match ctx.allows_fast_path() && inbox.allows_fast_path() {
        true => inbox.poll_fast_path(cx),
        false => poll_next(ctx, inbox, cx).map(Some),
    };
    if next.is_pending() {
        state.release();
    }
    next
}

/// Why a server did not start.
pub(super) enum Failed {
    /// `init` chose not to start.
    Ignored,
    Crashed(Exit),
    /// A process that it depends on did not start.
    Child(StartError),
    /// A fatal signal came during `init`.
    Ended(Exit),
}

impl From<InitError> for Failed {
    fn from(error: InitError) -> Self {
        match error {
            InitError::Ignore => Self::Ignored,
            InitError::Stop(reason) => Self::Crashed(reason),
            InitError::Start(error) => Self::Child(error),
        }
    }
}

impl From<Box<Interrupted>> for Failed {
    fn from(interrupted: Box<Interrupted>) -> Self {
        match *interrupted {
            Interrupted::Panicked(reason) => Self::Crashed(reason),
            Interrupted::Ended(reason) => Self::Ended(reason),
        }
    }
}

pub(super) fn fail<S>(started: AbandonOnDrop<InitReply>, inbox: Inbox, ctx: &Ctx<S>, failed: Failed) -> Next {
    end_after_failed_start(started, inbox, ctx.id(), ctx.parent(), failed)
}

/// It is apart from [`fail`], which is compiled again for each type of server.
fn end_after_failed_start(
    started: AbandonOnDrop<InitReply>,
    inbox: Inbox,
    id: ProcessId,
    parent: Option<ProcessId>,
    failed: Failed,
) -> Next {
    let (error, reason) = match failed {
        Failed::Ignored => (StartError::Ignored, Exit::Normal),
        Failed::Ended(reason) => (StartError::Exited(reason.clone()), reason),
        Failed::Crashed(reason) => {
            report::crash(id, Some(|| "init"), &reason);
            (StartError::Exited(reason.clone()), reason)
        }
        // Without a caller, the error would be lost.
        Failed::Child(error) if started.0.is_none() => {
            let reason = Exit::other(error.to_string());
            report::crash(id, Some(|| "init"), &reason);
            (error, reason)
        }
        // The crash was reported for the process that did not start.
        Failed::Child(error) => (error, Exit::Shutdown),
    };
    // The caller learns of the failure from the start's result, not from an exit signal as well (G3), and
    // only when the process has ended.
    if let Some(parent) = parent {
        attachments::unlink(id, parent);
    }
    process_table::slot(id).begin_exit();
    lifecycle::end(id, &reason, inbox.into_remaining(), Vec::new());
    report_started(started, Err(error));
    Next::Exited
}

pub(super) fn end<S: GenServer>(server: S, mut state: ServerState<S>, reason: &Exit) -> Next {
    let (ctx, inbox) = state.active();
    process_table::slot(ctx.id()).begin_exit();
    contain("a server's destructor", || drop(server));
    if let Some(answer) = ctx.take_final_reply() {
        contain("the destructor of a reply", answer);
    }
    inbox.flush_taken_count();
    lifecycle::end(ctx.id(), reason, inbox.take_remaining(), ctx.take_unanswered().into_iter().collect());
    state.recycle();
    Next::Exited
}

/// Reports the outcome of `init` to the caller. If that has given up, [`Starting`](super::Starting)
/// has killed this process.
fn report_started(mut started: AbandonOnDrop<InitReply>, outcome: Result<(), StartError>) {
    drop(started.0.take().map(|started| started.settle(Ok(outcome))));
}

/// How the receive loop ended.
pub(super) enum Ending {
    /// Run `terminate`; `during` is the message that was being handled.
    Terminate { reason: Exit, during: Option<fn() -> &'static str> },
    /// End immediately: a fatal signal.
    Immediate(Exit),
}

/// The next event, in this order: `continue_with` messages, system requests, the mailbox, the idle timeout,
/// hibernation.
///
/// Constant system requests delay neither exits nor messages: fatal signals are checked first, and after each
/// batch of requests something else is handled.
#[inline(never)]
pub(super) fn poll_next<S: GenServer>(
    ctx: &mut Ctx<S>,
    inbox: &mut Inbox,
    cx: &mut Context<'_>,
) -> Poll<InboxEvent> {
    if ctx.has_next_message() {
        ready!(inbox.poll_budget(cx));
        if let Some(next_messages) = ctx.take_next_message() {
            return Poll::Ready(InboxEvent::Message(next_messages));
        }
    }
    let asked = inbox.has_system_requests();
    if asked {
        if let Some(reason) = inbox.take_arrivals() {
            return Poll::Ready(InboxEvent::Fatal(Box::new(reason)));
        }
        ready!(inbox.poll_budget(cx));
    }
    if inbox.takes_system_requests(asked) {
        return Poll::Ready(InboxEvent::Requests);
    }
    if let Poll::Ready(event) = inbox.poll_next(cx) {
        ctx.cancel_timers();
        inbox.note_activity();
        return Poll::Ready(event);
    }
    if asked && !inbox.is_draining() {
        return Poll::Ready(InboxEvent::Requests);
    }
    if inbox.is_suspended() || inbox.is_draining() {
        return Poll::Pending;
    }
    if ctx.poll_hibernate(inbox.hibernates_after(), cx).is_ready() {
        return Poll::Ready(InboxEvent::Hibernate);
    }
    ctx.poll_idle(cx).map(|idle| {
        inbox.note_activity();
        InboxEvent::Message(idle)
    })
}

/// Starts the handler for a message. An error says what to do instead: end, or continue the loop.
#[inline(never)]
pub(super) fn start_handler<'a, S: GenServer>(
    next: InboxEvent,
    server: &'a mut S,
    ctx: &'a mut Ctx<S>,
    inbox: &mut Inbox,
) -> Result<RunningHandler<'a>, Option<Box<Ending>>> {
    let envelope = match next {
        InboxEvent::Message(envelope) => envelope,
        InboxEvent::Shutdown(reason) => {
            return Err(Some(Box::new(Ending::Terminate { reason: *reason, during: None })));
        }
        InboxEvent::Fatal(reason) => return Err(Some(Box::new(Ending::Immediate(*reason)))),
        InboxEvent::Requests => {
            // A request may ask for the queue length.
            activity::note_taken(inbox.taken_count());
            inbox.apply(&sys::serve(ctx.id(), server));
            ctx.restart_timers();
            return Err(None);
        }
        InboxEvent::Hibernate => {
            inbox.note_hibernated();
            return Err(hibernate(server));
        }
    };
    let name = envelope.name();
    inbox.during = Some(name);
    if inbox.is_observed() {
        let kind = if envelope.is_call() { SysEventKind::InCall } else { SysEventKind::In };
        inbox.note(kind, name());
        ctx.track_reply();
    }
    envelope.deliver(server, ctx).map_err(|stray| {
        stray.discard();
        None
    })
}

/// Notes for the debugger that a message was handled.
pub(super) fn note_handled<S: GenServer>(ctx: &mut Ctx<S>, inbox: &Inbox) {
    let kind = if ctx.has_replied() { SysEventKind::Out } else { SysEventKind::NoReply };
    inbox.note(kind, inbox.during.map_or("", |name| name()));
}

/// A panic in it ends the server, as in any other callback.
fn hibernate<S: GenServer>(server: &mut S) -> Option<Box<Ending>> {
    let hibernated = catch_unwind(AssertUnwindSafe(|| server.hibernate()));
    let reason = Exit::from_panic(hibernated.err()?);
    Some(Box::new(Ending::Terminate { reason, during: Some(|| "hibernate") }))
}

/// Reports a crash, then runs `terminate`; returns the exit reason.
pub(super) fn terminate<'a, S: GenServer>(
    reason: Exit,
    during: Option<fn() -> &'static str>,
    server: &'a mut S,
    ctx: &'a mut Ctx<S>,
) -> Pin<Box<impl Future<Output = Exit> + Send + 'a>> {
    process_table::slot(ctx.id()).mark_stopping();
    report::crash(ctx.id(), during, &reason);
    Box::pin(async move {
        server.terminate(&reason, ctx).await;
        reason
    })
}

/// The exit reason of the process: that of `terminate` if it panicked (G19).
pub(super) fn exit_reason<S: GenServer>(
    state: &mut ServerState<S>,
    outcome: Result<Exit, Box<Interrupted>>,
) -> Exit {
    match outcome.map_err(|interrupted| *interrupted) {
        Ok(reason) | Err(Interrupted::Ended(reason)) => reason,
        Err(Interrupted::Panicked(reason)) => {
            report::crash(state.active().0.id(), Some(|| "terminate"), &reason);
            reason
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::Init;

    struct LargeServer {
        _state: [u8; 200],
    }

    impl GenServer for LargeServer {
        type Args = ();

        async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
            Ok(Self { _state: [0; 200] })
        }
    }

    #[test]
    fn a_server_takes_at_most_40_bytes_besides_its_state() {
        let besides = server_bytes(serve::<LargeServer>) - size_of::<LargeServer>();
        assert!(besides <= 40, "it takes {besides} bytes");
    }
}
