//! Sends what may be large, states and tables, at the pace of the link.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng_pubsub::__private::GossipMessage;
use tokio::{
    sync::OwnedMutexGuard,
    time::{Instant, sleep, timeout},
};

use super::{
    eager_future::EagerFuture,
    namespace::Namespace,
    protocol::{Failure, Request},
};
use crate::remote::cast_registries;

/// A transfer waits while more than this is queued for its node: barriers and placements would wait behind it.
const QUEUED_BYTES_MAX: usize = 2 << 20;
/// After this time it takes any room, so that other traffic cannot starve it.
const YIELD_TIME: Duration = Duration::from_secs(1);
const POLL_PERIOD: Duration = Duration::from_millis(1);
/// More than a request needs besides its state: the key, the name of the registry, and the frame.
const ENVELOPE_BYTES: usize = 4 << 10;
/// How long one part of a table may take.
const PART_TIMEOUT: Duration = Duration::from_secs(30);

/// For each node, the order in which transfers get room in its queue.
#[derive(Default)]
pub(super) struct Turns(Mutex<BTreeMap<Arc<str>, Arc<tokio::sync::Mutex<()>>>>);

impl Turns {
    async fn take(&self, node: &Arc<str>) -> OwnedMutexGuard<()> {
        let turn = self.0.lock().entry(node.clone()).or_default().clone();
        turn.lock_owned().await
    }

    pub(super) fn remove_unused(&self) {
        self.0.lock().retain(|_, turn| Arc::strong_count(turn) > 1);
    }
}

impl Namespace {
    /// The size of the largest state that the queue for a node can take.
    pub(super) fn state_bytes_max(&self) -> usize {
        self.remoting.links.options.queue_bytes_max.saturating_sub(ENVELOPE_BYTES)
    }

    /// Sends a request with a state of this size when there is room for it. `limit` applies to the wait, and to the reply.
    pub(super) async fn ask_when_free(
        &self,
        node: &Arc<str>,
        request: Request,
        bytes: usize,
        limit: Duration,
    ) -> Result<(), Failure> {
        let turn = timeout(limit, self.room(node, bytes)).await.map_err(|_| Failure::Timeout)??;
        let asked = EagerFuture::new(self.ask(node, request, limit));
        drop(turn);
        asked.finish().await
    }

    /// Sends the parts of a table, each when the node has applied the one before. After a failure the node asks for the rest.
    pub(super) async fn send_parts(&self, node: &Arc<str>, parts: Vec<GossipMessage>) -> Result<(), Failure> {
        for part in parts {
            let text = part.encode();
            let turn =
                timeout(PART_TIMEOUT, self.room(node, text.len())).await.map_err(|_| Failure::Timeout)??;
            cast_registries(&self.remoting, part.to(), &self.wire_name, &Request::Gossip(text));
            let applied = EagerFuture::new(self.ask(node, Request::Barrier, PART_TIMEOUT));
            drop(turn);
            applied.finish().await?;
        }
        Ok(())
    }

    /// Waits for room in the queue for a node. No other transfer takes the room until the guard is dropped.
    async fn room(&self, node: &Arc<str>, bytes: usize) -> Result<OwnedMutexGuard<()>, Failure> {
        let (turn, began) = (self.turns.take(node).await, Instant::now());
        let fitting = self.state_bytes_max().saturating_sub(bytes);
        loop {
            let outbox =
                self.remoting.links.reachable(node).ok_or_else(|| Failure::NoConnection(node.clone()))?;
            let queued_max =
                if began.elapsed() < YIELD_TIME { QUEUED_BYTES_MAX.min(fitting / 2) } else { fitting };
            if outbox.bytes() <= queued_max {
                return Ok(turn);
            }
            sleep(POLL_PERIOD).await;
        }
    }
}
