//! What an operator does with indexes: begins a repair, and removes undeclared indexes (U40).

use std::sync::Arc;

use futures_util::future::try_join_all;

use super::{
    list::{StoredList, Taken, WantedList},
    status::{mark_building, read_records},
};
use crate::{
    format::{self, INDEXES, IndexId, LISTS, name_prefix, split_process_key},
    process::Namespace,
    schema::Declaration,
    server::Entries,
    store::{Entry, Scan, Store, StoreError, Transaction},
};

const PRUNE_ATTEMPTS_MAX: usize = 1_000;

/// Begins a repair of all indexes of a `Durable`, which its hosts carry out. A ready index stays ready
/// meanwhile.
///
/// # Errors
///
/// The store fails.
///
/// # Cancel safety
///
/// The repair may still begin after the future is dropped.
pub async fn reindex(store: &Store, name: &str) -> Result<(), StoreError> {
    loop {
        let mut transaction = Transaction::new();
        for (id, (mut record, revision)) in read_records(store, name).await? {
            record.begin_repair();
            transaction = transaction.require(&INDEXES, id.prefix(name), Some(revision));
            transaction = transaction.put(&INDEXES, id.prefix(name), format::encode(&record));
        }
        match store.commit_from_reserve(transaction).await {
            Ok(_) => break,
            Err(StoreError::Conflict) => {}
            Err(error) => return Err(error),
        }
    }
    tracing::warn!(name, "an operator began a repair of indexes");
    if let Some(namespace) = Namespace::running(store, name) {
        namespace.indexes().due.notify_one();
    }
    Ok(())
}

/// Removes the entries of the indexes that no host of a `Durable` declares, and returns their names.
///
/// `progress` gets the number of keys so far.
///
/// # Errors
///
/// This node does not run the `Durable`, so it cannot know the declared indexes; or the store fails.
///
/// # Cancel safety
///
/// An index that is partly removed stays listed, and the next call continues.
pub async fn prune_indexes(
    store: &Store,
    name: &str,
    mut progress: impl FnMut(u64) + Send,
) -> Result<Vec<String>, StoreError> {
    let is_settled = |namespace: &Arc<Namespace>| namespace.host().is_none_or(|host| host.is_settled());
    let namespace = Namespace::running(store, name).filter(is_settled).ok_or_else(|| {
        StoreError::invalid(format_args!("only a node that runs the Durable {name:?} can prune its indexes"))
    })?;
    let is_declared = |id: &IndexId| {
        namespace.indexes().ids().any(|own| own == id)
            || namespace.host().is_some_and(|host| host.has_heard_of(id))
    };
    let (declared, mut undeclared): (Vec<_>, Vec<_>) =
        read_records(store, name).await?.into_keys().partition(is_declared);
    let shares_entries = |id: &IndexId| {
        declared.iter().chain(namespace.indexes().ids()).any(|kept| kept.of_entries() == id.of_entries())
    };
    undeclared.retain(|id| !shares_entries(id));
    if undeclared.is_empty() {
        return Ok(Vec::new());
    }
    tracing::warn!(name, "an operator began to remove undeclared indexes");
    mark_building(store, name, Transaction::new(), |id| undeclared.contains(id)).await?;
    let mut lists = Scan::new(store, &LISTS, name_prefix(name));
    let mut keys = 0;
    while let Some(page) = lists.next_page().await? {
        try_join_all(page.iter().map(|list| prune_list(store, list, &undeclared))).await?;
        keys += page.len() as u64;
        progress(keys);
    }
    let removals =
        undeclared.iter().fold(Transaction::new(), |all, id| all.remove(&INDEXES, id.prefix(name)));
    store.commit_from_reserve(removals).await?;
    Ok(undeclared.into_iter().map(|id| id.name.into_owned()).collect())
}

/// The indexes of a `Durable`, if this node runs it.
pub(crate) fn declarations(store: &Store, name: &str) -> Option<Vec<Declaration>> {
    Some(
        Namespace::running(store, name)?
            .indexes()
            .declared
            .iter()
            .map(|index| index.declaration.clone())
            .collect(),
    )
}

async fn prune_list(store: &Store, entry: &Entry, undeclared: &[IndexId]) -> Result<(), StoreError> {
    let (name, key) = split_process_key(&entry.key)?;
    let mut stored = StoredList::decode(Some(entry))?;
    for _ in 0..PRUNE_ATTEMPTS_MAX {
        // No entry is wanted, so the update removes exactly the entries that its filter selects.
        let wanted = WantedList {
            entries: Some(Entries::default()),
            generation: stored.list.generation,
            has_state: true,
        };
        let update = stored.update(
            (name, key),
            &wanted,
            |entry| undeclared.iter().any(|id| entry.is_of(id)),
            &Taken::new(),
        );
        if update.transaction.is_check() {
            return Ok(());
        }
        match store.commit_from_reserve(update.transaction).await {
            Err(StoreError::Conflict) => stored = StoredList::read(store, name, key).await?,
            committed => return committed.map(drop),
        }
    }
    Err(StoreError::unavailable(format_args!(
        "the entries of the key {key} change all the time; try again later"
    )))
}
