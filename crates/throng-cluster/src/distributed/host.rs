//! `Host`: the parent of a namespace's processes on this node.

use std::{pin::Pin, sync::Arc, time::Duration};

use throng_runtime::{
    Address, ChildSpec, Ctx, Exit, Exited, GenServer, Handled, Handler, Init, Message, ProcessId, StartError,
};
use tokio::time::timeout;

use super::{eager_future::join_all, namespace::Namespace, stop::SHUTDOWN_TIMEOUT};

/// How long a new node waits for the others and their entries, before it starts processes itself.
const JOIN_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Host {
    namespace: Arc<Namespace>,
}

/// A start that is linked to the host. Others await it, so that a slow `init` delays no other.
type Start = Pin<Box<dyn Future<Output = Result<ProcessId, StartError>> + Send>>;

/// Asks the host for the start of a child.
pub(super) struct StartChild(Box<Prepare>);

type Prepare = dyn FnOnce(&Ctx<Host>) -> Start + Send;

impl Message for StartChild {
    type Reply = Start;
}

impl StartChild {
    pub(super) fn new<S: GenServer>(child: ChildSpec<S>) -> StartChild {
        StartChild(Box::new(|ctx| {
            let start = ctx.start_link(child);
            Box::pin(async { start.await.map(ProcessId::from) })
        }))
    }
}

impl Host {
    pub(super) fn of(namespace: &Arc<Namespace>) -> ChildSpec<Host> {
        let drain_timeout = namespace.options.read().drain_timeout;
        Host::child(namespace.clone())
            .id("processes")
            .shutdown(drain_timeout.saturating_add(SHUTDOWN_TIMEOUT + Duration::from_secs(1)))
    }
}

impl GenServer for Host {
    type Args = Arc<Namespace>;

    async fn init(namespace: Arc<Namespace>, ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.trap_exits();
        namespace.orphan_ended_processes();
        let joined = async {
            namespace.remoting.links.nodes.wait_until_joined().await;
            if let Some(registry) = namespace.registry() {
                // It has seen the nodes that are up.
                let _ = registry.sync().await;
            }
            namespace.synced().await;
        };
        let _ = timeout(JOIN_TIMEOUT, joined).await;
        if namespace.remoting.links.process.lock().is_none() {
            let mistake =
                format!("the cluster does not run: add `.child(&cluster)` before `{}`", namespace.name);
            return Err(Exit::other(mistake).into());
        }
        *namespace.host.lock() = Some(ctx.me());
        let options = namespace.options.read().clone();
        namespace.announce_weight(options.weight);
        // So that all nodes choose the same coordinators when the first key is used.
        namespace.barrier().await;
        namespace.relocate_all();
        if let Some(idle_max) = options.passivate_after {
            let namespace = namespace.clone();
            ctx.spawn_link(move |_| namespace.passivate_idle(idle_max));
        }
        Ok(Host { namespace })
    }

    /// Permanent processes that have not moved keep their entries. The other nodes relocate them when the registry has ended.
    async fn terminate(&mut self, _: &Exit, _: &mut Ctx<Self>) {
        let namespace = &self.namespace;
        *namespace.host.lock() = None;
        namespace.announce_weight(0);
        if namespace.server().merges() && namespace.registry().is_some() {
            namespace.drain().await;
        }
        join_all(
            namespace
                .own_processes()
                .into_iter()
                .map(|(_, process)| namespace.stop_process(process))
                .collect(),
        )
        .await;
    }
}

impl Handler<StartChild> for Host {
    async fn handle(&mut self, StartChild(prepare): StartChild, ctx: &mut Ctx<Self>) -> Handled<StartChild> {
        Ok(prepare(ctx))
    }
}

/// Exit hooks remove the entries of children, and restart them.
impl Handler<Exited> for Host {
    async fn handle(&mut self, _: Exited, _: &mut Ctx<Self>) -> Handled<Exited> {
        Ok(())
    }
}
