//! The snapshot of a sharded store: one moment of all shards, in the form of a plain store (Z9).
//!
//! The further shards are paused while all snapshots are opened. So the moment is that of the home's
//! snapshot, and the home needs no pause. Messages that are still in an outbox appear as if they had arrived.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use futures_util::future::{join_all, try_join_all};
use throng_runtime::__private::planted;
use tokio::time::{Instant, sleep};

use super::{
    HOME, Sharding,
    capture::{Extent, ShardExport, ShardPages},
    format::{RECEIPTS, Receipt, SHARDED, ShardRecord},
    moment::Moment,
    view::{KnownRecord, Obstacle},
};
use crate::{
    format::{self, Blob, name_prefix},
    store::{BackendFuture, KeyRange, Revision, Scan, Snapshot, SnapshotPage, StoreError},
};

const ATTEMPTS_MAX: usize = 10;
const RETRY_PAUSE: Duration = Duration::from_millis(50);

struct MergedSnapshot {
    sharding: Sharding,
    first: Option<SnapshotPage>,
    pages: ShardPages,
    moment: Moment,
}

type Opened = (Moment, Vec<ShardExport>);

impl Sharding {
    pub(super) async fn export(&self) -> Result<Box<dyn Snapshot>, StoreError> {
        let (moment, exports) = self.export_shards(Extent::Snapshot).await?;
        let pages = ShardPages::of(exports).expect("only an increment can be missing");
        Ok(Box::new(MergedSnapshot { sharding: self.clone(), first: moment.first_page(), pages, moment }))
    }

    pub(super) async fn export_shards(&self, extent: Extent<'_>) -> Result<Opened, StoreError> {
        for _ in 0..ATTEMPTS_MAX {
            let began = Instant::now();
            match self.try_export(extent).await {
                Ok(opened) => return Ok(opened),
                Err(StoreError::Conflict) => sleep(RETRY_PAUSE + began.elapsed()).await,
                Err(error) => return Err(error),
            }
        }
        Err(StoreError::unavailable("the shards were too slow to open their snapshots together; try again"))
    }

    async fn try_export(&self, extent: Extent<'_>) -> Result<Opened, StoreError> {
        let members = Vec::from_iter(self.current(HOME).await?.record.members.keys().cloned());
        try_join_all(Vec::from_iter(members.iter().map(|shard| self.current(shard)))).await?;
        // The shards are checked and flushed first, so that no outage or long outbox prolongs the pause.
        self.flush_to_home(&members).await?;
        let paused = join_all(members.clone().into_iter().map(|shard| self.pause(shard))).await;
        let snapshot = match Result::from_iter(paused.iter().cloned()) {
            Ok(paused) => self.open_snapshots(members, paused, extent).await,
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
        extent: Extent<'_>,
    ) -> Result<Opened, StoreError> {
        self.flush_to_home(&members).await?;
        let home = self.current(HOME).await?;
        let names = Scan::new(&self.home, &SHARDED, Vec::new()).read_all().await?;
        let exports =
            members.clone().into_iter().chain([HOME.into()]).map(|shard| self.export_shard(shard, extent));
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
            latest: latest.0 + maps.offset_max(),
            maps,
            sharded: names
                .into_iter()
                .map(|name| (name.key.into(), (name.value.into(), name.revision.0)))
                .collect(),
            arrived: arrived.into_iter().collect(),
        };
        Ok((moment, snapshots))
    }

    async fn export_shard(&self, shard: Arc<str>, extent: Extent<'_>) -> Result<ShardExport, StoreError> {
        let export = self.on(&shard, |store| extent.open(store, &shard)).await?;
        Ok((shard, export))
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
            while let Some((shard, page)) = self.pages.next(Some(&self.sharding)).await? {
                let page = self.moment.convert(&shard, page)?;
                if !page.changes.is_empty() {
                    return Ok(Some(page));
                }
            }
            Ok(None)
        })
    }
}
