//! A back end in memory that can hang, and that counts its hints.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::SeqCst},
    },
    time::Duration,
};

use throng_durable::{Announcements, Backend, MemoryBackend, Revision, StoreError};
use throng_test_support::backend::{AnswerFuture, Hooks, Request};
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
}

impl Hooks for Link {
    fn inner(&self) -> &dyn Backend {
        &self.data
    }

    fn around<'a>(&'a self, request: Request<'a>, answer: AnswerFuture<'a>) -> AnswerFuture<'a> {
        if matches!(request, Request::Export | Request::Import) {
            return answer;
        }
        Box::pin(async move {
            drop(timeout(OUTAGE_WAIT, self.is_cut.subscribe().wait_for(|is_cut| !is_cut)).await);
            self.outage().map_or(Ok(()), Err)?;
            answer.await
        })
    }

    fn has_only_scans(&self) -> bool {
        true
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
}
