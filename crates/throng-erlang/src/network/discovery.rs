//! Connects to the seeds and to all nodes that the peers know, again and again (E2).
//!
//! Erlang connects only visible nodes with each other, so a hidden node has to find the rest itself.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures_util::{FutureExt, StreamExt, future::BoxFuture, stream::FuturesUnordered};
use throng_runtime::{__private::warn_limited, Backoff};
use tokio::{
    net::lookup_host,
    sync::oneshot,
    time::{Instant, MissedTickBehavior, interval, timeout},
};

use super::dial;
use crate::{
    ConnectError, Erlang,
    node_name::{NodeName, Seed},
    shared::Shared,
};

/// The interval at which seeds are resolved, and all peers are asked for their nodes.
const LIST_INTERVAL: Duration = Duration::from_secs(5);
/// The interval at which one peer is asked for its nodes. This node misses the broadcasts of a new node until
/// it has connected.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(3);
/// A node that is not connected is forgotten when no seed and no peer has listed it for this time.
const FORGET_AFTER: Duration = Duration::from_secs(60);
/// A start that has a peer waits no longer than this for the others, which may be frozen.
const START_WAIT: Duration = Duration::from_secs(1);

struct Discovery {
    shared: Arc<Shared>,
    wanted: BTreeMap<NodeName, Wanted>,
    /// Counts the checks, so that the peers take turns.
    checks: usize,
    /// They run side by side, so that a frozen peer delays no other peer.
    requests: FuturesUnordered<BoxFuture<'static, Answer>>,
}

struct Wanted {
    seen_at: Instant,
    failures: u32,
    /// `None` during an attempt.
    next_attempt: Option<Instant>,
}

enum Answer {
    Listed(Vec<NodeName>),
    Dialed(NodeName, Result<(), ConnectError>),
}

/// Runs for as long as the node does. It drops `first_round` when each node that it has found was tried, or
/// after [`START_WAIT`].
pub(super) async fn run(shared: &Arc<Shared>, first_round: oneshot::Sender<()>) {
    let mut discovery = Discovery {
        shared: shared.clone(),
        wanted: BTreeMap::new(),
        checks: 0,
        requests: FuturesUnordered::new(),
    };
    let mut first_round = Some(first_round);
    let [mut lists, mut checks] = [LIST_INTERVAL, CHECK_INTERVAL].map(|period| {
        let mut ticks = interval(period);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        ticks
    });
    let started = Instant::now();
    lists.reset();
    checks.reset();
    discovery.list_all();
    loop {
        discovery.dial_due();
        first_round.take_if(|_| {
            discovery.requests.is_empty()
                || (started.elapsed() > START_WAIT && !shared.connections.of_peers().is_empty())
        });
        tokio::select! {
            Some(answer) = discovery.requests.next() => discovery.take(answer),
            _ = lists.tick() => discovery.list_all(),
            _ = checks.tick() => discovery.list_one(),
        }
    }
}

impl Discovery {
    fn list_all(&mut self) {
        self.requests
            .extend(self.shared.seeds.iter().map(|seed| resolve(seed.clone()).map(Answer::Listed).boxed()));
        let connections = self.shared.connections.of_peers();
        for connection in connections.iter() {
            self.list(&connection.node);
        }
        // Without any connection this node may be cut off, and the nodes that it knew are its best hope.
        if !connections.is_empty() {
            self.wanted.retain(|_, wanted| wanted.seen_at.elapsed() < FORGET_AFTER);
        }
        self.shared.peers.failures.lock().retain(|node, _| self.wanted.contains_key(node));
    }

    /// Erlang nodes form a full mesh, so each of them knows a new node.
    fn list_one(&mut self) {
        let connections = self.shared.connections.of_peers();
        self.checks = self.checks.wrapping_add(1);
        if let Some(turn) = self.checks.checked_rem(connections.len()) {
            self.list(&connections[turn].node);
        }
    }

    fn list(&self, node: &NodeName) {
        let nodes =
            Erlang { shared: self.shared.clone() }.rpc::<Vec<String>>(node.as_str(), "erlang", "nodes", ());
        self.requests.push(Box::pin(async move {
            // The next interval repeats a request that has failed.
            Answer::Listed(
                nodes.await.unwrap_or_default().iter().filter_map(|node| NodeName::parse(node)).collect(),
            )
        }));
    }

    fn dial_due(&mut self) {
        let now = Instant::now();
        for (node, wanted) in &mut self.wanted {
            if self.shared.connections.to(node.as_str()).is_some() {
                wanted.seen_at = now;
                // A connection that is lost at once, as to another node of this name, counts as a failure.
                if wanted.next_attempt.is_some_and(|due| due + LIST_INTERVAL < now) {
                    wanted.failures = 0;
                }
            } else if wanted.next_attempt.take_if(|due| *due <= now).is_some() {
                let (shared, node) = (self.shared.clone(), node.clone());
                self.requests
                    .push(Box::pin(async move { Answer::Dialed(node.clone(), dial(&shared, &node).await) }));
            }
        }
    }

    fn take(&mut self, answer: Answer) {
        let now = Instant::now();
        match answer {
            Answer::Listed(nodes) => {
                for node in nodes {
                    let new = Wanted { seen_at: now, failures: 0, next_attempt: Some(now) };
                    self.wanted.entry(node).or_insert(new).seen_at = now;
                }
            }
            Answer::Dialed(node, outcome) => self.dialed(node, outcome),
        }
    }

    fn dialed(&mut self, node: NodeName, outcome: Result<(), ConnectError>) {
        let Some(wanted) = self.wanted.get_mut(&node) else { return };
        wanted.failures = wanted.failures.saturating_add(1);
        wanted.next_attempt = Some(Instant::now() + retry_delay(&outcome, wanted.failures));
        let Err(error) = outcome else {
            self.shared.peers.failures.lock().remove(&node);
            return self.list(&node);
        };
        let cause = error.to_string();
        let earlier = self.shared.peers.failures.lock().insert(node.clone(), cause.clone());
        if earlier.as_ref() != Some(&cause) {
            warn_limited(node.as_str(), "cannot connect to an Erlang node; retrying", &cause);
        }
    }
}

/// A node that does not run is tried at the next check, because such an attempt costs no Erlang node
/// anything.
fn retry_delay(outcome: &Result<(), ConnectError>, failures: u32) -> Duration {
    use ConnectError::{EpmdUnreachable, NotRegistered, Unreachable};
    match outcome {
        Err(NotRegistered(_) | EpmdUnreachable(..) | Unreachable(..)) => CHECK_INTERVAL / 2,
        _ => Backoff::new(CHECK_INTERVAL, RETRY_DELAY_MAX).delay(failures),
    }
}

async fn resolve(seed: Seed) -> Vec<NodeName> {
    let name = match seed {
        Seed::Node(name) => return vec![name],
        Seed::Dns(name) => name,
    };
    match timeout(LIST_INTERVAL, lookup_host((name.host(), 0))).await.map_err(Into::into).flatten() {
        Ok(addresses) => addresses
            .filter_map(|address| NodeName::parse(&format!("{}@{}", name.base(), address.ip())))
            .collect(),
        Err(error) => {
            warn_limited(name.host(), "cannot resolve the DNS name of an Erlang seed; retrying", &error);
            Vec::new()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn e2_only_a_node_that_runs_is_tried_with_a_backoff() {
        let not_running = ConnectError::NotRegistered(([127, 0, 0, 1], 4369).into());
        assert!(retry_delay(&Err(not_running), 100) < CHECK_INTERVAL);
        assert!(retry_delay(&Err(ConnectError::Cookie), 100) > CHECK_INTERVAL);
    }
}
