//! Queue of system requests, separate from the mailbox and served before it.

use std::{
    any::Any,
    collections::VecDeque,
    fmt,
    panic::{AssertUnwindSafe, catch_unwind},
};

use super::debugging::Debugging;
use crate::{
    address::{CallFailure, call::ReplyTo},
    exit::Exit,
    observe::{panics::contain, report::truncated},
    pid::ProcessId,
    process_table,
    server::GenServer,
};

/// Maximum number of waiting system requests.
const REQUESTS_MAX: usize = 1_024;
/// Maximum length of a formatted state. The server waits while it is formatted.
const STATE_BYTES_MAX: usize = 64 << 10;

/// Waiting system requests and debug settings of a process, allocated when first needed.
#[derive(Default)]
pub(crate) struct SystemState {
    requests: VecDeque<Box<dyn SystemRequest>>,
    pub(crate) debugging: Debugging,
}

impl SystemState {
    pub(crate) fn take_requests(&mut self) -> VecDeque<Box<dyn SystemRequest>> {
        std::mem::take(&mut self.requests)
    }

    pub(crate) fn into_requests(self) -> VecDeque<Box<dyn SystemRequest>> {
        self.requests
    }
}

/// Request that a server handles between two messages.
pub(crate) trait SystemRequest: Send {
    fn serve(self: Box<Self>, server_view: &mut ServerView<'_>);

    /// Fails the request.
    fn abandon(self: Box<Self>, why: CallFailure);

    /// Whether it is read-only and its reply is no longer awaited.
    fn is_obsolete(&self) -> bool;
}

/// Access to a server for system requests.
pub(crate) struct ServerView<'a> {
    pub(crate) id: ProcessId,
    pub(crate) server: &'static str,
    state: &'a mut (dyn Any + Send),
    inspect: Inspect,
    pub(crate) debugging: &'a mut Debugging,
}

/// Formats the state of a server.
type Inspect = fn(&(dyn Any + Send), &mut fmt::Formatter<'_>) -> fmt::Result;

impl ServerView<'_> {
    /// Its state, if it has this type.
    pub(crate) fn state<S: GenServer>(&mut self) -> Result<&mut S, CallFailure> {
        self.state.downcast_mut().ok_or(CallFailure::NoProcess)
    }

    /// The state as formatted by the server; truncated text ends with `…`.
    pub(crate) fn formatted_state(&self) -> String {
        struct FormattedState<'s>(&'s ServerView<'s>);
        impl fmt::Display for FormattedState<'_> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                (self.0.inspect)(&*self.0.state, f)
            }
        }
        truncated(&FormattedState(self), STATE_BYTES_MAX)
    }
}

fn inspect<S: GenServer>(state: &(dyn Any + Send), f: &mut fmt::Formatter<'_>) -> fmt::Result {
    match state.downcast_ref::<S>() {
        Some(state) => state.inspect(f),
        None => f.write_str(std::any::type_name::<S>()),
    }
}

/// A closure that runs in the server, and the reply channel for its result.
pub(super) struct StateRequest<F, R: Send + 'static> {
    pub(super) run: F,
    pub(super) reply: ReplyTo<R>,
    /// Whether it is read-only.
    pub(super) is_read_only: bool,
}

impl<F, R> SystemRequest for StateRequest<F, R>
where
    F: FnOnce(&mut ServerView<'_>) -> Result<R, CallFailure> + Send,
    R: Send + 'static,
{
    fn serve(self: Box<Self>, server_view: &mut ServerView<'_>) {
        let Self { run, reply, .. } = *self;
        // The closure is the caller's code: its panic fails the request, and the server continues.
        match catch_unwind(AssertUnwindSafe(|| run(server_view))) {
            // An error means that the reply is no longer awaited.
            Ok(Ok(answer)) => contain("the destructor of a reply", || drop(reply.send(answer))),
            Ok(Err(why)) => reply.abandon(why),
            Err(payload) => reply.abandon(CallFailure::Panicked(Exit::from_panic(payload))),
        }
    }

    fn abandon(self: Box<Self>, why: CallFailure) {
        let Self { run, reply, .. } = *self;
        reply.abandon(why);
        contain("the destructor of a system request", || drop(run));
    }

    fn is_obsolete(&self) -> bool {
        self.is_read_only && !self.reply.is_open()
    }
}

/// Queues a request and wakes the server.
pub(super) fn send(id: ProcessId, request: Box<dyn SystemRequest>) {
    let slot = process_table::slot(id);
    if !slot.is_server() {
        return request.abandon(CallFailure::NoProcess);
    }
    let mut obsolete = VecDeque::new();
    let refused = match slot.attachments(id) {
        None => Some((request, CallFailure::NoProcess)),
        Some(mut attachments) => {
            let system = attachments.get().extras().system.get_or_insert_default();
            if system.requests.len() >= REQUESTS_MAX {
                // They are dropped after unlocking.
                (obsolete, system.requests) =
                    system.take_requests().into_iter().partition(|old| old.is_obsolete());
            }
            if system.requests.len() < REQUESTS_MAX {
                system.requests.push_back(request);
                slot.mark_system_request();
                None
            } else {
                Some((request, CallFailure::Overloaded))
            }
        }
    };
    for request in obsolete {
        request.abandon(CallFailure::Overloaded);
    }
    match refused {
        Some((request, why)) => request.abandon(why),
        None => slot.wake(),
    }
}

/// Debug settings after system requests were served.
pub(crate) struct DebugFlags {
    pub(crate) suspended: bool,
    pub(crate) observed: bool,
}

/// Serves all waiting system requests of this process, between two messages.
pub(crate) fn serve<S: GenServer>(id: ProcessId, state: &mut S) -> DebugFlags {
    serve_any(id, std::any::type_name::<S>(), state, inspect::<S>)
}

fn serve_any(
    id: ProcessId,
    server: &'static str,
    state: &mut (dyn Any + Send),
    inspect: Inspect,
) -> DebugFlags {
    let slot = process_table::slot(id);
    let (requests, mut debugging) = match slot.attachments(id) {
        Some(mut attachments) => {
            slot.clear_system_requests();
            let system = attachments.get().extras().system.get_or_insert_default();
            (system.take_requests(), std::mem::take(&mut system.debugging))
        }
        None => Default::default(),
    };
    // No lock is held while the requests run.
    let mut server_view = ServerView { id, server, state, inspect, debugging: &mut debugging };
    for request in requests {
        request.serve(&mut server_view);
    }
    let served = DebugFlags { suspended: debugging.suspended, observed: debugging.is_on() };
    put_back(id, debugging);
    served
}

/// Lends the debug settings of this process to `f`, without holding a lock.
pub(crate) fn with_debugging(id: ProcessId, f: impl FnOnce(&mut Debugging)) {
    let lent = process_table::slot(id).attachments(id).and_then(|mut attachments| {
        let system = attachments.existing()?.extras.as_mut()?.system.as_mut()?;
        Some(std::mem::take(&mut system.debugging))
    });
    if let Some(mut debugging) = lent {
        f(&mut debugging);
        put_back(id, debugging);
    }
}

fn put_back(id: ProcessId, debugging: Debugging) {
    if let Some(mut attachments) = process_table::slot(id).attachments(id) {
        attachments.get().extras().system.get_or_insert_default().debugging = debugging;
    }
}
