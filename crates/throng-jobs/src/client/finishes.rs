//! Waits for the outcome of a job (H4).
//!
//! While a queue has waiters on a node, one process follows its index of finished jobs, and wakes them. So a
//! finished job causes a read by its own waiters only.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
    time::Duration,
};

use futures_util::future::{join_all, try_join_all};
use parking_lot::Mutex;
use throng_durable::{__private::store_local, KeyRange, NamedClaim, Store, StoreError};
use throng_runtime::Backoff;
use tokio::{
    sync::{oneshot, watch},
    time::timeout,
};

use crate::{
    JobState, JobsError,
    format::{Blob, Ending, INDEX, JobRef, Key, Listed, NEVER, Status, decode},
    lookup::Lookup,
    members::CLAIM_PREFIX,
    reading::scan,
    wakeups::{Hint, POLL_INTERVAL, Wakeups, pause_max},
};

/// The longest pause between a waiter's own polls. The follower can miss a job, because a dispatcher whose
/// clock is behind adds index entries before the follower's position.
const POLL_INTERVAL_MAX: Duration = Duration::from_secs(8);

type ByJob = Arc<Mutex<BTreeMap<JobRef, watch::Sender<()>>>>;

#[derive(Default)]
struct ByQueue(Mutex<BTreeMap<String, Weak<Waiters>>>);

struct Waiters {
    by_job: ByJob,
    /// Dropping it ends the follower.
    _follower: oneshot::Sender<()>,
}

struct Follower {
    store: Store,
    queue: String,
    by_job: ByJob,
}

struct Waiter<'a> {
    waiters: Arc<Waiters>,
    job: &'a JobRef,
    finished: watch::Receiver<()>,
}

pub(crate) async fn result(store: &Store, job: &JobRef) -> Result<Blob, JobsError> {
    let mut waiter = Waiter::new(store, job);
    let backoff = Backoff::new(POLL_INTERVAL, pause_max(store, POLL_INTERVAL_MAX));
    let mut polls = 0;
    loop {
        match read_result(store, job).await {
            Ok(Some(output)) => return Ok(output),
            Ok(None) => {}
            Err(error) if is_outage(store, &error) => polls = 0,
            Err(error) => return Err(error),
        }
        polls += 1;
        let _ = timeout(backoff.delay(polls), waiter.finished.changed()).await;
    }
}

/// Whether a later read may succeed.
pub(super) fn is_outage(store: &Store, error: &JobsError) -> bool {
    matches!(error, JobsError::Store(StoreError::Unavailable(_) | StoreError::Overloaded))
        && !store.is_closed()
}

/// Returns `None` if the job has not ended.
async fn read_result(store: &Store, job: &JobRef) -> Result<Option<Blob>, JobsError> {
    let found = Lookup::find(store, job).await?;
    let record = found.record.ok_or_else(|| job.not_found())?;
    let Status::Finished(ending) = record.status else { return Ok(None) };
    // A dispatcher that has not read the cancellation may be granting an attempt just now.
    if found.is_finish_pending && !NamedClaim::held(store, CLAIM_PREFIX).await?.is_empty() {
        return Ok(None);
    }
    match ending {
        Ending::Succeeded(output) => Ok(Some(output)),
        Ending::Failed => Err(JobsError::Failed(record.errors.last().unwrap_or_default())),
        Ending::Cancelled => Err(JobsError::Cancelled),
    }
}

impl<'a> Waiter<'a> {
    fn new(store: &Store, job: &'a JobRef) -> Waiter<'a> {
        let waiters = Waiters::of(store, &job.queue);
        let finished = waiters.by_job.lock().entry(job.clone()).or_default().subscribe();
        Waiter { waiters, job, finished }
    }
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        let mut by_job = self.waiters.by_job.lock();
        // This drops the receiver under the lock, so that the last waiter always sees a closed channel.
        self.finished = watch::channel(()).1;
        if by_job.get(self.job).is_some_and(watch::Sender::is_closed) {
            by_job.remove(self.job);
        }
    }
}

impl Waiters {
    fn of(store: &Store, queue: &str) -> Arc<Waiters> {
        let by_queue = store_local::<ByQueue>(store);
        let mut by_queue = by_queue.0.lock();
        if let Some(waiters) = by_queue.get(queue).and_then(Weak::upgrade) {
            return waiters;
        }
        let (_follower, unneeded) = oneshot::channel();
        let waiters = Arc::new(Waiters { by_job: ByJob::default(), _follower });
        by_queue.insert(queue.to_owned(), Arc::downgrade(&waiters));
        let wakeups = Wakeups::new(store, &Hint::Finished(queue.to_owned()));
        let follower =
            Follower { store: store.clone(), queue: queue.to_owned(), by_job: waiters.by_job.clone() };
        store.node().spawn(async move |ctx| {
            ctx.set_label(format!("{} results", follower.queue));
            follower.run(wakeups, unneeded).await;
        });
        waiters
    }
}

/// The follower ignores errors of the store, because the waiters get them in their own polls.
impl Follower {
    async fn run(self, mut wakeups: Wakeups, mut unneeded: oneshot::Receiver<()>) {
        // The unread entries of each final state.
        let mut unread: Option<Vec<KeyRange>> = None;
        loop {
            tokio::select! {
                biased;
                _ = &mut unneeded => return,
                () = wakeups.next() => {}
            }
            match &mut unread {
                Some(ranges) => drop(join_all(ranges.iter_mut().map(|range| self.follow(range))).await),
                None => unread = self.begin().await.ok(),
            }
        }
    }

    /// Begins at the end of the index, and lets each waiter look for an earlier end of its job.
    async fn begin(&self) -> Result<Vec<KeyRange>, StoreError> {
        let unread = try_join_all(JobState::FINISHED.map(|state| self.after_last(state))).await?;
        for waiter in self.by_job.lock().values() {
            waiter.send_replace(());
        }
        Ok(unread)
    }

    async fn after_last(&self, state: JobState) -> Result<KeyRange, StoreError> {
        let prefix = Key::state(&self.queue, state);
        let all = KeyRange::prefix(prefix.clone()).before(prefix.clone().number(NEVER.0));
        let last = self.store.scan_reverse(&INDEX, all.clone(), 1).await?.pop();
        Ok(all.after(last.map_or(prefix.0, |entry| entry.key)))
    }

    async fn follow(&self, unread: &mut KeyRange) {
        let mut pages = scan(&self.store, &INDEX, unread.clone());
        while let Ok(Some(mut page)) = pages.next_page().await {
            for listed in page.iter().filter_map(|entry| decode::<Listed>(&entry.value).ok()) {
                if let Some(waiter) = self.by_job.lock().get(&listed.job(&self.queue)) {
                    waiter.send_replace(());
                }
            }
            if let Some(last) = page.pop() {
                *unread = unread.clone().after(last.key);
            }
        }
    }
}
