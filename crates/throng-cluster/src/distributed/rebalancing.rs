//! Moves processes: to nodes that have joined, and away from a node that shuts down.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use tokio::{
    sync::Semaphore,
    task::coop::consume_budget,
    time::{sleep, timeout},
};

use super::{
    eager_future::join_all,
    handoff::MOVE_TIMEOUT,
    key::Key,
    move_plan::{is_above_share, is_unbalanced, plan_drain, plan_move},
    namespace::Namespace,
    protocol::Request,
};

/// The pause after each batch of moves.
const BATCH_PAUSE: Duration = Duration::from_millis(50);
/// Moves at a time at a shutdown.
const DRAIN_MOVES_MAX: u32 = 256;

impl Namespace {
    /// Evens out the loads, in batches, until the members change. Only the first member does it, so the limit holds for the whole cluster.
    pub(super) async fn rebalance(self: Arc<Self>) {
        let moves_max = if self.server().merges() { self.options.read().moves_max } else { 0 };
        let (members_version, leader) = {
            let table = &self.state.read().table;
            (table.members_version(), table.members().find(|member| member.weight > 0))
        };
        if moves_max == 0
            || leader.is_none_or(|leader| leader.node != *self.node())
            || !is_unbalanced(&self.candidates())
        {
            return;
        }
        let mut untried = self.keys_by_node();
        while self.registry().is_some() && self.state.read().table.members_version() == members_version {
            let moves = self.plan_batch(&mut untried, moves_max).await;
            if moves.is_empty() {
                return;
            }
            let requests = moves.iter().map(|(key, from, to)| {
                self.ask(from, Request::Move { key: key.clone(), to: to.clone() }, MOVE_TIMEOUT)
            });
            // After a failure the process stays.
            join_all(requests.collect()).await;
            sleep(BATCH_PAUSE).await;
        }
    }

    fn keys_by_node(&self) -> BTreeMap<Arc<str>, VecDeque<Key>> {
        let (table, mut by_node) = (&self.state.read().table, BTreeMap::<_, VecDeque<_>>::new());
        for key in table.keys() {
            if let [only] = table.holders(key) {
                by_node.entry(only.node.clone()).or_default().push_back(key.clone());
            }
        }
        by_node
    }

    /// The next keys that should move, with their nodes before and after.
    async fn plan_batch(
        &self,
        untried: &mut BTreeMap<Arc<str>, VecDeque<Key>>,
        moves_max: usize,
    ) -> Vec<(Key, Arc<str>, Arc<str>)> {
        let (placement, mut nodes, mut moves) = (self.placement(), self.candidates(), Vec::new());
        for (from, keys) in untried {
            while moves.len() < moves_max
                && is_above_share(from, &nodes)
                && let Some(key) = keys.pop_front()
            {
                consume_budget().await;
                moves.extend(plan_move(&placement, &key, from, &mut nodes).map(|to| (key, from.clone(), to)));
            }
        }
        moves
    }

    /// Moves the processes of this node to the others.
    pub(super) async fn drain(self: &Arc<Self>) {
        let permits = Arc::new(Semaphore::new(DRAIN_MOVES_MAX as usize));
        let all_moves = async {
            let (placement, mut nodes) = (self.placement(), self.candidates());
            for (key, _) in self.own_processes() {
                let Some(to) = plan_drain(&placement, &key, &mut nodes) else { continue };
                let (namespace, permit) = (self.clone(), permits.clone().acquire_owned().await);
                self.runtime().spawn(async move |_| {
                    namespace.move_away(&key, to).await;
                    drop(permit);
                });
            }
            drop(permits.acquire_many(DRAIN_MOVES_MAX).await);
        };
        let limit = self.options.read().drain_timeout;
        let is_late = timeout(limit, all_moves).await.is_err();
        let left = self.state.read().table.load(self.node());
        if left > 0 && (is_late || !self.candidates().is_empty()) {
            let cause = if is_late {
                "`drain_timeout` is over"
            } else {
                "they are not movable, or the other nodes did not take them"
            };
            tracing::warn!(
                name = &*self.name,
                processes = left,
                cause,
                "processes end with this node, and their state is lost"
            );
        }
    }

    /// Tries a second node if the first one refuses: it may shut down at the same time.
    async fn move_away(self: &Arc<Self>, key: &Key, to: Arc<str>) {
        if self.move_to(key, &to).await.is_ok() {
            return;
        }
        let mut others = self.candidates();
        others.retain(|other| other.node != to);
        if let Some(to) = plan_drain(&self.placement(), key, &mut others) {
            // After another failure it ends with this node.
            let _ = self.move_to(key, &to).await;
        }
    }
}
