//! `RegistryProcess`: replicates a namespace's table, and dispatches requests.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use throng_pubsub::__private::GossipMessage;
use throng_runtime::{
    Address, ChildSpec, Ctx, Exit, GenServer, Handled, Handler, Init, Message, OnExit, ProcessId,
};
use tokio::time::{sleep, timeout};

use super::{
    namespace::Namespace,
    peers::Peers,
    protocol::{Failure, Request},
};
use crate::{
    event::{DownReason, NodeEvent},
    planted_fault::PlantedFault,
    remote::Remoting,
    remote::{Replier, cast_registries, decode},
};

/// The period of anti-entropy and of all repeated attempts.
const TICK: Duration = Duration::from_secs(1);
/// How long new processes wait for the entries of a node that has come up.
const SYNC_TIMEOUT: Duration = Duration::from_secs(1);
const SYNC_POLL_PERIOD: Duration = Duration::from_millis(1);
/// Rebalancing begins when the members have not changed for this number of ticks.
const STABLE_TICKS: u32 = 2;

pub(super) struct RegistryProcess {
    namespace: Arc<Namespace>,
    peers: Peers,
    members_version: u64,
    /// Ticks since the members changed.
    stable_ticks: u32,
    rebalancing: Option<ProcessId>,
}

/// A request of any node.
struct Incoming {
    node: Arc<str>,
    request: Request,
    replier: Replier,
}

/// Sends the changes of this node.
pub(super) struct Flush;

struct SyncFailed {
    node: Arc<str>,
    failure: Failure,
}

struct Tick;

/// Counts a node as syncing, until it is dropped.
struct Syncing(Arc<Namespace>);

/// Tells the other nodes when the registry has ended, even by a kill.
struct Goodbye(Arc<Namespace>);

impl GenServer for RegistryProcess {
    type Args = Arc<Namespace>;

    async fn init(namespace: Arc<Namespace>, ctx: &mut Ctx<Self>) -> Init<Self> {
        let me = ctx.me();
        let deliver = move |remoting: &Arc<Remoting>, node: &Arc<str>, body: &[u8], replier| {
            let request =
                decode(body, remoting).map_err(|error| format!("it does not know the request: {error}"))?;
            me.cast(Incoming { node: node.clone(), request, replier }).map_err(|error| error.to_string())
        };
        if !namespace.remoting.servers.add_registry(&namespace.wire_name, Arc::new(deliver)) {
            return Err(Exit::other(format!("`{}` runs on this node already", namespace.name)).into());
        }
        ctx.on_exit(Arc::new(Goodbye(namespace.clone())));
        *namespace.registry.lock() = Some(ctx.me());
        namespace.is_flush_due.store(false, Ordering::Release);
        namespace.announce_weight(0);
        namespace.list_for_tools();
        let mut peers = Peers::default();
        // Those that the process before this one knew.
        namespace.state.read().map.nodes().into_iter().for_each(|node| peers.rejoining(node));
        namespace.remoting.links.nodes.subscribe(ctx.me().into());
        ctx.send_after(TICK, Tick);
        Ok(RegistryProcess { namespace, peers, members_version: 0, stable_ticks: 0, rebalancing: None })
    }
}

impl RegistryProcess {
    pub(super) fn of(namespace: &Arc<Namespace>) -> ChildSpec<RegistryProcess> {
        RegistryProcess::child(namespace.clone()).id("registry")
    }

    fn send(&self, messages: Vec<GossipMessage>) {
        let Namespace { remoting, wire_name, .. } = &*self.namespace;
        for message in messages {
            cast_registries(remoting, message.to(), wire_name, &Request::Gossip(message.encode()));
        }
    }

    fn receive(&self, node: &str, gossip: &str) {
        match GossipMessage::decode(gossip) {
            Ok(gossip) => self.send(self.namespace.change(|state| state.map.receive(node, gossip))),
            Err(error) => tracing::debug!(node, %error, "the gossip of another node is not understood"),
        }
    }

    fn send_initial_gossip(&self, node: &Arc<str>) {
        let gossip = self.namespace.state.read().map.greet(node);
        self.send(gossip);
    }

    /// Begins the exchange with a node. While it is `syncing`, no process is placed.
    fn start_sync(&self, node: Arc<str>, syncing: Option<Syncing>, ctx: &Ctx<Self>) {
        self.send_initial_gossip(&node);
        let (namespace, me) = (self.namespace.clone(), ctx.me());
        ctx.spawn_link(async move |_| {
            let synced = async {
                namespace.ask(&node, Request::Sync, SYNC_TIMEOUT).await?;
                while syncing.is_some() && !namespace.state.read().table.is_member(&node) {
                    sleep(SYNC_POLL_PERIOD).await;
                }
                Ok(())
            };
            if let Err(failure) = timeout(SYNC_TIMEOUT, synced).await.unwrap_or(Err(Failure::Timeout)) {
                let _ = me.cast(SyncFailed { node, failure });
            }
        });
    }

    fn forget(&self, node: &str) {
        self.namespace.change(|state| state.map.forget(node));
    }

    /// Answers a request that takes time, in a process of its own.
    fn answer_later(&self, request: Request, replier: Replier) {
        let here = self.namespace.clone();
        self.namespace.runtime().spawn(async move |_| {
            replier.reply(&match request {
                Request::Place { key, kind } => here.coordinate(key, kind).await,
                Request::Start { key, kind } => here.start_here(&key, kind).await,
                // Boxed, so that the frequent requests stay small.
                Request::Move { key, to } => Box::pin(here.move_to(&key, &to)).await,
                Request::Handoff(handoff) => Box::pin(here.take_over(handoff)).await,
                Request::Stop { key } => here.stop_here(&key).await,
                Request::Gossip(_) | Request::Sync | Request::Goodbye | Request::Barrier => Ok(()),
            });
        });
    }

    fn anti_entropy(&self) {
        let mut messages = self.namespace.change(|state| {
            state.table.tick();
            state.map.tick()
        });
        let network = &self.namespace.remoting.links.network;
        if messages.iter().any(GossipMessage::is_request)
            && network.has_fault(PlantedFault::AntiEntropyRoundIsSkipped)
        {
            messages.retain(|message| !message.is_request());
        }
        self.send(messages);
    }

    fn rebalance_when_stable(&mut self, ctx: &Ctx<Self>) {
        let version = self.namespace.state.read().table.members_version();
        if std::mem::replace(&mut self.members_version, version) != version {
            self.stable_ticks = 0;
        } else if !self.rebalancing.is_some_and(|process| ctx.node().is_alive(process)) {
            self.stable_ticks = self.stable_ticks.saturating_add(1);
            if self.stable_ticks == STABLE_TICKS {
                let namespace = self.namespace.clone();
                // Not linked: a placement of the user may panic.
                self.rebalancing = Some(ctx.node().spawn(move |_| namespace.rebalance()));
            }
        }
    }
}

impl Handler<Incoming> for RegistryProcess {
    async fn handle(
        &mut self,
        Incoming { node, request, replier }: Incoming,
        _: &mut Ctx<Self>,
    ) -> Handled<Incoming> {
        const DONE: Result<(), Failure> = Ok(());
        match request {
            Request::Gossip(gossip) if self.peers.heard(&node) => self.receive(&node, &gossip),
            Request::Gossip(_) => {}
            Request::Sync => {
                self.send_initial_gossip(&node);
                replier.reply(&DONE);
            }
            Request::Goodbye => self.forget(&node),
            Request::Barrier => replier.reply_last(&DONE),
            request => self.answer_later(request, replier),
        }
        Ok(())
    }
}

impl Handler<Flush> for RegistryProcess {
    async fn handle(&mut self, _: Flush, _: &mut Ctx<Self>) -> Handled<Flush> {
        self.namespace.is_flush_due.store(false, Ordering::Release);
        let messages = self.namespace.state.write().map.flush();
        if !messages.is_empty() && !self.namespace.remoting.links.network.has_fault(PlantedFault::DeltaIsLost)
        {
            self.send(messages);
        }
        Ok(())
    }
}

impl Handler<NodeEvent> for RegistryProcess {
    async fn handle(&mut self, event: NodeEvent, ctx: &mut Ctx<Self>) -> Handled<NodeEvent> {
        match event {
            NodeEvent::Up { node, .. } => {
                let node = Arc::<str>::from(node);
                self.peers.up(node.clone());
                self.start_sync(node, Some(Syncing::new(&self.namespace)), ctx);
            }
            NodeEvent::Down { node, reason: DownReason::Restarted, .. } => self.peers.rejoining(node.into()),
            NodeEvent::Down { node, .. } => {
                self.peers.down(&node);
                self.forget(&node);
            }
        }
        Ok(())
    }
}

impl Handler<SyncFailed> for RegistryProcess {
    async fn handle(
        &mut self,
        SyncFailed { node, failure }: SyncFailed,
        _: &mut Ctx<Self>,
    ) -> Handled<SyncFailed> {
        match failure {
            // It has no such registry.
            Failure::Refused(_) if self.peers.is_unanswered(&node) => self.forget(&node),
            Failure::Refused(_) => {}
            _ => self.peers.sync_failed(&node),
        }
        Ok(())
    }
}

impl Handler<Tick> for RegistryProcess {
    async fn handle(&mut self, _: Tick, ctx: &mut Ctx<Self>) -> Handled<Tick> {
        ctx.send_after(TICK, Tick);
        let due = self.peers.tick();
        due.forget.iter().for_each(|node| self.forget(node));
        due.sync.into_iter().for_each(|node| self.start_sync(node, None, ctx));
        self.anti_entropy();
        self.rebalance_when_stable(ctx);
        let namespace = &self.namespace;
        namespace.relocate_all();
        namespace.retry_restarts();
        namespace.retry_handoffs();
        namespace.watchers.remove_unused();
        namespace.report_counts();
        Ok(())
    }
}

impl Message for Incoming {
    type Reply = ();
}

impl Message for Flush {
    type Reply = ();
}

impl Message for SyncFailed {
    type Reply = ();
}

impl Message for Tick {
    type Reply = ();
}

impl Syncing {
    fn new(namespace: &Arc<Namespace>) -> Syncing {
        namespace.syncing.send_modify(|count| *count += 1);
        Syncing(namespace.clone())
    }
}

impl Drop for Syncing {
    fn drop(&mut self) {
        self.0.syncing.send_modify(|count| *count -= 1);
    }
}

impl OnExit for Goodbye {
    fn process_exited(&self, _: ProcessId, _: &Exit) {
        let Namespace { remoting, wire_name, registry, state, .. } = &*self.0;
        *registry.lock() = None;
        remoting.servers.remove_registry(wire_name);
        let nodes = state.read().map.nodes();
        cast_registries(remoting, &nodes, wire_name, &Request::Goodbye);
    }
}
