//! `Job`: a task that has not been started.
//!
//! Every kind of task is started as one.

use std::{any::type_name, convert::identity, future::ready, sync::Arc};

use crate::{
    address::{
        CallFailure,
        call::{ReplyCell, Unanswered, Waiting},
    },
    exit::Exit,
    node::Node,
    observe::introspect,
    pid::ProcessId,
    process::{self, RawCode, attachments},
    process_table::InitialCall,
    scheduler,
};

/// A task that has not been started. Dropping it fails the wait for its result.
pub(super) struct Job {
    code: RawCode,
    promise: Promise,
    /// The process that the task is linked to.
    owner: Option<ProcessId>,
    /// The process that the task works for, as shown by `callers`.
    caller: Option<ProcessId>,
    /// Type name and size of its future, for tools. The type name contains that of the enclosing function.
    work: InitialCall,
}

/// The awaited result. Completed by the end of the process at the latest.
struct Promise(Option<Arc<dyn Unanswered>>);

impl Job {
    /// Makes a task that tools show by its type `W`, a future of `bytes` bytes. Its caller is the running
    /// process.
    pub(super) fn new<W>(
        owner: Option<ProcessId>,
        promise: Option<Arc<dyn Unanswered>>,
        bytes: usize,
        code: RawCode,
    ) -> Self {
        let caller = owner.or_else(scheduler::current::id);
        let work = InitialCall { name: type_name::<W>, bytes };
        Self { code, promise: Promise(promise), owner, caller, work }
    }

    /// Makes a task whose result can be awaited.
    pub(super) fn with_result<F>(owner: Option<ProcessId>, work: F) -> (Self, Waiting<F::Output>)
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let (cell, waiting) = ReplyCell::with_waiter();
        let result = cell.clone();
        let code = Box::pin(process::raw_code(identity, work, move |outcome| {
            // An error means that the result is no longer awaited.
            drop(result.settle(Ok(outcome)));
            Exit::Normal
        }));
        (Self::new::<F>(owner, Some(cell), size_of::<F>(), code), waiting)
    }

    /// Whether its result is still awaited, or was never asked for.
    pub(super) fn is_wanted(&self) -> bool {
        self.promise.0.as_ref().is_none_or(|promise| promise.is_open())
    }

    /// Fails the wait for its result with this reason.
    pub(super) fn refuse(mut self, reason: Exit) {
        self.promise.abandon(CallFailure::Exited(reason));
    }

    /// Starts the task as a process linked to its owner.
    pub(super) fn start(self, node: &Node) -> ProcessId {
        let owner = self.owner;
        self.launch(node, owner, |_, code| code)
    }

    /// Starts the task linked to a supervisor and to its owner. If the owner has already ended, the task ends
    /// at once, so that there is no orphan.
    pub(super) fn start_under(self, node: &Node, supervisor: ProcessId) -> ProcessId {
        let owner = self.owner;
        self.launch(node, Some(supervisor), |task, code| match owner {
            Some(owner) if attachments::link(task, owner).is_err() => {
                Box::pin(ready(Exit::shutdown_with("its owner ended before it began")))
            }
            _ => code,
        })
    }

    /// Starts the process. `attach` runs before the task's code.
    fn launch(
        self,
        node: &Node,
        parent: Option<ProcessId>,
        attach: impl FnOnce(ProcessId, RawCode) -> RawCode,
    ) -> ProcessId {
        let Self { code, mut promise, caller, work, .. } = self;
        process::launch(node, parent, promise.0.take(), work, |ctx| {
            if let Some(caller) = caller {
                introspect::set_caller(ctx.id(), caller);
            }
            attach(ctx.id(), code)
        })
    }
}

impl Promise {
    fn abandon(&mut self, why: CallFailure) {
        if let Some(promise) = self.0.take() {
            promise.abandon(why);
        }
    }
}

impl Drop for Promise {
    fn drop(&mut self) {
        self.abandon(CallFailure::NoProcess);
    }
}
