//! What a watch reads, and which keys that depends on.

use std::{ops::Range, sync::Arc};

use crate::{
    format::{self, PROCESSES, Record, StoredState, process_key},
    process::Namespace,
    query::{Count, EncodedPage, IndexReader, QueryError, Selection},
};

/// Ranges of stored keys after the name of their `Durable`.
pub(super) type Ranges = Vec<Range<Vec<u8>>>;

#[derive(Clone)]
pub(crate) enum Subject {
    Page(IndexReader),
    /// With the maximum.
    Count(IndexReader, usize),
    /// With the JSON of the key.
    State(Arc<Namespace>, String),
}

#[derive(PartialEq, Eq)]
pub(crate) enum Answer {
    Page(EncodedPage),
    Count(Count),
    State(Option<StoredState>),
}

/// It is equal for the subjects that can share their reads.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Question {
    Query {
        selection: Selection,
        allows_stale: bool,
        is_backward: bool,
        count_max: Option<usize>,
        scan_limit: Option<usize>,
        /// Their addresses, which the clones of a query share.
        filters: Vec<usize>,
    },
    State(String),
}

impl Subject {
    pub(super) fn namespace(&self) -> &Arc<Namespace> {
        match self {
            Subject::Page(reader) | Subject::Count(reader, _) => &reader.namespace,
            Subject::State(namespace, _) => namespace,
        }
    }

    pub(super) fn question(&self) -> Question {
        let (reader, count_max) = match self {
            Subject::Page(reader) => (reader, None),
            Subject::Count(reader, max) => (reader, Some(*max)),
            Subject::State(_, key) => return Question::State(key.clone()),
        };
        let IndexReader { selection, allows_stale, is_backward, scan_limit, filters, .. } = reader.clone();
        let filters = filters.iter().map(|filter| Arc::as_ptr(filter).addr()).collect();
        Question::Query { selection, allows_stale, is_backward, count_max, scan_limit, filters }
    }

    /// The keys whose change can change this answer, or any answer.
    pub(super) fn ranges(&self, answer: Option<&Answer>) -> Result<Ranges, QueryError> {
        let reader = match self {
            Subject::Page(reader) | Subject::Count(reader, _) => reader,
            Subject::State(_, key) => {
                return Ok(Vec::from([key.clone().into_bytes()..format!("{key}\0").into_bytes()]));
            }
        };
        let until = match answer {
            Some(Answer::Page(page)) => page.read_until.as_ref(),
            _ => None,
        };
        let prefix = &reader.prefix()[reader.namespace.name.len() + 1..];
        let positions = reader.directed().positions(until)?;
        Ok(positions
            .into_iter()
            .map(|range| [prefix, &range.start].concat()..[prefix, &range.end].concat())
            .collect())
    }

    pub(super) async fn wait_until_ready(&self) -> Result<(), QueryError> {
        match self {
            Subject::Page(reader) | Subject::Count(reader, _) => reader.wait_until_ready().await,
            Subject::State(namespace, _) if namespace.directory.is_open() => Ok(()),
            Subject::State(namespace, _) => Err(QueryError::NotRunning(namespace.name.clone())),
        }
    }

    pub(super) async fn read(&self) -> Result<Answer, QueryError> {
        match self {
            Subject::Page(reader) => reader.read_page().await.map(Answer::Page),
            Subject::Count(reader, max) => reader.read_count(*max).await.map(Answer::Count),
            Subject::State(namespace, key) => {
                let entry = namespace.store.get(&PROCESSES, &process_key(&namespace.name, key)).await?;
                let record = entry.map(|entry| format::decode::<Record>(&entry.value)).transpose()?;
                Ok(Answer::State(record.and_then(|record| record.state)))
            }
        }
    }
}
