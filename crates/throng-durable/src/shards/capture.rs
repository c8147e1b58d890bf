//! The pages of a base or an increment, as each shard has them (U75).
//!
//! They are converted only at a restore. A converted increment would lack the removals from a slot that has
//! moved since.

use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
    sync::Arc,
};

use super::{
    HOME, Sharding,
    format::{MOVES, NOTES, RECEIPTS, RECORDS},
    moment::Moment,
};
use crate::{
    backup::{BACKUPS, paced},
    format::{CLAIMS, LEASES},
    store::{LogPosition, PositionedExport, Snapshot, SnapshotPage, Store, StoreError},
};

/// The position of each shard. A plain store is its own home.
pub type Positions = BTreeMap<Arc<str>, LogPosition>;

/// A shard with its export, unless it cannot give the increment.
pub(super) type ShardExport = (Arc<str>, Option<PositionedExport>);

/// One moment of a store, for a continuous backup.
pub struct Capture {
    /// They are missing if a shard has no increments.
    pub positions: Option<Positions>,
    /// It is missing for a plain store.
    pub moment: Option<Moment>,
    sharding: Option<Sharding>,
    pages: ShardPages,
}

#[derive(Clone, Copy)]
pub(super) enum Extent<'a> {
    /// All keys, without a position. Voters of all releases can give that.
    Snapshot,
    Base,
    Increment(&'a Positions),
}

/// The shards' snapshots. They are read in turn, because a back end ends a snapshot that is idle for long.
pub(super) struct ShardPages(VecDeque<(Arc<str>, Box<dyn Snapshot>)>);

impl Capture {
    /// Captures the changes since these positions, or all keys. Returns `None` if the store no longer knows
    /// the changes, or has other shards now.
    ///
    /// # Errors
    ///
    /// A shard fails.
    ///
    /// # Cancel safety
    ///
    /// The pause of further shards expires by itself.
    pub async fn open(store: &Store, since: Option<&Positions>) -> Result<Option<Capture>, StoreError> {
        let extent = since.map_or(Extent::Base, Extent::Increment);
        let sharding = store.sharding().ok();
        let (moment, exports) = match &sharding {
            Some(sharding) => {
                sharding.export_shards(extent).await.map(|(moment, all)| (Some(moment), all))?
            }
            None => (None, vec![(HOME.into(), extent.open(store.clone(), HOME).await?)]),
        };
        if since.is_some_and(|positions| positions.len() != exports.len()) {
            return Ok(None);
        }
        let positions =
            exports.iter().map(|(shard, export)| Some((shard.clone(), export.as_ref()?.position?))).collect();
        let Some(mut pages) = ShardPages::of(exports) else { return Ok(None) };
        // An increment does not yield to calls, because it has to keep up with them.
        if since.is_none() {
            pages.0 = pages.0.into_iter().map(|(shard, pages)| (shard, paced(store, pages))).collect();
        }
        Ok(Some(Capture { positions, moment, sharding, pages }))
    }

    /// Reads the next page, with the name of its shard. It leaves out what an idle store keeps writing.
    ///
    /// # Errors
    ///
    /// A shard fails.
    ///
    /// # Cancel safety
    ///
    /// After a dropped future, the capture must not be read again.
    pub async fn next_page(&mut self) -> Result<Option<(Arc<str>, SnapshotPage)>, StoreError> {
        while let Some((shard, page)) = self.pages.next(self.sharding.as_ref()).await? {
            if ![&LEASES, &CLAIMS, &BACKUPS, &RECORDS, &MOVES, &NOTES, &RECEIPTS].contains(&&page.space) {
                return Ok(Some((shard, page)));
            }
        }
        Ok(None)
    }
}

impl fmt::Debug for Capture {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Capture").field("positions", &self.positions).finish_non_exhaustive()
    }
}

impl Extent<'_> {
    pub(super) async fn open(
        self,
        store: Store,
        shard: &str,
    ) -> Result<Option<PositionedExport>, StoreError> {
        match self {
            Extent::Snapshot => Ok(Some(PositionedExport { position: None, pages: store.export().await? })),
            Extent::Base => store.backend().export_since(None).await,
            Extent::Increment(positions) => match positions.get(shard) {
                Some(position) => store.backend().export_since(Some(*position)).await,
                None => Ok(None),
            },
        }
    }
}

impl ShardPages {
    /// Returns `None` if an export is missing.
    pub(super) fn of(exports: Vec<ShardExport>) -> Option<ShardPages> {
        let snapshots = exports.into_iter().map(|(shard, export)| Some((shard, export?.pages)));
        Option::from_iter(snapshots).map(ShardPages)
    }

    pub(super) async fn next(
        &mut self,
        sharding: Option<&Sharding>,
    ) -> Result<Option<(Arc<str>, SnapshotPage)>, StoreError> {
        while let Some((shard, mut snapshot)) = self.0.pop_front() {
            let page = snapshot.next_page().await.map_err(|error| match sharding {
                Some(sharding) => sharding.name_error(&shard, error),
                None => error,
            });
            if let Some(page) = page? {
                self.0.push_back((shard.clone(), snapshot));
                return Ok(Some((shard, page)));
            }
        }
        Ok(None)
    }
}
