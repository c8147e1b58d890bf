//! Handles the end of a child.
//!
//! Restarts it with the siblings that the strategy selects, or shuts the supervisor down.

use super::{
    ChildStatus, Supervisor, child::Child, is_stopping, report, retry::RetryRestart, strategy::ChildExit,
};
use crate::{
    error::StartError,
    exit::Exit,
    process::Ctx,
    scheduler,
    server::{Exited, Handled, Handler},
};

/// Handles the end of a child. Exits of processes that are not its children are ignored.
#[diagnostic::do_not_recommend]
impl Handler<Exited> for Supervisor {
    async fn handle(&mut self, exited: Exited, ctx: &mut Ctx<Self>) -> Handled<Exited> {
        // Only an exit that arrived by a link is a real end. A child that was replaced or stopped meanwhile
        // is not found.
        let ended = exited.pid.filter(|_| exited.by_link);
        let Some(at) = ended.and_then(|pid| self.children.running(pid)) else { return Ok(()) };
        let child = &self.children[at].child;
        match ChildExit::of(child.restart, &exited.reason) {
            ChildExit::Restart => {
                report::ended(ctx.id(), child, &exited.reason);
                self.children.set_status(at, ChildStatus::Restarting);
                self.restart(at, ctx).await;
            }
            ChildExit::Keep => {
                self.children.set_status(at, ChildStatus::Stopped);
                self.auto_shut_down(&self.children[at].child, ctx);
            }
            ChildExit::Delete => {
                if let Some(ended) = self.children.remove(at) {
                    self.auto_shut_down(&ended.child, ctx);
                }
            }
        }
        Ok(())
    }
}

/// Next attempt after a failed restart.
#[diagnostic::do_not_recommend]
impl Handler<RetryRestart<String>> for Supervisor {
    async fn handle(
        &mut self,
        retry: RetryRestart<String>,
        ctx: &mut Ctx<Self>,
    ) -> Handled<RetryRestart<String>> {
        if let Some(at) = self.children.awaiting(&retry.child, retry.attempt) {
            self.restart(at, ctx).await;
        }
        Ok(())
    }
}

impl Supervisor {
    /// Restarts a child and the siblings that the strategy selects, which counts as one restart. A start that
    /// fails is retried by a message to the supervisor itself, so that requests are handled between attempts.
    async fn restart(&mut self, failed: usize, ctx: &mut Ctx<Self>) {
        if !self.restarts.admit(scheduler::now()) {
            if let Some(entry) = self.children.remove(failed) {
                report::gave_up(ctx.id(), &entry.child);
            }
            ctx.stop(Exit::Shutdown);
            return;
        }
        let group = self.strategy.group(failed, self.children.entry_count());
        let group = self.children.compact_group(group);
        self.stop(group.clone(), ctx).await;
        self.children.delete_temporary(group.clone());
        for at in group {
            if self.children.get(at).is_none() {
                continue;
            }
            match self.start(at, ctx).await {
                // A child that ignores its start is kept, as stopped.
                Ok(_) | Err(StartError::Ignored) => {}
                Err(_) if is_stopping(ctx) => return,
                Err(error) => return self.retry_later(at, &error, ctx),
            }
        }
    }

    fn retry_later(&mut self, at: usize, error: &StartError, ctx: &Ctx<Self>) {
        self.children.set_status(at, ChildStatus::Restarting);
        let entry = &mut self.children[at];
        report::restart_failed(ctx.id(), &entry.child, error);
        let id = entry.child.id.clone().into_owned();
        entry.pending = Some(self.retries.schedule(&entry.child, id, entry.failures, ctx));
    }

    /// Shuts the supervisor down after the end of a significant child, if its `AutoShutdown` says so.
    fn auto_shut_down(&self, ended: &Child, ctx: &mut Ctx<Self>) {
        if self.auto_shutdown.applies(ended, &self.children) {
            report::auto_shutdown(ctx.id(), ended);
            ctx.stop(Exit::Shutdown);
        }
    }
}
