//! Drain: moves the processes of a node that shuts down.
//!
//! No process starts on the node any more, so its keys are known from the beginning. Each is tried until
//! another node has its state: a process may be starting, merging or moving already, and its target may fail
//! or begin to shut down too.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use tokio::{
    sync::mpsc,
    task::coop::consume_budget,
    time::{Instant, timeout},
};

use super::{
    failing_nodes::FailingNodes,
    handoff::{Outcome, TimeLimits},
    key::Key,
    move_window::MoveWindow,
    namespace::Namespace,
    placement::NodeLoad,
    protocol::Failure,
    table::{Capacity, Phase},
};

/// The pause before a key is tried again.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// How often keys are looked at whose pause may be over.
const POLL_PERIOD: Duration = Duration::from_millis(20);
/// How long a target may take for `init` and `merge` while there is another one to try.
const TARGET_TIMEOUT: Duration = Duration::from_secs(5);

struct Drain<'a> {
    namespace: &'a Arc<Namespace>,
    began: Instant,
    window: MoveWindow,
    /// The keys that have not been tried in this round.
    untried: VecDeque<Key>,
    /// Sorted by their time.
    retries: VecDeque<Retry>,
    /// The number of moves that are under way, by target.
    moving: BTreeMap<Arc<str>, usize>,
    moved: usize,
    failing: FailingNodes,
    /// Why a process is still here.
    obstacles: BTreeMap<Key, Obstacle>,
}

struct Retry {
    at: Instant,
    key: Key,
    /// The target that has failed. Another one is preferred.
    avoid: Option<Arc<str>>,
}

/// The end of one attempt.
struct Attempt {
    key: Key,
    to: Arc<str>,
    took: Duration,
    result: Result<Outcome, Failure>,
}

enum Obstacle {
    NotMovable,
    Busy,
    TooLarge(usize),
    NoTarget,
    /// The last attempt has failed, and is repeated.
    Failed(Failure),
}

impl Namespace {
    /// Moves the processes of this node to the others, until no movable one is left or `drain_timeout` is
    /// over.
    pub(super) async fn drain(self: &Arc<Self>) {
        let mut drain = Drain {
            namespace: self,
            began: Instant::now(),
            window: MoveWindow::new(),
            untried: VecDeque::new(),
            retries: VecDeque::new(),
            moving: BTreeMap::new(),
            moved: 0,
            failing: self.state.read().failing.clone(),
            obstacles: BTreeMap::new(),
        };
        let limit = self.options.read().drain_timeout;
        if self.is_connected() {
            // What is left at the timeout is in the log.
            let _ = timeout(limit, drain.run()).await;
        }
        drain.log();
    }

    /// False after a crash of the registry or of the cluster's process, which restarts only when the drain
    /// has ended.
    fn is_connected(&self) -> bool {
        let cluster = self.remoting.links.process.lock().as_ref().and_then(|process| process.resolve());
        self.registry().is_some() && cluster.is_some_and(|process| self.runtime().is_alive(process))
    }

    /// Whether a process of this node has the key and its state.
    fn holds_state(&self, key: &Key) -> bool {
        self.own(key).is_some_and(|own| self.running(&own).is_some())
    }

    /// The reachable nodes that take states.
    fn drain_targets(&self) -> Vec<NodeLoad> {
        let mut targets = self.candidates();
        let table = &self.state.read().table;
        targets.retain(|target| table.capacity(&target.node).is_some_and(|capacity| capacity.merges));
        targets
    }

    /// Whether another node takes states, or may soon do so. It need not be reachable at the moment.
    fn expects_target(&self) -> bool {
        let state = self.state.read();
        let takes_states =
            |capacity: Capacity| capacity.merges && (capacity.is_starting || capacity.weight > 0);
        state.table.members().filter_map(|member| state.table.capacity(&member.node)).any(takes_states)
            || state.expected.any(Instant::now(), |node| state.table.capacity(node).is_some())
    }

    /// A duplicate that has lost goes to the winner even if it is not movable.
    async fn move_away(
        self: &Arc<Self>,
        key: &Key,
        to: &Arc<str>,
        limits: TimeLimits,
    ) -> Result<Outcome, Failure> {
        let winner = self.state.read().table.winner_against(key, self.node()).cloned();
        self.hand_off(key, to, winner.filter(|winner| winner.node == *to).as_ref(), limits).await
    }
}

impl Drain<'_> {
    /// Processes may have become movable while others moved, so the rounds end with one that moves none.
    async fn run(&mut self) {
        loop {
            let moved_before = self.moved;
            self.untried = self.keys_left().collect();
            self.round().await;
            if self.moved == moved_before {
                return;
            }
        }
    }

    async fn round(&mut self) {
        let (report, mut attempts) = mpsc::unbounded_channel();
        loop {
            self.begin_moves(&report).await;
            if self.untried.is_empty() && self.retries.is_empty() && self.moves() == 0 {
                return;
            }
            let mut ended = Vec::new();
            let _ = timeout(POLL_PERIOD, attempts.recv_many(&mut ended, usize::MAX)).await;
            for attempt in ended {
                self.end(attempt);
            }
        }
    }

    async fn begin_moves(&mut self, report: &mpsc::UnboundedSender<Attempt>) {
        let namespace = self.namespace;
        let mut targets = namespace.drain_targets();
        let now = Instant::now();
        for target in targets.iter_mut() {
            target.processes += self.moving.get(&target.node).unwrap_or(&0);
        }
        let expects_target = namespace.expects_target();
        if targets.is_empty() && expects_target {
            return;
        }
        while self.moves() < self.window.size()
            && let Some((key, avoid)) = self.next_key(now)
        {
            consume_budget().await;
            if !namespace.holds_state(&key) {
                continue;
            }
            match self.choose_target(&key, avoid, &targets, now) {
                Some(to) => {
                    targets
                        .iter_mut()
                        .filter(|target| target.node == to)
                        .for_each(|target| target.processes += 1);
                    let limits = self.time_limits(&key, &to, &targets, now);
                    self.begin(key, to, limits, report.clone());
                }
                None => {
                    self.obstacles.insert(key.clone(), Obstacle::NoTarget);
                    if expects_target {
                        self.retry(key, None);
                    }
                }
            }
        }
    }

    fn next_key(&mut self, now: Instant) -> Option<(Key, Option<Arc<str>>)> {
        if let Some(key) = self.untried.pop_front() {
            return Some((key, None));
        }
        self.retries.front().filter(|retry| retry.at <= now)?;
        self.retries.pop_front().map(|retry| (retry.key, retry.avoid))
    }

    /// Prefers a node that runs a duplicate, and then one that has not just failed.
    fn choose_target(
        &self,
        key: &Key,
        avoid: Option<Arc<str>>,
        targets: &[NodeLoad],
        now: Instant,
    ) -> Option<Arc<str>> {
        let allowed: Vec<_> =
            targets.iter().filter(|target| Some(&target.node) != avoid.as_ref()).cloned().collect();
        let duplicate = {
            let table = &self.namespace.state.read().table;
            let has_duplicate = |target: &&NodeLoad| {
                table.holder_on(key, &target.node).is_some_and(|holder| {
                    holder.entry.phase == Phase::Running || !self.failing.contains(&target.node, now)
                })
            };
            allowed.iter().find(has_duplicate).map(|target| target.node.clone())
        };
        let placement = self.namespace.placement();
        duplicate
            .or_else(|| self.failing.choose(&placement, key, allowed, now))
            .or_else(|| placement.choose(key, targets))
    }

    /// A target whose `init` hangs must not use up the drain's time. A busy process gets that time at its
    /// second attempt, when it keeps no other from moving.
    fn time_limits(&self, key: &Key, to: &Arc<str>, targets: &[NodeLoad], now: Instant) -> TimeLimits {
        let mut limits = TimeLimits::USUAL;
        let is_other = |target: &NodeLoad| target.node != *to && !target.is_full();
        if targets.iter().any(|target| is_other(target) && !self.failing.contains(&target.node, now)) {
            limits.target = TARGET_TIMEOUT;
        }
        if matches!(self.obstacles.get(key), Some(Obstacle::Busy)) {
            limits.mailbox = self.namespace.options.read().drain_timeout;
        }
        limits
    }

    fn begin(&mut self, key: Key, to: Arc<str>, limits: TimeLimits, report: mpsc::UnboundedSender<Attempt>) {
        *self.moving.entry(to.clone()).or_default() += 1;
        let namespace = self.namespace.clone();
        let began = Instant::now();
        self.namespace.runtime().spawn(async move |_| {
            let result = namespace.move_away(&key, &to, limits).await;
            // An error means that the drain's time is over.
            let _ = report.send(Attempt { key, to, took: began.elapsed(), result });
        });
    }

    fn end(&mut self, Attempt { key, to, took, result }: Attempt) {
        self.moving.entry(to.clone()).and_modify(|moves| *moves -= 1);
        let obstacle = match result {
            Ok(Outcome::Done(bytes)) => {
                self.window.moved(bytes, took);
                self.moved += 1;
                self.failing.succeeded(&to);
                return;
            }
            Ok(Outcome::NotMovable) => Obstacle::NotMovable,
            Ok(Outcome::Busy) => {
                self.retry(key.clone(), None);
                Obstacle::Busy
            }
            Ok(Outcome::TooLarge(bytes)) => Obstacle::TooLarge(bytes),
            Err(failure) => {
                if matches!(failure, Failure::Invalid(_) | Failure::Timeout) {
                    self.failing.failed(to.clone(), Instant::now());
                }
                self.retry(key.clone(), Some(to));
                Obstacle::Failed(failure)
            }
        };
        self.obstacles.insert(key, obstacle);
    }

    fn retry(&mut self, key: Key, avoid: Option<Arc<str>>) {
        self.retries.push_back(Retry { at: Instant::now() + RETRY_PAUSE, key, avoid });
    }

    fn moves(&self) -> usize {
        self.moving.values().sum()
    }

    fn keys_left(&self) -> impl Iterator<Item = Key> {
        let namespace = self.namespace;
        namespace.own_processes().into_iter().map(|(key, _)| key).filter(|key| namespace.holds_state(key))
    }

    /// Logs one line for each kind of cause, with one of its keys.
    fn log(&self) {
        let name = &*self.namespace.name;
        let has_targets = !self.namespace.drain_targets().is_empty();
        let is_connected = self.namespace.is_connected();
        let mut losses = BTreeMap::new();
        for key in self.keys_left() {
            let obstacle = self.obstacles.get(&key);
            let cause = if is_connected {
                cause(obstacle, has_targets)
            } else {
                "the cluster or the registry of this node is not running"
            };
            losses.entry(cause).or_insert((0_usize, key, obstacle)).0 += 1;
        }
        for (cause, (processes, key, obstacle)) in losses {
            let error = match obstacle {
                Some(Obstacle::TooLarge(bytes)) => Some(self.namespace.too_large(*bytes).to_string()),
                Some(Obstacle::Failed(failure)) => Some(failure.to_string()),
                _ => None,
            };
            let key = key.text();
            tracing::warn!(
                target: "throng_cluster::distributed::rebalancing",
                name,
                processes,
                cause,
                key,
                error,
                "distributed processes were not moved before shutdown; they stop with this node, and their \
                 state is lost"
            );
        }
        if self.moved > 0 {
            tracing::info!(
                name,
                processes = self.moved,
                took = ?self.began.elapsed(),
                "distributed processes have moved to other nodes"
            );
        }
    }
}

fn cause(obstacle: Option<&Obstacle>, has_targets: bool) -> &'static str {
    match obstacle {
        Some(Obstacle::NotMovable) => "the processes are not movable",
        Some(Obstacle::Busy) => "the processes were still busy with their messages",
        Some(Obstacle::TooLarge(_)) => "the states of the processes exceed `queue_bytes_max`",
        _ if !has_targets => "no other node accepts processes",
        Some(Obstacle::NoTarget) => "the other nodes are full, or the placement chose no node",
        Some(Obstacle::Failed(_)) => "the moves kept failing until `drain_timeout` expired",
        None => "`drain_timeout` expired",
    }
}
