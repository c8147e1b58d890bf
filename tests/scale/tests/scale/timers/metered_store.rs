//! One node's access to a shared store in memory. It counts the reads, and its scans can be faulty.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use throng_durable::{Backend, BackendFuture, MemoryBackend, Outcome, Space, StoreError, Transaction};
use throng_test_support::backend::{Answer, AnswerFuture, Hooks, Request};
use tokio::time::sleep;

use super::MESSAGES;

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

    async fn scan(&self, space: &Space, answer: AnswerFuture<'_>) -> Result<Answer, StoreError> {
        let mut page = answer.await?;
        *self.counts.lock().scanned.entry(space.name().to_owned()).or_default() += page.entries().len();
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
                for entry in page.entries() {
                    entry.value[0] = 2;
                }
            }
            None => {}
        }
        Ok(page)
    }
}

impl Hooks for MeteredStore {
    fn inner(&self) -> &dyn Backend {
        &self.data
    }

    fn around<'a>(&'a self, request: Request<'a>, answer: AnswerFuture<'a>) -> AnswerFuture<'a> {
        match request {
            Request::Scan(space) => Box::pin(self.scan(space, answer)),
            Request::Get(..) => {
                self.counts.lock().gets += 1;
                answer
            }
            _ => answer,
        }
    }

    fn has_only_scans(&self) -> bool {
        true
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
}
