//! Lists jobs in pages (H30).

use std::time::SystemTime;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use futures_util::future::try_join_all;
use serde::{Deserialize, Serialize};
use throng_durable::{__private::is_full_page, Entry, KeyRange, Store, StoreError};

use super::{details::explain, secrets::without_found_value};
use crate::{
    JobState, JobsError,
    format::{
        ASSIGNMENTS, Assignment, INBOX, INDEX, InboxEntry, JobRef, Key, Listed, NEVER, Rank, Record, decode,
        encode,
    },
    limits::check_id,
    lookup::{Lookup, read_progress},
    members::Members,
    reading::CONCURRENT_READS,
    state::JobProgress,
};

/// One call looks at about this many jobs, so that a filter that matches few jobs returns soon.
const EXAMINED_MAX: usize = 2_000;
/// The states that a job can have before the dispatcher has read it.
const STATES_WITHOUT_RECORD: [JobState; 3] = [JobState::Scheduled, JobState::Ready, JobState::Cancelled];

/// Which jobs to [`list`]. The default selects all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Filter {
    /// The name of their queue.
    pub queue: Option<String>,
    /// The name of their type.
    pub name: Option<String>,
    /// Their state.
    pub state: Option<JobState>,
    /// The version that has enqueued them.
    pub version: Option<u32>,
}

/// A page of a [`list`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct JobPage {
    /// It may be short or empty although there is a next page.
    pub jobs: Vec<JobSummary>,
    /// The cursor of the next page. It is safe in URLs.
    pub next: Option<String>,
}

/// A job without its values.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct JobSummary {
    /// Its queue, type and id.
    pub job: JobRef,
    /// Its state.
    pub state: JobState,
    /// The version that has enqueued it.
    pub version: u32,
    /// Its [key](crate::JobOptions::key).
    pub key: Option<String>,
    /// Its priority.
    pub priority: u8,
    /// The failed attempts that count.
    pub failures: u32,
    /// When it was enqueued.
    #[serde(with = "crate::milliseconds")]
    pub enqueued_at: SystemTime,
    /// When a waiting job is or was due, and since when any other job has its state.
    #[serde(with = "crate::milliseconds")]
    pub time: Option<SystemTime>,
    /// The node of its running attempt.
    pub node: Option<String>,
    /// Why it is blocked, or else its last error.
    pub error: Option<String>,
    /// What it has last [reported](crate::JobCtx::progress).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<JobProgress>,
}

/// Where jobs are found. A job moves mostly in this order, so that it is seldom missed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Source {
    /// The jobs that have no record yet.
    Inbox,
    Assignments,
    Index(JobState),
}

#[derive(Clone, Serialize, Deserialize)]
struct Cursor {
    queue: String,
    source: Source,
    /// The last key that was examined.
    key: Option<Vec<u8>>,
    /// The end of the inbox when the list reached it. Without it, a list would follow a busy inbox for ever.
    end: Option<Vec<u8>>,
}

/// Lists at most `limit` jobs, by queue and state. Waiting jobs are sorted by their due times, and finished
/// jobs have the latest first.
///
/// A job that changes its state meanwhile may be missed, or be listed twice.
///
/// # Errors
///
/// The cursor is invalid, or the store fails.
///
/// # Cancel safety
///
/// It changes no job.
pub async fn list(
    store: &Store,
    filter: &Filter,
    after: Option<&str>,
    limit: usize,
) -> Result<JobPage, JobsError> {
    list_in(store, JobState::ALL, filter, None, after, limit).await
}

/// As [`list`], for the jobs with this [key](crate::JobOptions::key).
///
/// # Errors
///
/// As [`list`], or the key is invalid.
///
/// # Cancel safety
///
/// As [`list`].
pub async fn list_by_key(
    store: &Store,
    filter: &Filter,
    key: &str,
    after: Option<&str>,
    limit: usize,
) -> Result<JobPage, JobsError> {
    check_id("the key", key)?;
    list_in(store, JobState::ALL, filter, Some(key), after, limit).await
}

/// As [`list`], but it reads only the indexes of these states, which are sorted.
pub(super) async fn list_in(
    store: &Store,
    states: &[JobState],
    filter: &Filter,
    key: Option<&str>,
    after: Option<&str>,
    limit: usize,
) -> Result<JobPage, JobsError> {
    let after = after.map(Cursor::parse).transpose()?;
    let mut page = JobPage { jobs: Vec::new(), next: None };
    let mut examined = 0;
    for mut cursor in filter.cursors(states, &Members::read(store).await?, after.as_ref()) {
        let mut has_more = true;
        while has_more {
            let is_full = page.jobs.len() >= limit.max(1) || examined >= EXAMINED_MAX;
            let wanted = if is_full { 1 } else { CONCURRENT_READS };
            let entries = cursor.read(store, wanted).await?;
            has_more = is_full_page(&entries, wanted);
            let summaries =
                try_join_all(entries.iter().map(|entry| cursor.examine(store, filter, key, entry))).await?;
            for (entry, summary) in entries.into_iter().zip(summaries) {
                if is_full || page.jobs.len() >= limit.max(1) {
                    page.next = Some(BASE64_URL_SAFE_NO_PAD.encode(encode(&cursor)));
                    return Ok(page);
                }
                let is_new = |summary: &JobSummary| page.jobs.iter().all(|listed| listed.job != summary.job);
                page.jobs.extend(summary.filter(is_new));
                cursor.key = Some(entry.key);
                examined += 1;
            }
        }
    }
    Ok(page)
}

impl Filter {
    /// The sources that are left to read.
    fn cursors(&self, states: &[JobState], members: &Members, after: Option<&Cursor>) -> Vec<Cursor> {
        let may_be_new = STATES_WITHOUT_RECORD.iter().any(|state| allows(&self.state, state));
        let mut sources = Vec::from_iter(may_be_new.then_some(Source::Inbox));
        sources.extend(allows(&self.state, &JobState::Running).then_some(Source::Assignments));
        sources.extend(states.iter().filter(|state| allows(&self.state, state)).copied().map(Source::Index));
        let mut cursors = Vec::new();
        for queue in members.queues.iter().filter(|queue| allows(&self.queue, queue)) {
            for &source in &sources {
                let cursor = match after {
                    Some(after) if (&after.queue, after.source) > (queue, source) => continue,
                    Some(after) if (&after.queue, after.source) == (queue, source) => after.clone(),
                    _ => Cursor { queue: queue.clone(), source, key: None, end: None },
                };
                cursors.push(cursor);
            }
        }
        cursors
    }
}

impl Cursor {
    fn parse(text: &str) -> Result<Cursor, JobsError> {
        let cursor = BASE64_URL_SAFE_NO_PAD.decode(text.trim()).ok().and_then(|bytes| decode(&bytes).ok());
        cursor.ok_or_else(|| {
            JobsError::Invalid("invalid cursor: expected that of an earlier page of jobs".into())
        })
    }

    async fn read(&mut self, store: &Store, limit: usize) -> Result<Vec<Entry>, StoreError> {
        let (space, prefix) = match self.source {
            Source::Inbox => (&INBOX, Key::queue(&self.queue).0),
            Source::Assignments => (&ASSIGNMENTS, Key::queue(&self.queue).0),
            Source::Index(state) => (&INDEX, Key::state(&self.queue, state).0),
        };
        let all = KeyRange::prefix(&*prefix);
        let last = self.key.clone().filter(|key| key.starts_with(&prefix));
        match (self.source, last) {
            (Source::Index(state), None) if state.is_finished() => {
                store.scan_reverse(space, all, limit).await
            }
            (Source::Index(state), Some(last)) if state.is_finished() => {
                store.scan_reverse(space, all.before(last), limit).await
            }
            (Source::Inbox, last) => {
                let start = last.unwrap_or_else(|| Rank::Enqueue { priority: 0 }.prefix(&self.queue).into());
                let rest = all.after(start);
                if self.end.is_none() {
                    let newest = store.scan_reverse(space, rest.clone(), 1).await?.pop();
                    self.end = newest.map(|entry| [&entry.key[..], &[0]].concat());
                }
                let Some(end) = self.end.clone() else { return Ok(Vec::new()) };
                store.scan(space, rest.before(end), limit).await
            }
            (_, last) => store.scan(space, all.after(last.unwrap_or(prefix)), limit).await,
        }
    }

    async fn examine(
        &self,
        store: &Store,
        filter: &Filter,
        key: Option<&str>,
        entry: &Entry,
    ) -> Result<Option<JobSummary>, StoreError> {
        let Some(job) = self.job_of(entry, key)?.filter(|job| allows(&filter.name, &job.name)) else {
            return Ok(None);
        };
        let found = Lookup::read(store, &job).await?;
        let is_listed_later = self.source == Source::Inbox && found.revision.is_some();
        if is_listed_later {
            return Ok(None);
        }
        let is_selected = |record: &Record| {
            allows(&filter.state, &record.state())
                && allows(&filter.version, &record.spec.version)
                && allows(&key, &&*record.spec.key)
        };
        let Some(record) = found.record.filter(is_selected) else { return Ok(None) };
        JobSummary::read(store, job, &record).await.map(Some)
    }

    fn job_of(&self, entry: &Entry, key: Option<&str>) -> Result<Option<JobRef>, StoreError> {
        Ok(match self.source {
            Source::Inbox => match decode(&entry.value)? {
                InboxEntry::Visit(job) => Some(job),
                _ => None,
            },
            Source::Assignments => match decode(&entry.value)? {
                Assignment::Run { job, .. } => Some(job),
                Assignment::Notice { .. } => None,
            },
            Source::Index(_) => {
                let listed: Listed = decode(&entry.value)?;
                (listed.key.is_empty() || allows(&key, &&*listed.key)).then(|| listed.job(&self.queue))
            }
        })
    }
}

impl JobSummary {
    pub(super) async fn read(store: &Store, job: JobRef, record: &Record) -> Result<JobSummary, StoreError> {
        let progress = read_progress(store, &job, record).await?;
        let error = if record.state() == JobState::Blocked {
            explain(&job, record).map(without_found_value)
        } else {
            record.errors.last()
        };
        let time = record.grant().map_or(record.time, |grant| grant.at);
        Ok(JobSummary {
            job,
            state: record.state(),
            version: record.spec.version,
            key: Some(record.spec.key.clone()).filter(|key| !key.is_empty()),
            priority: record.spec.priority,
            failures: record.failures,
            enqueued_at: record.spec.enqueued_at.to_system_time(),
            time: (time != NEVER).then(|| time.to_system_time()),
            node: record.grant().map(|grant| grant.node.clone()),
            error,
            progress,
        })
    }
}

fn allows<T: PartialEq>(wanted: &Option<T>, value: &T) -> bool {
    wanted.as_ref().is_none_or(|wanted| wanted == value)
}
