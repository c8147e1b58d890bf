//! Plans a rebalance, lets new shards join, and stores the plan for the coordinator (Z4, Z7).

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use super::{
    HOME, Sharding, balance,
    coordinator::PLAN_HINT,
    format::{MOVES, Member, Move, PLAN_KEY, Plan, ShardRecord},
    hooks::users_of,
    layout::Layout,
    records::RETRY_TIME_MAX,
    view::KnownRecord,
};
use crate::{
    format,
    store::{Revision, StoreError, Transaction},
};

pub(super) const BYTES_PER_SECOND: u64 = 16 << 20;
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The goal and the speed of a [rebalance](Sharding::rebalance).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct RebalanceOptions {
    /// The shard that gives up all its slots, and leaves the store. Without one, all shards in this node's
    /// settings get an even share.
    pub retire: Option<String>,
    /// The limit for the keys and values that are read for copying and removing. The default is 16 MiB.
    pub bytes_per_second_max: u64,
}

/// Slots of one `Durable` that move from one shard to another.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct SlotMove {
    /// The name of the `Durable`.
    pub durable: String,
    /// The shard that has the slots.
    pub from: String,
    /// The shard that gets them.
    pub to: String,
    /// Their number.
    pub slots: usize,
}

/// What a rebalance would do with one record of the home.
struct Proposal {
    home: Arc<KnownRecord>,
    joining: Vec<Arc<KnownRecord>>,
    moves: Vec<Move>,
}

impl RebalanceOptions {
    /// The options that retire a shard.
    pub fn retiring(name: impl Into<String>) -> RebalanceOptions {
        RebalanceOptions { retire: Some(name.into()), ..RebalanceOptions::default() }
    }

    /// Changes some options.
    #[must_use]
    pub fn with(mut self, change: impl FnOnce(&mut RebalanceOptions)) -> RebalanceOptions {
        change(&mut self);
        self
    }
}

impl Default for RebalanceOptions {
    fn default() -> RebalanceOptions {
        RebalanceOptions { retire: None, bytes_per_second_max: BYTES_PER_SECOND }
    }
}

impl Move {
    pub(super) fn summary(&self) -> SlotMove {
        let Move { durable, from, to, slots, .. } = self;
        SlotMove { durable: durable.clone(), from: from.to_string(), to: to.to_string(), slots: slots.len() }
    }
}

impl Sharding {
    /// The moves that [`start`](Sharding::start) would make, or that are left of the running rebalance.
    ///
    /// # Errors
    ///
    /// As `start`.
    ///
    /// # Cancel safety
    ///
    /// It changes nothing.
    pub async fn plan(&self, options: &RebalanceOptions) -> Result<Vec<SlotMove>, StoreError> {
        let moves = match self.running_plan(options).await? {
            Some((plan, _)) => plan.moves,
            None => self.propose(options).await?.moves,
        };
        Ok(moves.iter().map(Move::summary).collect())
    }

    /// Starts to move slots while the store serves. Any node continues the work, also after a restart. If a
    /// rebalance with the same goal runs, only its rate changes.
    ///
    /// The first rebalance locks out, for good, all programs that do not use
    /// [`Store::sharded`](crate::Store::sharded).
    ///
    /// # Errors
    ///
    /// [`Invalid`](StoreError::Invalid) if another rebalance runs, no `Durable` is sharded, a new shard has
    /// other data, or the shard cannot be retired. [`Unavailable`](StoreError::Unavailable) names a shard
    /// that does not answer.
    ///
    /// # Cancel safety
    ///
    /// After a dropped future, the rebalance may have started. Call it again.
    pub async fn start(&self, options: &RebalanceOptions) -> Result<(), StoreError> {
        loop {
            let bytes_per_second_max = options.bytes_per_second_max;
            let result = match self.running_plan(options).await? {
                Some((plan, at)) => {
                    self.replace_plan(at, &Plan { bytes_per_second_max, ..plan }).await.map(drop)
                }
                None => self.store_plan(self.propose(options).await?, options).await,
            };
            if result != Err(StoreError::Conflict) {
                self.home.hint(PLAN_HINT);
                return result;
            }
        }
    }

    /// [Starts](Sharding::start) a rebalance, and waits for its end, also through outages.
    ///
    /// # Errors
    ///
    /// As `start`, or the rebalance is cancelled, or the store closes.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn rebalance(&self, options: &RebalanceOptions) -> Result<(), StoreError> {
        let moves = self.plan(options).await?;
        self.start(options).await?;
        while self.read_plan().await != Ok(None) {
            if self.home.is_closed() {
                return Err(StoreError::unavailable("it was closed during the rebalance"));
            }
            sleep(POLL_INTERVAL).await;
        }
        let ShardRecord { members, maps, .. } = &self.current(HOME).await?.record;
        let is_reached = match &options.retire {
            Some(name) => !members.contains_key(name.as_str()),
            None => {
                moves.iter().all(|one| balance::moves(maps, &one.durable, &self.names(), None).is_empty())
            }
        };
        if is_reached {
            Ok(())
        } else {
            Err(StoreError::invalid("the rebalance was cancelled, or undone by another; start it again"))
        }
    }

    /// Asks the running rebalance to end. The slots that have arrived stay, and the other copies are removed.
    /// It also ends a running `throng store grow` or `decommission`.
    ///
    /// # Errors
    ///
    /// The home fails.
    ///
    /// # Cancel safety
    ///
    /// After a dropped future, the rebalance may have been cancelled.
    pub async fn cancel(&self) -> Result<(), StoreError> {
        match Layout::of_sharding(self) {
            Some(layout) => layout.cancel().await.map(drop),
            None => self.cancel_moves().await,
        }
    }

    pub(super) async fn cancel_moves(&self) -> Result<(), StoreError> {
        while let Some((plan, revision)) = self.read_plan().await? {
            // Otherwise a mistyped rate would delay the undoing, and with it each further rebalance.
            let bytes_per_second_max = plan.bytes_per_second_max.max(BYTES_PER_SECOND);
            let result =
                self.replace_plan(revision, &Plan { is_cancelled: true, bytes_per_second_max, ..plan }).await;
            if result != Err(StoreError::Conflict) {
                self.home.hint(PLAN_HINT);
                return result.map(drop);
            }
        }
        Ok(())
    }

    pub(super) async fn read_plan(&self) -> Result<Option<(Plan, Revision)>, StoreError> {
        let entry = self.get_on(HOME, &MOVES, PLAN_KEY).await?;
        entry.map(|entry| Ok((format::decode(&entry.value)?, entry.revision))).transpose()
    }

    pub(super) async fn replace_plan(&self, revision: Revision, plan: &Plan) -> Result<Revision, StoreError> {
        let unchanged = Transaction::new().require(&MOVES, PLAN_KEY, Some(revision));
        Ok(self.commit_on(HOME, unchanged.put(&MOVES, PLAN_KEY, format::encode(plan))).await?[0])
    }

    /// Reads the records of the shards in the settings that have not joined, and checks that they can.
    pub(super) async fn joining_shards(
        &self,
        home: &ShardRecord,
    ) -> Result<Vec<Arc<KnownRecord>>, StoreError> {
        let mut ids =
            BTreeMap::from_iter(home.members.iter().map(|(name, member)| (member.id, name.clone())));
        ids.insert(self.home.id(), HOME.into());
        let began = Instant::now();
        let mut joining = Vec::new();
        for (name, shard) in &*self.state.shards.load_full() {
            if **name == *HOME || home.members.contains_key(name) {
                continue;
            }
            if let Some(layout) = Layout::of_sharding(self)
                && !layout.may_join(name).await?
            {
                continue;
            }
            while shard.store.get().is_none()
                && shard.refusal.lock().is_none()
                && began.elapsed() < RETRY_TIME_MAX
            {
                sleep(POLL_INTERVAL).await;
            }
            let known = self.read_record(name).await?;
            let store = self.store_of(name)?;
            if let Some(other) = ids.insert(store.id(), name.clone()) {
                let cause = format!("it is the same store as shard {other:?}; correct the settings");
                return Err(self.name_error(name, StoreError::invalid(cause)));
            }
            if known.record.identity != Some((self.home.id(), name.clone())) {
                self.check_empty(name).await?;
            }
            joining.push(known);
        }
        Ok(joining)
    }

    pub(super) async fn check_empty(&self, shard: &str) -> Result<(), StoreError> {
        self.on(shard, |store| async move {
            let mut snapshot = store.export().await?;
            while let Some(page) = snapshot.next_page().await? {
                if !page.changes.is_empty() {
                    let cause = format!("the store at {:?} is not empty; use a new store", store.location());
                    return Err(StoreError::invalid(cause));
                }
            }
            Ok(())
        })
        .await
    }

    /// Makes a shard's store refuse, for good, all programs that do not open it as part of a sharded store.
    pub(super) async fn lock_out_others(&self, shard: &str) -> Result<(), StoreError> {
        self.on(shard, |store| async move { store.backend().require_shards().await }).await
    }

    /// The running plan, if it has this goal.
    async fn running_plan(&self, options: &RebalanceOptions) -> Result<Option<(Plan, Revision)>, StoreError> {
        if options.bytes_per_second_max == 0 {
            return Err(StoreError::invalid("the rate of a rebalance cannot be zero"));
        }
        match self.read_plan().await? {
            Some((plan, _)) if plan.is_cancelled => {
                Err(StoreError::invalid("a cancelled rebalance is still being undone; wait for its end"))
            }
            Some((plan, _)) if plan.retiring != options.retire => Err(StoreError::invalid(
                "another rebalance is running; wait for its end, or end it with `throng store rebalance --cancel`",
            )),
            running => Ok(running),
        }
    }

    /// Computes the moves from the home's record, which has the latest placements while no plan runs.
    async fn propose(&self, options: &RebalanceOptions) -> Result<Proposal, StoreError> {
        if let Some(users) = users_of(self.home.node()) {
            users.register_running(&self.home).await?;
        }
        let home = self.current(HOME).await?;
        let retiring = options.retire.as_deref();
        let joining = match retiring {
            None => self.joining_shards(&home.record).await?,
            Some(HOME) => return Err(StoreError::invalid("the home cannot be retired")),
            Some(name) if home.record.members.contains_key(name) => Vec::new(),
            Some(name) => {
                let names = self.names().join(", ");
                return Err(StoreError::invalid(format!(
                    "the store has no shard {name:?}; its shards are: {names}"
                )));
            }
        };
        let mut shards = vec![Arc::from(HOME)];
        for (name, member) in &home.record.members {
            let stays = retiring != Some(name);
            if member.was_used || retiring.is_none() {
                self.current(name).await?;
            }
            shards.extend(stays.then(|| name.clone()));
        }
        for known in &joining {
            if self.home.is_shared() && !self.store_of(&known.shard)?.is_shared() {
                let cause = "only this node can use its store; use voters or PostgreSQL, as for the home";
                return Err(self.name_error(&known.shard, StoreError::invalid(cause)));
            }
            shards.push(known.shard.clone());
        }
        let durables = self.sharded_names().await?;
        if durables.is_empty() && !joining.is_empty() {
            return Err(StoreError::invalid(
                "no Durable is sharded, so nothing can move; call `sharded()` on one, and start it",
            ));
        }
        let moves =
            durables.iter().flat_map(|name| balance::moves(&home.record.maps, name, &shards, retiring));
        Ok(Proposal { moves: moves.collect(), home, joining })
    }

    async fn store_plan(&self, proposal: Proposal, options: &RebalanceOptions) -> Result<(), StoreError> {
        let Proposal { home, joining, mut moves } = proposal;
        if moves.is_empty() && options.retire.is_none() {
            return Ok(());
        }
        let mut record = home.record.clone();
        for known in joining {
            self.lock_out_others(&known.shard).await?;
            let identity = Some((self.home.id(), known.shard.clone()));
            self.commit_on(
                &known.shard,
                known.replacement(&ShardRecord { identity, ..known.record.clone() }),
            )
            .await?;
            let member = Member { id: self.store_of(&known.shard)?.id(), was_used: false };
            record.members.insert(known.shard.clone(), member);
        }
        self.lock_out_others(HOME).await?;
        for planned in &mut moves {
            record.moves_planned += 1;
            planned.id = record.moves_planned;
        }
        let plan = Plan {
            slots_total: moves.iter().map(|planned| planned.slots.len()).sum(),
            moves,
            retiring: options.retire.clone(),
            bytes_per_second_max: options.bytes_per_second_max,
            ..Plan::default()
        };
        let transaction = home.replacement(&record).require(&MOVES, PLAN_KEY, None);
        self.commit_on(HOME, transaction.put(&MOVES, PLAN_KEY, format::encode(&plan))).await?;
        tracing::info!(slots = plan.slots_total, retiring = plan.retiring, "a rebalance has started");
        Ok(())
    }
}
