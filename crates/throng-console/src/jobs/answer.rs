//! Answers a request about jobs (H30). Each change is logged.

use serde_json::Value;
use throng_durable::Store;
use throng_jobs::{
    __private::expect_known_type,
    JobState, JobsError,
    inspect::{self, Change, Filter, JobDetails, JobSummary},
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
        JobsRequest::List { filter, after, limit } => list(store, &filter, after, limit).await,
        JobsRequest::Show(job) => Ok(Reply::Job(Box::new(show(store, &job).await?))),
        JobsRequest::Retry(job) => retry(store, &job).await,
        JobsRequest::Cancel(job) => cancel(store, &job).await,
        JobsRequest::ChangeAll { filter, change } => change_all(store, &filter, change, progress).await,
        JobsRequest::Pause(queue) => pause(store, queue).await,
        JobsRequest::Resume(queue) => resume(store, queue).await,
        JobsRequest::Signal { job, name, value } => signal(store, &job, name, &value).await,
    }
}

/// It fills the page even if the filter matches few jobs.
async fn list(store: &Store, filter: &Filter, after: Option<String>, limit: usize) -> WorkResult<Reply> {
    let limit = limit.min(PAGE_JOBS_MAX);
    let mut page = inspect::list(store, filter, after.as_deref(), limit).await?;
    while page.jobs.len() < limit && page.next.is_some() {
        let more = inspect::list(store, filter, page.next.as_deref(), limit - page.jobs.len()).await?;
        page.jobs.extend(more.jobs);
        page.next = more.next;
    }
    if page.jobs.is_empty() {
        expect_known_names(store, filter).await?;
    }
    Ok(Reply::JobPage(page))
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
    change: Change,
    progress: &watch::Sender<ProgressInfo>,
) -> WorkResult<Reply> {
    expect_known_names(store, filter).await?;
    // It is logged first, because it may stop halfway.
    tracing::warn!(?change, ?filter, "an operator began to change many jobs");
    let report = |changed| progress.send_modify(|info| info.entries = changed);
    let counts = inspect::change_all(store, filter, change, report).await.map_err(|error| {
        format!(
            "{error}; at least {} jobs were changed, so repeat the command for the rest",
            progress.borrow().entries
        )
    })?;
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
