//! Answers a request about jobs (H30). Each change is logged.

use serde_json::Value;
use throng_durable::Store;
use throng_jobs::{
    __private::expect_known_type,
    JobState, JobsError,
    inspect::{self, Change, Filter, JobDetails, JobPage, JobSummary, Limit},
};
use tokio::sync::watch;

use super::{JobName, JobsRequest};
use crate::{ProgressInfo, Reply, store::WorkResult};

const PAGE_JOBS_MAX: usize = 1_000;

pub(crate) async fn answer(
    store: &Store,
    request: JobsRequest,
    progress: &watch::Sender<ProgressInfo>,
) -> WorkResult<Reply> {
    match request {
        JobsRequest::Queues => Ok(Reply::JobQueues(inspect::queues(store).await?)),
        JobsRequest::Schedules => Ok(Reply::JobSchedules(inspect::schedules(store).await?)),
        JobsRequest::List { filter, after, limit } => list(store, &filter, None, after, limit).await,
        JobsRequest::Show(job) => Ok(Reply::Job(Box::new(show(store, &job).await?))),
        JobsRequest::Retry(job) => retry(store, &job).await,
        JobsRequest::Cancel(job) => cancel(store, &job).await,
        JobsRequest::ChangeAll { filter, change } => change_all(store, &filter, None, change, progress).await,
        JobsRequest::Pause(queue) => pause(store, queue).await,
        JobsRequest::Resume(queue) => resume(store, queue).await,
        JobsRequest::Signal { job, name, value } => signal(store, &job, name, &value).await,
        JobsRequest::ByKey { key, request } => match *request {
            JobsRequest::List { filter, after, limit } => {
                list(store, &filter, Some(&key), after, limit).await
            }
            JobsRequest::ChangeAll { filter, change } => {
                change_all(store, &filter, Some(&key), change, progress).await
            }
            _ => Err("`by_key` applies only to `list` and `change_all`".into()),
        },
        JobsRequest::Enqueue { name, arguments } => {
            Ok(Reply::JobEnqueued(inspect::enqueue(store, &name, &arguments).await?))
        }
        JobsRequest::SetLimits { queue, limits } => set_limits(store, &queue, &limits).await,
        JobsRequest::ResetLimits(queue) => {
            inspect::reset_limits(store, &queue).await?;
            Ok(Reply::LimitsReset(queue))
        }
        JobsRequest::PauseSchedule(name) => {
            inspect::pause_schedule(store, &name).await?;
            schedule(store, &name).await
        }
        JobsRequest::ResumeSchedule(name) => {
            inspect::resume_schedule(store, &name).await?;
            schedule(store, &name).await
        }
        JobsRequest::RunSchedule(name) => Ok(Reply::JobEnqueued(inspect::run_schedule(store, &name).await?)),
    }
}

/// It fills the page even if the filter matches few jobs.
async fn list(
    store: &Store,
    filter: &Filter,
    key: Option<&str>,
    after: Option<String>,
    limit: usize,
) -> WorkResult<Reply> {
    let limit = limit.min(PAGE_JOBS_MAX);
    let mut page = read_page(store, filter, key, after.as_deref(), limit).await?;
    while page.jobs.len() < limit && page.next.is_some() {
        let more = read_page(store, filter, key, page.next.as_deref(), limit - page.jobs.len()).await?;
        page.jobs.extend(more.jobs);
        page.next = more.next;
    }
    if page.jobs.is_empty() {
        expect_known_names(store, filter).await?;
    }
    Ok(Reply::JobPage(page))
}

async fn read_page(
    store: &Store,
    filter: &Filter,
    key: Option<&str>,
    after: Option<&str>,
    limit: usize,
) -> Result<JobPage, JobsError> {
    match key {
        Some(key) => inspect::list_by_key(store, filter, key, after, limit).await,
        None => inspect::list(store, filter, after, limit).await,
    }
}

async fn show(store: &Store, JobName { name, id }: &JobName) -> Result<JobDetails, JobsError> {
    let job = inspect::find(store, name, id).await?;
    inspect::show(store, &job).await
}

async fn retry(store: &Store, job: &JobName) -> WorkResult<Reply> {
    let JobSummary { job, state, .. } = show(store, job).await?.summary;
    if matches!(state, JobState::Ready | JobState::Running) {
        return Err(format!("the job {job} needs no retry: it is {state}").into());
    }
    inspect::retry(store, &job).await?;
    Ok(Reply::JobRetried(job))
}

async fn cancel(store: &Store, job: &JobName) -> WorkResult<Reply> {
    let JobDetails { summary: JobSummary { job, state, .. }, can_cancel, .. } = show(store, job).await?;
    if !can_cancel {
        return Err(format!("the job {job} has its outcome already: its state is `{state}`").into());
    }
    inspect::cancel(store, &job).await?;
    Ok(Reply::JobCancelled(job))
}

async fn change_all(
    store: &Store,
    filter: &Filter,
    key: Option<&str>,
    change: Change,
    progress: &watch::Sender<ProgressInfo>,
) -> WorkResult<Reply> {
    expect_known_names(store, filter).await?;
    // It is logged first, because it may stop halfway.
    tracing::warn!(?change, ?filter, key, "an operator began to change many jobs");
    let report = |changed| progress.send_modify(|info| info.entries = changed);
    let changed = match key {
        Some(key) => inspect::change_all_by_key(store, filter, key, change, report).await,
        None => inspect::change_all(store, filter, change, report).await,
    };
    let counts = changed.map_err(|error| {
        format!(
            "{error}; at least {} jobs were changed, so repeat the command for the rest",
            progress.borrow().entries
        )
    })?;
    if let Some(key) = key
        && counts.changed + counts.skipped == 0
    {
        return Err(format!("no job to which the command applies has the key {key:?}").into());
    }
    Ok(match change {
        Change::Retry => Reply::JobsRetried(counts),
        Change::Cancel => Reply::JobsCancelled(counts),
    })
}

async fn pause(store: &Store, queue: String) -> WorkResult<Reply> {
    inspect::pause(store, &queue).await?;
    Ok(Reply::QueuePaused(queue))
}

async fn resume(store: &Store, queue: String) -> WorkResult<Reply> {
    inspect::resume(store, &queue).await?;
    Ok(Reply::QueueResumed(queue))
}

async fn set_limits(store: &Store, queue: &str, limits: &[Limit]) -> WorkResult<Reply> {
    inspect::set_limits(store, queue, limits).await?;
    let mut queues = inspect::queues(store).await?;
    queues.retain(|status| status.name == queue);
    Ok(Reply::JobQueues(queues))
}

async fn schedule(store: &Store, name: &str) -> WorkResult<Reply> {
    let mut schedules = inspect::schedules(store).await?;
    schedules.retain(|status| status.name == name);
    Ok(Reply::JobSchedules(schedules))
}

async fn signal(store: &Store, job: &JobName, name: String, value: &Value) -> WorkResult<Reply> {
    let JobDetails { summary: JobSummary { job, state, .. }, steps, can_retry, can_cancel, .. } =
        show(store, job).await?;
    if !can_retry && !can_cancel {
        return Err(format!("the job {job} takes no more signals: its state is `{state}`").into());
    }
    if !inspect::can_set_signal(store, &job, &name).await? {
        return Err(
            format!("the signal {name:?} of the job {job} is set already, and keeps its value").into()
        );
    }
    inspect::signal(store, &job, &name, value).await?;
    let waiting = steps.into_iter().filter(|step| step.finished_at.is_none());
    Ok(Reply::SignalSet { job, name, awaited: waiting.filter_map(|step| step.signal).collect() })
}

/// Tells a mistyped type or queue from an empty result.
async fn expect_known_names(store: &Store, filter: &Filter) -> WorkResult<()> {
    if let Some(name) = &filter.name {
        expect_known_type(store, name).await?;
    }
    let Some(queue) = &filter.queue else { return Ok(()) };
    let known = Vec::from_iter(inspect::queues(store).await?.into_iter().map(|status| status.name));
    if !known.contains(queue) {
        return Err(format!("unknown queue {queue:?}: the queues are {known:?}").into());
    }
    Ok(())
}
