//! The entries of shared tables.

use std::ops::Bound;

use serde_json::Value;

use crate::{
    format::json,
    query::{Cursor, Page, QueryError, Selection, UnreadableRow},
    store::{Space, Store},
};

/// The names of the shared tables that this node has built on the store, sorted.
pub fn table_names(store: &Store) -> Vec<String> {
    store.schema().table_names()
}

/// Reads up to 100 keys and values of a shared table as JSON, sorted by the bytes of the encoded keys.
///
/// A table that does not exist has no entries.
///
/// # Errors
///
/// The name or the cursor is invalid, or the store fails.
///
/// # Cancel safety
///
/// A read changes nothing.
pub async fn table(store: &Store, name: &str, after: Cursor) -> Result<Page<(Value, Value)>, QueryError> {
    let mut selection = Selection::new(name);
    selection.after = after;
    // A selection without `one_of` has one range.
    let mut range = selection.ranges(&[])?.remove(0);
    // Unlike an indexed value, a key may begin with 0xff: that is the number -1.
    range.end = Bound::Unbounded;
    let space = Space::with_feed(name.to_owned());
    let (entries, may_have_more) = selection.scan(store, &space, range, selection.limit + 1).await?;
    let stored = entries.into_iter().map(|entry| (entry.key, entry.value));
    Ok(selection.to_page(&[], stored, may_have_more).decode(decode_entry))
}

fn decode_entry(key: &[u8], value: &[u8]) -> Result<(Value, Value), UnreadableRow> {
    let malformed = |key: String| UnreadableRow { key, cause: "it is malformed".to_owned() };
    let key = json::decode(key).ok_or_else(|| malformed(key.escape_ascii().to_string()))?;
    let value = json::decode(value).ok_or_else(|| malformed(key.to_string()))?;
    Ok((key, value))
}
