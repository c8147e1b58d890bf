//! Reads, verifies and replaces the records of shards, and repeats what an outdated record has hindered (Z3).

use std::{sync::Arc, time::Duration};

use throng_runtime::__private::ordered_watch;
use tokio::time::{Instant, sleep};

use super::{
    HOME, Sharding,
    format::{RECORD_KEY, RECORDS, ShardRecord},
    view::{KnownRecord, Obstacle, View},
};
use crate::{
    format,
    store::{CommitLane, CommitPolicy, Entry, Revision, Space, StoreError, Transaction},
};

/// The time after which any node may end a freeze or a pause, because the node that began it may have died.
/// If that node is alive, it gets a conflict, so safety does not depend on this time.
pub(super) const FREEZE_MAX: Duration = Duration::from_secs(2);
/// A larger transaction is a page of a move, and yields to calls.
const BULK_BYTES: usize = 256 << 10;
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// No further attempt begins after this time. A call's changes reach the store soon or never (U13).
pub(super) const RETRY_TIME_MAX: Duration = Duration::from_secs(10);

pub(super) type RunningRefresh = ordered_watch::Receiver<Result<(), StoreError>>;

impl Sharding {
    /// Repeats an attempt with newer views.
    pub(super) async fn retrying<T, F>(&self, attempt: impl Fn(Arc<View>) -> F) -> Result<T, StoreError>
    where
        F: Future<Output = Result<T, Obstacle>>,
    {
        let deadline = self.home.clock().now() + RETRY_TIME_MAX;
        loop {
            let view = self.view();
            let shard = match attempt(view.clone()).await {
                Ok(result) => return Ok(result),
                Err(Obstacle::Error(error)) => return Err(error),
                Err(Obstacle::Record(shard)) => shard,
            };
            Box::pin(self.wait_for_change(&view, &shard)).await?;
            if self.home.clock().now() > deadline {
                let cause = format!("timed out after {RETRY_TIME_MAX:?} while its slots were changing");
                return Err(self.name_error(&shard, StoreError::unavailable(cause)));
            }
        }
    }

    /// Confirms that a shard still has this record, and so has had it since it was read.
    pub(super) async fn confirm(&self, known: &KnownRecord) -> Result<(), Obstacle> {
        if self.state.view.load().has_replaced(known) {
            return Err(known.obstacle());
        }
        match self.commit_on(&known.shard, known.fence(Transaction::new())).await {
            Ok(_) => Ok(()),
            Err(StoreError::Conflict) => Err(known.obstacle()),
            Err(StoreError::Unconfirmed(cause)) => Err(StoreError::Unavailable(cause).into()),
            Err(error) => Err(error.into()),
        }
    }

    /// The record that a shard has now. It waits for the end of a pause.
    pub(super) async fn current(&self, shard: &str) -> Result<Arc<KnownRecord>, StoreError> {
        self.retrying(|view| async move {
            let known = view.record(shard)?;
            if known.record.is_paused {
                return Err(known.obstacle());
            }
            self.confirm(known).await?;
            Ok(known.clone())
        })
        .await
    }

    /// Replaces a shard's record, or fails with a conflict.
    pub(super) async fn replace(
        &self,
        known: &KnownRecord,
        record: ShardRecord,
    ) -> Result<Arc<KnownRecord>, StoreError> {
        let revision = Some(self.commit_on(&known.shard, known.replacement(&record)).await?[0]);
        let next =
            Arc::new(KnownRecord { shard: known.shard.clone(), record, revision, seen: Instant::now() });
        tracing::debug!(
            shard = &*next.shard,
            ?revision,
            move_id = next.record.last_move,
            phase = ?next.record.phase(),
            frozen = next.record.frozen.len(),
            is_paused = next.record.is_paused,
            "a shard's record changed",
        );
        self.add_to_view(&next, known.revision);
        Ok(next)
    }

    /// Commits a transaction as it is, also on a nearly full disk.
    pub(super) async fn commit_on(&self, shard: &str, of: Transaction) -> Result<Vec<Revision>, StoreError> {
        let bytes = of.bytes();
        let lane = if bytes > BULK_BYTES { CommitLane::Background } else { CommitLane::Admitted };
        let policy = CommitPolicy { lane, ..CommitPolicy::FROM_RESERVE };
        self.on(shard, |store| async move { store.enqueue(of, bytes, policy).await }).await
    }

    pub(super) async fn get_on(
        &self,
        shard: &str,
        space: &Space,
        key: &[u8],
    ) -> Result<Option<Entry>, StoreError> {
        self.on(shard, |store| async move { store.get(space, key).await }).await
    }

    /// Starts a [`refresh`](Self::refresh), unless one runs. It runs in a process, because many callers wait
    /// for it, and any of them may stop polling.
    pub(super) fn start_refresh(&self, shard: &Arc<str>) -> Result<RunningRefresh, StoreError> {
        let entry = self.state.shard(shard)?;
        let mut running = entry.refresh.lock();
        if let Some(refresh) = running.clone().filter(|refresh| !refresh.is_closed()) {
            return Ok(refresh);
        }
        let result = ordered_watch::Sender::new(Ok(()));
        let refresh = result.subscribe();
        *running = Some(refresh.clone());
        drop(running);
        let sharding = self.clone();
        let shard = shard.clone();
        self.home.node().spawn(async move |_| {
            result.set(sharding.refresh(&shard).await);
            drop(result);
        });
        Ok(refresh)
    }

    /// Returns when there is another view, or after a short pause.
    async fn wait_for_change(&self, view: &Arc<View>, shard: &Arc<str>) -> Result<(), StoreError> {
        let has_changed = || !Arc::ptr_eq(view, &self.view());
        if has_changed() {
            return Ok(());
        }
        self.until_open(shard).await;
        let result = self.start_refresh(shard)?.last().await;
        if !has_changed() {
            result?;
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Reads a shard's record. Finishes a handover to that shard, and ends a freeze that has expired.
    async fn refresh(&self, shard: &Arc<str>) -> Result<(), StoreError> {
        let before = self.view();
        let known = self.read_record(shard).await?;
        let adopted = known.record.learning(shard, &before.maps);
        let refusal = match self.wrong_identity(&known).await? {
            None if adopted.maps.lacks_slots(shard, &before.maps) => Some(
                "it lacks slots that were moved to it, so it has lost data or was restored alone; restore a \
                 backup of the whole store"
                    .to_owned(),
            ),
            refusal => refusal,
        };
        let refusal = refusal.map(|cause| self.name_error(shard, StoreError::unavailable(cause)));
        self.state.shard(shard)?.refusal.lock().clone_from(&refusal);
        refusal.map_or(Ok(()), Err)?;
        self.add_to_view(&known, before.records.get(shard).and_then(|known| known.revision));

        let ShardRecord { frozen, is_paused, maps, .. } = &known.record;
        let next = if (*is_paused || !frozen.is_empty()) && known.seen.elapsed() >= FREEZE_MAX {
            tracing::debug!(%shard, "ending a freeze or a pause that has expired");
            adopted.thawed()
        } else if !is_paused && maps.lacks_slots(shard, &before.maps) {
            tracing::debug!(%shard, "adopting the slots that were handed over");
            adopted
        } else {
            return Ok(());
        };
        match self.replace(&known, next).await {
            // The next refresh finds out what has happened.
            Ok(_) | Err(StoreError::Conflict | StoreError::Unconfirmed(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Reads a shard's record, and verifies nothing.
    pub(super) async fn read_record(&self, shard: &str) -> Result<Arc<KnownRecord>, StoreError> {
        let entry = self.get_on(shard, &RECORDS, RECORD_KEY).await?;
        let revision = entry.as_ref().map(|entry| entry.revision);
        if let Some(known) = self.view().records.get(shard).filter(|known| known.revision == revision) {
            return Ok(known.clone());
        }
        let record = entry.map(|entry| format::decode(&entry.value)).transpose();
        let record = record.map_err(|error| self.name_error(shard, error))?.unwrap_or_default();
        Ok(Arc::new(KnownRecord { shard: shard.into(), record, revision, seen: Instant::now() }))
    }

    /// Why the store with this record is not the shard of its name.
    async fn wrong_identity(&self, known: &KnownRecord) -> Result<Option<String>, StoreError> {
        let store = self.store_of(&known.shard)?;
        let location = store.location();
        if *known.shard == *HOME {
            let as_shard = |(_, name): &(_, Arc<str>)| {
                format!("the store at {location:?} is no home, but the shard {name:?}; correct the settings")
            };
            return Ok(known.record.identity.as_ref().map(as_shard));
        }
        let expected = || self.view().member(&known.shard).map(|member| member.id);
        if expected() != Some(store.id()) {
            self.add_to_view(&self.read_record(HOME).await?, None);
        }
        let advice = "correct the settings, or restore a backup of the whole store";
        Ok(match expected() {
            None => Some("it is not part of the store; `throng store rebalance` adds it".to_owned()),
            Some(id) if id != store.id() => Some(format!(
                "expected the store {id}, but {location:?} has the store {}; {advice}",
                store.id()
            )),
            Some(_) if known.revision.is_none() => Some(format!("{location:?} has lost its slots; {advice}")),
            Some(_) => None,
        })
    }

    /// Puts a record into the view, unless the view has the same or a newer record. The revision `replaced`
    /// counts as older even if it is higher, as it can be after a failover of a database.
    fn add_to_view(&self, known: &Arc<KnownRecord>, replaced: Option<Revision>) {
        let is_older = |own: &Arc<KnownRecord>| {
            own.revision != known.revision && (own.revision < known.revision || own.revision == replaced)
        };
        self.state.view.rcu(|view| match view.records.get(&known.shard).is_none_or(is_older) {
            true => Arc::new(view.with(known.clone())),
            false => view.clone(),
        });
        if !known.record.members.is_empty() {
            self.start_upkeep();
        }
    }
}
