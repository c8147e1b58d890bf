//! Reads what a page of jobs shows. Values leave this module with their secrets filtered.

use throng_durable::Store;
use throng_jobs::{
    __private::hide_secrets,
    JobState, JobsError,
    inspect::{self, JobDetails, JobPage, QueueStatus, ScheduleStatus},
};
use throng_runtime::Node;
use throng_web::{__private::hides_all, telemetry::Filter};

use super::{JobsSubject, ListQuery, StepsQuery};
use crate::stored::{StoredError, find_store, if_available};

const JOBS_LISTED: usize = 50;

/// What was read for a page.
pub(crate) enum JobsContents<'a> {
    Queues(Vec<QueueStatus>, Vec<ScheduleStatus>),
    List(&'a ListQuery, JobPage),
    Job {
        details: Box<JobDetails>,
        /// The state of the compensation that the job waits for.
        compensation: Option<JobState>,
        steps: StepsQuery,
    },
}

/// The store with this id. An empty id means the first store that has queues, or else the first store.
pub(crate) async fn choose_store(node: &Node, id: &str) -> Result<Store, StoredError> {
    let stores = Store::of_node(node);
    if id.is_empty() && stores.len() > 1 {
        for store in stores {
            let queues = if_available(&store, async { Ok(inspect::queues(&store).await?) }).await;
            if queues.is_ok_and(|queues| !queues.is_empty()) {
                return Ok(store);
            }
        }
    }
    find_store(node, id)
}

pub(crate) async fn read<'a>(
    store: &Store,
    subject: &'a JobsSubject,
    filter: &Filter,
) -> Result<JobsContents<'a>, StoredError> {
    if_available(store, contents(store, subject, filter)).await
}

async fn contents<'a>(
    store: &Store,
    subject: &'a JobsSubject,
    filter: &Filter,
) -> Result<JobsContents<'a>, StoredError> {
    Ok(match subject {
        JobsSubject::Queues => {
            JobsContents::Queues(inspect::queues(store).await?, inspect::schedules(store).await?)
        }
        JobsSubject::List(query) => {
            let selection = selection(query)?;
            let after = given(&query.after);
            let page = match given(&query.key) {
                Some(key) => inspect::list_by_key(store, &selection, key, after, JOBS_LISTED).await?,
                None => inspect::list(store, &selection, after, JOBS_LISTED).await?,
            };
            JobsContents::List(query, page)
        }
        JobsSubject::Job(job, steps) => {
            let job = match given(&job.queue) {
                Some(_) => job.clone(),
                None => inspect::find(store, &job.name, &job.id).await?,
            };
            let mut details = inspect::show(store, &job).await?;
            hide_secrets(&mut details, |name| hides_all(filter, name), |value| filter.apply(value));
            let compensation = match &details.compensation {
                Some(job) => inspect::show(store, job).await.ok().map(|details| details.summary.state),
                None => None,
            };
            JobsContents::Job { details: Box::new(details), compensation, steps: *steps }
        }
    })
}

fn selection(
    ListQuery { queue, name, state, version, .. }: &ListQuery,
) -> Result<inspect::Filter, JobsError> {
    let invalid = |_| JobsError::Invalid(format!("invalid version {version:?}: expected a whole number"));
    Ok(inspect::Filter {
        queue: given(queue).map(str::to_owned),
        name: given(name).map(str::to_owned),
        state: given(state).map(str::parse).transpose()?,
        version: given(version.trim()).map(str::parse).transpose().map_err(invalid)?,
    })
}

fn given(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}
