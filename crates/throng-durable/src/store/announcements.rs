//! Announcements: tell the readers of a feed that it has new changes, so that they need not wait for their
//! next poll.
//!
//! The committing node announces its changes, so the clients of a replicated store need no open request at
//! the leader. Readers also poll, so a lost announcement only delays them.

use std::{
    collections::BTreeMap,
    ops::Bound,
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicU64, Ordering::SeqCst},
    },
};

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::Revision;

/// Wakes the readers of feeds on one node. Cloning gives another handle.
///
/// An announcement is a hint: readers also poll, and they read the changes from the store.
#[derive(Clone, Debug, Default)]
pub struct Announcements(Arc<Mutex<ByName>>);

type ByName = BTreeMap<Box<str>, Vec<Weak<Subscription>>>;

/// A *notice* is text that follows the name of a hint after this character. Earlier releases ignore it.
pub(crate) const NOTICE_SEPARATOR: char = '\u{1f}';

pub(crate) trait NoticeReceiver: Send + Sync {
    /// `None` means that notices may have been lost. It must not block.
    fn receive(self: Arc<Self>, notice: Option<&str>);
}

/// The announcements for one reader of one feed.
#[derive(Debug)]
pub(crate) struct Subscription {
    /// The highest position since the reader's last read began.
    announced: AtomicU64,
    wake: Arc<Notify>,
    pub(crate) receiver: OnceLock<Weak<dyn NoticeReceiver>>,
}

impl Announcements {
    /// Says that the feed of this name has reached a position.
    pub fn announce(&self, name: &str, position: Revision) {
        self.wake_readers(name, position);
    }

    /// Returns whether the name has a reader.
    pub(super) fn wake_readers(&self, name: &str, position: Revision) -> bool {
        if let Some((name, notice)) = name.split_once(NOTICE_SEPARATOR)
            && self.deliver(Some(name), Some(notice))
        {
            return true;
        }
        let mut all = self.0.lock();
        let Some(readers) = all.get_mut(name) else { return false };
        readers.retain(is_alive);
        for reader in readers.iter() {
            wake(reader, position.0);
        }
        !readers.is_empty()
    }

    /// Wakes all readers, after announcements may have been lost.
    pub fn wake_all(&self) {
        self.deliver(None, None);
        for reader in self.0.lock().values().flatten() {
            wake(reader, u64::MAX);
        }
    }

    pub(crate) fn subscribe(&self, name: &str, wake: Arc<Notify>) -> Arc<Subscription> {
        let subscription =
            Arc::new(Subscription { announced: AtomicU64::new(0), wake, receiver: OnceLock::new() });
        self.add(name, &subscription);
        subscription
    }

    pub(crate) fn add(&self, name: &str, subscription: &Arc<Subscription>) {
        let mut all = self.0.lock();
        if !all.contains_key(name) {
            all.retain(|_, readers| readers.iter().any(is_alive));
        }
        let readers = all.entry(name.into()).or_default();
        // So that a subscription takes constant time on average, however many there are.
        if readers.len() == readers.capacity() {
            readers.retain(is_alive);
            readers.reserve(readers.len());
        }
        readers.push(Arc::downgrade(subscription));
    }

    /// Calls the receivers of one name or of all names, outside of the lock. Returns whether there were any.
    fn deliver(&self, name: Option<&str>, notice: Option<&str>) -> bool {
        let bound = name.map_or(Bound::Unbounded, Bound::Included);
        let all = self.0.lock();
        let readers = all.range::<str, _>((bound, bound)).flat_map(|(_, readers)| readers);
        let receivers =
            Vec::from_iter(readers.filter_map(|reader| reader.upgrade()?.receiver.get()?.upgrade()));
        drop(all);
        for receiver in &receivers {
            receiver.clone().receive(notice);
        }
        !receivers.is_empty()
    }
}

fn is_alive(reader: &Weak<Subscription>) -> bool {
    reader.strong_count() > 0
}

impl Subscription {
    /// Forgets the announcements so far. Call it before each read.
    pub(crate) fn clear(&self) {
        self.announced.store(0, SeqCst);
    }

    pub(crate) fn has_news_after(&self, position: u64) -> bool {
        self.announced.load(SeqCst) > position
    }

    pub(crate) async fn until_news_after(&self, position: u64) {
        while !self.has_news_after(position) {
            self.wake.notified().await;
        }
    }
}

fn wake(reader: &Weak<Subscription>, position: u64) {
    if let Some(reader) = reader.upgrade() {
        reader.announced.fetch_max(position, SeqCst);
        reader.wake.notify_one();
    }
}
