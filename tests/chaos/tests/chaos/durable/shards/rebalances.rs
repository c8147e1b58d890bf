//! Grows the store to all its shards and retires one, while faults strike the moves.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    time::Duration,
};

use futures_util::future::try_join;
use throng::store::shards::{RebalanceOptions, SLOTS};
use throng_chaos::durable::shards::{Phase, Progress, ShardCall};
use throng_test_support::{HANG, Rng};
use tokio::time::{Instant, sleep};

use super::client::ShardClient;
use crate::{
    durable::{faults::Faults, plan::Fault},
    schedule::name,
};

pub(super) const SHARDS: [&str; 3] = ["two", "three", "four"];
/// The group of counts that has the faults by the phase in which they began.
pub(super) const FAULTS_BY_PHASE: &str = "faults by the phase of the rebalance";
/// It leaves time for writes between the pages of a scan.
const BYTES_PER_SECOND: u64 = 128 << 10;
const POLL_PERIOD: Duration = Duration::from_millis(200);

pub(super) struct Rebalances<'a> {
    client: &'a ShardClient<'a>,
    faults: &'a Faults<'a>,
    /// The shards of the plan, besides the home.
    shards: Vec<&'static str>,
    will_restart: Cell<bool>,
    left_out: RefCell<Vec<(Duration, Fault)>>,
}

impl<'a> Rebalances<'a> {
    pub(super) fn new(client: &'a ShardClient<'a>, faults: &'a Faults<'a>) -> Rebalances<'a> {
        let settings = client.fleet.plan.settings.shards.as_ref().expect("the plan has shards");
        let mut shards = SHARDS.to_vec();
        shards.retain(|shard| settings.voters.contains_key(*shard) || settings.urls.contains_key(*shard));
        Rebalances { client, faults, shards, will_restart: Cell::new(false), left_out: RefCell::default() }
    }

    /// The rebalances share the plan's faults. One in three is cancelled and started again. The only shard
    /// besides the home is not retired.
    pub(super) async fn run(&self) -> Result<(), String> {
        let fleet = self.client.fleet;
        let mut rng = Rng::from(fleet.plan.seed.rotate_left(8) ^ 3);
        let (early, late) = fleet.plan.overlapping.split_at(fleet.plan.overlapping.len() / 2);
        let retirement = RebalanceOptions::retiring(*rng.pick(&self.shards).unwrap());
        let rebalances = match self.shards.len() {
            1 => vec![(RebalanceOptions::default(), &fleet.plan.overlapping[..])],
            _ => vec![(RebalanceOptions::default(), early), (retirement, late)],
        };
        for (mut options, faults) in rebalances {
            options.bytes_per_second_max = BYTES_PER_SECOND;
            let cancel_after = rng.one_in(3).then(|| Duration::from_millis(rng.below(1_500)));
            fleet.note(&format!("a rebalance begins: {options:?}"));
            self.client.call::<()>(ShardCall::Rebalance(options.clone())).await?;
            try_join(self.strike_in_pairs(faults, &mut rng), self.cancel_and_restart(cancel_after, &options))
                .await?;
            self.until(|now| now.phase == Phase::Idle).await?;
            self.check_slots(options.retire.as_deref()).await?;
        }
        Ok(())
    }

    /// Injects the faults that found their rebalance finished, so that each machine gets all faults.
    pub(super) async fn strike_left_out(&self) -> Result<(), String> {
        self.faults.carry_out_all(&self.left_out.take()).await
    }

    /// Spreads pairs of faults over the rebalance. The two faults of a pair may overlap.
    async fn strike_in_pairs(&self, faults: &[(Duration, Fault)], rng: &mut Rng) -> Result<(), String> {
        let (pairs, _) = faults.as_chunks();
        for (number, [first, second]) in pairs.iter().enumerate() {
            let percent = (100 * number + rng.below(40_usize)) / pairs.len();
            self.until(|now| now.percent >= percent || self.has_ended(now)).await?;
            try_join(self.strike(first), self.strike(second)).await?;
        }
        Ok(())
    }

    /// A fault that finds the rebalance finished is left out. The leader that it may strike is the
    /// coordinator.
    async fn strike(&self, (delay, fault): &(Duration, Fault)) -> Result<(), String> {
        let fleet = self.client.fleet;
        sleep(*delay).await;
        self.faults.rush().await;
        let is_in_move = |now: &Progress| matches!(now.phase, Phase::Moving | Phase::Cleaning);
        let progress = self.until(|now| is_in_move(now) || self.has_ended(now)).await?;
        if !is_in_move(&progress) {
            fleet.count(FAULTS_BY_PHASE, "left out");
            self.left_out.borrow_mut().push((*delay, *fault));
            return Ok(());
        }
        let coordinator = (0..fleet.plan.nodes).find(|node| progress.coordinator == Some(name(*node)));
        let victim =
            coordinator.filter(|_| fault.strikes_leader).unwrap_or_else(|| self.faults.victim(fault));
        fleet.count(FAULTS_BY_PHASE, format!("{:?}", progress.phase));
        fleet
            .count("faults by their node", if coordinator == Some(victim) { "coordinator" } else { "other" });
        self.faults.carry_out(fault, victim).await
    }

    async fn cancel_and_restart(
        &self,
        after: Option<Duration>,
        options: &RebalanceOptions,
    ) -> Result<(), String> {
        let Some(after) = after else { return Ok(()) };
        self.will_restart.set(true);
        sleep(after).await;
        self.client.call::<()>(ShardCall::Cancel).await?;
        self.client.fleet.note("the rebalance is cancelled");
        self.client.fleet.count("rebalances", "cancelled");
        self.until(|now| now.phase == Phase::Idle).await?;
        self.client.call::<()>(ShardCall::Rebalance(options.clone())).await?;
        self.will_restart.set(false);
        Ok(())
    }

    fn has_ended(&self, progress: &Progress) -> bool {
        progress.phase == Phase::Idle && !self.will_restart.get()
    }

    async fn until(&self, is_wanted: impl Fn(&Progress) -> bool) -> Result<Progress, String> {
        let mut percent = 0;
        let mut since = Instant::now();
        loop {
            let progress: Progress = self.client.call(ShardCall::Progress).await?;
            if self.client.phase.replace(progress.phase) != progress.phase {
                self.client.fleet.note(&format!("{progress:?}"));
            }
            if is_wanted(&progress) {
                return Ok(progress);
            }
            if progress.percent != percent {
                percent = progress.percent;
                since = Instant::now();
            } else if since.elapsed() > HANG {
                return Err(format!("timed out waiting for the rebalance: {progress:?}"));
            }
            sleep(POLL_PERIOD).await;
        }
    }

    async fn check_slots(&self, retired: Option<&str>) -> Result<(), String> {
        let durables: BTreeMap<String, BTreeMap<String, usize>> = self.client.call(ShardCall::Slots).await?;
        let shards = self.shards.len() + usize::from(retired.is_none());
        let is_even = |slots: &BTreeMap<String, usize>| {
            slots.values().sum::<usize>() == usize::from(SLOTS)
                && slots.values().all(|count| count.abs_diff(usize::from(SLOTS) / shards) <= 1)
                && retired.is_none_or(|name| !slots.contains_key(name))
        };
        if durables.len() < 2 || !durables.values().all(is_even) {
            return Err(format!("the slots are not spread over {shards} shards: {durables:?}"));
        }
        self.client.fleet.count("rebalances", format!("to {shards} shards"));
        Ok(())
    }
}
