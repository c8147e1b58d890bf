//! Lets a backup yield to calls (U68).

use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::store::{BackendFuture, Snapshot, SnapshotPage, Store, StoreError};

/// While calls wait, a backup pauses for this multiple of the time that its last page took.
const PAUSE_PER_PAGE_TIME: u32 = 4;
/// A back end ends a snapshot that is not read.
const PAUSE_MAX: Duration = Duration::from_secs(1);

struct PacedSnapshot {
    store: Store,
    pages: Box<dyn Snapshot>,
}

pub(super) async fn export(store: &Store) -> Result<Box<dyn Snapshot>, StoreError> {
    Ok(Box::new(PacedSnapshot { store: store.clone(), pages: store.export().await? }))
}

fn has_waiting_calls(store: &Store) -> bool {
    store.has_waiting_calls() || store.routing().is_some_and(|shards| shards.has_waiting_calls())
}

impl Snapshot for PacedSnapshot {
    fn next_page(&mut self) -> BackendFuture<'_, Option<SnapshotPage>> {
        Box::pin(async {
            let began = Instant::now();
            let page = self.pages.next_page().await?;
            if has_waiting_calls(&self.store) {
                sleep(PAUSE_MAX.min(PAUSE_PER_PAGE_TIME * began.elapsed())).await;
            }
            Ok(page)
        })
    }
}
