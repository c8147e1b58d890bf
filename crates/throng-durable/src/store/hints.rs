//! Hints: wake the readers of spaces without a feed, so that they need not wait for their next poll.

use std::{
    any::Any,
    sync::{Arc, OnceLock},
};

use super::{Announcements, Revision, Space, Store, Subscription};

/// A hint is an announcement whose position says nothing.
pub(super) const POSITION: Revision = Revision(1);

/// Receives the [hints](Store::hint) of one name. Hints of other nodes may be lost, so a reader also polls.
///
/// ```
/// # #[tokio::main(flavor = "current_thread")] async fn main() {
/// # let store = throng_durable::Store::in_memory(&throng_runtime::Node::new("example"));
/// let mut hints = store.hints("audit");
/// store.hint("audit");
/// hints.next().await;
/// # }
/// ```
#[derive(Debug)]
pub struct Hints(pub(crate) Arc<Subscription>);

/// What hears the commits of other nodes, from the first subscription on.
#[derive(Default)]
struct Listener(OnceLock<Option<(Announcements, Box<dyn Any + Send + Sync>)>>);

impl Store {
    /// Subscribes to the [hints](Store::hint) of a name. It needs a runtime.
    pub fn hints(&self, name: &str) -> Hints {
        Hints(self.subscribe(&Space::new(name.to_owned())))
    }

    /// Subscribes to the announcements of all nodes for a feed. It needs a runtime.
    pub(crate) fn subscribe(&self, feed: &Space) -> Arc<Subscription> {
        let subscription = self.announcements().subscribe(feed.name(), Arc::default());
        let listen = || self.backend().listen_for_announcements();
        if let Some((announcements, _)) = self.local::<Listener>().0.get_or_init(listen) {
            announcements.add(feed.name(), &subscription);
        }
        subscription
    }

    /// Wakes all receivers of the [hints](Store::hints) of this name, on all nodes. Call it after a commit.
    pub fn hint(&self, name: &str) {
        self.announcements().announce(name, POSITION);
        self.backend().hint(name);
    }

    /// As [`hint`](Store::hint), for a name that has one receiver. It sends nothing if that is on this node.
    pub fn hint_one(&self, name: &str) {
        if !self.announcements().wake_readers(name, POSITION) {
            self.backend().hint(name);
        }
    }

    /// As [`hint`](Store::hint), only for the receivers on this node.
    pub(crate) fn hint_locally(&self, name: &str) {
        self.announcements().announce(name, POSITION);
    }
}

impl Hints {
    /// Waits for a hint. All hints since the last call count as one.
    ///
    /// # Cancel safety
    ///
    /// A dropped future loses no hint.
    pub async fn next(&mut self) {
        self.0.until_news_after(0).await;
        self.0.clear();
    }
}
