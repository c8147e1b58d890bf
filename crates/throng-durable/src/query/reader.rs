//! A query of a running `Durable`'s index, without its types: checks its parts, and waits for readiness
//! (U41).

use std::{ops::Bound, sync::Arc, time::Duration};

use throng_codec::key;
use tokio::time::{Instant, timeout_at};

use super::{
    UnreadableRow,
    error::QueryError,
    filter::Filter,
    page::{Count, EncodedPage},
    selection::Selection,
    split_entry,
};
use crate::{
    indexes::{readiness::DeclaredIndex, status::read_records},
    process::Namespace,
    schema::Declaration,
};

const READY_WAIT: Duration = Duration::from_secs(5);
/// How often a waiting query lets the builder look, because another host may end the repair.
const READY_POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Clone)]
pub(crate) struct IndexReader {
    pub(crate) namespace: Arc<Namespace>,
    /// The place of the index among the declared indexes.
    number: usize,
    pub(crate) selection: Selection,
    pub(crate) allows_stale: bool,
    /// Whether its page ends at the selection's cursor, instead of beginning there.
    pub(crate) is_backward: bool,
    /// Whether the limit of a page was set.
    pub(crate) has_limit: bool,
    pub(super) filters: Vec<Filter>,
    /// The limit that was set.
    pub(super) scan_limit: Option<usize>,
    /// Whether the application reads one page and takes no cursor, so that it may overlook further rows.
    pub(crate) is_single_page: bool,
}

impl IndexReader {
    pub(crate) fn new(
        namespace: &Arc<Namespace>,
        index: &str,
        is_wanted: impl Fn(&Declaration) -> bool,
    ) -> Result<IndexReader, QueryError> {
        let number = namespace.indexes().declared.iter().position(|index| is_wanted(&index.declaration));
        let name = &namespace.name;
        let undeclared =
            || QueryError::invalid(format_args!("the index {index:?} is not in the `INDEXES` of {name:?}"));
        let number = number.ok_or_else(undeclared)?;
        Ok(IndexReader {
            namespace: namespace.clone(),
            number,
            selection: Selection::new(&namespace.indexes().declared[number].declaration.id.cursor_name()),
            allows_stale: false,
            is_backward: false,
            has_limit: false,
            filters: Vec::new(),
            scan_limit: None,
            is_single_page: false,
        })
    }

    pub(crate) fn fix(&mut self, alternatives: &[Vec<u8>]) -> Result<(), QueryError> {
        self.selection.fix(alternatives)?;
        self.check_branches(|index, fixed| index.check_parts(fixed, &[]))?;
        self.check_branches(|index, fixed| index.check_order(fixed, [&Bound::Unbounded; 2]))
    }

    pub(super) fn limit_to(&mut self, start: Bound<Vec<u8>>, end: Bound<Vec<u8>>) -> Result<(), QueryError> {
        for bound in [&start, &end] {
            if let Bound::Included(parts) | Bound::Excluded(parts) = bound {
                self.check_branches(|index, fixed| index.check_parts(fixed, parts))?;
            }
        }
        self.check_branches(|index, fixed| index.check_order(fixed, [&start, &end]))?;
        self.selection.limit_to(start, end);
        Ok(())
    }

    pub(super) fn limit_to_prefix(&mut self, prefix: &str) -> Result<(), QueryError> {
        self.check_branches(Declaration::check_string_after)?;
        self.selection.limit_to_prefix(prefix);
        Ok(())
    }

    pub(crate) async fn page(&self) -> Result<EncodedPage, QueryError> {
        self.wait_until_ready().await?;
        self.read_page().await
    }

    pub(super) async fn count(&self, max: usize) -> Result<Count, QueryError> {
        self.wait_until_ready().await?;
        self.read_count(max).await
    }

    /// Runs a read of this reader once it is admitted (U67). Each index has its own class for each kind.
    pub(super) async fn admitted<T, F>(
        &self,
        kind: &'static str,
        read: impl FnOnce(IndexReader) -> F,
    ) -> Result<T, QueryError>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, QueryError>> + Send + 'static,
    {
        self.wait_until_ready().await?;
        let Namespace { name, store, incarnation, .. } = &*self.namespace;
        let owner = incarnation.wrapping_add(self.number as u64);
        store.admit_query(name, (owner, kind), Box::pin(read(self.clone()))).await?
    }

    pub(crate) fn prefix(&self) -> Vec<u8> {
        self.index().declaration.id.of_entries().prefix(&self.namespace.name)
    }

    /// The JSON of the key of a row that the query selects. A filter cannot judge an unreadable row.
    pub(crate) fn key_of(&self, position: &[u8], stored: &[u8]) -> Result<String, UnreadableRow> {
        let entry = split_entry(position, stored)?;
        if !self.filters.is_empty() {
            let decoded = (self.index().declaration.decode)(entry.value, entry.summary)
                .and_then(|()| (self.namespace.server.to_key)(entry.key));
            decoded.map_err(|cause| UnreadableRow { key: key::text(entry.key).to_owned(), cause })?;
        }
        Ok(entry.key.to_owned())
    }

    /// Fails while the entries may be outdated, for an action that cannot be undone.
    pub(crate) fn expect_settled(&self) -> Result<(), QueryError> {
        if self.index().is_settled(self.namespace.server.version) {
            return Ok(());
        }
        let index = self.index().declaration.id.name.as_ref().into();
        Err(QueryError::Building {
            index,
            cause: "its entries may be outdated until its repair has ended".into(),
        })
    }

    pub(crate) async fn wait_until_ready(&self) -> Result<(), QueryError> {
        let Namespace { name, store, directory, .. } = &*self.namespace;
        let indexes = self.namespace.indexes();
        let deadline = Instant::now() + READY_WAIT;
        let mut poll_at = Instant::now();
        while Instant::now() < deadline {
            let changed = indexes.changed.notified();
            if !directory.is_open() {
                return Err(QueryError::NotRunning(name.clone()));
            }
            if self.allows_stale || self.index().is_ready() {
                return Ok(());
            }
            if poll_at <= Instant::now() {
                poll_at = Instant::now() + READY_POLL_INTERVAL;
                indexes.due.notify_one();
            }
            let _ = timeout_at(poll_at.min(deadline), changed).await;
        }
        let id = &self.index().declaration.id;
        let (record, _) = Box::pin(read_records(store, name)).await?.remove(id).unzip();
        let cause = match self.namespace.host() {
            Some(host) if !host.is_settled() => "the cluster has not formed yet".to_owned(),
            _ => record.unwrap_or_default().obstacle(),
        };
        Err(QueryError::Building { index: id.name.as_ref().into(), cause: cause.into() })
    }

    fn check_branches(
        &self,
        check: impl Fn(&Declaration, &[u8]) -> Result<(), QueryError>,
    ) -> Result<(), QueryError> {
        self.selection.branches.iter().try_for_each(|fixed| check(&self.index().declaration, fixed))
    }

    pub(super) fn index(&self) -> &DeclaredIndex {
        &self.namespace.indexes().declared[self.number]
    }
}

/// A part of another type would find nothing, and hide the mistake.
impl Declaration {
    pub(crate) fn check_parts(&self, fixed: &[u8], next: &[u8]) -> Result<(), QueryError> {
        (self.check_prefix)(&[fixed, next].concat()).map_err(|error| self.mismatch(&error))
    }

    pub(crate) fn check_order(&self, fixed: &[u8], bounds: [&Bound<Vec<u8>>; 2]) -> Result<(), QueryError> {
        let checked = self.order.check_range(&self.id.name, fixed, bounds).map(drop);
        checked.map_err(|unsorted| {
            QueryError::invalid(format_args!("in the index {:?}, {unsorted}", self.id.name))
        })
    }

    pub(crate) fn check_string_after(&self, fixed: &[u8]) -> Result<(), QueryError> {
        (self.check_string_follows)(fixed).map_err(|error| self.mismatch(&error))
    }

    fn mismatch(&self, error: &throng_codec::Error) -> QueryError {
        QueryError::invalid(format_args!(
            "it does not match the values of the index {:?}: {error}",
            self.id.name
        ))
    }
}
