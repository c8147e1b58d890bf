//! The relay: carries the items of a shard's outbox to their target, exactly once (Z5).
//!
//! ```text
//!   read the target's receipt ─► remove its items from the outbox ─► scan the outbox
//!                                      ▲                                  │
//!                                      └── commit the items and a new receipt, if the receipt is unchanged
//! ```
//!
//! The order of these steps makes rivals and crashes harmless. The commit is routed like any other, so a
//! target that has lost a slot forwards its messages through its own outbox.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use futures_util::future::join_all;
use parking_lot::Mutex;
use throng_runtime::{
    __private::{ordered_watch, planted, warn_limited},
    Backoff, Node, NodeClock,
};
use tokio::time::{Instant, sleep, timeout};

use super::{
    Sharding,
    format::{Lane, OUTBOX, OutboxItem, RECEIPTS, Receipt},
    records::RETRY_TIME_MAX,
    slot_of,
};
use crate::{
    format,
    random::ascending_id,
    store::{CommitPolicy, Entry, KeyRange, Revision, StoreError, Transaction, is_full_page},
    time::Timestamp,
};

const FINISH_TIMEOUT: Duration = Duration::from_secs(1);
const BATCH_PAUSE_MAX: Duration = Duration::from_millis(500);
const BATCH_ITEMS: usize = 1_000;
/// The size of the pages in which the first items of the lanes are searched.
const SEARCH_ITEMS: usize = 8;

/// The relays of one node. A lane has a process while it has work.
pub(super) struct Relays {
    /// The lane of this node's posted messages.
    pub(super) own_lane: u8,
    clock: NodeClock,
    incarnation: u64,
    /// The time in the last id. It only grows.
    last_time: AtomicU64,
    lanes: Mutex<BTreeMap<Lane, LaneState>>,
}

#[derive(Default)]
struct LaneState {
    /// The number of requests so far.
    requested: u64,
    /// The number of requests whose items have arrived. It is closed while no process runs.
    served: Option<ordered_watch::Receiver<u64>>,
    cleared: Cleared,
    /// The source's highest revision that the commits into this lane have met.
    latest: Revision,
}

/// The revision of a receipt whose items have left the outbox. `None` means that the receipt has to be read
/// first, and `Some(None)` that the lane has no receipt yet.
type Cleared = Option<Option<Revision>>;

/// A request to relay all items that a lane has.
pub(super) struct RelayRequest {
    number: u64,
    served: ordered_watch::Receiver<u64>,
}

/// Tells the requests of a lane when their items have arrived, by this relay or by a rival.
struct Arrivals {
    served: ordered_watch::Sender<u64>,
    /// A request's number, and the keys of the lane's items after it. It is served once they have all left.
    awaited: Option<(u64, BTreeSet<Vec<u8>>)>,
}

impl Arrivals {
    /// Marks requests as served if their items have left the lane. `items` is the whole lane, read after the
    /// request with the number `requested`. Returns whether that request is served.
    fn observe(&mut self, requested: u64, items: &[Entry]) -> bool {
        assert!(*self.served.borrow() <= requested, "only requests that were made are served");
        let has_left = |keys: &BTreeSet<_>| !items.iter().any(|item| keys.contains(&item.key));
        let earlier = self.awaited.take_if(|(_, keys)| has_left(keys)).map(|(number, _)| number);
        if let Some(number) = if items.is_empty() { Some(requested) } else { earlier } {
            self.served.set(number);
        }
        if *self.served.borrow() >= requested {
            return true;
        }
        self.awaited.get_or_insert_with(|| (requested, items.iter().map(|item| item.key.clone()).collect()));
        false
    }
}

impl Relays {
    pub(super) fn new(node: &Node) -> Relays {
        Relays {
            own_lane: slot_of(node.name()) as u8 % Lane::FIRST_ORDERED,
            clock: node.clock(),
            incarnation: ascending_id(),
            last_time: AtomicU64::new(0),
            lanes: Mutex::default(),
        }
    }

    /// Makes a unique id for an outbox item. In an ordered lane, the id begins with a revision, so the items
    /// of a process keep their order when the process moves to a node whose clock is late.
    pub(super) fn new_id(&self, lane: &Lane, follows: Revision) -> Vec<u8> {
        let revision = lane.is_ordered().then(|| self.raise_latest(lane, follows).0);
        self.last_time.fetch_max(Timestamp::now(&self.clock).0, Relaxed);
        let unique = [self.last_time.fetch_add(1, Relaxed), self.incarnation];
        revision.into_iter().chain(unique).flat_map(u64::to_be_bytes).collect()
    }

    pub(super) fn raise_latest(&self, lane: &Lane, revision: Revision) -> Revision {
        self.with_lane(lane, |state| {
            state.latest = state.latest.max(revision);
            state.latest
        })
    }

    fn with_lane<T>(&self, lane: &Lane, change: impl FnOnce(&mut LaneState) -> T) -> T {
        change(self.lanes.lock().entry(lane.clone()).or_default())
    }
}

impl RelayRequest {
    /// Returns false if the relay has ended before the items arrived.
    pub(super) async fn wait(self) -> bool {
        let number = self.number;
        self.served.wait_for(|served| *served >= number).await >= number
    }
}

impl Sharding {
    /// Requests the relay of a lane's items, and starts the lane's process unless it is running.
    pub(super) fn start_relay(&self, lane: &Lane) -> RelayRequest {
        let mut sender = None;
        let request = self.state.relays.with_lane(lane, |state| {
            state.requested += 1;
            state.served.take_if(|served| served.is_closed());
            let served =
                state.served.get_or_insert_with(|| sender.insert(ordered_watch::Sender::new(0)).subscribe());
            RelayRequest { number: state.requested, served: served.clone() }
        });
        if let Some(served) = sender {
            let sharding = self.clone();
            let lane = lane.clone();
            self.home.node().spawn(async move |_| sharding.run_relay(&lane, served).await);
        }
        request
    }

    /// Gives the running relays a moment before the shards close. The coordinator relays what they leave.
    pub(super) async fn finish_relays(&self) {
        let running =
            Vec::from_iter(self.state.relays.lanes.lock().values().filter_map(|lane| lane.served.clone()));
        let ends = running.into_iter().map(ordered_watch::Receiver::last);
        let _ = timeout(FINISH_TIMEOUT, join_all(ends)).await;
    }

    /// Relays all items that a range of a shard's outbox has now. Returns whether it had any.
    pub(super) async fn flush(&self, source: &Arc<str>, range: KeyRange) -> Result<bool, StoreError> {
        self.flush_lanes(source, range, |_| true).await
    }

    /// As [`flush`](Self::flush), for some lanes of the range.
    pub(super) async fn flush_lanes(
        &self,
        source: &Arc<str>,
        range: KeyRange,
        is_wanted: impl Fn(&Lane) -> bool,
    ) -> Result<bool, StoreError> {
        let lanes = Vec::from_iter(self.first_items(source, range).await?.into_keys().filter(is_wanted));
        let waits =
            Vec::from_iter(lanes.iter().map(|lane| timeout(RETRY_TIME_MAX, self.start_relay(lane).wait())));
        let Some(late) = join_all(waits).await.iter().position(|has_arrived| *has_arrived != Ok(true)) else {
            return Ok(!lanes.is_empty());
        };
        let target = &lanes[late].target;
        Err(self.outage_of(target).unwrap_or_else(|| {
            StoreError::unavailable(format_args!(
                "timed out relaying messages from shard {source:?} to {target:?}"
            ))
        }))
    }

    /// The lanes with items in a range of a shard's outbox, each with the id of its first item.
    pub(super) async fn first_items(
        &self,
        source: &Arc<str>,
        mut range: KeyRange,
    ) -> Result<BTreeMap<Lane, Vec<u8>>, StoreError> {
        let mut lanes = BTreeMap::new();
        loop {
            let page = self.scan_on(source, &OUTBOX, range.clone(), SEARCH_ITEMS).await?;
            for item in &page {
                let (lane, id) = Lane::of_item(source, &item.key)?;
                // This skips the rest of the lane: an id begins with a time or a revision, never with 0xff.
                range.start = Bound::Included(lane.item_key(&[u8::MAX]));
                lanes.entry(lane).or_insert_with(|| id.to_vec());
            }
            if !is_full_page(&page, SEARCH_ITEMS) {
                return Ok(lanes);
            }
        }
    }

    async fn run_relay(&self, lane: &Lane, served: ordered_watch::Sender<u64>) {
        let relays = &self.state.relays;
        let backoff = Backoff::new(Duration::from_millis(2), Duration::from_secs(1));
        let mut arrivals = Arrivals { served, awaited: None };
        let mut failures = 0;
        while !self.home.is_closed() {
            let work = relays.with_lane(lane, |state| {
                if state.requested <= *arrivals.served.borrow() && state.cleared.is_some() {
                    state.served = None;
                    return None;
                }
                Some((state.requested, state.cleared.take()))
            });
            let Some((requested, cleared)) = work else { return };
            let began = Instant::now();
            match self.relay_batch(lane, cleared, requested, &mut arrivals).await {
                Ok(cleared) => {
                    failures = 0;
                    relays.with_lane(lane, |state| state.cleared = Some(cleared));
                    if *arrivals.served.borrow() >= requested && !lane.is_ordered() {
                        // A batch has a fixed cost, so a slow shard gets fewer and larger batches.
                        sleep(began.elapsed().min(BATCH_PAUSE_MAX)).await;
                    }
                }
                // Another node has relayed a batch.
                Err(StoreError::Conflict) => {}
                // The outboxes from and to a retired shard are empty.
                Err(_) if [&lane.source, &lane.target].iter().any(|name| !self.names().contains(name)) => {
                    return;
                }
                Err(error) => {
                    warn_limited(&lane.target, "messages for a shard are delayed; retrying", &error);
                    failures += 1;
                    sleep(backoff.delay(failures)).await;
                }
            }
        }
    }

    /// Relays one batch of a lane, and removes it from the outbox. Returns the receipt's revision, if any.
    async fn relay_batch(
        &self,
        lane: &Lane,
        cleared: Cleared,
        requested: u64,
        arrivals: &mut Arrivals,
    ) -> Result<Option<Revision>, StoreError> {
        let cleared = match cleared {
            Some(cleared) => cleared,
            None => self.clear_receipt(lane).await?,
        };
        let range = KeyRange::prefix(lane.item_key(&[]));
        let mut items = self.scan_on(&lane.source, &OUTBOX, range, BATCH_ITEMS).await?;
        let has_all = !is_full_page(&items, BATCH_ITEMS);
        if has_all && arrivals.observe(requested, &items) {
            return Ok(cleared);
        }
        // This restores the order of the commits. The ids keep only the order within each process.
        items.sort_by_key(|item| item.revision);
        let mut receipt = Receipt::default();
        let mut writes = Vec::new();
        for item in &items {
            receipt.ids.push(Lane::of_item(&lane.source, &item.key)?.1.to_vec().into());
            writes.extend(format::decode::<OutboxItem>(&item.value)?.into_writes());
        }
        let count = writes.len() as u64;
        let mut transaction = Transaction::new().require(&RECEIPTS, lane.receipt_key(), cleared);
        transaction = transaction.put(&RECEIPTS, lane.receipt_key(), format::encode(&receipt));
        transaction.writes.append(&mut writes);
        let revisions = self.commit(Some(&lane.target), &transaction, CommitPolicy::FROM_RESERVE).await?;
        self.state.shard(&lane.target)?.relayed.fetch_add(count, Relaxed);
        tracing::debug!(source = &*lane.source, target = &*lane.target, count, "writes were relayed");
        if has_all {
            arrivals.observe(requested, &[]);
        }
        self.remove_items(lane, &receipt).await?;
        Ok(Some(revisions[0]))
    }

    /// Removes the items in the target's receipt from the outbox. Returns the receipt's revision, if any.
    async fn clear_receipt(&self, lane: &Lane) -> Result<Option<Revision>, StoreError> {
        // The outbox of a wrong store must not be relayed.
        self.retrying(|view| async move { view.record(&lane.source).map(drop) }).await?;
        let Some(receipt) = self.get_on(&lane.target, &RECEIPTS, &lane.receipt_key()).await? else {
            return Ok(None);
        };
        if !planted!(self.fault(), NoReceipt) {
            self.remove_items(lane, &format::decode(&receipt.value)?).await?;
        }
        Ok(Some(receipt.revision))
    }

    /// Removes a receipt's items from the outbox, even during a backup's pause, as that changes no backup.
    async fn remove_items(&self, lane: &Lane, receipt: &Receipt) -> Result<(), StoreError> {
        let removals =
            receipt.ids.iter().fold(Transaction::new(), |all, id| all.remove(&OUTBOX, lane.item_key(id)));
        self.commit_on(&lane.source, removals).await.map(drop)
    }
}
