//! The process of a worker in a supervision tree.

use std::time::Duration;

use throng_runtime::{ChildSpec, Ctx, Exit, GenServer, Init, IntoChild, ProcessId};
use tokio::sync::watch;

use super::{Worker, life};

/// How long a stop may take after the `shutdown_timeout`, for the last reports.
const LEAVE_TIME: Duration = Duration::from_secs(5);

/// The process of a [`Worker`] in a supervision tree.
#[derive(Debug)]
pub struct WorkerServer {
    sessions: ProcessId,
    is_stopping: watch::Sender<bool>,
}

impl GenServer for WorkerServer {
    type Args = Worker;

    async fn init(worker: Worker, ctx: &mut Ctx<Self>) -> Init<Self> {
        if let Some(refusal) = &worker.refusal {
            return Err(Exit::other(refusal.to_string()).into());
        }
        let (is_stopping, stop) = watch::channel(false);
        let sessions = ctx.spawn_link(async move |ctx| {
            ctx.set_label("job worker");
            life::run_until_stopped(worker, stop).await;
        });
        Ok(WorkerServer { sessions, is_stopping })
    }

    async fn terminate(&mut self, _: &Exit, ctx: &mut Ctx<Self>) {
        self.is_stopping.send_replace(true);
        ctx.node().wait(self.sessions).await;
    }
}

impl IntoChild for Worker {
    type Server = WorkerServer;

    fn into_child(self) -> ChildSpec<WorkerServer> {
        let shutdown = self.settings.shutdown_timeout.saturating_add(LEAVE_TIME);
        let id = |worker: &Worker| {
            format!("jobs {}", Vec::from_iter(worker.settings.types.keys().take(3).cloned()).join(", "))
        };
        WorkerServer::child(self).fallback_id(id).shutdown(shutdown)
    }
}

impl IntoChild for &Worker {
    type Server = WorkerServer;

    fn into_child(self) -> ChildSpec<WorkerServer> {
        self.clone().into_child()
    }
}
