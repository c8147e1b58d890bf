//! The snapshot of a sharded store: one moment of all shards, in the form of a plain store (Z9).
//!
//! The further shards are paused while all snapshots are opened. So the moment is that of the home's
//! snapshot, and the home needs no pause. Messages that are still in an outbox appear as if they had arrived.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
    time::Duration,
};

use futures_util::future::{join_all, try_join_all};
use throng_runtime::__private::planted;
use tokio::time::{Instant, sleep};

use super::{
    HOME, Sharding,
    format::{Lane, MOVES, NOTES, OUTBOX, OutboxItem, RECEIPTS, RECORDS, Receipt, SHARDED, ShardRecord},
    slot_map::SlotMaps,
    view::{KnownRecord, Obstacle},
};
use crate::{
    format::{self, Blob, MESSAGES, SLOT_SPACES, SlotId, name_prefix},
    store::{BackendFuture, Change, Entry, KeyRange, Revision, Scan, Snapshot, SnapshotPage, StoreError},
};

const ATTEMPTS_MAX: usize = 10;
const RETRY_PAUSE: Duration = Duration::from_millis(50);

struct MergedSnapshot {
    sharding: Sharding,
    /// The names of the sharded `Durable`s. They come first, so that a restore can spread their slots.
    first: Option<SnapshotPage>,
    /// The shards' snapshots. They are read in turn, because a back end ends a snapshot that is idle for
    /// long.
    snapshots: VecDeque<(Arc<str>, Box<dyn Snapshot>)>,
    moment: Moment,
}

/// What it takes to convert the pages of the shards.
struct Moment {
    maps: SlotMaps,
    sharded: BTreeSet<Vec<u8>>,
    /// The ids in the receipts of each further shard.
    arrived: BTreeMap<Arc<str>, BTreeSet<Blob>>,
    /// The revision of the messages in outboxes. No earlier erasure removes them.
    latest: Revision,
}

impl Sharding {
    pub(super) async fn export(&self) -> Result<Box<dyn Snapshot>, StoreError> {
        for _ in 0..ATTEMPTS_MAX {
            let began = Instant::now();
            match self.try_export().await {
                Ok(snapshot) => return Ok(Box::new(snapshot)),
                Err(StoreError::Conflict) => sleep(RETRY_PAUSE + began.elapsed()).await,
                Err(error) => return Err(error),
            }
        }
        Err(StoreError::unavailable("the shards were too slow to open their snapshots together; try again"))
    }

    async fn try_export(&self) -> Result<MergedSnapshot, StoreError> {
        let members = Vec::from_iter(self.current(HOME).await?.record.members.keys().cloned());
        try_join_all(Vec::from_iter(members.iter().map(|shard| self.current(shard)))).await?;
        // The shards are checked and flushed first, so that no outage or long outbox prolongs the pause.
        self.flush_to_home(&members).await?;
        let paused = join_all(members.clone().into_iter().map(|shard| self.pause(shard))).await;
        let snapshot = match Result::from_iter(paused.iter().cloned()) {
            Ok(paused) => self.open_snapshots(members, paused).await,
            Err(error) => Err(error),
        };
        let resumed =
            join_all(Vec::from_iter(paused.into_iter().flatten().map(|known| self.resume(known)))).await;
        // A conflict means that a pause has expired, so the snapshots may not show one moment.
        resumed.into_iter().collect::<Result<(), _>>().and(snapshot)
    }

    async fn pause(&self, shard: Arc<str>) -> Result<Arc<KnownRecord>, StoreError> {
        let known = self.current(&shard).await?;
        let is_paused = !planted!(self.fault(), NoPause);
        self.replace(&known, ShardRecord { is_paused, ..known.record.thawed() }).await
    }

    async fn resume(&self, known: Arc<KnownRecord>) -> Result<(), StoreError> {
        self.replace(&known, known.record.thawed()).await.map(drop)
    }

    async fn flush_to_home(&self, members: &[Arc<str>]) -> Result<(), StoreError> {
        let flushes = Vec::from_iter(
            members.iter().map(|shard| self.flush(shard, KeyRange::prefix(name_prefix(HOME)))),
        );
        try_join_all(flushes).await.map(drop)
    }

    async fn open_snapshots(
        &self,
        members: Vec<Arc<str>>,
        paused: Vec<Arc<KnownRecord>>,
    ) -> Result<MergedSnapshot, StoreError> {
        self.flush_to_home(&members).await?;
        let home = self.current(HOME).await?;
        let names = Scan::new(&self.home, &SHARDED, Vec::new()).read_all().await?;
        let exports = members.clone().into_iter().chain([HOME.into()]).map(|shard| self.export_shard(shard));
        let receipts = members.clone().into_iter().map(|shard| self.read_receipts(shard));
        let home_revision =
            async { if members.is_empty() { Ok(Revision(0)) } else { self.probe(HOME).await } };
        let (snapshots, arrived, mut latest) =
            tokio::try_join!(try_join_all(exports), try_join_all(receipts), home_revision)?;
        match self.confirm(&home).await {
            Ok(()) if home.record.members.keys().eq(&members) => {}
            Ok(()) | Err(Obstacle::Record(_)) => return Err(StoreError::Conflict),
            Err(Obstacle::Error(error)) => return Err(error),
        }
        let mut maps = home.record.maps.clone();
        for known in &paused {
            maps.merge(&known.record.maps, |_| true);
            latest = latest.max(known.revision.unwrap_or_default());
        }
        let moment = Moment {
            latest: Revision(latest.0 + maps.offset_max()),
            maps,
            sharded: names.iter().map(|name| name.key.clone()).collect(),
            arrived: arrived.into_iter().collect(),
        };
        let first =
            SnapshotPage { space: SHARDED.clone(), changes: names.into_iter().map(change_of).collect() };
        let first = Some(first).filter(|page| !page.changes.is_empty());
        Ok(MergedSnapshot { sharding: self.clone(), first, snapshots: snapshots.into(), moment })
    }

    async fn export_shard(&self, shard: Arc<str>) -> Result<(Arc<str>, Box<dyn Snapshot>), StoreError> {
        let snapshot = self.on(&shard, |store| async move { store.export().await }).await?;
        Ok((shard, snapshot))
    }

    async fn read_receipts(&self, shard: Arc<str>) -> Result<(Arc<str>, BTreeSet<Blob>), StoreError> {
        let mut ids = BTreeSet::new();
        for receipt in self.on(&shard, |store| Scan::new(&store, &RECEIPTS, Vec::new()).read_all()).await? {
            ids.extend(format::decode::<Receipt>(&receipt.value)?.ids);
        }
        Ok((shard, ids))
    }
}

impl Snapshot for MergedSnapshot {
    fn next_page(&mut self) -> BackendFuture<'_, Option<SnapshotPage>> {
        Box::pin(async {
            if let Some(first) = self.first.take() {
                return Ok(Some(first));
            }
            while let Some((shard, mut snapshot)) = self.snapshots.pop_front() {
                let page =
                    snapshot.next_page().await.map_err(|error| self.sharding.name_error(&shard, error))?;
                let Some(page) = page else { continue };
                let page = self.moment.convert(&shard, page)?;
                self.snapshots.push_back((shard, snapshot));
                if !page.changes.is_empty() {
                    return Ok(Some(page));
                }
            }
            Ok(None)
        })
    }
}

impl Moment {
    /// Converts a page of a shard to what a plain store would have of it.
    fn convert(&self, shard: &Arc<str>, page: SnapshotPage) -> Result<SnapshotPage, StoreError> {
        let SnapshotPage { mut space, mut changes } = page;
        if space == OUTBOX {
            return Ok(SnapshotPage {
                space: MESSAGES.clone(),
                changes: self.pending_messages(shard, changes)?,
            });
        }
        if let Some((slot, move_id)) = SlotId::of_stored_feed(&space) {
            let placement = self.maps.get(slot);
            changes.retain(|_| placement.shard == *shard && placement.move_id == move_id);
            space = slot.stored_feed(0);
        } else if SLOT_SPACES.contains(&&space) {
            let if_owned = |Change { key, value, revision }| {
                let placement =
                    Some(self.maps.of(SlotId::of(&space, &key))).filter(|own| own.shard == *shard)?;
                Some(change_of(placement.decode(Entry { key, value: value?, revision })))
            };
            changes = changes.into_iter().filter_map(if_owned).collect();
        } else if **shard != *HOME || [&RECORDS, &MOVES, &NOTES, &RECEIPTS].contains(&&space) {
            changes.clear();
        } else if space == SHARDED {
            changes.retain(|name| !self.sharded.contains(&name.key));
        }
        Ok(SnapshotPage { space, changes })
    }

    /// Returns the messages of the outbox items that are not in their target's receipts. Items for the home
    /// are skipped, because they were flushed. All other items contain only messages.
    fn pending_messages(&self, shard: &Arc<str>, items: Vec<Change>) -> Result<Vec<Change>, StoreError> {
        let mut messages = Vec::new();
        for Change { key, value, .. } in items {
            let (lane, id) = Lane::of_item(shard, &key)?;
            if self.arrived.get(&lane.target).is_some_and(|arrived| !arrived.contains(&id.to_vec().into())) {
                let writes = format::decode::<OutboxItem>(&value.unwrap_or_default())?.into_writes();
                messages.extend(writes.map(|write| Change {
                    key: write.key,
                    value: write.value,
                    revision: self.latest,
                }));
            }
        }
        Ok(messages)
    }
}

fn change_of(Entry { key, value, revision }: Entry) -> Change {
    Change { key, value: Some(value), revision }
}
