//! Notices: tell the watches of all nodes which keys a commit has written (U42). Version 1.
//!
//! They travel as hints of the store, and only while some node says that it watches. A node that has kept a
//! change to itself, or that finds a gap in a sender's numbers, lets all watches read again.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    time::Duration,
};

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use crate::{
    format::{self, Blob, ENTRIES, PROCESSES, name_prefix},
    random::ascending_id,
    store::{NOTICE_SEPARATOR, NoticeReceiver, Space, Store, StoreError, Subscription, Transaction},
};

/// One of the watching nodes says so at about this interval.
const INTEREST_INTERVAL: Duration = Duration::from_millis(400);
const INTEREST_TIME: Duration = Duration::from_secs(10);
/// The pause after a notice, in which further changes gather.
const GATHER_TIME: Duration = Duration::from_millis(20);
/// A notice takes no further key at this size. A notification of PostgreSQL has less than 8,000 bytes.
const NOTICE_BYTES_MAX: usize = 3_000;
/// With more keys than this, a notice only says that anything may have changed.
const UNSENT_KEYS_MAX: usize = 4_096;
const SENDERS_MAX: usize = 4_096;

/// The written keys after the name of their `Durable`. `None` means that they are unknown.
pub(crate) type ChangedKeys = Option<BTreeSet<Blob>>;

pub(crate) trait Watches: Send + Sync {
    fn on_change(&self, keys: &ChangedKeys);
}

/// The topics of one `Durable`.
pub(crate) struct Notices {
    pub(crate) entries: Arc<Topic>,
    pub(crate) states: Arc<Topic>,
}

/// The changes of one `Durable` in one space.
pub(crate) struct Topic {
    store: Store,
    space: &'static Space,
    prefix: Vec<u8>,
    hint: String,
    id: u64,
    is_watched: AtomicBool,
    /// Whether it has sent no notice of a change, because it knew of no watch.
    has_skipped: AtomicBool,
    /// It is set if hints connect this node with others.
    subscription: OnceLock<Arc<Subscription>>,
    pub(crate) watches: OnceLock<Weak<dyn Watches>>,
    state: Mutex<TopicState>,
}

#[derive(Default)]
struct TopicState {
    listening_since: Option<Instant>,
    /// When any node last said that it watches.
    interest_at: Option<Instant>,
    unsent: Option<ChangedKeys>,
    is_sending: bool,
    last_number: u64,
    /// The number of each sender's last notice.
    received: BTreeMap<u64, u64>,
}

/// What a transaction writes to each topic that it concerns.
pub(crate) struct Written([Option<ChangedKeys>; 2]);

#[derive(Serialize, Deserialize)]
enum Notice {
    Watching,
    Changed { sender: u64, number: u64, keys: ChangedKeys },
}

impl Notices {
    pub(super) fn new(store: &Store, name: &str) -> Notices {
        Notices { entries: Topic::new(store, name, &ENTRIES), states: Topic::new(store, name, &PROCESSES) }
    }

    /// Begins to hear the other nodes. It needs a runtime, and does nothing while the back end has no hints.
    pub(crate) fn listen(&self) {
        self.entries.listen();
        self.states.listen();
    }

    pub(crate) fn before_commit(&self, transaction: &Transaction) -> Written {
        Written([self.entries.keys_of(transaction), self.states.keys_of(transaction)])
    }

    /// The watches of this node know of the commit when this returns.
    pub(crate) fn after_commit<T>(&self, written: Written, result: &Result<T, StoreError>) {
        if !matches!(result, Ok(_) | Err(StoreError::Unconfirmed(_))) {
            return;
        }
        for (topic, keys) in [&self.entries, &self.states].into_iter().zip(written.0) {
            if let Some(keys) = keys {
                topic.publish(keys);
            }
        }
    }
}

impl Topic {
    fn new(store: &Store, name: &str, space: &'static Space) -> Arc<Topic> {
        Arc::new(Topic {
            store: store.clone(),
            space,
            prefix: name_prefix(name),
            hint: format!("{}/{name}", space.name()),
            id: ascending_id(),
            is_watched: AtomicBool::new(false),
            has_skipped: AtomicBool::new(false),
            subscription: OnceLock::new(),
            watches: OnceLock::new(),
            state: Mutex::default(),
        })
    }

    /// Whether the notices of all other programs of this release reach this node.
    pub(crate) fn hears_all(&self) -> bool {
        !self.store.is_shared() || self.subscription.get().is_some()
    }

    /// Says that this node watches, unless any node has just said so.
    pub(crate) fn show_interest(self: &Arc<Self>) {
        self.listen();
        let is_recent = self.state.lock().interest_at.is_some_and(|at| at.elapsed() < INTEREST_INTERVAL);
        if !is_recent {
            self.note_interest();
            self.send(&Notice::Watching);
        }
    }

    fn listen(self: &Arc<Self>) {
        if self.subscription.get().is_none()
            && self.store.is_shared()
            && self.store.backend().heartbeat_interval().is_some()
        {
            let subscription = self.subscription.get_or_init(|| self.store.hints(&self.hint).0);
            subscription.receiver.get_or_init(|| Arc::<Topic>::downgrade(self));
            self.state.lock().listening_since = Some(Instant::now());
            self.is_watched.store(true, SeqCst);
        }
    }

    fn keys_of(&self, transaction: &Transaction) -> Option<ChangedKeys> {
        let writes = transaction.writes.iter().filter(|write| write.space == *self.space);
        let mut keys = writes.filter_map(|write| write.key.strip_prefix(&*self.prefix)).peekable();
        keys.peek()?;
        Some(self.is_watched.load(SeqCst).then(|| keys.map(|key| key.to_vec().into()).collect()))
    }

    fn publish(self: &Arc<Self>, keys: ChangedKeys) {
        // In this order, a first watch either finds the flag, or is found here.
        if self.has_skipped.load(SeqCst) && !self.is_watched.load(SeqCst) {
            return;
        }
        self.tell_watches(&keys);
        let mut state = self.state.lock();
        if state.interest_at.is_some_and(|at| at.elapsed() < INTEREST_TIME) {
            return self.enqueue(&mut state, keys);
        }
        // A new listener may not have heard of the watches yet, so it keeps the keys for them.
        if state.listening_since.is_some_and(|since| since.elapsed() < INTEREST_TIME) {
            return state.gather(keys);
        }
        state.unsent = None;
        self.has_skipped.store(true, SeqCst);
        self.is_watched.store(false, SeqCst);
    }

    fn note_interest(self: &Arc<Self>) {
        let mut state = self.state.lock();
        state.interest_at = Some(Instant::now());
        self.is_watched.store(true, SeqCst);
        if self.has_skipped.swap(false, SeqCst) {
            self.enqueue(&mut state, None);
            drop(state);
            self.tell_watches(&None);
        } else if state.unsent.is_some() {
            self.start_sending(&mut state);
        }
    }

    fn enqueue(self: &Arc<Self>, state: &mut TopicState, keys: ChangedKeys) {
        if self.subscription.get().is_none() {
            return;
        }
        state.gather(keys);
        self.start_sending(state);
    }

    fn start_sending(self: &Arc<Self>, state: &mut TopicState) {
        if !mem::replace(&mut state.is_sending, true) {
            let topic = self.clone();
            self.store.node().spawn(async move |_| topic.send_unsent().await);
        }
    }

    async fn send_unsent(&self) {
        while let Some(notices) = self.take_unsent() {
            for notice in &notices {
                self.send(notice);
            }
            sleep(GATHER_TIME).await;
        }
    }

    fn take_unsent(&self) -> Option<Vec<Notice>> {
        let mut state = self.state.lock();
        state.is_sending = state.unsent.is_some();
        let parts = state.unsent.take()?.map_or_else(|| vec![None], split);
        let to_notice = |keys| {
            state.last_number += 1;
            Notice::Changed { sender: self.id, number: state.last_number, keys }
        };
        Some(parts.into_iter().map(to_notice).collect())
    }

    fn send(&self, notice: &Notice) {
        if self.subscription.get().is_some() {
            self.store.backend().hint(&format!("{}{NOTICE_SEPARATOR}{}", self.hint, notice.to_text()));
        }
    }

    /// Notes the number of a notice. Returns whether an earlier notice of its sender is missing.
    fn has_gap(&self, sender: u64, number: u64) -> bool {
        let received = &mut self.state.lock().received;
        if received.len() >= SENDERS_MAX {
            received.clear();
        }
        let last = received.entry(sender).or_default();
        mem::replace(last, number.max(*last)).saturating_add(1) < number
    }

    fn tell_watches(&self, keys: &ChangedKeys) {
        if let Some(watches) = self.watches.get().and_then(Weak::upgrade) {
            watches.on_change(keys);
        }
    }
}

impl TopicState {
    fn gather(&mut self, keys: ChangedKeys) {
        match (self.unsent.get_or_insert_with(|| Some(BTreeSet::new())), keys) {
            (Some(unsent), Some(keys)) if unsent.len() + keys.len() <= UNSENT_KEYS_MAX => unsent.extend(keys),
            (unsent, _) => *unsent = None,
        }
    }
}

impl NoticeReceiver for Topic {
    fn receive(self: Arc<Self>, notice: Option<&str>) {
        match notice.and_then(Notice::parse) {
            Some(Notice::Watching) => self.note_interest(),
            Some(Notice::Changed { sender, .. }) if sender == self.id => {}
            Some(Notice::Changed { sender, number, keys }) => {
                // The watches of these keys must not wait behind the checks that a gap causes.
                self.tell_watches(&keys);
                if self.has_gap(sender, number) {
                    self.tell_watches(&None);
                }
            }
            None => self.tell_watches(&None),
        }
    }
}

impl Notice {
    /// The text begins with its number, because a back end may sort the hints that wait.
    fn to_text(&self) -> String {
        let number = if let Notice::Changed { number, .. } = self { *number } else { 0 };
        format!("{number:016x} {}", BASE64_URL_SAFE_NO_PAD.encode(format::encode(self)))
    }

    fn parse(text: &str) -> Option<Notice> {
        format::decode(&BASE64_URL_SAFE_NO_PAD.decode(text.split_once(' ')?.1).ok()?).ok()
    }
}

fn split(mut keys: BTreeSet<Blob>) -> Vec<ChangedKeys> {
    let mut parts = Vec::new();
    while !keys.is_empty() {
        let mut part = BTreeSet::new();
        let mut bytes = 0;
        while bytes < NOTICE_BYTES_MAX
            && let Some(key) = keys.pop_first()
        {
            // Its header has up to three bytes.
            bytes += key.len() + 3;
            part.insert(key);
        }
        parts.push(Some(part));
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn u42_notices_have_version_1() {
        let changed = Notice::Changed { sender: 7, number: 2, keys: Some([b"k".to_vec().into()].into()) };
        assert_eq!(changed.to_text(), "0000000000000002 AYGnQ2hhbmdlZIOmc2VuZGVyB6ZudW1iZXICpGtleXORxAFr");
        assert_eq!(Notice::Watching.to_text(), "0000000000000000 AahXYXRjaGluZw");
    }
}
