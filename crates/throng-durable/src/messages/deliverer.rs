//! The deliverer: finds the timers and posted messages that are due, and sends them to their processes (U17).
//!
//! It scans the store in the order of due times, in pages. Only the messages in delivery are in memory. A
//! scan may find a message twice, because the receiver decides whether it has been handled.
//!
//! On several nodes, it takes the messages from its inbox, which the [scanner](super::scanner) fills. It
//! scans only while the scanner cannot serve it, and then passes over the messages of keys that it does not
//! own.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use futures_util::future::join_all;
use throng_runtime::__private::warn_limited;
use tokio::{
    sync::{OwnedMutexGuard, mpsc},
    time::{Instant, sleep, sleep_until},
};

use super::{
    delivery_claim::{DeliveryClaim, Demand, LEAD_TIME},
    failing::put_aside,
};
use crate::{
    distribution::{MessageHeader, ScanRole},
    format::{FAILING, MESSAGES, MessageId, MessageKey, MessageRecord, name_prefix},
    lease::IdlePoll,
    process::{
        Delivered, Delivery, DeliveryResult, DurableError, Namespace, Request, enqueue, scan_interval,
    },
    shards::HOME,
    store::{KeyRange, Space, StoreError},
    time::Timestamp,
};

const PAGE_ENTRIES: usize = 128;
/// The size of a page after one without a message for this node, so that the backlog of another node is
/// passed quickly.
const FOREIGN_PAGE_ENTRIES: usize = 4_096;
/// The most messages in delivery for one key, so that a process that hangs collects no more.
const KEY_DELIVERIES_MAX: usize = 128;
/// How long one scan waits for keys at that limit. After that it skips their messages, and others get their
/// turn.
///
/// It waits longer if skipping took long in the scan before. So skipping stays a fixed share of a backlog's
/// cost.
const KEY_WAIT: Duration = Duration::from_millis(250);
const KEY_WAIT_PER_SKIPPING: u32 = 4;
/// The most messages in delivery that were sent within [`RECENT`]. Slow handlers stop counting, and block no
/// others.
const RECENT_DELIVERIES_MAX: usize = 1_024;
const RECENT: Duration = Duration::from_secs(1);
const DELIVERIES_MAX: usize = 65_536;
/// The pause after an error of the store.
const STORE_PAUSE: Duration = Duration::from_secs(1);
/// How long a host scans for itself after a request. The cause of the request recurs each second while it
/// lasts.
const OWN_SCAN_TIME: Duration = Duration::from_millis(1_500);
/// How often a host that does not scan reads the failing messages for its status table, while there are any.
const FAILING_INTERVAL: Duration = Duration::from_secs(10);
/// The scanner offers a postponed message again within this time.
const REOFFER_TIME_MAX: Duration = Duration::from_secs(5);

pub(crate) struct Deliverer {
    namespace: Arc<Namespace>,
    in_delivery: BTreeSet<(Timestamp, MessageId)>,
    by_key: BTreeMap<Arc<str>, usize>,
    recent: BTreeSet<MessageId>,
    recent_until: Instant,
    reports: mpsc::UnboundedReceiver<Delivered>,
    reporter: mpsc::UnboundedSender<Delivered>,
    /// The rest of [`KEY_WAIT`] in this scan.
    key_wait: Duration,
    /// How long this scan has read pages with skipped messages.
    skipping: Duration,
    /// When the next scan is due.
    next_scan: Timestamp,
    has_store_failed: bool,
    /// Until when the messages of each shard wait after its error. Those of other shards go on (Z8).
    paused_shards: BTreeMap<Arc<str>, Instant>,
    /// A posted message may wait with a due time up to this one, because the clock was set back since.
    posted_until: Timestamp,
    /// Until when it scans although there is a scanner.
    own_scans_until: Instant,
    /// It is missing if this host has changed the failing messages since.
    failing_read_at: Option<Instant>,
    failing_poll: IdlePoll,
    postponed_at: Option<Instant>,
    claim: Option<OwnedMutexGuard<DeliveryClaim>>,
}

/// Returns whether there are failing messages. Only polls that would most likely find none are skipped.
pub(super) async fn poll_failing(namespace: &Namespace, poll: &mut IdlePoll) -> Result<bool, StoreError> {
    if !poll.begin(&namespace.store) {
        return Ok(false);
    }
    let has_failing = namespace.read_failing().await;
    if has_failing != Ok(false) {
        poll.reset();
    }
    has_failing
}

impl Deliverer {
    pub(crate) async fn run(namespace: Arc<Namespace>) {
        let claim = match namespace.needs_delivery_claim() {
            true => Some(namespace.deliverer().claim.clone().lock_owned().await),
            false => None,
        };
        Deliverer::run_with(namespace, claim).await;
    }

    /// Without a claim, it delivers whatever is due.
    pub(crate) async fn run_with(namespace: Arc<Namespace>, claim: Option<OwnedMutexGuard<DeliveryClaim>>) {
        let (reporter, reports) = mpsc::unbounded_channel();
        *namespace.delivery_reports.lock() = Some(reporter.clone());
        let mut deliverer = Deliverer {
            claim,
            failing_poll: IdlePoll::new(&FAILING, &namespace.name),
            namespace,
            in_delivery: BTreeSet::new(),
            by_key: BTreeMap::new(),
            recent: BTreeSet::new(),
            recent_until: Instant::now(),
            reports,
            reporter,
            key_wait: KEY_WAIT,
            skipping: Duration::ZERO,
            next_scan: Timestamp::default(),
            has_store_failed: false,
            paused_shards: BTreeMap::new(),
            posted_until: Timestamp::default(),
            own_scans_until: Instant::now(),
            failing_read_at: None,
            postponed_at: None,
        };
        loop {
            deliverer.deliver_due().await;
            deliverer.wait_for_next_scan().await;
        }
    }

    async fn deliver_due(&mut self) {
        self.next_scan = self.namespace.now().plus(scan_interval(&self.namespace));
        self.key_wait = KEY_WAIT.max(KEY_WAIT_PER_SKIPPING * self.skipping);
        self.skipping = Duration::ZERO;
        self.has_store_failed = false;
        self.paused_shards.retain(|_, until| Instant::now() < *until);
        self.deliver_offered().await;
        if self.namespace.host().is_some_and(|host| !host.is_active()) {
            self.namespace.statistics.failing.lock().clear();
            return;
        }
        self.posted_until =
            self.posted_until.max(Timestamp(self.namespace.deliverer().posted_until.swap(0, Relaxed)));
        let result = match self.sufficient_scanner() {
            Some(ScanRole::Scanner { has_failing, .. }) => self.refresh_failing(has_failing).await,
            _ => self.scan_all().await,
        };
        if let Err(error) = result {
            self.has_store_failed = true;
            self.warn_of_delay(&error);
        }
        if let Some(claim) = self.claim.as_mut()
            && self.in_delivery.is_empty()
        {
            claim.release_if_unused(&self.namespace).await;
        }
    }

    /// Delivers the due messages of the inbox.
    async fn deliver_offered(&mut self) {
        let namespace = self.namespace.clone();
        let Some(host) = namespace.host() else { return };
        let now = namespace.now();
        let mut foreign_keys = Vec::new();
        while !self.has_store_failed
            && let Some(header) = host.pop_offered(now)
        {
            if self.in_delivery.contains(&(header.due, header.id)) {
                continue;
            }
            if !host.delivers_to(&header.key) {
                // The sender of the offer sees other owners.
                foreign_keys.push(header.key);
            } else if self.is_at_limit(&header.key) {
                // The backlog of one key stays in the store, so that it holds up neither inbox nor scanner.
                namespace.deliverer().request_own_scan();
            } else {
                self.deliver(header).await;
            }
        }
        host.ask_owners_to_scan(&foreign_keys);
        if let Some(due) = host.next_offered_due() {
            self.next_scan = self.next_scan.min(due);
        }
    }

    /// The role of the scanner, unless this host has to scan for itself.
    fn sufficient_scanner(&mut self) -> Option<ScanRole> {
        let host = self.namespace.host()?;
        if self.namespace.deliverer().is_own_scan_requested.swap(false, Relaxed) {
            self.own_scans_until = Instant::now() + OWN_SCAN_TIME;
        }
        let is_clock_set_back = self.posted_until > self.namespace.now();
        if Instant::now() < self.own_scans_until || is_clock_set_back || host.has_adopted_keys() {
            return None;
        }
        host.scanner()
    }

    /// Keeps the status table current without scans. `has_failing` is what the scanner has found.
    async fn refresh_failing(&mut self, has_failing: bool) -> Result<(), StoreError> {
        let shows_failing = !self.namespace.statistics.failing.lock().is_empty();
        let interval = match (has_failing, shows_failing) {
            (false, false) => Duration::MAX,
            (true, true) => FAILING_INTERVAL,
            _ => scan_interval(&self.namespace),
        };
        if self.failing_read_at.is_none_or(|at| at.elapsed() >= interval) {
            self.namespace.read_failing().await?;
            self.failing_read_at = Some(Instant::now());
        }
        // A postponed message is not in delivery, and is still overdue.
        if self.postponed_at.is_none_or(|at| at.elapsed() >= REOFFER_TIME_MAX) {
            self.note_overdue();
        }
        Ok(())
    }

    async fn scan_all(&mut self) -> Result<(), StoreError> {
        let has_failing = poll_failing(&self.namespace, &mut self.failing_poll).await?;
        if !self.scan(&MESSAGES).await? {
            self.posted_until = Timestamp::default();
        }
        if has_failing {
            self.scan(&FAILING).await?;
        }
        Ok(())
    }

    async fn wait_for_next_scan(&mut self) {
        let namespace = self.namespace.clone();
        let began = Instant::now();
        while !self.has_store_failed {
            // The limit is for a clock that is set back.
            let rest = scan_interval(&namespace).saturating_sub(began.elapsed());
            let pause = self.next_scan.since(namespace.now()).min(rest);
            tokio::select! {
                biased;
                Some(report) = self.reports.recv() => self.take_reports(report).await,
                () = namespace.deliverer().wakeup.notified() => return,
                () = sleep(pause) => return,
            }
        }
        sleep(STORE_PAUSE).await;
        self.take_waiting_reports().await;
    }

    /// Delivers the messages of a space that are due now. Returns whether posted messages with later due
    /// times may be left.
    async fn scan(&mut self, space: &'static Space) -> Result<bool, StoreError> {
        let mut range = KeyRange::prefix(name_prefix(&self.namespace.name));
        let now = self.namespace.now();
        let end = if *space == MESSAGES { now.max(self.posted_until) } else { now };
        let mut has_early_posts = false;
        // Mostly no message is due, and the first entry says so.
        let mut limit = 1;
        loop {
            let began = Instant::now();
            let page = self.namespace.store.available_shards().scan(space, range.clone(), limit).await?;
            let Some(last) = page.last().map(|entry| entry.key.clone()) else { return Ok(has_early_posts) };
            let messages =
                Vec::from_iter(page.iter().filter_map(|entry| self.namespace.decode_or_report(entry)));
            let is_early_post = |(message, record): &(MessageKey, MessageRecord)| {
                record.timer.is_none() && now < message.due && message.due <= end
            };
            has_early_posts |= messages.iter().any(is_early_post);
            // Before further reports are taken: a message that is reported now is still on this page.
            let is_new =
                |(message, _): &(MessageKey, _)| !self.in_delivery.contains(&(message.due, message.id));
            let messages = Vec::from_iter(messages.into_iter().filter(is_new));
            if self.key_wait.is_zero() {
                self.skipping += began.elapsed();
            }
            self.take_waiting_reports().await;
            self.note_overdue();
            if let Some((first, _)) = messages.first()
                && !self.may_deliver(first.due, end).await?
            {
                return Ok(true);
            }
            let mut is_foreign = !messages.is_empty();
            for (message, record) in messages {
                if message.due > end || self.has_store_failed {
                    self.next_scan = self.next_scan.min(message.due);
                    return Ok(has_early_posts || self.has_store_failed);
                }
                if message.due > now && record.timer.is_some() {
                    self.next_scan = self.next_scan.min(message.due);
                } else if self.namespace.host().is_none_or(|host| host.delivers_to(&message.key)) {
                    is_foreign = false;
                    self.deliver(MessageHeader::new(space, message, record)).await;
                }
            }
            let limit_max = if is_foreign { FOREIGN_PAGE_ENTRIES } else { PAGE_ENTRIES };
            range = range.after(last);
            limit = limit_max.min(8 * limit);
        }
    }

    /// Whether this program may go on with a page whose first new message has this due time.
    async fn may_deliver(&mut self, due: Timestamp, now: Timestamp) -> Result<bool, StoreError> {
        let Some(claim) = &mut self.claim else { return Ok(true) };
        // The claim is at the home, and only saves work: the receivers' commits keep U16.
        if self.namespace.shard_outages().contains_key(HOME) {
            return Ok(true);
        }
        let rest = due.since(now);
        if rest > LEAD_TIME {
            self.next_scan = self.next_scan.min(now.plus(rest - LEAD_TIME));
            return Ok(true);
        }
        let demand = Demand { is_due: rest.is_zero(), is_delivering: !self.in_delivery.is_empty() };
        let may_deliver = claim.acquire(&self.namespace, demand).await?;
        if !may_deliver {
            let pause = if demand.is_due { STORE_PAUSE } else { rest.min(STORE_PAUSE) };
            self.next_scan = self.next_scan.min(self.namespace.now().plus(pause));
        }
        Ok(may_deliver)
    }

    async fn deliver(&mut self, header: MessageHeader) {
        let space = header.space();
        let MessageHeader { due, id, key, name, timer, .. } = header;
        let message = MessageKey { due, id, key };
        if self.is_paused(&message.key) {
            self.postponed_at = Some(Instant::now());
            self.next_scan = self.next_scan.min(self.namespace.now().plus(STORE_PAUSE));
            return;
        }
        if !self.wait_for_room(&message.key).await {
            self.own_scans_until = Instant::now() + OWN_SCAN_TIME;
            self.next_scan = self.next_scan.min(message.due);
            return;
        }
        self.in_delivery.insert((message.due, message.id));
        self.recent.insert(message.id);
        *self.by_key.entry(message.key.clone()).or_default() += 1;
        self.note_overdue();
        let Some((&name, &send_ticket)) = self.namespace.server.tickets.get_key_value(name.as_str()) else {
            let cause = "the server has no handler for this message; was its method renamed or removed?";
            self.namespace.report_incompatible(&format!("no handler for the stored message {name}"));
            let result = DeliveryResult::Failed(DurableError::undeliverable(&name, cause).into());
            return drop(self.reporter.send(Delivered { space, message, name: name.into(), result }));
        };
        let key = message.key.clone();
        let result = DeliveryResult::Postponed;
        let deliverer = self.reporter.clone();
        let delivery = Delivery { space, message, name, timer, send_ticket, result, deliverer };
        // A refused delivery reports itself as postponed.
        drop(enqueue(&self.namespace, &key, Request::Delivery(Box::new(delivery))));
    }

    /// Waits until another message may be sent to a key. Returns false if the key is skipped in this scan.
    async fn wait_for_room(&mut self, key: &str) -> bool {
        loop {
            let began = Instant::now();
            if self.recent_until <= began {
                self.recent.clear();
                self.recent_until = began + RECENT;
            }
            if self.is_at_limit(key) {
                if self.key_wait.is_zero() {
                    return false;
                }
                self.take_reports_until(began + self.key_wait).await;
                self.key_wait = self.key_wait.saturating_sub(began.elapsed());
            } else if self.recent.len() >= RECENT_DELIVERIES_MAX || self.in_delivery.len() >= DELIVERIES_MAX {
                self.take_reports_until(self.recent_until).await;
                self.note_overdue();
            } else {
                return true;
            }
        }
    }

    async fn take_reports_until(&mut self, deadline: Instant) {
        tokio::select! {
            biased;
            Some(report) = self.reports.recv() => self.take_reports(report).await,
            () = sleep_until(deadline) => {}
        }
    }

    async fn take_waiting_reports(&mut self) {
        if let Ok(report) = self.reports.try_recv() {
            self.take_reports(report).await;
        }
    }

    /// Takes this report and those that wait. Failed messages share one sync.
    async fn take_reports(&mut self, first: Delivered) {
        let waiting = std::iter::from_fn(|| self.reports.try_recv().ok());
        let reports = Vec::from_iter([first].into_iter().chain(waiting));
        let moves = join_all(reports.iter().map(|report| put_aside(&self.namespace, report))).await;
        for (report, moved) in reports.iter().zip(moves) {
            if let Err(error) = moved {
                self.pause_store_of(&report.message.key);
                self.warn_of_delay(&error);
            }
        }
        let has_failed = |report: &Delivered| {
            matches!(report.result, DeliveryResult::Failed(_) | DeliveryResult::Unlisted)
        };
        if reports.iter().any(has_failed) {
            IdlePoll::announce(&self.namespace.store, &FAILING, &self.namespace.name);
        }
        let mut is_postponed = false;
        for Delivered { space, message, name, result } in reports {
            self.forget(&message);
            self.note_result(space, &message, &result);
            match result {
                DeliveryResult::Handled => self.namespace.report_delivered(&message, &name),
                DeliveryResult::Obsolete => {}
                DeliveryResult::Failed(_) | DeliveryResult::Unlisted => self.next_scan = Timestamp::default(),
                DeliveryResult::Postponed => is_postponed = true,
                DeliveryResult::StoreFailed => {
                    self.pause_store_of(&message.key);
                    is_postponed = true;
                }
            }
            if is_postponed {
                self.next_scan = self.next_scan.min(self.namespace.now().plus(STORE_PAUSE));
            } else if *space == FAILING {
                // The status table has to be read again.
                self.next_scan = Timestamp::default();
            }
        }
        // A postponed message is still overdue.
        if is_postponed {
            self.postponed_at = Some(Instant::now());
        } else {
            self.note_overdue();
        }
    }

    /// Keeps the inbox and the status table of a host in step with the store.
    fn note_result(&mut self, space: &Space, message: &MessageKey, result: &DeliveryResult) {
        let has_failed = matches!(result, DeliveryResult::Failed(_));
        if has_failed || *space == FAILING {
            self.failing_read_at = None;
        }
        if let Some(host) = self.namespace.host()
            && (has_failed || matches!(result, DeliveryResult::Handled))
        {
            host.remove_offered(message);
        }
    }

    fn forget(&mut self, message: &MessageKey) {
        // A process also reports the timers that it has taken by itself.
        if !self.in_delivery.remove(&(message.due, message.id)) {
            return;
        }
        self.recent.remove(&message.id);
        match self.by_key.get_mut(&message.key) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(self.by_key.remove(&message.key)),
        }
    }

    fn is_at_limit(&self, key: &str) -> bool {
        self.by_key.get(key).is_some_and(|count| *count >= KEY_DELIVERIES_MAX)
    }

    fn note_overdue(&self) {
        let oldest = self.in_delivery.first().map(|(due, _)| self.namespace.now().since(*due));
        *self.namespace.statistics.overdue.lock() = oldest.unwrap_or_default();
    }

    fn pause_store_of(&mut self, key: &str) {
        match self.namespace.shard_of(key) {
            Some(shard) => drop(self.paused_shards.insert(shard, Instant::now() + STORE_PAUSE)),
            None => self.has_store_failed = true,
        }
    }

    fn is_paused(&self, key: &str) -> bool {
        !self.paused_shards.is_empty()
            && self.namespace.shard_of(key).is_some_and(|shard| self.paused_shards.contains_key(&shard))
    }

    fn warn_of_delay(&self, error: &StoreError) {
        warn_limited(
            &self.namespace.name,
            "delivery of durable messages is delayed by a store error; retrying",
            error,
        );
    }
}
