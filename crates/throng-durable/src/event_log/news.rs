//! Wakes the runners of projectors after a commit of events. They also poll.
//!
//! An announcement goes to all nodes, so the commits of a sharded kind share theirs: a node sends one hint
//! for each kind in 50 ms at most, however many commits it makes.

use std::{collections::BTreeMap, mem, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tokio::time::sleep;

use super::partition::Partition;
use crate::{
    format::{EVENTS, Feed, SlotId},
    store::{Hints, Revision, Space, Store, Subscription, Transaction, Write},
};

const HINT_INTERVAL: Duration = Duration::from_millis(50);

/// Announcements can be lost.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A poll reads the head of each slot.
const SLOTS_POLL_INTERVAL: Duration = Duration::from_secs(3);

/// What one runner listens to.
pub(crate) enum News {
    OneFeed(Arc<Subscription>),
    Slots { own: Hints, all: Hints },
}

#[derive(Default)]
struct UnsentHints {
    /// The partition of each kind that has new events. `Whole` stands for several.
    kinds: BTreeMap<String, Partition>,
    has_sender: bool,
}

impl News {
    pub(crate) fn new(store: &Store, kind: &str, partition: Partition) -> News {
        match partition {
            Partition::Whole => News::OneFeed(store.subscribe(&EVENTS)),
            Partition::Slots(_) => News::Slots {
                own: store.hints(&hint_name(kind, partition)),
                all: store.hints(&hint_name(kind, Partition::Whole)),
            },
        }
    }

    /// How long lost news can delay the runner.
    pub(crate) fn poll_interval(&self) -> Duration {
        match self {
            News::OneFeed(_) => POLL_INTERVAL,
            News::Slots { .. } => SLOTS_POLL_INTERVAL,
        }
    }

    /// Forgets the news so far. Call it before each read.
    pub(crate) fn clear(&self) {
        match self {
            News::OneFeed(subscription) => subscription.clear(),
            News::Slots { own, all } => {
                own.0.clear();
                all.0.clear();
            }
        }
    }

    /// Waits for news. Only those of the one feed have a position.
    pub(crate) async fn until_after(&mut self, position: u64) {
        match self {
            News::OneFeed(subscription) => subscription.until_news_after(position).await,
            News::Slots { own, all } => tokio::select! {
                biased;
                () = own.next() => {}
                () = all.next() => {}
            },
        }
    }
}

/// Announces a commit to the feed of a slot. Returns false for any other space.
pub(super) fn announce_if_slot_feed(store: &Store, space: &Space) -> bool {
    let Some(SlotId { durable: kind, slot }) = SlotId::of_feed(space) else { return false };
    let partition = Partition::of(Feed::Slot(slot));
    store.announcements().announce(&hint_name(kind, partition), Revision(1));
    if store.is_shared() && store.local::<Mutex<UnsentHints>>().lock().add(kind, partition) {
        let sender = store.clone();
        store.node().spawn(async move |_| send_hints(sender).await);
    }
    true
}

async fn send_hints(store: Store) {
    let unsent = store.local::<Mutex<UnsentHints>>();
    loop {
        let kinds = unsent.lock().take();
        if kinds.is_empty() {
            return;
        }
        for (kind, partition) in kinds {
            store.backend().hint(&hint_name(&kind, partition));
        }
        sleep(HINT_INTERVAL).await;
    }
}

impl UnsentHints {
    /// Returns whether the caller has to start the sender.
    fn add(&mut self, kind: &str, partition: Partition) -> bool {
        let unsent = self.kinds.entry(kind.to_owned()).or_insert(partition);
        if *unsent != partition {
            *unsent = Partition::Whole;
        }
        !mem::replace(&mut self.has_sender, true)
    }

    /// The sender ends after an empty result.
    fn take(&mut self) -> BTreeMap<String, Partition> {
        self.has_sender = !self.kinds.is_empty();
        mem::take(&mut self.kinds)
    }
}

fn hint_name(kind: &str, partition: Partition) -> String {
    match partition {
        Partition::Whole => format!("throng.partition.all.{kind}"),
        Partition::Slots(index) => format!("throng.partition.{index}.{kind}"),
    }
}

/// The feeds that a transaction writes, each with the index of its last write.
pub(crate) struct WrittenFeeds(Vec<(Space, usize)>);

impl WrittenFeeds {
    /// The writes of one space have to follow each other.
    pub(crate) fn of(transaction: &Transaction) -> WrittenFeeds {
        let writes = &transaction.writes;
        let mut feeds = Vec::new();
        for (index, Write { space, .. }) in writes.iter().enumerate() {
            if space.has_feed() && writes.get(index + 1).is_none_or(|next| next.space != *space) {
                feeds.push((space.clone(), index));
            }
        }
        WrittenFeeds(feeds)
    }

    /// Wakes their readers after the commit.
    pub(crate) fn announce(self, store: &Store, revisions: &[Revision]) {
        for (space, index) in self.0 {
            if !announce_if_slot_feed(store, &space) {
                store.announce(space.name(), revisions[index]);
            }
        }
    }
}
