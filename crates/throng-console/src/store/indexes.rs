//! Answers the requests about indexes (U37, U40). Each change is logged.

use std::time::Duration;

use throng_durable::{
    Store, StoreError,
    inspect::{self, IndexQuery, IndexStatus},
    queries::Row,
};
use tokio::{sync::watch, time::sleep};

use super::{IndexInfo, ProgressInfo, QueryFilter, RowInfo, answer::WorkResult, names, pages};
use crate::protocol::Reply;

const COUNT_MAX: usize = 100_000;
const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(super) async fn list(store: &Store, name: &str) -> WorkResult<Reply> {
    let indexes = read(store, name).await?;
    if indexes.is_empty() {
        names::expect_known(store, name).await?;
    }
    Ok(Reply::Indexes(indexes))
}

pub(super) async fn page(store: &Store, name: &str, index: &str, filter: QueryFilter) -> WorkResult<Reply> {
    let page = query(filter).page(store, name, index).await?;
    Ok(pages::reply(page, |Row { key, value, summary }| RowInfo { key, value, summary }))
}

pub(super) async fn count(store: &Store, name: &str, index: &str, filter: QueryFilter) -> WorkResult<Reply> {
    let count = query(filter).count(store, name, index, COUNT_MAX).await?;
    Ok(Reply::Count(pages::count_info(count)))
}

pub(super) async fn reindex(
    store: &Store,
    name: &str,
    prunes: bool,
    progress: &watch::Sender<ProgressInfo>,
) -> WorkResult<Reply> {
    names::expect_running(store, name)?;
    let report = |entries: u64| {
        progress.send_replace(ProgressInfo { entries, bytes: 0 });
    };
    let pruned = if prunes { inspect::prune_indexes(store, name, report).await? } else { Vec::new() };
    if !pruned.is_empty() {
        tracing::warn!(name, indexes = ?pruned, "an operator removed undeclared indexes");
    }
    inspect::reindex(store, name).await?;
    loop {
        let indexes = read(store, name).await?;
        if indexes.iter().any(|index| index.is_declared.is_none()) {
            return Err(format!("{name} has stopped on this node; the repair continues where it runs").into());
        }
        let Some(checked) = least_checked(&indexes) else { return Ok(Reply::Reindexed { indexes, pruned }) };
        report(checked);
        sleep(POLL_INTERVAL).await;
    }
}

/// The progress of the slowest repair. An undeclared index may have no host that repairs it.
fn least_checked(indexes: &[IndexInfo]) -> Option<u64> {
    let repairing = indexes.iter().filter(|index| index.is_repairing && index.is_declared == Some(true));
    repairing.map(|index| index.checked).min()
}

async fn read(store: &Store, name: &str) -> Result<Vec<IndexInfo>, StoreError> {
    Ok(inspect::indexes(store, name).await?.into_iter().map(index_info).collect())
}

fn query(filter: QueryFilter) -> IndexQuery {
    let mut query = IndexQuery::default();
    query.eq = filter.eq;
    query.from = filter.from;
    query.before = filter.before;
    query.starts_with = filter.starts_with;
    query.is_reversed = filter.is_reversed;
    query.limit = filter.limit;
    query.after = filter.after.unwrap_or_default().into();
    query.allows_stale = filter.allows_stale;
    query
}

fn index_info(status: IndexStatus) -> IndexInfo {
    IndexInfo {
        name: status.name,
        version: status.version,
        is_unique: status.is_unique,
        is_declared: status.is_declared,
        building: status.building,
        is_repairing: status.is_repairing,
        checked: status.checked,
        skipped: status.skipped,
        first_skipped: status.first_skipped,
    }
}
