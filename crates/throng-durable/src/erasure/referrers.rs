//! Finds the records and items that refer to deleted records, and has them deleted or cleared (U120).
//!
//! This only finds candidates. Each record's own process decides, after it has seen that the target is
//! missing. An erasure instead requires that the record still has its index entry.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use futures_util::{StreamExt, stream};
use memchr::memmem;
use throng_codec::stored;

use super::{EraseError, ProjectorWait, erase_if, keeper::RequiredEntry};
use crate::{
    calls::{DurableVia, send_call},
    format::{
        ENTRIES, INDEXES, ITEMS, IndexId, ItemKey, decode_item, name_prefix,
        references::{REFERENCES_INDEX, Settle},
        split_name,
    },
    process::{DurableError, Namespace},
    query::{IndexReader, QueryError, encode_parts, split_entry},
    server::encode,
    store::{Entry, KeyRange, Scan, Store, StoreError},
};

const CONCURRENT_CALLS: usize = 32;
const CONCURRENT_TARGETS: usize = 8;
const CALL_TIMEOUT: Duration = Duration::from_secs(20);
/// The most items in one message. A handler writes at most 1 MiB, and a cleared item is written whole.
const ITEM_BYTES_PER_CALL: usize = 192 << 10;

/// The ids of deleted records of one kind.
pub(super) struct Deleted {
    pub(super) ids: BTreeSet<String>,
    /// Those of them whose dependants are erased too.
    pub(super) erased: BTreeSet<String>,
}

/// The ids that may still have references, and the first cause.
#[derive(Default)]
pub(super) struct Failures {
    pub(super) ids: BTreeSet<String>,
    pub(super) cause: Option<EraseError>,
}

/// A message for one record, with the size of the items that it names.
struct ItemCall {
    key: String,
    settle: Settle,
    bytes: usize,
}

impl Failures {
    fn add(&mut self, ids: impl IntoIterator<Item = String>, cause: impl Into<EraseError>) {
        self.ids.extend(ids);
        if !self.ids.is_empty() {
            self.cause.get_or_insert(cause.into());
        }
    }
}

/// The kinds of records on this node that refer to a kind.
pub(super) fn of(store: &Store, target: &str) -> Vec<Arc<Namespace>> {
    let declared = Namespace::all_declared(store).into_values();
    declared.filter(|namespace| namespace.server.relations.refers_to(target)).collect()
}

/// The indexes of references that the store has, each with the name of its records.
pub(super) async fn stored_indexes(store: &Store) -> Result<Vec<(String, IndexId)>, StoreError> {
    let entries = Scan::new(&store.available_shards(), &INDEXES, Vec::new()).read_all().await?;
    let indexes = entries.iter().filter_map(|entry| {
        let (name, index) = split_name(&entry.key)?;
        Some((name.to_owned(), IndexId::decode(index)?))
    });
    Ok(indexes.filter(|(_, index)| index.name == REFERENCES_INDEX).collect())
}

/// Fails as a whole until the index is ready. So it also waits for all nodes to know a new reference.
pub(super) async fn settle_states(
    referrer: &Arc<Namespace>,
    target: &str,
    deleted: &Deleted,
    failures: &mut Failures,
) -> Result<(), EraseError> {
    let reader = IndexReader::new(referrer, REFERENCES_INDEX, |index| index.id.name == REFERENCES_INDEX)?;
    reader.wait_until_ready().await?;
    let mut settled = Vec::new();
    for id in &deleted.ids {
        let reader = reader.clone();
        let is_erasure = deleted.erased.contains(id);
        settled.push(async move { (id, settle_entries(reader, target, id, is_erasure).await) });
    }
    let mut results = stream::iter(settled).buffer_unordered(CONCURRENT_TARGETS);
    while let Some((id, result)) = results.next().await {
        if let Err(error) = result {
            failures.add([id.clone()], error);
        }
    }
    Ok(())
}

/// A record that fails does not hold up the others.
async fn settle_entries(
    mut reader: IndexReader,
    target: &str,
    id: &str,
    is_erasure: bool,
) -> Result<(), EraseError> {
    reader.fix(&[encode_parts(&(target, id))?])?;
    let mut result = Ok(());
    loop {
        let page = reader.page().await?;
        let mut calls = Vec::new();
        for (position, stored) in &page.rows {
            calls.push(settle_entry(&reader, position, stored, (target, id), is_erasure));
        }
        let mut results = stream::iter(calls).buffer_unordered(CONCURRENT_CALLS);
        while let Some(settled) = results.next().await {
            result = result.and(settled);
        }
        drop(results);
        let Some(next) = page.next else { return result };
        reader.selection.after = next;
    }
}

async fn settle_entry(
    reader: &IndexReader,
    position: &[u8],
    value: &[u8],
    (target, id): (&str, &str),
    is_erasure: bool,
) -> Result<(), EraseError> {
    let entry = split_entry(position, value).map_err(QueryError::Unreadable)?;
    let deletes: bool = stored::decode(entry.summary).map_err(StoreError::damaged)?;
    if deletes && is_erasure {
        reader.expect_settled()?;
        let required =
            RequiredEntry { key: [&reader.prefix(), position].concat().into(), value: value.to_vec().into() };
        let key = Ok(entry.key.to_owned());
        if erase_if(reader.namespace.clone(), key, ProjectorWait::default(), Some(required)).await? {
            return Ok(());
        }
    }
    let targets = BTreeSet::from([(target.to_owned(), id.to_owned())]);
    call(&reader.namespace, entry.key, &Settle { targets, items: BTreeSet::new() }).await
}

/// Items have no index, so this reads all of them.
pub(super) async fn settle_items(
    referrer: &Arc<Namespace>,
    target: &str,
    deleted: &Deleted,
    failures: &mut Failures,
) -> Result<(), EraseError> {
    if deleted.ids.is_empty() || !referrer.server.relations.has_items_for(target) {
        return Ok(());
    }
    let mut scan = Scan::new(&referrer.store, &ITEMS, name_prefix(&referrer.name));
    while let Some(page) = scan.next_page().await? {
        let mut calls = Vec::new();
        for ItemCall { key, settle, .. } in item_calls(referrer, target, deleted, &page, failures) {
            calls.push(async move { (call(referrer, &key, &settle).await, settle.targets) });
        }
        let mut results = stream::iter(calls).buffer_unordered(CONCURRENT_CALLS);
        while let Some((result, targets)) = results.next().await {
            if let Err(error) = result {
                failures.add(targets.into_iter().map(|(_, id)| id), error);
            }
        }
    }
    Ok(())
}

fn item_calls(
    referrer: &Namespace,
    target: &str,
    deleted: &Deleted,
    page: &[Entry],
    failures: &mut Failures,
) -> Vec<ItemCall> {
    let mut calls: Vec<ItemCall> = Vec::new();
    for entry in page {
        let Some(ItemKey { key, collection, item, .. }) = ItemKey::decode(&entry.key) else { continue };
        let declared = referrer.server.relations.collection(collection);
        let Some(relations) = declared.filter(|relations| relations.refers_to(target)) else { continue };
        let references = match decode_item(&entry.value).and_then(|value| (relations.find)(item, value)) {
            Ok(references) => references,
            Err(cause) => {
                let cause = format!("an item of {} cannot be read: {cause}", referrer.label(key));
                let has = |id: &&String| {
                    [item, &entry.value].iter().any(|bytes| memmem::find(bytes, id.as_bytes()).is_some())
                };
                failures.add(deleted.ids.iter().filter(has).cloned(), StoreError::invalid(cause));
                continue;
            }
        };
        let targets = references.into_iter().map(|reference| reference.target);
        let targets = Vec::from_iter(targets.filter(|(name, id)| name == target && deleted.ids.contains(id)));
        if targets.is_empty() {
            continue;
        }
        let bytes = entry.key.len() + entry.value.len();
        if !calls.last().is_some_and(|last| last.key == key && last.bytes + bytes <= ITEM_BYTES_PER_CALL) {
            calls.push(ItemCall { key: key.to_owned(), settle: Settle::default(), bytes: 0 });
        }
        let call = calls.last_mut().expect("a call was added above unless the last one has room");
        call.settle.targets.extend(targets);
        call.settle.items.insert((collection.to_owned(), item.to_vec().into()));
        call.bytes += bytes;
    }
    calls
}

/// During a deploy and after a rollback, stored records may have a reference that this program lacks.
pub(super) async fn check_undeclared(
    store: &Store,
    target: &str,
    deleted: &Deleted,
    failures: &mut Failures,
) -> Result<(), EraseError> {
    let declared = Namespace::all_declared(store);
    for (name, index) in stored_indexes(store).await? {
        if declared.get(&*name).is_some_and(|known| known.server.relations.refers_to(target)) {
            continue;
        }
        for id in &deleted.ids {
            let entries = KeyRange::prefix([index.prefix(&name), encode_parts(&(target, id))?].concat());
            if !store.scan(&ENTRIES, entries, 1).await?.is_empty() {
                let cause = format!(
                    "records of {name:?} have a reference to it that this program lacks; deploy the program \
                     that has it, or run `throng store reindex {name} --prune`"
                );
                failures.add([id.clone()], StoreError::unavailable(cause));
            }
        }
    }
    Ok(())
}

async fn call(referrer: &Arc<Namespace>, key: &str, settle: &Settle) -> Result<(), EraseError> {
    let body = encode("the message", settle, 0).map_err(StoreError::invalid)?;
    let payload = referrer.server.payload(Settle::NAME, body.into()).expect("only records have references");
    let via = DurableVia::<()>::new(referrer.clone(), Ok(key.to_owned()));
    match send_call::<_, ()>(&via, Ok((&key.into(), payload, None)), CALL_TIMEOUT).await {
        Err(error) if DurableError::of_call(&error) == Some(&DurableError::NotFound) => Ok(()),
        result => Ok(result?),
    }
}
