//! The background work of a sharded store.
//!
//! Each node opens its shards, and polls the home's record, so that it stops using a retired shard. One node
//! has the claim of the *coordinator*: it relays what other nodes have left, and carries out the stored plan.
//! The claim only saves work. Two coordinators are safe.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use futures_util::future::join_all;
use parking_lot::Mutex;
use throng_runtime::__private::warn_limited;
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};

use super::{HOME, Sharding, claim::CoordinatorClaim, format::Plan, layout::Layout, mover::Mover};
use crate::store::{Hints, KeyRange, StoreError};

pub(super) const PLAN_HINT: &str = "throng.moves";
const CLEAN_INTERVAL: Duration = Duration::from_secs(5);
const INTERVAL: Duration = Duration::from_secs(1);
/// A coordinator that cannot use all shards for this many intervals leaves the claim to others for as long.
const OUTAGE_INTERVALS_MAX: u32 = 3;

/// Starts and stops the process of the background work.
#[derive(Default)]
pub(super) struct Upkeep {
    /// Whether the store is closed. The process has its only receiver.
    is_stopped: watch::Sender<bool>,
    starting: Mutex<()>,
    /// Whether the mover runs. An outage that does not hinder it is no reason to interrupt it.
    is_moving: AtomicBool,
}

impl Sharding {
    /// Allows the background work again, and starts it if the store has further shards.
    pub(super) fn resume_upkeep(&self) {
        self.state.upkeep.is_stopped.send_replace(false);
        if self.has_further_shards() {
            self.start_upkeep();
        }
    }

    pub(super) fn start_upkeep(&self) {
        let Upkeep { is_stopped, starting, .. } = &self.state.upkeep;
        let starting = starting.lock();
        // The channel is open exactly while the process runs, because the process has the only receiver.
        if *is_stopped.borrow() || !is_stopped.is_closed() {
            return;
        }
        let mut is_stopped = is_stopped.subscribe();
        drop(starting);
        let sharding = self.clone();
        self.home.node().spawn(async move |ctx| {
            ctx.set_label("store shards");
            sharding.run_upkeep(&mut is_stopped).await;
        });
    }

    pub(super) async fn stop_upkeep(&self) {
        self.state.upkeep.is_stopped.send_replace(true);
        self.state.upkeep.is_stopped.closed().await;
    }

    fn has_further_shards(&self) -> bool {
        !self.state.is_only_home() || self.view().has_members()
    }

    async fn run_upkeep(&self, is_stopped: &mut watch::Receiver<bool>) {
        let mut claim = CoordinatorClaim::new(self);
        let openers = Vec::from_iter(self.state.names().into_iter().map(|name| self.open_shard(name)));
        let layout = async {
            if let Some(layout) = Layout::of_sharding(self) {
                Box::pin(layout.run()).await;
            }
        };
        let work = async {
            tokio::join!(join_all(openers), self.follow_records(), self.compete(&mut claim), layout)
        };
        tokio::select! {
            biased;
            _ = is_stopped.wait_for(|is_stopped| *is_stopped) => {}
            _ = work => {}
        }
        claim.release().await;
    }

    async fn follow_records(&self) {
        loop {
            if self.has_further_shards() {
                // The home's back end reports its outages.
                drop(self.current(HOME).await);
            }
            let outages = self.outages();
            for name in self.names() {
                // During an outage, all nodes have to agree soon on the keys that it concerns.
                if !outages.is_empty() || !self.view().records.contains_key(&name) {
                    drop(self.start_refresh(&name));
                }
            }
            for (name, outage) in outages.iter().filter(|(name, _)| **name != *HOME) {
                warn_limited(name, "a shard is unavailable; the keys of other shards are served", outage);
            }
            sleep(INTERVAL).await;
        }
    }

    /// Coordinates whenever this node gets the claim.
    async fn compete(&self, claim: &mut CoordinatorClaim<'_>) {
        let mut hints = self.home.hints(PLAN_HINT);
        loop {
            if self.view().has_members() && claim.take().await.is_ok() {
                tracing::debug!(node = self.home.node().name(), "this node coordinates the shards");
                tokio::select! {
                    biased;
                    () = claim.hold() => {}
                    () = self.until_resigning() => {}
                    () = self.relay_abandoned() => {}
                    () = self.clean_after_cancelled() => {}
                    () = self.follow_plans(&mut hints) => {}
                }
                claim.release().await;
                tracing::debug!(node = self.home.node().name(), "this node no longer coordinates the shards");
                if !self.outages().is_empty() {
                    sleep(self.home.jitter().shorten(OUTAGE_INTERVALS_MAX * INTERVAL, 0.5)).await;
                }
            }
            if timeout(INTERVAL, hints.next()).await.is_ok() {
                drop(self.current(HOME).await);
            }
        }
    }

    /// Waits until there is nothing to coordinate, or another node might do it better.
    async fn until_resigning(&self) {
        let mut outages = 0;
        let is_moving = &self.state.upkeep.is_moving;
        is_moving.store(false, Relaxed);
        while (outages < OUTAGE_INTERVALS_MAX || is_moving.load(Relaxed)) && self.view().has_members() {
            sleep(INTERVAL).await;
            outages = if self.home.outage().is_some() || self.outages().is_empty() { 0 } else { outages + 1 };
        }
    }

    /// Relays each lane whose first item has waited for an interval.
    async fn relay_abandoned(&self) {
        let sweep = |source: Arc<str>| async move {
            let mut before = BTreeMap::new();
            loop {
                if self.names().contains(&source) {
                    let lanes = self.first_items(&source, KeyRange::prefix([])).await.unwrap_or_default();
                    for (lane, _) in lanes.iter().filter(|(lane, first)| before.get(*lane) == Some(*first)) {
                        self.start_relay(lane);
                    }
                    before = lanes;
                }
                sleep(INTERVAL).await;
            }
        };
        loop {
            let shards = self.state.names();
            let have_changed = async {
                while self.state.names() == shards {
                    sleep(INTERVAL).await;
                }
            };
            tokio::select! {
                biased;
                _ = join_all(shards.clone().into_iter().map(sweep)) => {}
                () = have_changed => {}
            }
        }
    }

    async fn clean_after_cancelled(&self) {
        loop {
            for name in self.names() {
                if self.outage_of(&name).is_some() || self.home.outage().is_some() {
                    continue;
                }
                match self.clean_abandoned(&name).await {
                    Ok(()) | Err(StoreError::Conflict) => {}
                    Err(error) => warn_limited(
                        &name,
                        "failed to remove the copies of a cancelled move; retrying",
                        &error,
                    ),
                }
            }
            sleep(CLEAN_INTERVAL).await;
        }
    }

    async fn follow_plans(&self, hints: &mut Hints) {
        loop {
            let Ok(Some((plan, revision))) = self.read_plan().await else {
                let _ = timeout(INTERVAL, hints.next()).await;
                continue;
            };
            let mut mover = Mover::new(self, plan.clone(), revision);
            self.state.upkeep.is_moving.store(true, Relaxed);
            let result = tokio::select! {
                biased;
                result = mover.run() => result,
                () = self.until_changed(&plan, hints) => Ok(()),
            };
            self.state.upkeep.is_moving.store(false, Relaxed);
            if let Some(error) = result.err().filter(|error| *error != StoreError::Conflict) {
                warn_limited(&self.state.location, "the rebalance is delayed; retrying", &error);
                drop(mover.report(Some(error.to_string())).await);
                let _ = timeout(INTERVAL, hints.next()).await;
            }
        }
    }

    /// Waits until an operator has cancelled a plan, or has changed its rate.
    async fn until_changed(&self, plan: &Plan, hints: &mut Hints) {
        let settings = |plan: &Plan| (plan.is_cancelled, plan.bytes_per_second_max);
        loop {
            let _ = timeout(INTERVAL, hints.next()).await;
            if self
                .read_plan()
                .await
                .is_ok_and(|now| now.is_none_or(|(now, _)| settings(&now) != settings(plan)))
            {
                return;
            }
        }
    }
}
