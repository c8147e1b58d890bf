//! Erases the keys that a query finds (U45). An erased key leaves the query, so a repeat resumes.

use std::{collections::BTreeSet, sync::Arc};

use futures_util::{StreamExt, stream};

use super::{EraseError, ProjectorWait, erase};
use crate::{
    process::Namespace,
    query::{IndexReader, QueryError},
};

const CONCURRENT_ERASURES: usize = 32;

pub(crate) async fn erase_all(
    namespace: &Arc<Namespace>,
    mut reader: IndexReader,
    progress: &mut (dyn FnMut(u64) + Send),
) -> Result<u64, EraseError> {
    if !Arc::ptr_eq(namespace, &reader.namespace) || reader.is_backward {
        return Err(QueryError::invalid("it is a query of another `Durable`, or has `before`").into());
    }
    let mut erased = 0;
    loop {
        let page = reader.page().await?;
        reader.expect_settled()?;

        let mut keys = BTreeSet::new();
        for (position, stored) in &page.rows {
            keys.insert(reader.key_of(position, stored).map_err(QueryError::Unreadable)?);
        }
        let erasures =
            stream::iter(keys).map(|key| erase(namespace.clone(), Ok(key), ProjectorWait::default()));
        let mut results = erasures.buffer_unordered(CONCURRENT_ERASURES);
        while let Some(result) = results.next().await {
            result?;
            erased += 1;
            progress(erased);
        }
        let Some(next) = page.next else { return Ok(erased) };
        reader.selection.after = next;
    }
}
