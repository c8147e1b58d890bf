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

/// The interval at which seeds are resolved, and peers are asked for their nodes.
const LIST_INTERVAL: Duration = Duration::from_secs(5);
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(3);
/// A node that is not connected is forgotten when no seed and no peer has listed it for this time.
const FORGET_AFTER: Duration = Duration::from_secs(60);
/// A start that has a peer waits no longer than this for the others, which may be frozen.
const START_WAIT: Duration = Duration::from_secs(1);

struct Discovery {
    shared: Arc<Shared>,
    wanted: BTreeMap<NodeName, Wanted>,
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
    let mut discovery =
        Discovery { shared: shared.clone(), wanted: BTreeMap::new(), requests: FuturesUnordered::new() };
    let mut first_round = Some(first_round);
    let [mut lists, mut checks] = [LIST_INTERVAL, CHECK_INTERVAL].map(|period| {
        let mut ticks = interval(period);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        ticks
    });
    let started = Instant::now();
    lists.reset();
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
            _ = checks.tick() => {}
        }
    }
}

impl Discovery {
    fn list_all(&mut self) {
        self.requests
            .extend(self.shared.seeds.iter().map(|seed| resolve(seed.clone()).map(Answer::Listed).boxed()));
        let connections = self.shared.connections.of_peers();
        connections.iter().for_each(|connection| self.list(&connection.node));
        // Without any connection this node may be cut off, and the nodes that it knew are its best hope.
        if !connections.is_empty() {
            self.wanted.retain(|_, wanted| wanted.seen_at.elapsed() < FORGET_AFTER);
        }
        self.shared.peers.failures.lock().retain(|node, _| self.wanted.contains_key(node));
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
        wanted.next_attempt =
            Some(Instant::now() + Backoff::new(CHECK_INTERVAL, RETRY_DELAY_MAX).delay(wanted.failures));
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
