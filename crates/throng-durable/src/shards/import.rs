//! Fills an empty sharded store from a snapshot, so that no shard has to hold all of it (Z9).
//!
//! Each shard imports its share atomically. The home is last, and only its record makes the shards count.

use std::{collections::BTreeMap, sync::Arc};

use futures_util::future::try_join_all;
use tokio::sync::mpsc;

use super::{
    HOME, Sharding, balance,
    format::{Member, RECORD_KEY, RECORDS, SHARDED, ShardRecord},
    slot_map::{Placement, SlotMaps},
};
use crate::{
    format::{self, SlotId},
    store::{BackendFuture, Change, Revision, Snapshot, SnapshotPage, StoreError},
};

/// A shard's share of the snapshot. `None` is its end.
struct Share(mpsc::Receiver<Option<SnapshotPage>>);

type Senders = BTreeMap<Arc<str>, mpsc::Sender<Option<SnapshotPage>>>;

impl Sharding {
    pub(super) async fn import(&self, mut snapshot: Box<dyn Snapshot>) -> Result<(), StoreError> {
        if self.state.is_only_home() {
            return self.home.import(snapshot).await;
        }
        let first = snapshot.next_page().await?;
        let home = match first.as_ref().filter(|page| page.space == SHARDED) {
            Some(names) => self.prepare_shards(&names.changes).await?,
            None => ShardRecord::default(),
        };
        let mut senders = Senders::new();
        let mut import_of = |shard: Arc<str>| {
            let (sender, share) = mpsc::channel(1);
            senders.insert(shard.clone(), sender);
            async move { self.on(&shard, |store| async move { store.import(Box::new(Share(share))).await }).await }
        };
        let home_import = import_of(HOME.into());
        let imports = Vec::from_iter(home.members.keys().cloned().map(import_of));
        let fill = async {
            tokio::try_join!(try_join_all(imports), self.distribute(first, snapshot, &home, &senders))?;
            if !home.members.is_empty() {
                send(&senders, HOME, Some(page_of(&home))).await;
            }
            send(&senders, HOME, None).await;
            Ok(())
        };
        tokio::try_join!(home_import, fill).map(drop)
    }

    /// Checks and locks the empty stores, and returns the home's record.
    async fn prepare_shards(&self, durables: &[Change]) -> Result<ShardRecord, StoreError> {
        let mut home = ShardRecord::default();
        self.check_empty(HOME).await?;
        for known in self.joining_shards(&home).await? {
            self.check_empty(&known.shard).await?;
            home.members.insert(
                known.shard.clone(),
                Member { id: self.store_of(&known.shard)?.id(), was_used: true },
            );
        }
        let shards = self.state.names();
        for shard in &shards {
            self.lock_out_others(shard).await?;
        }
        for durable in durables {
            let durable = String::from_utf8_lossy(&durable.key);
            for planned in balance::moves(&SlotMaps::default(), &durable, &shards, None) {
                // An import keeps revisions and positions.
                let placement = Placement { shard: planned.to, since: 1, offset: 0, move_id: 0 };
                home.maps.place(&durable, &planned.slots, &placement);
            }
        }
        Ok(home)
    }

    /// Sends each entry to its shard, and ends the shares of the further shards.
    async fn distribute(
        &self,
        mut page: Option<SnapshotPage>,
        mut snapshot: Box<dyn Snapshot>,
        home: &ShardRecord,
        senders: &Senders,
    ) -> Result<(), StoreError> {
        while let Some(SnapshotPage { space, changes }) = page {
            let mut shares = BTreeMap::<_, Vec<_>>::new();
            for change in changes {
                shares.entry(&home.maps.of(SlotId::of(&space, &change.key)).shard).or_default().push(change);
            }
            for (shard, changes) in shares {
                send(senders, shard, Some(SnapshotPage { space: space.clone(), changes })).await;
            }
            page = snapshot.next_page().await?;
        }
        for shard in home.members.keys() {
            let identity = Some((self.home.id(), shard.clone()));
            let record = ShardRecord { identity, maps: home.maps.clone(), ..ShardRecord::default() };
            send(senders, shard, Some(page_of(&record))).await;
            send(senders, shard, None).await;
        }
        Ok(())
    }
}

impl Snapshot for Share {
    fn next_page(&mut self) -> BackendFuture<'_, Option<SnapshotPage>> {
        Box::pin(async {
            self.0.recv().await.ok_or_else(|| StoreError::unavailable("the import was abandoned"))
        })
    }
}

/// Sends a page to a shard's import. A failure is ignored, because a stopped import reports its own error.
async fn send(senders: &Senders, shard: &str, page: Option<SnapshotPage>) {
    drop(senders[shard].send(page).await);
}

fn page_of(record: &ShardRecord) -> SnapshotPage {
    let change =
        Change { key: RECORD_KEY.into(), value: Some(format::encode(record)), revision: Revision(1) };
    SnapshotPage { space: RECORDS.clone(), changes: vec![change] }
}
