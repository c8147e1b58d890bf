//! Finds out from the store whether its workers have anything to do.

use throng_durable::{KeyRange, Revision, Store, StoreError};

use crate::{
    JobState, Schedule,
    format::{
        ASSIGNMENTS, INBOX, INDEX, JobRef, Key, Listed, QUEUES, SCHEDULES, ScheduleRecord, WorkerId, decode,
        time_of,
    },
    lifecycle::Transition,
    lookup::Lookup,
    members::Members,
    reading::{now, scan},
};

/// Describes some due work, or returns `None` if there is none and a worker newer than `after` is active.
pub(super) async fn find(store: &Store, after: Option<WorkerId>) -> Result<Option<String>, StoreError> {
    let earlier = revisions(store).await?;
    let members = Members::read(store).await?;
    if members.active().all(|(worker, _)| Some(worker) <= after) {
        return Ok(Some("no worker runs".to_owned()));
    }
    for (_, worker) in members.active() {
        for name in &worker.schedules {
            if has_due_tick(store, &members, name).await? {
                return Ok(Some(format!("the schedule {name:?} is due")));
            }
        }
    }
    for queue in &members.queues {
        if is_busy(store, queue).await? || has_due_job(store, &members, queue).await? {
            return Ok(Some(format!("the queue {queue:?} has due jobs")));
        }
    }
    // The reads have different moments, but work moves only in a commit of a dispatcher or a ticker.
    Ok((revisions(store).await? != earlier).then(|| "jobs keep arriving".to_owned()))
}

async fn revisions(store: &Store) -> Result<Vec<Revision>, StoreError> {
    let mut entries = scan(store, &QUEUES, KeyRange::prefix([])).read_all().await?;
    entries.extend(scan(store, &SCHEDULES, KeyRange::prefix([])).read_all().await?);
    Ok(entries.iter().map(|entry| entry.revision).collect())
}

async fn has_due_tick(store: &Store, members: &Members, name: &str) -> Result<bool, StoreError> {
    let Some(entry) = store.get(&SCHEDULES, name.as_bytes()).await? else { return Ok(true) };
    let record: ScheduleRecord = decode(&entry.value)?;
    if members.ticker(name) != Some(record.worker) {
        return Ok(true);
    }
    if let Some((_, previous)) = &record.last
        && !record.template.is_some_and(|template| template.allows_overlap)
        && Lookup::read(store, previous).await?.record.is_some_and(|job| !job.state().is_finished())
    {
        return Ok(false);
    }
    let schedule = Schedule::parse(&record.expression, &record.zone).ok();
    Ok(schedule.and_then(|schedule| schedule.next(record.position)).is_some_and(|tick| tick <= now(store)))
}

/// Whether the queue has an attempt or an unread request.
async fn is_busy(store: &Store, queue: &str) -> Result<bool, StoreError> {
    // The prefix itself is the key of a pause.
    let range = KeyRange::prefix(Key::queue(queue)).after(Key::queue(queue));
    Ok(store.count(&ASSIGNMENTS, range.clone(), 1).await? > 0 || store.count(&INBOX, range, 1).await? > 0)
}

async fn has_due_job(store: &Store, members: &Members, queue: &str) -> Result<bool, StoreError> {
    if store.get(&INBOX, &Key::queue(queue).0).await?.is_some() {
        return Ok(false);
    }
    let in_state = |state| KeyRange::prefix(Key::state(queue, state));
    let first = store.scan(&INDEX, in_state(JobState::Scheduled), 1).await?.pop();
    if first.is_some_and(|entry| time_of(&entry.key) <= now(store)) {
        return Ok(true);
    }
    for entry in scan(store, &INDEX, in_state(JobState::Suspended)).read_all().await? {
        if is_resuming(store, &decode::<Listed>(&entry.value)?.job(queue)).await? {
            return Ok(true);
        }
    }
    for state in [JobState::Ready, JobState::Blocked] {
        for entry in scan(store, &INDEX, in_state(state)).read_all().await? {
            let job: Listed = decode(&entry.value)?;
            if members.able(queue, &job.name, job.needs).next().is_some() {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Whether a suspended job is due, or only waits a moment to gather the replies of its children.
async fn is_resuming(store: &Store, job: &JobRef) -> Result<bool, StoreError> {
    let Some(record) = Lookup::read(store, job).await?.record else { return Ok(false) };
    Ok(record.time <= Transition::new(job, now(store), 0).end_of_gathering(&record))
}
