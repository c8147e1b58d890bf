//! Shows, pauses and limits the queues of a store (H30, H31).

use std::collections::BTreeMap;

use throng_durable::{
    __private::{Rank, encode},
    KeyRange, Store, Transaction,
};

use crate::{
    JobState, JobsError, Queue,
    format::{CONTROLS, INBOX, INDEX, Key, QUEUES, QueueRecord, decode, time_of},
    limits::check_name,
    members::{Members, expect_current_workers},
    queue::{Limit, Limits},
    queue_status::QueueStatus,
    reading::now,
    wakeups::Hint,
};

const REQUESTS_COUNTED_MAX: usize = 100_000;

/// The queues that have a worker or a job, by name.
///
/// # Errors
///
/// The store fails.
///
/// # Cancel safety
///
/// It changes no job.
pub async fn queues(store: &Store) -> Result<Vec<QueueStatus>, JobsError> {
    let members = Members::read(store).await?;
    let mut queues = Vec::new();
    for name in &members.queues {
        let pause = Key::queue(name).0;
        // The inbox is read first, so that a job on its way is not missed.
        let requests =
            store.count(&INBOX, KeyRange::prefix(&*pause).after(&*pause), REQUESTS_COUNTED_MAX).await?;
        let stored = store.get(&QUEUES, name.as_bytes()).await?;
        let record = stored.map_or(Ok(QueueRecord::default()), |entry| decode(&entry.value))?;
        let oldest = store.scan(&INDEX, KeyRange::prefix(Key::state(name, JobState::Ready)), 1).await?.pop();
        let status = QueueStatus {
            requests: requests as u64,
            longest_wait: oldest.map(|entry| now(store).since(time_of(&entry.key))),
            is_paused: store.get(&INBOX, &pause).await?.is_some(),
            ..QueueStatus::new(name, &record, &members)
        };
        let has_jobs = requests > 0 || status.counts.values().any(|count| *count > 0);
        if has_jobs || status.is_paused || members.has_queue(name) {
            queues.push(status);
        }
    }
    Ok(queues)
}

/// Starts no more attempts in a queue, until [`resume`]. Running attempts finish, and the pause is stored.
///
/// # Errors
///
/// No worker and no job has the queue, or the store fails.
///
/// # Cancel safety
///
/// The request of a dropped future may take effect.
pub async fn pause(store: &Store, queue: &str) -> Result<(), JobsError> {
    change_queue(store, queue, Transaction::new().put(&INBOX, Key::queue(queue), [])).await?;
    tracing::warn!(queue, "an operator paused a job queue");
    Ok(())
}

/// Ends the [`pause`] of a queue.
///
/// # Errors
///
/// No worker and no job has the queue, or the store fails.
///
/// # Cancel safety
///
/// The request of a dropped future may take effect.
pub async fn resume(store: &Store, queue: &str) -> Result<(), JobsError> {
    change_queue(store, queue, Transaction::new().remove(&INBOX, Key::queue(queue))).await?;
    tracing::warn!(queue, "an operator resumed a job queue");
    Ok(())
}

/// Replaces some declared limits of a queue on all nodes, until [`reset_limits`]. They outlast deploys.
///
/// # Errors
///
/// The queue is unknown, a limit is zero, a worker of release 0.1.3 is live, or the store fails.
///
/// # Cancel safety
///
/// The request of a dropped future may take effect.
pub async fn set_limits(store: &Store, queue: &str, limits: &[Limit]) -> Result<(), JobsError> {
    Queue { name: queue.to_owned(), limits: Limits::default().with(limits) }.check()?;
    expect_current_workers(store, "the limits that an operator sets").await?;
    let mut change = Transaction::new();
    for (name, limit) in BTreeMap::from_iter(limits.iter().map(|limit| (limit.name(), limit))) {
        change = change.put(&CONTROLS, Key::limits().text(queue).end(name), encode(limit));
    }
    change_queue(store, queue, change).await?;
    tracing::warn!(queue, ?limits, "an operator set limits of a job queue");
    Ok(())
}

/// Returns to the limits that the workers of a queue declare.
///
/// # Errors
///
/// The queue is unknown, or the store fails.
///
/// # Cancel safety
///
/// The request of a dropped future may take effect.
pub async fn reset_limits(store: &Store, queue: &str) -> Result<(), JobsError> {
    let mut change = Transaction::new();
    for limit in Members::read(store).await?.overrides(queue) {
        change = change.remove(&CONTROLS, Key::limits().text(queue).end(limit.name()));
    }
    change_queue(store, queue, change).await?;
    tracing::warn!(queue, "an operator reset the limits of a job queue");
    Ok(())
}

async fn change_queue(store: &Store, queue: &str, change: Transaction) -> Result<(), JobsError> {
    check_name("queue", queue)?;
    let known = Vec::from_iter(Members::read(store).await?.queues);
    if !known.iter().any(|name| name == queue) {
        return Err(JobsError::Invalid(format!("unknown queue {queue:?}: the queues are {known:?}")));
    }
    Rank::Urgent.scope(store.commit_from_reserve(change)).await?;
    Hint::Inbox(queue.to_owned()).send(store);
    Hint::Workers.send(store);
    Ok(())
}
