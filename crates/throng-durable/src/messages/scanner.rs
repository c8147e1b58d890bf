//! The scanner: the one host of a distributed `Durable` that polls the store for all hosts (K32, K38).
//!
//! ```text
//!   store ─► scanner ──offer──► inbox of the key's owner ─► deliverer ─► queue of the key
//!               │                  ▲
//!               │                  └── a commit that posts a message, or sets a short timer
//!               └──summary──► the starters, index builders and status tables of all hosts
//! ```
//!
//! The scanner offers a message again for as long as it is stored, so lost offers and moved keys need no
//! protocol. It announces its role only while its reads succeed, and a host that hears no scanner polls the
//! store itself. Two scanners only waste work.

use std::{
    collections::BTreeMap,
    hash::{Hash, Hasher},
    ops::Bound,
    sync::Arc,
    time::Duration,
};

use futures_util::future::join_all;
use siphasher::sip::SipHasher13;
use throng_runtime::__private::warn_limited;
use tokio::{
    sync::Notify,
    time::{Instant, timeout, timeout_at},
};

use super::deliverer::poll_failing;
use crate::{
    distribution::{Host, MessageHeader, ScanRole},
    format::{self, FAILING, INDEXES, MESSAGES, MessageKey, PERMANENT, name_prefix},
    lease::IdlePoll,
    process::Namespace,
    store::{Entry, KeyRange, Scan, Scope, Space, StoreError, last_if_full},
    time::Timestamp,
};

const INTERVAL: Duration = Duration::from_secs(1);
/// The scanner reads this far ahead, so that each owner can deliver on time by its own clock.
const LOOKAHEAD: Duration = Duration::from_millis(1_500);
const PAGE_ENTRIES: usize = 1_024;
/// After a pass with full pages, the passes within this time leave out the messages that were offered.
const BACKLOG_PAUSE: Duration = Duration::from_secs(2);
/// After a full page, the scanner waits this long for room in an inbox. Then it skips that host for an
/// [`INTERVAL`].
const ROOM_WAIT: Duration = Duration::from_millis(250);
/// The scanner gives up its role when a read takes longer.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

struct Scanner<'a> {
    namespace: &'a Namespace,
    host: Host<'a>,
    /// The messages with earlier due times have been offered.
    offered_until: Timestamp,
    /// From when a pass begins with the earliest message again.
    repeat_at: Instant,
    /// Until when each host is skipped.
    busy: BTreeMap<Arc<str>, Instant>,
    failing_poll: IdlePoll,
    lists_poll: IdlePoll,
    /// The digest of the last read.
    lists: Option<u64>,
}

/// The headers of one page, by their owners.
type Shares = BTreeMap<Arc<str>, Vec<MessageHeader>>;

#[derive(Default)]
pub(crate) struct ScannerWakeup(Notify);

/// Wakes the scanner after a change of the owners.
pub(crate) fn wake(namespace: &Namespace) {
    namespace.extension::<ScannerWakeup>().0.notify_one();
}

pub(crate) async fn run(namespace: Arc<Namespace>) {
    let Some(host) = namespace.host() else { return };
    let mut scanner = Scanner {
        namespace: &namespace,
        host,
        offered_until: Timestamp::default(),
        repeat_at: Instant::now(),
        busy: BTreeMap::new(),
        failing_poll: IdlePoll::new(&FAILING, &namespace.name),
        lists_poll: IdlePoll::new(&PERMANENT, &namespace.name),
        lists: None,
    };
    loop {
        let began = Instant::now();
        if !host.should_scan_for_all() {
            host.set_scan_role(ScanRole::Follower);
        } else if let Err(error) = scanner.pass().await {
            host.set_scan_role(ScanRole::Follower);
            let problem = "failed to scan the store for due messages; each node scans for itself meanwhile";
            warn_limited(&namespace.name, problem, &error);
        }
        if timeout_at(began + INTERVAL, namespace.extension::<ScannerWakeup>().0.notified()).await.is_ok() {
            scanner.repeat_at = Instant::now();
        }
    }
}

impl Scanner<'_> {
    async fn pass(&mut self) -> Result<(), StoreError> {
        let is_repeat = self.repeat_at <= Instant::now();
        let from = if is_repeat { Timestamp::default() } else { self.offered_until };
        let until = self.namespace.now().plus(LOOKAHEAD);
        self.offered_until = until;
        let mut has_backlog = self.offer_range(&MESSAGES, from, until).await?;
        if in_time(poll_failing(self.namespace, &mut self.failing_poll)).await? {
            // Otherwise a lasting backlog would keep all retries out of the inboxes.
            self.busy.clear();
            has_backlog |= self.offer_range(&FAILING, from, until).await?;
        }
        if is_repeat && has_backlog {
            self.repeat_at = Instant::now() + BACKLOG_PAUSE;
        }
        self.announce().await
    }

    /// Offers the messages with due times in a range. Returns whether they have filled a page.
    async fn offer_range(
        &mut self,
        space: &Space,
        from: Timestamp,
        until: Timestamp,
    ) -> Result<bool, StoreError> {
        let Namespace { store, name, .. } = self.namespace;
        // The other hosts hear of outages. After any other error they have to scan for themselves.
        let store = store.with_scope(Scope::WithoutOutage);
        let key_at = |time: Timestamp| [&name_prefix(name)[..], &time.0.to_be_bytes()].concat();
        let mut range =
            KeyRange { start: Bound::Included(key_at(from)), end: Bound::Excluded(key_at(until)) };
        let mut announced_at = Instant::now();
        let mut has_backlog = false;
        loop {
            let page = in_time(store.scan(space, range.clone(), PAGE_ENTRIES)).await?;
            let shares = self.divide(space, &page);
            let Some(last) = last_if_full(&page, PAGE_ENTRIES) else {
                for (owner, headers) in shares {
                    self.host.offer_to(&owner, headers);
                }
                return Ok(has_backlog);
            };
            has_backlog = true;
            range = range.after(last.key.clone());
            self.offer_and_wait(shares).await;
            if self.busy.len() >= self.host.owner_count() || !self.host.should_scan_for_all() {
                self.offered_until = from;
                return Ok(true);
            }
            if announced_at.elapsed() >= INTERVAL {
                announced_at = Instant::now();
                self.announce().await?;
            }
        }
    }

    fn divide(&mut self, space: &Space, page: &[Entry]) -> Shares {
        let now = Instant::now();
        self.busy.retain(|_, until| now < *until);
        let mut shares = Shares::new();
        let mut unreadable = Vec::new();
        for entry in page {
            let decoded = MessageKey::decode(&entry.key);
            let Ok((_, message)) = decoded.inspect_err(|error| self.namespace.report_undecodable(error))
            else {
                continue;
            };
            let owner = self.host.owner(&message.key, 0).filter(|owner| !self.busy.contains_key(owner));
            let Some(owner) = owner else {
                self.offered_until = self.offered_until.min(message.due);
                continue;
            };
            match format::decode(&entry.value) {
                Ok(record) => {
                    shares.entry(owner).or_default().push(MessageHeader::new(space, message, record))
                }
                Err(_) => unreadable.push(message.key),
            }
        }
        // Their owners may run a later release. Otherwise they report the messages.
        self.host.ask_owners_to_scan(&unreadable);
        shares
    }

    /// Waits for room, so that a backlog is read no faster than it is handled.
    async fn offer_and_wait(&mut self, shares: Shares) {
        let host = self.host;
        let offers = shares.into_iter().map(|(owner, headers)| async move {
            let has_room = timeout(ROOM_WAIT, host.offer_and_wait(&owner, headers)).await;
            (owner, has_room.unwrap_or(false))
        });
        for (owner, has_room) in join_all(offers).await {
            if !has_room {
                self.busy.insert(owner, Instant::now() + INTERVAL);
            }
        }
    }

    async fn announce(&mut self) -> Result<(), StoreError> {
        // The status of an index changes without a hint.
        let is_due =
            !self.namespace.server.indexes.is_empty() || self.lists_poll.begin(&self.namespace.store);
        let lists = match self.lists.take() {
            Some(lists) if !is_due => lists,
            _ => in_time(read_lists_digest(self.namespace)).await?,
        };
        self.lists = Some(lists);
        let has_failing = !self.namespace.statistics.failing.lock().is_empty();
        let role = match self.host.should_scan_for_all() {
            true => ScanRole::Scanner { lists, has_failing },
            false => ScanRole::Follower,
        };
        self.host.set_scan_role(role);
        Ok(())
    }
}

/// A number that changes with the list of permanent keys, and with the status of the indexes.
async fn read_lists_digest(namespace: &Namespace) -> Result<u64, StoreError> {
    let Namespace { store, name, server, .. } = namespace;
    let mut entries = Vec::from_iter(store.get(&PERMANENT, name.as_bytes()).await?);
    // An index that this host lacks is not ready, so its hosts poll its status.
    if !server.indexes.is_empty() {
        entries.extend(Scan::new(store, &INDEXES, name_prefix(name)).read_all().await?);
    }
    let mut hasher = SipHasher13::new();
    for entry in entries {
        entry.revision.0.hash(&mut hasher);
    }
    Ok(hasher.finish())
}

async fn in_time<T>(read: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
    timeout(READ_TIMEOUT, read).await.unwrap_or_else(|_| Err(StoreError::unavailable("a read timed out")))
}
