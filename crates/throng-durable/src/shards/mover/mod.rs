//! The mover: carries out the moves of a plan, one after the other (Z7).
//!
//! ```text
//!   target  receiving ···························· adopts ·········· done
//!   source      sending ─► copy by a scan ─► a few slots at a time: ─► cleaning ─► done
//!                                            copy noted keys, freeze,
//!                                            copy the last, hand over
//! ```
//!
//! It keeps nothing in memory that matters. Each step follows from the records of the two shards, and its
//! commits require them. So any node can continue a move, and an outdated mover only gets conflicts.

mod clean;
mod copy;
mod cursor;
mod handover;
pub(super) mod step;

use std::{future::poll_fn, pin::pin, task::Poll, time::Duration};

use throng_runtime::__private::catch;
use tokio::{task::yield_now, time::sleep};

use self::step::Step;
use super::{
    HOME, Sharding,
    format::{MOVES, Move, PLAN_KEY, Plan},
};
use crate::{
    format::{self, name_prefix},
    store::{KeyRange, Revision, StoreError},
};

const PAGE_ENTRIES: usize = 1_000;
/// The slots that are frozen at a time. A handover takes about 30 round trips, however many they are.
const HANDOVER_SLOTS_FIRST: usize = 32;
const HANDOVER_SLOTS_MAX: usize = 128;

pub(super) struct Mover<'a> {
    sharding: &'a Sharding,
    plan: Plan,
    revision: Revision,
    /// The size of the next handover. It grows while the slots are quiet, and shrinks while they are busy.
    handover_slots: usize,
}

impl<'a> Mover<'a> {
    pub(super) fn new(sharding: &'a Sharding, plan: Plan, revision: Revision) -> Mover<'a> {
        Mover { sharding, plan, revision, handover_slots: HANDOVER_SLOTS_FIRST }
    }

    /// Finishes or undoes the plan's first move, or drains the retiring shard, and stores what is left.
    pub(super) async fn run(&mut self) -> Result<(), StoreError> {
        let mut retired = None;
        if let Some(planned) = self.plan.moves.first().cloned() {
            stop_on_panic(self.finish_move(&planned)).await?;
        } else if let Some(shard) = self.plan.retiring.as_deref()
            && !self.plan.is_cancelled
        {
            self.drain(shard).await?;
            retired = Some(shard);
        }
        self.advance_plan(retired).await
    }

    /// Stores why the plan does not advance, for operators.
    pub(super) async fn report(&mut self, problem: Option<String>) -> Result<(), StoreError> {
        if self.plan.problem != problem {
            self.plan.problem = problem;
            self.revision = self.sharding.replace_plan(self.revision, &self.plan).await?;
        }
        Ok(())
    }

    async fn finish_move(&mut self, planned: &Move) -> Result<(), StoreError> {
        loop {
            match self.make_step(planned).await {
                Ok(true) => return Ok(()),
                Ok(false) => self.report(None).await?,
                Err(StoreError::Conflict) => {}
                Err(error) => return Err(error),
            }
            // A store in memory answers without a wait.
            yield_now().await;
        }
    }

    /// Carries out the next step of a move. Returns whether the move has ended.
    async fn make_step(&mut self, planned: &Move) -> Result<bool, StoreError> {
        assert_ne!(planned.from, planned.to, "a move has two shards");
        let sharding = self.sharding;
        // The source is read first, so that reading the target makes it adopt all slots handed over so far.
        let source = sharding.current(&planned.from).await?;
        let target = match sharding.outage_of(&planned.to) {
            Some(outage) => Err(outage),
            None => sharding.current(&planned.to).await,
        };
        match Step::next(planned, self.plan.is_cancelled, &source, target.as_deref().map_err(Clone::clone))? {
            Step::Replace(known, record) => drop(sharding.replace(known, *record).await?),
            Step::Copy { target, slots } => self.copy(planned, &source, target, slots).await?,
            Step::Clean(known) => self.clean(known).await?,
            Step::End => return Ok(true),
        }
        Ok(false)
    }

    /// Empties the outboxes to and from a shard without slots.
    async fn drain(&self, retiring: &str) -> Result<(), StoreError> {
        let sharding = self.sharding;
        let home = sharding.current(HOME).await?;
        if !home.record.members.get(retiring).is_some_and(|member| member.was_used) {
            return Ok(());
        }
        for shard in sharding.names() {
            // From now on, no commit on this shard has a map that names the retiring shard.
            let known = sharding.current(&shard).await?;
            sharding.replace(&known, known.record.learning(&shard, &home.record.maps)).await?;
            while sharding.flush(&shard, KeyRange::prefix(name_prefix(retiring))).await? {}
        }
        while sharding.flush(&retiring.into(), KeyRange::prefix([])).await? {}
        Ok(())
    }

    /// Gives the home the new placements, and takes the finished part off the plan.
    async fn advance_plan(&self, retired: Option<&str>) -> Result<(), StoreError> {
        let sharding = self.sharding;
        let home = sharding.current(HOME).await?;
        let mut record = home.record.learning(HOME, &sharding.view().maps);
        let owners = record.maps.shards(None);
        for (name, member) in &mut record.members {
            member.was_used |= owners.contains(name);
        }
        if let Some(shard) = retired
            && !owners.contains(shard)
        {
            record.members.remove(shard);
        }
        let moves = self.plan.moves.iter().skip(1).cloned().collect();
        let rest = Plan { moves, problem: None, ..self.plan.clone() };
        let must_drain = rest.retiring.is_some() && retired.is_none();
        let has_ended = rest.is_cancelled || (rest.moves.is_empty() && !must_drain);
        let transaction = home.replacement(&record).require(&MOVES, PLAN_KEY, Some(self.revision));
        let transaction = match has_ended {
            true => transaction.remove(&MOVES, PLAN_KEY),
            false => transaction.put(&MOVES, PLAN_KEY, format::encode(&rest)),
        };
        sharding.commit_on(HOME, transaction).await?;
        if let Some(ended) = self.plan.moves.first() {
            tracing::info!(slots = ?ended.summary(), is_cancelled = rest.is_cancelled, "a move has ended");
        }
        if has_ended {
            tracing::info!(retired, is_cancelled = rest.is_cancelled, "a rebalance has ended");
        }
        Ok(())
    }

    /// Keeps the plan's rate after reading this many bytes.
    async fn pace(&self, bytes: usize) {
        if bytes > 0 {
            sleep(Duration::from_secs_f64(bytes as f64 / self.plan.bytes_per_second_max.max(1) as f64)).await;
        }
    }
}

/// Turns a panic in `work` into an error, so a broken invariant stops the move, but not the coordinator.
async fn stop_on_panic(work: impl Future<Output = Result<(), StoreError>>) -> Result<(), StoreError> {
    let mut work = pin!(work);
    poll_fn(|cx| {
        catch(|| work.as_mut().poll(cx)).unwrap_or_else(|violation| {
            Poll::Ready(Err(StoreError::invalid(format_args!(
                "an invariant of the move is broken ({violation}); this is a bug in Throng: report it, and \
                 cancel the rebalance"
            ))))
        })
    })
    .await
}
