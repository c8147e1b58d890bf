//! The collections of one key.

use std::ops::Bound;

use serde_json::Value;

use crate::{
    format::{self, Generation, ITEMS, ItemKey, PROCESSES, Record, decode_item, json, process_key},
    indexes::list::StoredList,
    query::{Count, Cursor, EncodedPage, Page, QueryError, Selection, UnreadableRow},
    store::{KeyRange, Store, StoreError},
};

const COUNT_MAX: usize = 10_000;

/// The names of a key's collections that have items, each with their number up to 10,000.
///
/// # Errors
///
/// The store fails, or is damaged.
///
/// # Cancel safety
///
/// A read changes nothing.
pub async fn collections(store: &Store, name: &str, key: &str) -> Result<Vec<(String, Count)>, QueryError> {
    let Some(generation) = generation(store, name, key).await? else { return Ok(Vec::new()) };
    let mut rest = KeyRange::prefix(generation.prefix(name, key));
    let mut collections = Vec::new();
    while let Some(entry) = store.scan(&ITEMS, rest.clone(), 1).await?.pop() {
        let item = ItemKey::decode(&entry.key)
            .ok_or_else(|| StoreError::damaged("the key of an item is malformed"))?;
        let prefix = generation.collection_prefix(name, key, item.collection);
        let count = Selection::new(item.collection).count(store, &ITEMS, &prefix, COUNT_MAX).await?;
        collections.push((item.collection.to_owned(), count));
        rest.start = Bound::Included([prefix, vec![0xff]].concat());
    }
    Ok(collections)
}

/// Reads up to 100 keys and items of a collection as JSON, the highest key first.
///
/// # Errors
///
/// The cursor is invalid, or the store fails.
///
/// # Cancel safety
///
/// A read changes nothing.
pub async fn items(
    store: &Store,
    name: &str,
    key: &str,
    collection: &str,
    after: Cursor,
) -> Result<Page<(Value, Value)>, QueryError> {
    let mut selection = Selection::new(collection);
    selection.is_reversed = true;
    selection.after = after;
    let page = match generation(store, name, key).await? {
        Some(generation) => {
            selection.page(store, &ITEMS, &generation.collection_prefix(name, key, collection)).await?
        }
        None => EncodedPage::default(),
    };
    Ok(page.decode(|position, stored| {
        let key = json::of_parts(position);
        match decode_item(stored)
            .and_then(|item| json::decode(item).ok_or_else(|| "it is malformed".to_owned()))
        {
            Ok(item) => Ok((key, item)),
            Err(cause) => Err(UnreadableRow { key: key.to_string(), cause }),
        }
    }))
}

/// The items of a key without a state are hidden.
async fn generation(store: &Store, name: &str, key: &str) -> Result<Option<Generation>, StoreError> {
    let Some(entry) = store.get(&PROCESSES, &process_key(name, key)).await? else { return Ok(None) };
    let has_state = format::decode::<Record>(&entry.value)?.state.is_some();
    Ok(StoredList::read(store, name, key).await?.list.generation.filter(|_| has_state))
}
