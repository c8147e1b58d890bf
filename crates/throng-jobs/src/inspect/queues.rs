//! The queues of a store (H30, H31).

use throng_durable::{KeyRange, Store};

use crate::{
    JobState, JobsError,
    format::{INBOX, INDEX, Key, QUEUES, QueueRecord, decode, time_of},
    members::Members,
    queue_status::QueueStatus,
    reading::now,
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
