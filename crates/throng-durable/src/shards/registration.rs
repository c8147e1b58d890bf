//! The list of the `Durable`s whose slots a rebalance moves.

use super::{HOME, Sharding, format::SHARDED};
use crate::store::{Scan, Store, StoreError, Transaction};

pub(crate) async fn register(store: &Store, name: &str) -> Result<(), StoreError> {
    if !is_registered(store, name).await? {
        store.commit_from_reserve(Transaction::new().put(&SHARDED, name, [])).await?;
    }
    Ok(())
}

async fn is_registered(store: &Store, name: &str) -> Result<bool, StoreError> {
    Ok(store.get(&SHARDED, name.as_bytes()).await?.is_some())
}

/// Takes a `Durable` off the list. Returns false instead if its slots have left the home, or are about to.
pub(crate) async fn unregister(store: &Store, name: &str) -> Result<bool, StoreError> {
    let sharding = store.sharding()?;
    while is_registered(store, name).await? {
        let home = sharding.current(HOME).await?;
        let moves = sharding.read_plan().await?.map(|(plan, _)| plan.moves).unwrap_or_default();
        if home.record.maps.shards(Some(name)).len() > 1 || moves.iter().any(|one| one.durable == name) {
            return Ok(false);
        }
        // Rewriting the record fails a plan that is being made with the name.
        match sharding.commit_on(HOME, home.replacement(&home.record).remove(&SHARDED, name)).await {
            Ok(_) | Err(StoreError::Conflict) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(true)
}

impl Sharding {
    pub(super) async fn sharded_names(&self) -> Result<Vec<String>, StoreError> {
        let entries = Scan::new(&self.home, &SHARDED, Vec::new()).read_all().await?;
        Ok(entries.iter().map(|entry| String::from_utf8_lossy(&entry.key).into_owned()).collect())
    }
}
