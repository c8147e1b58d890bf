//! The status and the entries of indexes.

use std::{ops::Bound, slice};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    format::{ENTRIES, IndexId, IndexRecord, json},
    indexes::{control::declarations, status::read_records},
    query::{Count, Cursor, Page, QueryError, Row, Selection, split_entry},
    schema::Declaration,
    store::{Store, StoreError},
};

/// What the store knows of an index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct IndexStatus {
    /// Its name.
    pub name: String,
    /// Its version.
    pub version: u32,
    /// Whether at most one key has each value.
    pub is_unique: bool,
    /// Whether this node's program has it, if this node runs the `Durable`.
    pub is_declared: Option<bool>,
    /// Why it is building, unless it is ready.
    pub building: Option<String>,
    /// Whether a repair has begun, and not ended.
    pub is_repairing: bool,
    /// The number of keys that the running or the last repair has checked.
    pub checked: u64,
    /// The number of keys whose entries that repair could not compute.
    pub skipped: u64,
    /// The first of these keys, each with the cause.
    pub first_skipped: Vec<(String, String)>,
}

/// A [query](crate::queries::Query) with JSON for its values.
///
/// A part is `null`, a boolean, an integer, a float such as `10.0`, also for a `Numeric`, a string, the name
/// of a variant, or a `SystemTime` as in a state. A list stands for several parts, and `{"$integer": "…"}`
/// for an integer beyond 64 bits.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct IndexQuery {
    /// The leading parts.
    pub eq: Vec<Value>,
    /// The lowest next part.
    pub from: Option<Value>,
    /// The next part is below this.
    pub before: Option<Value>,
    /// The prefix of the next part.
    pub starts_with: Option<String>,
    /// Whether the highest value comes first.
    pub is_reversed: bool,
    /// The rows of a page. Default: 100.
    pub limit: Option<usize>,
    /// The cursor of the page before.
    pub after: Cursor,
    /// Whether it also reads an index that is building.
    pub allows_stale: bool,
}

/// The indexes that any program has declared for a name, sorted.
///
/// # Errors
///
/// The store fails, or is damaged.
///
/// # Cancel safety
///
/// A read changes nothing.
pub async fn indexes(store: &Store, name: &str) -> Result<Vec<IndexStatus>, StoreError> {
    let declared = declarations(store, name);
    let status = |(id, (record, _)): (IndexId, (IndexRecord, _))| IndexStatus {
        is_declared: declared.as_ref().map(|all| all.iter().any(|declared| declared.id == id)),
        name: id.name.into_owned(),
        version: id.version,
        is_unique: id.is_unique,
        building: (!record.is_ready).then(|| record.obstacle()),
        is_repairing: record.is_repairing,
        checked: record.checked,
        skipped: record.skipped.count,
        first_skipped: record.skipped.first,
    };
    Ok(read_records(store, name).await?.into_iter().map(status).collect())
}

impl IndexQuery {
    /// Reads a page of an index. A row has the JSON of its key as text.
    ///
    /// # Errors
    ///
    /// The query is invalid, the index is unknown or building, or the store fails. The types of the parts are
    /// checked only if this node runs the `Durable`.
    ///
    /// # Cancel safety
    ///
    /// A query changes nothing.
    pub async fn page(
        &self,
        store: &Store,
        name: &str,
        index: &str,
    ) -> Result<Page<Row<String, Value, Value>>, QueryError> {
        let (selection, prefix) = self.select(store, name, index).await?;
        Ok(selection.page(store, &ENTRIES, &prefix).await?.decode(|position, stored| {
            let entry = split_entry(position, stored)?;
            let summary = json::decode(entry.summary).unwrap_or_default();
            Ok(Row { key: entry.key.to_owned(), value: json::of_parts(entry.value), summary })
        }))
    }

    /// Counts the entries up to a maximum of at most 100,000.
    ///
    /// # Errors
    ///
    /// As [`page`](IndexQuery::page).
    ///
    /// # Cancel safety
    ///
    /// A query changes nothing.
    pub async fn count(
        &self,
        store: &Store,
        name: &str,
        index: &str,
        max: usize,
    ) -> Result<Count, QueryError> {
        let (selection, prefix) = self.select(store, name, index).await?;
        selection.count(store, &ENTRIES, &prefix, max).await
    }

    /// Also returns the prefix of the index's entries.
    async fn select(
        &self,
        store: &Store,
        name: &str,
        index: &str,
    ) -> Result<(Selection, Vec<u8>), QueryError> {
        let declared = declarations(store, name).unwrap_or_default();
        let declaration = |id: &IndexId| declared.iter().find(|declared| declared.id == *id);
        let records = read_records(store, name).await?;
        let versions = records.iter().filter(|(id, _)| id.name == index);
        let Some((id, (record, _))) =
            versions.max_by_key(|(id, (record, _))| (declaration(id).is_some(), record.is_ready))
        else {
            let known = Vec::from_iter(records.keys().map(|id| &id.name));
            return Err(QueryError::invalid(format_args!(
                "{name:?} has no index {index:?}; its indexes are {known:?}"
            )));
        };
        if !record.is_ready && !self.allows_stale {
            return Err(QueryError::Building { index: index.into(), cause: record.obstacle().into() });
        }
        Ok((self.selection(&id.cursor_name(), declaration(id))?, id.of_entries().prefix(name)))
    }

    fn selection(&self, index: &str, declaration: Option<&Declaration>) -> Result<Selection, QueryError> {
        let mut selection = Selection::new(index);
        let encode = |value: &Value, fixed: &[u8]| {
            let parts = json::to_parts(value).map_err(QueryError::invalid)?;
            declaration.map_or(Ok(()), |declaration| declaration.check_parts(fixed, &parts)).map(|()| parts)
        };
        let mut fixed = Vec::new();
        for value in &self.eq {
            fixed.extend(encode(value, &fixed)?);
        }
        selection.fix(slice::from_ref(&fixed))?;
        let from = self.from.as_ref().map(|value| encode(value, &fixed)).transpose()?;
        let before = self.before.as_ref().map(|value| encode(value, &fixed)).transpose()?;
        let from = from.map_or(Bound::Unbounded, Bound::Included);
        let before = before.map_or(Bound::Unbounded, Bound::Excluded);
        declaration.map_or(Ok(()), |declaration| declaration.check_order(&fixed, [&from, &before]))?;
        selection.limit_to(from, before);
        if let Some(prefix) = &self.starts_with {
            declaration.map_or(Ok(()), |declaration| declaration.check_string_after(&fixed))?;
            selection.limit_to_prefix(prefix);
        }
        selection.is_reversed = self.is_reversed;
        selection.limit = self.limit.unwrap_or(selection.limit);
        selection.after = self.after.clone();
        Ok(selection)
    }
}
