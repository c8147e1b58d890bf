//! Requests to a running supervisor: start, stop, restart, delete and list children.

use std::iter;

use super::{ChildCount, ChildError, ChildInfo, ChildStatus, IntoChild, Restart, Supervisor, child::Child};
use crate::{
    address::Address,
    error::StartError,
    pid::{Pid, ProcessId},
    process::{Ctx, attachments},
    process_table,
    scheduler::current,
    server::{GenServer, Handled, Handler, Message},
};

/// Requests to a running supervisor. They have no timeout, and wait while a child is slow to start or stop.
impl Supervisor {
    /// Adds a child after all others and starts it.
    ///
    /// # Errors
    ///
    /// [`ChildError`]. A child that fails to start is not kept. One whose `init` returned
    /// [`InitError::Ignore`](crate::InitError::Ignore) is kept unless it is temporary, though this is an
    /// error as well.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future gives up the answer; the child is started all the same.
    pub async fn start_child<S: GenServer>(
        supervisor: &impl Address<Self>,
        child: impl IntoChild<Server = S>,
    ) -> Result<Pid<S>, ChildError> {
        request(supervisor, StartChild(child.into_child().erase())).await?.map(Pid::of)
    }

    /// Stops a child and keeps its specification, unless it is temporary. Succeeds if the child does not run.
    ///
    /// # Errors
    ///
    /// [`ChildError::NotFound`], [`ChildError::Supervisor`].
    ///
    /// # Cancel safety
    ///
    /// Dropping the future gives up the answer; the child is stopped all the same.
    pub async fn terminate_child(
        supervisor: &impl Address<Self>,
        id: impl Into<String>,
    ) -> Result<(), ChildError> {
        request(supervisor, TerminateChild(id.into())).await?
    }

    /// Starts a stopped child.
    ///
    /// # Errors
    ///
    /// [`ChildError`]. A child that fails to start keeps its specification.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future gives up the answer; the child is started all the same.
    pub async fn restart_child(
        supervisor: &impl Address<Self>,
        id: impl Into<String>,
    ) -> Result<ProcessId, ChildError> {
        request(supervisor, RestartChild(id.into())).await?
    }

    /// Deletes a stopped child.
    ///
    /// # Errors
    ///
    /// [`ChildError`].
    ///
    /// # Cancel safety
    ///
    /// Dropping the future gives up the answer; the child is deleted all the same.
    pub async fn delete_child(
        supervisor: &impl Address<Self>,
        id: impl Into<String>,
    ) -> Result<(), ChildError> {
        request(supervisor, DeleteChild(id.into())).await?
    }

    /// Lists its children, newest first.
    ///
    /// # Errors
    ///
    /// The supervisor is not there.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future gives up the answer, nothing else.
    pub async fn which_children(supervisor: &impl Address<Self>) -> Result<Vec<ChildInfo>, ChildError> {
        request(supervisor, WhichChildren).await
    }

    /// Counts its children.
    ///
    /// # Errors
    ///
    /// The supervisor is not there.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future gives up the answer, nothing else.
    pub async fn count_children(supervisor: &impl Address<Self>) -> Result<ChildCount, ChildError> {
        request(supervisor, CountChildren).await
    }
}

/// Sends a request without a timeout. Fails at once where the supervisor waits for the caller's own `init`.
pub(super) async fn request<S, M>(supervisor: &impl Address<S>, request: M) -> Result<M::Reply, ChildError>
where
    S: Handler<M>,
    M: Message,
{
    match supervisor.resolve() {
        Some(supervisor) if waits_for_caller(supervisor.id()) => {
            Err(ChildError::CalledFromInit(supervisor.id()))
        }
        _ => Ok(supervisor.call(request).no_timeout().await?),
    }
}

/// Whether the supervisor waits for the `init` of the running process, directly or through the process that
/// starts it.
fn waits_for_caller(supervisor: ProcessId) -> bool {
    let in_init = |process: &ProcessId| process_table::slot(*process).is_in_init(*process);
    let starter = |process: &ProcessId| attachments::parent(*process);
    let mut waited_for =
        iter::successors(current::id().filter(in_init), |process| starter(process).filter(in_init));
    waited_for.any(|process| starter(&process) == Some(supervisor))
}

pub(super) struct StartChild(pub(super) Child);

impl Message for StartChild {
    type Reply = Result<ProcessId, ChildError>;
}

#[diagnostic::do_not_recommend]
impl Handler<StartChild> for Supervisor {
    async fn handle(
        &mut self,
        StartChild(mut child): StartChild,
        ctx: &mut Ctx<Self>,
    ) -> Handled<StartChild> {
        if let Err(wrong) = child.check(self.auto_shutdown) {
            return Ok(Err(ChildError::Start(wrong)));
        }
        child.avoid_taken_id(|id| self.children.find(id).map(|known| &self.children[known].child));
        if let Some(known) = self.children.find(&child.id) {
            return Ok(Err(match self.children[known].status() {
                ChildStatus::Running(pid) => ChildError::AlreadyStarted(pid),
                ChildStatus::Restarting | ChildStatus::Stopped => ChildError::AlreadyPresent,
            }));
        }
        let started = child.start(ctx.node(), ctx.id()).await;
        match &started {
            Ok(pid) => self.children.push(child, ChildStatus::Running(*pid)),
            Err(StartError::Ignored) if child.restart != Restart::Temporary => {
                self.children.push(child, ChildStatus::Stopped);
            }
            Err(_) => {}
        }
        Ok(started.map_err(ChildError::Start))
    }
}

struct TerminateChild(String);

impl Message for TerminateChild {
    type Reply = Result<(), ChildError>;
}

#[diagnostic::do_not_recommend]
impl Handler<TerminateChild> for Supervisor {
    async fn handle(
        &mut self,
        TerminateChild(id): TerminateChild,
        ctx: &mut Ctx<Self>,
    ) -> Handled<TerminateChild> {
        let Some(at) = self.children.find(&id) else { return Ok(Err(ChildError::NotFound)) };
        self.stop_one(at, ctx).await;
        self.forget_failures(at, ctx);
        if self.children[at].child.restart == Restart::Temporary {
            self.children.remove(at);
        }
        Ok(Ok(()))
    }
}

struct RestartChild(String);

impl Message for RestartChild {
    type Reply = Result<ProcessId, ChildError>;
}

#[diagnostic::do_not_recommend]
impl Handler<RestartChild> for Supervisor {
    async fn handle(&mut self, RestartChild(id): RestartChild, ctx: &mut Ctx<Self>) -> Handled<RestartChild> {
        Ok(match self.stopped(&id) {
            Ok(at) => self.start(at, ctx).await.map_err(ChildError::Start),
            Err(refused) => Err(refused),
        })
    }
}

struct DeleteChild(String);

impl Message for DeleteChild {
    type Reply = Result<(), ChildError>;
}

#[diagnostic::do_not_recommend]
impl Handler<DeleteChild> for Supervisor {
    async fn handle(&mut self, DeleteChild(id): DeleteChild, ctx: &mut Ctx<Self>) -> Handled<DeleteChild> {
        Ok(self.stopped(&id).map(|at| {
            self.forget_failures(at, ctx);
            self.children.remove(at);
        }))
    }
}

impl Supervisor {
    /// Index of a stopped child.
    fn stopped(&mut self, id: &str) -> Result<usize, ChildError> {
        let at = self.children.find(id).ok_or(ChildError::NotFound)?;
        match self.children[at].status() {
            ChildStatus::Stopped => Ok(at),
            ChildStatus::Running(_) => Err(ChildError::Running),
            ChildStatus::Restarting => Err(ChildError::Restarting),
        }
    }
}

pub(super) struct WhichChildren;

impl Message for WhichChildren {
    type Reply = Vec<ChildInfo>;
}

#[diagnostic::do_not_recommend]
impl Handler<WhichChildren> for Supervisor {
    async fn handle(&mut self, _: WhichChildren, _: &mut Ctx<Self>) -> Handled<WhichChildren> {
        Ok(self.children.iter().rev().map(|entry| ChildInfo::of(&entry.child, entry.status())).collect())
    }
}

pub(super) struct CountChildren;

impl Message for CountChildren {
    type Reply = ChildCount;
}

#[diagnostic::do_not_recommend]
impl Handler<CountChildren> for Supervisor {
    async fn handle(&mut self, _: CountChildren, _: &mut Ctx<Self>) -> Handled<CountChildren> {
        Ok(self.children.iter().map(|entry| (&entry.child, entry.status())).collect())
    }
}
