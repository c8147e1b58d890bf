//! Erases the keys that a query finds (U45). An erased key leaves the query, so a repeat resumes.

use std::{collections::BTreeMap, sync::Arc};

use futures_util::{StreamExt, stream};

use super::{EraseError, ProjectorWait, cascade, erase_if, keeper::RequiredEntry};
use crate::{
    process::Namespace,
    query::{EncodedPage, IndexReader, QueryError},
    store::StoreError,
};

const CONCURRENT_ERASURES: usize = 32;
const PASSES_MAX: usize = 20;

pub(crate) async fn erase_all(
    namespace: &Arc<Namespace>,
    reader: IndexReader,
    progress: &mut (dyn FnMut(u64) + Send),
) -> Result<u64, EraseError> {
    if !Arc::ptr_eq(namespace, &reader.namespace) {
        return Err(QueryError::invalid("it is a query of another `Durable`").into());
    }
    if reader.is_backward || reader.has_limit {
        return Err(
            QueryError::invalid("`erase_all` erases all pages, so it takes no `limit` or `before`").into()
        );
    }
    let mut erased = 0;
    let mut count = || {
        erased += 1;
        progress(erased);
    };
    for _ in 0..PASSES_MAX {
        if erase_pages(reader.clone(), &mut count).await? {
            cascade::finish_erasures(namespace, None).await?;
            return Ok(erased);
        }
    }
    Err(StoreError::Conflict.into())
}

/// Returns false if a key was kept because its entry had changed. It may still match the query.
async fn erase_pages(mut reader: IndexReader, count: &mut (dyn FnMut() + Send)) -> Result<bool, EraseError> {
    let namespace = reader.namespace.clone();
    reader.is_single_page = false;
    let mut is_complete = true;
    loop {
        let page = reader.page().await?;
        reader.expect_settled()?;
        let erasures = stream::iter(entries_by_key(&reader, &page)?)
            .map(|(key, entry)| erase_if(namespace.clone(), Ok(key), ProjectorWait::default(), Some(entry)));
        let mut results = erasures.buffer_unordered(CONCURRENT_ERASURES);
        while let Some(is_erased) = results.next().await {
            if is_erased? {
                count();
            } else {
                is_complete = false;
            }
        }
        let Some(next) = page.next else { return Ok(is_complete) };
        reader.selection.after = next;
    }
}

fn entries_by_key(
    reader: &IndexReader,
    page: &EncodedPage,
) -> Result<BTreeMap<String, RequiredEntry>, QueryError> {
    let prefix = reader.prefix();
    let mut entries = BTreeMap::new();
    for (position, stored) in &page.rows {
        let key = reader.key_of(position, stored).map_err(QueryError::Unreadable)?;
        let entry =
            RequiredEntry { key: [&prefix[..], position].concat().into(), value: stored.clone().into() };
        entries.insert(key, entry);
    }
    Ok(entries)
}
