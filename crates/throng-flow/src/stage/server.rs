//! The supervised process of a stage.

use std::sync::Arc;

use throng_runtime::{Ctx, Exit, GenServer, Init, InitError, ProcessId};

use super::StageSlot;

/// Runs the stage's task, linked. It has no handlers, so it always answers its supervisor and `sys` at once.
pub(crate) struct StageServer {
    task: ProcessId,
}

impl GenServer for StageServer {
    type Args = Arc<StageSlot>;

    async fn init(slot: Arc<StageSlot>, ctx: &mut Ctx<Self>) -> Init<Self> {
        if slot.run.is_stopped() {
            return Err(InitError::Ignore);
        }
        ctx.on_exit(slot.clone());
        let run = slot.run.clone();
        let task = ctx.spawn_link(async move |task| {
            task.set_label(format!("{} task", slot.label));
            slot.work().await;
        });
        run.add_process(ctx.node(), task);
        Ok(Self { task })
    }

    /// Does not wait for the task: one that computes for long must not delay the end of the others.
    async fn terminate(&mut self, _: &Exit, ctx: &mut Ctx<Self>) {
        ctx.unlink(self.task);
        ctx.exit(self.task, Exit::Shutdown);
    }
}
