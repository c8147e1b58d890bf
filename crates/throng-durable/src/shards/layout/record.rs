//! Reads and changes the layout at the home.

use super::{
    Layout,
    format::{LAYOUT_KEY, LayoutRecord},
};
use crate::{
    format,
    shards::{
        HOME,
        format::{MOVES, PLAN_KEY},
    },
    store::{Revision, StoreError, StoreId, Transaction},
};

pub(super) const LAYOUT_HINT: &str = "throng.layout";

impl Layout {
    pub(super) async fn read(&self) -> Result<(LayoutRecord, Option<Revision>), StoreError> {
        let entry = self.sharding.get_on(HOME, &MOVES, LAYOUT_KEY).await?;
        let record = entry.as_ref().map(|entry| format::decode::<LayoutRecord>(&entry.value)).transpose()?;
        let record = record.filter(|record| record.home == Some(self.sharding.home.id()));
        Ok((record.unwrap_or_default(), entry.map(|entry| entry.revision)))
    }

    /// Replaces the layout of this revision together with a transaction, or fails with a conflict.
    pub(super) async fn write(
        &self,
        record: &LayoutRecord,
        revision: Option<Revision>,
        with: Transaction,
    ) -> Result<(), StoreError> {
        let record = LayoutRecord { home: Some(self.sharding.home.id()), ..record.clone() };
        let unchanged = with.require(&MOVES, LAYOUT_KEY, revision);
        self.sharding.commit_on(HOME, unchanged.put(&MOVES, LAYOUT_KEY, format::encode(&record))).await?;
        self.sharding.home.hint(LAYOUT_HINT);
        Ok(())
    }

    /// Returns whether `change` has changed the layout.
    pub(super) async fn update(&self, change: impl Fn(&mut LayoutRecord)) -> Result<bool, StoreError> {
        loop {
            let (before, revision) = self.read().await?;
            let mut after = before.clone();
            change(&mut after);
            if after == before {
                return Ok(false);
            }
            match self.write(&after, revision, Transaction::new()).await {
                Err(StoreError::Conflict) => {}
                result => return result.map(|()| true),
            }
        }
    }

    /// Lets the nodes delete a shard. It conflicts if the shard has joined, or the change is not at
    /// `position`.
    pub(super) async fn mark_retired(
        &self,
        shard: &str,
        position: Option<(u64, usize)>,
    ) -> Result<(), StoreError> {
        let home = self.sharding.current(HOME).await?;
        let (mut record, revision) = self.read().await?;
        if home.record.members.contains_key(shard) || record.position() != position {
            return Err(StoreError::Conflict);
        }
        let id = match record.shards.remove(shard) {
            Some(grown) => grown.id,
            // The files of a shard in the settings stay unless they have its id.
            None => Some(self.sharding.shard(shard).map_or(StoreId(0), |store| store.id())),
        };
        record.retired.entry(shard.to_owned()).or_insert(id);
        // Rewriting the home's record fails a rebalance that is being planned with the shard.
        let fence = home.replacement(&home.record).require(&MOVES, PLAN_KEY, None);
        self.write(&record, revision, fence).await
    }

    /// Call it after reading the home's record on which the joining of a shard depends.
    pub(in crate::shards) async fn may_join(&self, shard: &str) -> Result<bool, StoreError> {
        let (record, _) = self.read().await?;
        let is_being_created = record.shards.get(shard).is_some_and(|grown| grown.id.is_none());
        Ok(!is_being_created && !record.retired.contains_key(shard))
    }
}
