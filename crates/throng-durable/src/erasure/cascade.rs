//! The cascade: finishes the tasks that deleted and erased records leave for their references (U120).
//!
//! A task is in the commit that removes its record, and goes last. Any number of nodes may work on it. A
//! reference that is committed after its target's deletion is settled by a message in its own commit.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::future::try_join_all;
use throng_codec::key;
use throng_runtime::__private::warn_limited;
use tokio::sync::Notify;

use super::{
    EraseError,
    referrers::{self, Deleted, Failures},
};
use crate::{
    cleanup::tasks,
    format::{self, CLEANUP, Cleanup, PROCESSES, Record, StoredState, name_prefix, process_key},
    process::Namespace,
    store::{Condition, Entry, Scan, Store, StoreError, Transaction},
};

const CONCURRENT_TASKS: usize = 32;
/// The encoding of a record that does not exist, which a migration may have stored.
pub(crate) const NO_RECORD: &[u8] = &[0xc0];

#[derive(Default)]
pub(crate) struct CascadeWakeup(Notify);

/// Wakes the cascade after a commit that has left it a task.
pub(crate) fn wake(namespace: &Namespace) {
    namespace.extension::<CascadeWakeup>().0.notify_one();
}

pub(crate) async fn run(namespace: Arc<Namespace>) {
    let pass = async || {
        let finished = finish_all(&namespace, &namespace.store.available_shards(), |_| true).await;
        if let Err(error) = &finished {
            let problem = "failed to delete or clear the references to a deleted record; retrying later";
            warn_limited(&namespace.name, problem, error);
        }
        finished.is_ok()
    };
    tasks::repeat(&namespace, &namespace.extension::<CascadeWakeup>().0, pass).await;
}

/// Whether a record or an account exists. It starts no process.
pub(crate) async fn exists(store: &Store, name: &str, id: &str) -> Result<bool, StoreError> {
    Ok(read_state(store, name, id).await?.is_some())
}

/// The state of a record or an account if that exists, and the condition that it is unchanged. It starts no
/// process.
pub(crate) async fn read_state(
    store: &Store,
    name: &str,
    id: &str,
) -> Result<Option<(StoredState, Condition)>, StoreError> {
    let key = process_key(name, &key::encode_text(id).map_err(StoreError::invalid)?);
    let Some(entry) = store.get(&PROCESSES, &key).await? else { return Ok(None) };
    let record: Record = format::decode(&entry.value)?;
    let is_unchanged = Condition::Key { space: PROCESSES.clone(), key, revision: Some(entry.revision) };
    Ok(record.state.filter(|state| *state.bytes != *NO_RECORD).map(|state| (state, is_unchanged)))
}

/// Whether a kind of records on this node can refer to this kind.
pub(crate) fn has_referrers(namespace: &Namespace) -> bool {
    !referrers::of(&namespace.store, &namespace.name).is_empty()
}

/// Finishes the task of one key, if it has one.
pub(crate) async fn finish_key(namespace: &Namespace, key: &str) -> Result<(), EraseError> {
    let task = namespace.store.get(&CLEANUP, &Cleanup::references_key(&namespace.name, key)).await?;
    finish(namespace, Vec::from_iter(task)).await
}

/// Erases the dependants of one erased key, or of all, and then theirs.
pub(super) async fn finish_erasures(namespace: &Namespace, key: Option<&str>) -> Result<(), EraseError> {
    if !namespace.server.relations.is_target {
        return Ok(());
    }
    let is_erasure = |task: &Entry| task.value == Cleanup::ERASED;
    match key {
        Some(key) => finish_key(namespace, key).await?,
        None => drop(finish_all(namespace, &namespace.store, is_erasure).await?),
    }
    // The store is the queue, so a long chain of records needs neither stack nor memory.
    let dependants = dependants_of(namespace);
    loop {
        let mut finished = 0;
        for dependant in dependants.values() {
            finished += finish_all(dependant, &dependant.store, is_erasure).await?;
        }
        if finished == 0 {
            return Ok(());
        }
    }
}

/// The kinds of records that refer to this kind, directly or through others, and can be referred to.
fn dependants_of(namespace: &Namespace) -> BTreeMap<Arc<str>, Arc<Namespace>> {
    let mut found = BTreeMap::new();
    let mut names = vec![namespace.name.clone()];
    while let Some(name) = names.pop() {
        for referrer in referrers::of(&namespace.store, &name) {
            let name = referrer.name.clone();
            if referrer.server.relations.is_target && found.insert(name.clone(), referrer).is_none() {
                names.push(name);
            }
        }
    }
    found
}

/// Returns the number of tasks. One that fails does not hold up the others.
async fn finish_all(
    namespace: &Namespace,
    store: &Store,
    is_wanted: impl Fn(&Entry) -> bool,
) -> Result<usize, EraseError> {
    let is_task = |task: &Entry| matches!(Cleanup::decode(&task.key), Some((.., Cleanup::References)));
    let mut scan = Scan::new(store, &CLEANUP, name_prefix(&namespace.name));
    let mut count = 0;
    let mut result = Ok(());
    while let Some(mut tasks) = scan.next_page().await? {
        tasks.retain(|task| is_task(task) && is_wanted(task));
        count += tasks.len();
        result = result.and(finish(namespace, tasks).await);
    }
    result.map(|()| count)
}

/// Finishes many tasks together, so that they share each scan of items.
async fn finish(namespace: &Namespace, tasks: Vec<Entry>) -> Result<(), EraseError> {
    if tasks.is_empty() {
        return Ok(());
    }
    let Namespace { store, name, .. } = namespace;
    let deleted = still_deleted(namespace, &tasks).await?;
    let mut failures = Failures::default();
    for referrer in referrers::of(store, name) {
        referrers::settle_states(&referrer, name, &deleted, &mut failures).await?;
        referrers::settle_items(&referrer, name, &deleted, &mut failures).await?;
    }
    referrers::check_undeclared(store, name, &deleted, &mut failures).await?;
    let finished = Vec::from_iter(tasks.iter().filter(|task| !failures.ids.contains(id_of(task))));
    for some in finished.chunks(CONCURRENT_TASKS) {
        try_join_all(some.iter().map(|task| tasks::remove_task(store, Transaction::new(), task))).await?;
    }
    failures.cause.map_or(Ok(()), Err)
}

/// An undo may have brought a record back.
async fn still_deleted(namespace: &Namespace, tasks: &[Entry]) -> Result<Deleted, StoreError> {
    let Namespace { store, name, .. } = namespace;
    let mut deleted = Deleted { ids: BTreeSet::new(), erased: BTreeSet::new() };
    for some in tasks.chunks(CONCURRENT_TASKS) {
        let found = try_join_all(some.iter().map(|task| exists(store, name, id_of(task)))).await?;
        for (task, _) in some.iter().zip(found).filter(|(_, exists)| !exists) {
            deleted.ids.insert(id_of(task).to_owned());
            if task.value == Cleanup::ERASED {
                deleted.erased.insert(id_of(task).to_owned());
            }
        }
    }
    Ok(deleted)
}

fn id_of(task: &Entry) -> &str {
    let (_, key, _) = Cleanup::decode(&task.key).expect("only decoded tasks are finished");
    key::text(key)
}
