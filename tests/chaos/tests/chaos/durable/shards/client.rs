//! Calls the nodes in turn.

use std::{cell::Cell, time::Duration};

use serde::de::DeserializeOwned;
use throng_chaos::durable::{
    JournalRequest,
    shards::{Phase, ShardCall},
};
use throng_test_support::HANG;
use tokio::time::{Instant, sleep};

use crate::{durable::fleet::Fleet, schedule::NodeId};

const RETRY_PAUSE: Duration = Duration::from_millis(200);

pub(super) struct ShardClient<'a> {
    pub(super) fleet: &'a Fleet<'a>,
    /// The phase of the rebalance, as it was last read.
    pub(super) phase: Cell<Phase>,
    turn: Cell<usize>,
}

impl<'a> ShardClient<'a> {
    pub(super) fn new(fleet: &'a Fleet<'a>) -> ShardClient<'a> {
        ShardClient { fleet, phase: Cell::new(Phase::Idle), turn: Cell::new(0) }
    }

    /// Calls the next node that has started and is not paused.
    pub(super) async fn call_once<T: DeserializeOwned>(&self, call: ShardCall) -> Result<T, String> {
        let mut nodes = self.fleet.started();
        nodes.retain(|node| self.fleet.with_run(*node, |run| run.is_paused) == Some(false));
        let turn = self.turn.replace(self.turn.get() + 1);
        let node = nodes[turn.checked_rem(nodes.len()).ok_or("no node runs")?];
        self.call_node(node, call).await
    }

    pub(super) async fn call_node<T: DeserializeOwned>(
        &self,
        node: NodeId,
        call: ShardCall,
    ) -> Result<T, String> {
        let reply = self.fleet.ask(node, |id| JournalRequest::Shard(id, call)).await;
        reply.map_err(|failure| failure.text)
    }

    /// Repeats a call until it succeeds.
    pub(super) async fn call<T: DeserializeOwned>(&self, call: ShardCall) -> Result<T, String> {
        self.repeat(&call, async |call| self.call_once(call).await).await
    }

    pub(super) async fn repeat<T>(
        &self,
        call: &ShardCall,
        send: impl AsyncFn(ShardCall) -> Result<T, String>,
    ) -> Result<T, String> {
        let began = Instant::now();
        loop {
            match send(call.clone()).await {
                Err(_) if began.elapsed() < HANG => sleep(RETRY_PAUSE).await,
                result => return result.map_err(|error| format!("timed out repeating {call:?}: {error}")),
            }
        }
    }
}
