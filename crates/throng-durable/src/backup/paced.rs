//! Lets a backup yield to calls (U68).

use std::{collections::VecDeque, future::ready, time::Duration};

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

struct PagesInMemory(VecDeque<SnapshotPage>);

async fn export(store: &Store) -> Result<Box<dyn Snapshot>, StoreError> {
    Ok(paced(store, store.export().await?))
}

/// Makes the reads of a snapshot yield to calls.
pub fn paced(store: &Store, pages: Box<dyn Snapshot>) -> Box<dyn Snapshot> {
    Box::new(PacedSnapshot { store: store.clone(), pages })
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

/// Prepares the export of a backup.
///
/// A test's paused clock stands still while a thread of tokio waits for pages, so a store that needs time
/// would never deliver them. There, this reads all pages first.
pub(super) async fn prepare_export(store: &Store) -> BackendFuture<'_, Box<dyn Snapshot>> {
    if store.node().clock().is_virtual() {
        Box::pin(ready(read_all(store).await))
    } else {
        Box::pin(export(store))
    }
}

async fn read_all(store: &Store) -> Result<Box<dyn Snapshot>, StoreError> {
    let mut snapshot = export(store).await?;
    let mut pages = VecDeque::new();
    while let Some(page) = snapshot.next_page().await? {
        pages.push_back(page);
    }
    Ok(Box::new(PagesInMemory(pages)))
}

impl Snapshot for PagesInMemory {
    fn next_page(&mut self) -> BackendFuture<'_, Option<SnapshotPage>> {
        Box::pin(ready(Ok(self.0.pop_front())))
    }
}
