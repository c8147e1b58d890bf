//! Stored data: the addresses of its pages, their reads, and their actions. `views::stored` renders them.

mod action;
mod address;
mod contents;
mod error;
mod keys;
mod secrets;
mod shards;

use std::time::Duration;

use throng_durable::Store;
use throng_runtime::Node;
use tokio::time::timeout;

pub(crate) use self::{
    action::{Action, Change, Progress},
    address::{MessageLink, StoredPage, Subject},
    contents::{Contents, Entries, KeyContents, Listed, StoreSummary, locate, read},
    error::StoredError,
    shards::{Shards, ShardsReading, read_shards},
};

/// Minimum pause between two reads of an open page, except after an action.
pub(crate) const READ_PAUSE: Duration = Duration::from_secs(10);
const READ_TIMEOUT: Duration = Duration::from_secs(20);

/// The store with this id. An empty id means the node's first store.
pub(crate) fn find_store(node: &Node, id: &str) -> Result<Store, StoredError> {
    let is_wanted = |store: &Store| id.is_empty() || store.id().to_string() == id;
    Store::of_node(node).into_iter().find(is_wanted).ok_or(StoredError::NoStore)
}

/// A page names an outage at once, and does not wait for its end.
pub(crate) async fn if_available<T>(
    store: &Store,
    read: impl Future<Output = Result<T, StoredError>>,
) -> Result<T, StoredError> {
    match store.outage() {
        Some(outage) => Err(outage.into()),
        None => timeout(READ_TIMEOUT, read).await.map_err(|_| StoredError::TimedOut)?,
    }
}
