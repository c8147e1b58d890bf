//! A back end in memory that can hang, and that counts its hints.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::SeqCst},
    },
    time::Duration,
};

use throng_durable::{
    Announcements, Backend, BackendFuture, Entry, FeedPage, KeyRange, MemoryBackend, Outcome, Revision,
    Snapshot, Space, StoreError, StoreId, Transaction,
};
use tokio::{sync::watch, time::timeout};

/// A request waits this long for the end of an outage, as with Raft.
pub(crate) const OUTAGE_WAIT: Duration = Duration::from_secs(5);

#[derive(Clone, Debug)]
pub(crate) struct Link {
    data: MemoryBackend,
    is_cut: watch::Sender<bool>,
    event_announcements: Arc<AtomicUsize>,
}

impl Link {
    pub(crate) fn new() -> Link {
        Link {
            data: MemoryBackend::new(),
            is_cut: watch::Sender::new(false),
            event_announcements: Arc::default(),
        }
    }

    pub(crate) fn set_cut(&self, is_cut: bool) {
        self.is_cut.send_replace(is_cut);
    }

    /// The number of announcements and hints about events that went to other nodes.
    pub(crate) fn event_announcements(&self) -> usize {
        self.event_announcements.load(SeqCst)
    }

    fn pass<'a, T: 'a>(
        &'a self,
        request: impl FnOnce() -> BackendFuture<'a, T> + Send + 'a,
    ) -> BackendFuture<'a, T> {
        Box::pin(async move {
            drop(timeout(OUTAGE_WAIT, self.is_cut.subscribe().wait_for(|is_cut| !is_cut)).await);
            self.outage().map_or(Ok(()), Err)?;
            request().await
        })
    }
}

impl Backend for Link {
    fn id(&self) -> StoreId {
        self.data.id()
    }

    fn location(&self) -> String {
        self.data.location()
    }

    fn commit(&self, batch: Vec<Transaction>) -> BackendFuture<'_, Vec<Outcome>> {
        self.pass(move || self.data.commit(batch))
    }

    fn get<'a>(&'a self, space: &'a Space, key: &'a [u8]) -> BackendFuture<'a, Option<Entry>> {
        self.pass(move || self.data.get(space, key))
    }

    fn scan<'a>(&'a self, space: &'a Space, range: KeyRange, limit: usize) -> BackendFuture<'a, Vec<Entry>> {
        self.pass(move || self.data.scan(space, range, limit))
    }

    fn read_feeds(&self, feeds: Vec<(Space, Revision)>, limit: usize) -> BackendFuture<'_, Vec<FeedPage>> {
        self.pass(move || self.data.read_feeds(feeds, limit))
    }

    fn export(&self) -> BackendFuture<'_, Box<dyn Snapshot>> {
        self.data.export()
    }

    fn import(&self, snapshot: Box<dyn Snapshot>) -> BackendFuture<'_, ()> {
        self.data.import(snapshot)
    }

    fn outage(&self) -> Option<StoreError> {
        self.is_cut.borrow().then(|| StoreError::unavailable("the link is cut"))
    }

    fn announcements(&self) -> Announcements {
        self.data.announcements()
    }

    fn announce(&self, name: &str, position: Revision) {
        if name.starts_with("throng.events") || name.starts_with("throng.partition") {
            self.event_announcements.fetch_add(1, SeqCst);
        }
        self.data.announce(name, position);
    }

    fn accept_shards(&self, is_home: bool) {
        self.data.accept_shards(is_home);
    }

    fn require_shards(&self) -> BackendFuture<'_, ()> {
        self.data.require_shards()
    }
}
