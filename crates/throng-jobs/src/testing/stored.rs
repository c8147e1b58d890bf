//! All jobs of a test's store.

use std::{collections::BTreeSet, fmt};

use throng_durable::{__private::to_json, KeyRange, Store, StoreError};

use crate::{
    Job,
    format::{Blob, JobRef, RECORDS, Record},
    job::decode_value,
    limits::cut_error,
    lookup::Lookup,
    reading::scan,
};

const LISTED_MAX: usize = 20;

pub(super) struct StoredJob {
    pub(super) job: JobRef,
    pub(super) record: Record,
    arguments: Blob,
}

impl StoredJob {
    /// Includes the jobs that no dispatcher has seen yet.
    pub(super) async fn all(store: &Store) -> Result<Vec<StoredJob>, StoreError> {
        let entries = scan(store, &RECORDS, KeyRange::prefix([])).read_all().await?;
        let names =
            BTreeSet::from_iter(entries.iter().filter_map(|entry| Some(JobRef::split(&entry.key)?.0)));
        let mut jobs = Vec::new();
        for job in names {
            let found = Lookup::read(store, &job).await?;
            if let Some(arguments) = found.arguments(store, &job).await?
                && let Some(record) = found.record
            {
                jobs.push(StoredJob { job, record, arguments });
            }
        }
        jobs.sort_by_key(|stored| {
            (
                stored.record.spec.enqueued_at,
                stored.record.spec.original_uid.unwrap_or(stored.record.spec.uid),
            )
        });
        Ok(jobs)
    }

    /// Its arguments, if it has the name and the queue of `J`.
    pub(super) fn decode<J: Job>(&self) -> Option<J> {
        if self.job.name != J::NAME || self.job.queue != J::QUEUE {
            return None;
        }
        let decoded = decode_value("the arguments", &self.arguments);
        Some(decoded.unwrap_or_else(|error| panic!("{self}: {error}")))
    }
}

impl fmt::Display for StoredJob {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let arguments = cut_error(to_json(&self.arguments).unwrap_or_default().to_string());
        write!(f, "{} {arguments} ({}, id {:?})", self.job.name, self.record.state(), self.job.id)
    }
}

/// The end of a failed test's message. The jobs with the name `first` come first.
pub(super) fn listing(mut jobs: Vec<StoredJob>, first: &str) -> String {
    if jobs.is_empty() {
        return "The store has no jobs.".to_owned();
    }
    jobs.sort_by_key(|stored| stored.job.name != first);
    let mut lines = Vec::from_iter(jobs.iter().take(LISTED_MAX).map(StoredJob::to_string));
    if jobs.len() > LISTED_MAX {
        lines.push(format!("and {} more", jobs.len() - LISTED_MAX));
    }
    format!("The store has:\n  {}", lines.join("\n  "))
}
