//! The start and the end of a process. The end runs exactly once.

use std::{mem::ManuallyDrop, sync::Arc};

use super::{
    attachments::{self, Attachments, OnExit},
    dictionary::Dictionary,
    signal::{ExitSignal, Signal},
};
use crate::{
    address::{CallFailure, call::Unanswered},
    exit::Exit,
    mailbox::{self, BoundedQueue, Kind, Queue},
    node::Node,
    observe::{
        panics::contain,
        report,
        sys::SystemState,
        telemetry::events::{PROCESS_ENDED, PROCESS_STARTED},
    },
    pid::ProcessId,
    process_table::{self, Origin, Slot},
    scheduler::{Next, ProcessBody},
    server::Down,
    timer,
};

/// A process that has an id and does not run yet. Dropping this ends it.
pub(crate) struct NewProcess {
    pub(crate) id: ProcessId,
}

impl NewProcess {
    pub(crate) fn new(born: Origin) -> Self {
        Self { id: process_table::acquire(born) }
    }

    /// Runs the process: it ends with `body`, or when that is dropped.
    #[inline(always)]
    pub(crate) fn run<F: Future<Output = Next> + Send + 'static>(
        self,
        node: &Node,
        body: impl FnOnce() -> F,
    ) {
        // The allocation comes first, so that the future is built in it and not copied.
        let body = Box::into_pin(Box::write(Box::new_uninit(), body()));
        self.run_boxed(node, body);
    }

    fn run_boxed(self, node: &Node, body: ProcessBody) {
        let id = ManuallyDrop::new(self).id;
        if PROCESS_STARTED.is_heard() {
            PROCESS_STARTED.emit([], [&id, &report::type_name(id)]);
        }
        node.backend().spawn(id, body);
    }

    /// Ends the process, once.
    pub(super) fn end(&self, reason: &Exit) {
        let slot = process_table::slot(self.id);
        slot.begin_exit();
        notify_exit(slot, self.id, reason, Queue::new(), Vec::new());
        slot.retire();
        slot.clear(self.id);
    }
}

impl Drop for NewProcess {
    fn drop(&mut self) {
        self.end(&Exit::Killed);
    }
}

/// A reply that a process owes. Dropping this tells the waiter that the process was killed.
pub(crate) struct AbandonOnDrop<P: Unanswered + ?Sized>(pub(crate) Option<Arc<P>>);

impl<P: Unanswered + ?Sized> Drop for AbandonOnDrop<P> {
    fn drop(&mut self) {
        if let Some(promise) = self.0.take() {
            promise.abandon(CallFailure::Exited(Exit::Killed));
        }
    }
}

/// Ends a process whose state has been dropped: notifies others and frees its slot. `calls` are those that it
/// has not replied to.
pub(crate) fn end(id: ProcessId, reason: &Exit, rest: Queue, calls: Vec<Arc<dyn Unanswered>>) {
    let slot = process_table::slot(id);
    notify_exit(slot, id, reason, rest, calls);
    PROCESS_ENDED.emit([], [&id, reason]);
    slot.retire();
}

/// Runs hooks, tells links and monitors, and fails calls, in the order of X8. A panic in any user code of one
/// step does not prevent the next.
fn notify_exit(slot: &Slot, id: ProcessId, reason: &Exit, rest: Queue, calls: Vec<Arc<dyn Unanswered>>) {
    timer::forget(id);
    // Most processes have no attachments: nothing to notify.
    if slot.seal_if_bare() {
        abandon_rest(slot, id, reason, rest);
        for call in calls {
            call.abandon(CallFailure::Exited(reason.clone()));
        }
        return;
    }
    let mut open = detach(slot, id, reason);
    // Links and monitors that were added while the others were told get `NoProcess`, as if they had been
    // added later.
    let is_known = slot.is_notifying();
    let to_late = if is_known { &Exit::NoProcess } else { reason };
    let late = tell_observers(id, reason, to_late, slot.seal());
    open.calls.extend(late.calls);
    open.calls.extend(calls);
    abandon_rest(slot, id, reason, rest);
    let why = CallFailure::Exited(reason.clone());
    if let Some(bounded) = open.bounded {
        mailbox::abandon_bounded(slot, *bounded, &why);
    }
    let why_late = if is_known { CallFailure::NoProcess } else { why.clone() };
    for (system, why) in [(open.system, &why), (late.system, &why_late)] {
        let requests = system.into_iter().flat_map(|system| system.into_requests());
        requests.for_each(|request| request.abandon(why.clone()));
    }
    for call in open.calls {
        call.abandon(why.clone());
    }
}

/// Runs the hooks, and tells the links and monitors that the process has now.
///
/// Those that are added until the slot is sealed are told in a second round: a late monitor that finds the
/// process dead can rely on the earlier ones having been told.
fn detach(slot: &Slot, id: ProcessId, reason: &Exit) -> Unfinished {
    cancel_timers(slot, id);
    drop(dictionary(slot, id));
    run_hooks(slot, id, reason);
    tell_observers(id, reason, reason, slot.take_attachments())
}

/// Ends a process whose future was dropped while it was alive.
pub(crate) fn abandon(id: ProcessId) {
    process_table::slot(id).begin_exit();
    end(id, &Exit::Killed, Queue::new(), Vec::new());
}

/// A hook may add another hook, so this repeats until none is left.
fn run_hooks(slot: &Slot, id: ProcessId, reason: &Exit) {
    loop {
        let mut hooks = slot
            .attachments(id)
            .and_then(|mut attachments| {
                attachments.existing().map(|attachments| std::mem::take(&mut attachments.hooks).into_vec())
            })
            .unwrap_or_default();
        if hooks.is_empty() {
            return;
        }
        contain("an exit hook", || hooks.sort_by_key(|hook| hook.is_last()));
        for hook in hooks {
            run_hook(hook, id, reason);
        }
    }
}

fn abandon_rest(slot: &Slot, id: ProcessId, reason: &Exit, mut rest: Queue) {
    rest.append(slot.mailbox.close());
    while let Some(envelope) = rest.pop_front() {
        slot.count_taken(u32::from(envelope.kind() == Kind::Message));
        let why = match envelope.is_for(id.generation()) {
            true => CallFailure::Exited(reason.clone()),
            false => CallFailure::NoProcess,
        };
        contain("the destructor of a message", || envelope.abandon(why));
    }
}

/// Cancels the messages that were to be sent to the process later (P4).
fn cancel_timers(slot: &Slot, id: ProcessId) {
    let timers = slot
        .attachments(id)
        .and_then(|mut attachments| {
            attachments.existing()?.extras.as_mut().map(|extras| extras.take_timers())
        })
        .unwrap_or_default();
    for timer in timers {
        contain("the destructor of a timer's message", || {
            let _ = timer.cancel();
        });
    }
}

/// Takes the process dictionary, which is dropped with the state.
fn dictionary(slot: &Slot, id: ProcessId) -> Option<Dictionary> {
    let mut attachments = slot.attachments(id)?;
    attachments.existing()?.extras.as_mut().map(|extras| std::mem::take(&mut extras.metadata.dictionary))
}

fn run_hook(hook: Arc<dyn OnExit>, id: ProcessId, reason: &Exit) {
    contain("an exit hook", || hook.process_exited(id, reason));
    contain("the destructor of an exit hook", || drop(hook));
}

/// Pending requests of an ended process, which fail after links and monitors are notified.
#[derive(Default)]
struct Unfinished {
    /// Calls with a deferred reply.
    calls: Vec<Arc<dyn Unanswered>>,
    bounded: Option<Box<BoundedQueue>>,
    system: Option<Box<SystemState>>,
}

/// Notifies links and monitors, and returns the pending requests.
fn tell_observers(
    id: ProcessId,
    reason: &Exit,
    to_monitors: &Exit,
    attachments: Option<Box<Attachments>>,
) -> Unfinished {
    let Some(attachments) = attachments else { return Unfinished::default() };
    let calls = attachments.extras.as_ref().map(|extras| extras.deferred()).unwrap_or_default();
    let system = attachments.extras.and_then(|extras| extras.system);
    let open = Unfinished { calls, bounded: attachments.bounded, system };
    // Added by a hook or monitor after the hooks had run.
    for hook in attachments.hooks.into_vec() {
        run_hook(hook, id, reason);
    }
    for (monitor, target) in attachments.watching {
        contain("the destructor of a monitor's hook", || {
            let _ = attachments::forget_watcher(target, monitor);
        });
    }
    for (peer, ()) in attachments.links {
        let signal = ExitSignal { from: Some(id), reason: reason.clone(), by_link: true };
        if !mailbox::send_signal(peer, Signal::Exit(signal)) {
            // A proxy takes no signals, and keeps no links of processes that have ended.
            attachments::remove_link(peer, id);
        }
    }
    for (monitor, watcher) in attachments.watchers {
        let down = Down { monitor, pid: id, reason: to_monitors.clone() };
        contain("a monitor's hook", || watcher.tell(down));
    }
    open
}
