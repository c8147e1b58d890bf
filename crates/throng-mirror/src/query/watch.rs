//! Watches (U89). Equal watches share a *subject*, and two loops read the subjects in turn: one the quick,
//! and one the slow.
//!
//! So watches take two connections, however many there are. An overload only delays them, and a slow report
//! delays only other slow reports.

use std::{
    collections::BTreeMap,
    mem,
    sync::{Arc, Weak, atomic::Ordering::SeqCst},
    time::Duration,
};

use futures_util::{
    StreamExt,
    stream::{self, BoxStream},
};
use parking_lot::Mutex;
use throng_durable::queries::QueryError;
use throng_runtime::__private::ordered_watch;
use tokio::{
    sync::Notify,
    time::{Instant, sleep, timeout},
};

use super::{Queries, RawRows, Request, run::Plan};
use crate::state::LAG_MAX;

const READ_INTERVAL: Duration = Duration::from_millis(500);
/// A query that uses the time, or has failed, is repeated without a change too.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
const PASS_PAUSE: Duration = Duration::from_millis(20);
/// A read that takes longer is interrupted, and left to the slow loop until it takes half of this.
const QUICK_READ_MAX: Duration = Duration::from_millis(100);

type Outcome = Result<Arc<RawRows>, QueryError>;

#[derive(Default)]
pub(crate) struct Watches {
    subjects: Mutex<BTreeMap<String, Weak<Subject>>>,
    /// For each lane, it tells of a new subject.
    added: [Notify; 2],
    /// How long the last pass over the quick subjects took.
    pub(crate) delay: Mutex<Duration>,
}

#[derive(Clone, Copy, PartialEq)]
enum Lane {
    Quick,
    Slow,
}

struct Subject {
    plan: Arc<Plan>,
    lane: Mutex<Lane>,
    reads: Mutex<Reads>,
    /// The last outcome, with the number of its read. An equal outcome wakes no watch.
    outcome: ordered_watch::Sender<Option<(u64, Outcome)>>,
    /// The number of the last read that has ended. Only new watches wait for it.
    ended: ordered_watch::Sender<u64>,
}

struct Reads {
    begun: u64,
    /// The version of the tables that all watches have seen. It is missing while they need a result.
    version: Option<u64>,
    last_at: Instant,
}

struct Watcher {
    subject: Arc<Subject>,
    /// Earlier reads may be older than its last outcome.
    read: u64,
    last: Outcome,
    /// Whether `last` is its own first outcome, which may differ from that of the subject.
    is_new: bool,
}

pub(super) fn results(queries: Arc<Queries>, request: Request) -> BoxStream<'static, Outcome> {
    let begin = async move {
        let plan = match queries.plan(request) {
            Ok(plan) => Arc::new(plan),
            Err(error) => return stream::iter([Err(error)]).chain(stream::pending()).boxed(),
        };
        let readable = queries.until_readable(&plan).await;
        let first = match &readable {
            Ok(_) => queries.read(&plan).await.map(Arc::new),
            Err(error) => Err(error.clone()),
        };
        let version = first.as_ref().ok().and(readable.ok());
        let subject = queries.watches.subject(plan);
        let read = subject.join(version);
        if !queries.shared.has_watches.swap(true, SeqCst) {
            queries.shared.request();
        }
        let watcher = Watcher { subject, read, last: first.clone(), is_new: true };
        stream::iter([first]).chain(stream::unfold(watcher, Watcher::next)).boxed()
    };
    stream::once(begin).flatten().boxed()
}

impl Watcher {
    async fn next(mut self) -> Option<(Outcome, Watcher)> {
        if mem::take(&mut self.is_new) {
            let seen = self.read;
            self.subject.ended.until(|read| (*read > seen).then_some(())).await;
        }
        loop {
            let seen = self.read;
            let (read, outcome) =
                self.subject.outcome.until(|last| last.clone().filter(|(read, _)| *read > seen)).await;
            self.read = read;
            // The text of a lag changes all the time.
            if outcome != self.last && !(is_unavailable(&outcome) && is_unavailable(&self.last)) {
                self.last = outcome.clone();
                return Some((outcome, self));
            }
        }
    }
}

impl Watches {
    pub(crate) fn len(&self) -> usize {
        self.subjects.lock().len()
    }

    pub(super) fn fail_all(&self, error: &QueryError) {
        for subject in self.living().iter().filter_map(Weak::upgrade) {
            subject.fail(error.clone());
        }
    }

    fn subject(&self, plan: Arc<Plan>) -> Arc<Subject> {
        let mut subjects = self.subjects.lock();
        let known = subjects.entry(format!("{:?}", plan.request)).or_default();
        known.upgrade().unwrap_or_else(|| {
            let subject = Arc::new(Subject {
                plan,
                lane: Mutex::new(Lane::Quick),
                reads: Mutex::new(Reads { begun: 0, version: Some(u64::MAX), last_at: Instant::now() }),
                outcome: ordered_watch::Sender::new(None),
                ended: ordered_watch::Sender::new(0),
            });
            *known = Arc::downgrade(&subject);
            self.added[Lane::Quick as usize].notify_one();
            subject
        })
    }

    fn move_to(&self, subject: &Subject, lane: Lane) {
        *subject.lane.lock() = lane;
        self.added[lane as usize].notify_one();
    }

    fn living(&self) -> Vec<Weak<Subject>> {
        let mut subjects = self.subjects.lock();
        subjects.retain(|_, subject| subject.strong_count() > 0);
        subjects.values().cloned().collect()
    }
}

impl Subject {
    /// Adds a watch that has seen this version, and returns the number of reads so far.
    fn join(&self, version: Option<u64>) -> u64 {
        let mut reads = self.reads.lock();
        reads.version = reads.version.min(version);
        reads.begun
    }

    fn is_due(&self, version: u64) -> bool {
        let has_failed = matches!(*self.outcome.borrow(), Some((_, Err(_))));
        let may_differ = has_failed || self.plan.statement.is_volatile;
        let reads = self.reads.lock();
        match reads.version {
            Some(seen) if seen >= version => may_differ && reads.last_at.elapsed() >= CHECK_INTERVAL,
            _ => reads.begun == 0 || reads.last_at.elapsed() >= READ_INTERVAL,
        }
    }

    fn begin_read(&self, version: Option<u64>) -> u64 {
        let mut reads = self.reads.lock();
        *reads = Reads { begun: reads.begun + 1, version, last_at: Instant::now() };
        reads.begun
    }

    fn fail(&self, error: QueryError) {
        self.end_read(self.begin_read(None), Err(error));
    }

    fn end_read(&self, read: u64, outcome: Outcome) {
        self.outcome.modify_if(|last| {
            let is_changed = last.as_ref().is_none_or(|(_, last)| *last != outcome);
            *last = Some((read, outcome));
            is_changed
        });
        self.ended.set(read);
    }
}

impl Queries {
    pub(crate) async fn keep_watching(&self) {
        tokio::join!(biased; self.keep_reading(Lane::Quick), self.keep_reading(Lane::Slow));
    }

    async fn keep_reading(&self, lane: Lane) {
        loop {
            let subjects = self.watches.living();
            self.shared.has_watches.store(!subjects.is_empty(), SeqCst);
            let change = self.shared.state.next_change();
            let began = Instant::now();
            let mut has_subjects = false;
            for subject in
                subjects.iter().filter_map(Weak::upgrade).filter(|subject| *subject.lane.lock() == lane)
            {
                has_subjects = true;
                self.read_if_due(&subject, lane).await;
            }
            if lane == Lane::Quick {
                *self.watches.delay.lock() = began.elapsed();
            }
            if has_subjects {
                sleep(PASS_PAUSE).await;
                // A follower that waits for the store reports nothing.
                let _ = timeout(READ_INTERVAL, change).await;
            } else {
                drop(change);
                self.watches.added[lane as usize].notified().await;
            }
        }
    }

    async fn read_if_due(&self, subject: &Subject, lane: Lane) {
        let Plan { request, interest, .. } = &*subject.plan;
        if !request.allows_stale && self.shared.state.borrow().lag() > request.timeout().max(LAG_MAX) {
            return subject.fail(self.shared.obstacle());
        }
        let version = self.shared.state.borrow().versions.of(interest);
        if !request.can_read(&self.shared.state.borrow()) || !subject.is_due(version) {
            return;
        }
        let read = subject.begin_read(Some(version));
        let began = Instant::now();
        let limit = if lane == Lane::Quick { QUICK_READ_MAX } else { Duration::MAX };
        let Ok(outcome) = timeout(limit, self.read(&subject.plan)).await else {
            subject.reads.lock().version = None;
            return self.watches.move_to(subject, Lane::Slow);
        };
        subject.end_read(read, outcome.map(Arc::new));
        if lane == Lane::Slow && began.elapsed() < QUICK_READ_MAX / 2 {
            self.watches.move_to(subject, Lane::Quick);
        }
    }
}

fn is_unavailable(outcome: &Outcome) -> bool {
    matches!(outcome, Err(QueryError::MirrorUnavailable { .. }))
}
