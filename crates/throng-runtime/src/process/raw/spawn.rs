//! Starts raw processes.

use std::{
    any::type_name,
    sync::{Arc, LazyLock},
};

use super::{code::raw_code, life::RawLife};
use crate::{
    address::call::Unanswered,
    exit::{Exit, IntoExit},
    mailbox::{self, inbox::Inbox},
    node::Node,
    observe::introspect,
    pid::{self, ProcessId},
    process::{
        Ctx, SignalSource,
        attachments::{self, Watcher},
        lifecycle::{AbandonOnDrop, NewProcess},
    },
    process_table::{InitialCall, Origin},
    server::{Down, MonitorRef},
};

/// Starts a raw process.
pub(crate) fn spawn<F, Fut>(node: &Node, parent: Option<ProcessId>, body: F) -> ProcessId
where
    F: FnOnce(Ctx) -> Fut + Send + 'static,
    Fut: Future<Output: IntoExit> + Send + 'static,
{
    launch(node, parent, None, initial_call::<F>(), |ctx| raw_code(body, ctx, IntoExit::into_exit))
}

/// Starts a raw process that `owner` monitors from the beginning.
pub(crate) fn spawn_monitored<F, Fut>(
    node: &Node,
    owner: ProcessId,
    message: fn(pid::Generation, Down) -> mailbox::Envelope,
    body: F,
) -> (ProcessId, MonitorRef)
where
    F: FnOnce(Ctx) -> Fut + Send + 'static,
    Fut: Future<Output: IntoExit> + Send + 'static,
{
    let mut monitor = MonitorRef(0);
    let id = launch(node, None, None, initial_call::<F>(), |ctx| {
        monitor = attachments::monitor(ctx.id(), Watcher::Process { id: owner, message });
        raw_code(body, ctx, IntoExit::into_exit)
    });
    (id, monitor)
}

/// Observers see the closure's type as the initial call.
pub(crate) fn initial_call<F>() -> InitialCall {
    InitialCall { name: type_name::<F>, bytes: 0 }
}

/// Starts a raw process whose code is created with its context. Its end settles `promise` at the latest.
/// `work` says how much the code has on the heap.
pub(crate) fn launch<C: Future<Output = Exit> + Send + 'static>(
    node: &Node,
    parent: Option<ProcessId>,
    promise: Option<Arc<dyn Unanswered>>,
    work: InitialCall,
    code: impl FnOnce(Ctx) -> C,
) -> ProcessId {
    launch_watched(node, parent, promise, work, |ctx: Ctx| {
        let inbox = Inbox::new(ctx.id());
        (code(ctx), inbox)
    })
}

/// As [`launch`], for code with its own inbox.
pub(crate) fn launch_watched<S, C: Future<Output = Exit> + Send + 'static, I: SignalSource>(
    node: &Node,
    parent: Option<ProcessId>,
    promise: Option<Arc<dyn Unanswered>>,
    work: InitialCall,
    code: impl FnOnce(Ctx<S>) -> (C, I),
) -> ProcessId {
    let promise = AbandonOnDrop(promise);
    let call = InitialCall { bytes: work.bytes + size_of::<RawLife<C, I>>(), ..work };
    let new_process = NewProcess::new(Origin::new(node.number(), call));
    let id = new_process.id;
    if let Some(parent) = parent {
        // A parent that has ended needs no link. Only servers follow their parents (G17).
        let _ = attachments::link(id, parent);
        introspect::record_parent(node, id, parent, 0);
    }
    new_process.run(node, || {
        let (code, inbox) = code(Ctx::new(id, parent, node));
        RawLife::new(id, node, code, inbox, promise)
    });
    id
}

/// The id of a process that has ended: it never refers to a live one.
pub(crate) fn ended_process() -> ProcessId {
    static ENDED: LazyLock<ProcessId> = LazyLock::new(|| {
        let call = InitialCall { name: || "none", bytes: 0 };
        NewProcess::new(Origin::new(0, call)).id
    });
    *ENDED
}
