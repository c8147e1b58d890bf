//! One node's access to a shared store in memory. It counts the reads, and its scans can be faulty.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng_durable::{
    Backend, BackendFuture, Entry, FeedPage, KeyRange, MemoryBackend, Outcome, Revision, Snapshot, Space,
    StoreError, StoreId, Transaction,
};
use tokio::time::sleep;

use crate::MESSAGES;

const LATENCY: Duration = Duration::from_millis(1);

#[derive(Clone, Debug)]
pub(crate) struct MeteredStore {
    data: MemoryBackend,
    counts: Arc<Mutex<Counts>>,
    fault: Arc<Mutex<Option<ScanFault>>>,
}

#[derive(Debug, Default)]
struct Counts {
    gets: usize,
    /// The entries that scans have returned, by space.
    scanned: BTreeMap<String, usize>,
}

/// What a scan of the messages does. The store reports no outage.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ScanFault {
    Hangs,
    Fails,
    ReturnsLaterFormat,
}

impl MeteredStore {
    pub(crate) fn new(data: &MemoryBackend) -> MeteredStore {
        MeteredStore { data: data.clone(), counts: Arc::default(), fault: Arc::default() }
    }

    pub(crate) fn set_fault(&self, fault: Option<ScanFault>) {
        *self.fault.lock() = fault;
    }

    pub(crate) fn reset(&self) {
        *self.counts.lock() = Counts::default();
    }

    /// The number of entries, if the space was scanned.
    pub(crate) fn scanned(&self, space: &str) -> Option<usize> {
        self.counts.lock().scanned.get(space).copied()
    }

    pub(crate) fn scanned_spaces(&self) -> Vec<String> {
        self.counts.lock().scanned.keys().cloned().collect()
    }

    pub(crate) fn gets(&self) -> usize {
        self.counts.lock().gets
    }
}

impl Backend for MeteredStore {
    fn id(&self) -> StoreId {
        self.data.id()
    }

    fn location(&self) -> String {
        "metered".to_owned()
    }

    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        Box::pin(async {
            sleep(LATENCY).await;
            self.data.commit(batch).await
        })
    }

    fn get<'a>(&'a self, space: &'a Space, key: &'a [u8]) -> BackendFuture<'a, Option<Entry>> {
        self.counts.lock().gets += 1;
        self.data.get(space, key)
    }

    fn scan<'a>(&'a self, space: &'a Space, range: KeyRange, limit: usize) -> BackendFuture<'a, Vec<Entry>> {
        Box::pin(async move {
            let mut page = self.data.scan(space, range, limit).await?;
            *self.counts.lock().scanned.entry(space.name().to_owned()).or_default() += page.len();
            sleep(LATENCY).await;
            let fault = self.fault.lock().filter(|_| space.name() == MESSAGES);
            match fault {
                Some(ScanFault::Hangs) => {
                    while self.fault.lock().is_some() {
                        sleep(100 * LATENCY).await;
                    }
                }
                Some(ScanFault::Fails) => return Err(StoreError::unavailable("the disk has failed")),
                Some(ScanFault::ReturnsLaterFormat) => {
                    for entry in &mut page {
                        entry.value[0] = 2;
                    }
                }
                None => {}
            }
            Ok(page)
        })
    }

    fn read_feeds(&self, feeds: Vec<(Space, Revision)>, limit: usize) -> BackendFuture<'_, Vec<FeedPage>> {
        self.data.read_feeds(feeds, limit)
    }

    fn export(&self) -> BackendFuture<'_, Box<dyn Snapshot>> {
        self.data.export()
    }

    fn import(&self, snapshot: Box<dyn Snapshot>) -> BackendFuture<'_, ()> {
        self.data.import(snapshot)
    }
}
