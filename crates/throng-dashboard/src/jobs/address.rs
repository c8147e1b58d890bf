//! The pages of jobs and their URLs (pure).
//!
//! Names and ids are in the query, because browsers and proxies rewrite `..` and `%2F` in a path.

use std::fmt;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use throng_jobs::inspect::JobRef;

use crate::page::parameter;

/// A page of jobs. The default shows the queues and schedules.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct JobsPage {
    /// The id of the store. If it is empty, the page shows the first store that has queues.
    pub(crate) store: String,
    pub(crate) subject: JobsSubject,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum JobsSubject {
    #[default]
    Queues,
    List(ListQuery),
    /// In a search, the job's queue is empty.
    Job(JobRef, StepsQuery),
}

/// The filters as they were typed, so that the form can show an invalid one. An empty filter selects all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ListQuery {
    pub(crate) queue: String,
    pub(crate) name: String,
    pub(crate) key: String,
    pub(crate) state: String,
    pub(crate) version: String,
    /// The cursor. It is empty on the first page.
    pub(crate) after: String,
}

/// Which steps a timeline shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct StepsQuery {
    /// Leaves out the steps that were completed without an error.
    pub(crate) only_notable: bool,
    /// The number of steps on earlier pages.
    pub(crate) skip: usize,
}

impl JobsPage {
    pub(crate) fn parse(path: &str, query: &str) -> Option<JobsPage> {
        let value = |name| parameter(query, name).unwrap_or_default();
        let subject = match path {
            "/jobs" => JobsSubject::Queues,
            "/jobs/job" if !value("id").is_empty() => JobsSubject::Job(
                JobRef { queue: value("queue"), name: value("type"), id: value("id") },
                StepsQuery {
                    only_notable: value("steps") == "notable",
                    skip: value("skip").parse().unwrap_or_default(),
                },
            ),
            // A search without an id lists the jobs of its type.
            "/jobs/list" | "/jobs/job" => JobsSubject::List(ListQuery {
                queue: value("queue"),
                name: value("type"),
                key: value("key"),
                state: value("state"),
                version: value("version"),
                after: value("after"),
            }),
            _ => return None,
        };
        Some(JobsPage { store: value("store"), subject })
    }
}

impl fmt::Display for JobsPage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let skip;
        let (path, mut parameters): (_, Vec<(_, &str)>) = match &self.subject {
            JobsSubject::Queues => ("/jobs", vec![]),
            JobsSubject::List(ListQuery { queue, name, key, state, version, after }) => (
                "/jobs/list",
                vec![
                    ("queue", queue),
                    ("type", name),
                    ("key", key),
                    ("state", state),
                    ("version", version),
                    ("after", after),
                ],
            ),
            JobsSubject::Job(JobRef { queue, name, id }, steps) => {
                skip = if steps.skip > 0 { steps.skip.to_string() } else { String::new() };
                let steps = if steps.only_notable { "notable" } else { "" };
                (
                    "/jobs/job",
                    vec![("queue", queue), ("type", name), ("id", id), ("steps", steps), ("skip", &skip)],
                )
            }
        };
        parameters.push(("store", &self.store));
        parameters.retain(|(_, value)| !value.is_empty());
        f.write_str(path)?;
        for (place, (name, value)) in parameters.into_iter().enumerate() {
            let separator = if place == 0 { '?' } else { '&' };
            write!(f, "{separator}{name}={}", utf8_percent_encode(value, NON_ALPHANUMERIC))?;
        }
        Ok(())
    }
}
