//! Queries, with the user's types.

mod check;
mod clock;
mod decode;
mod limits;
mod pool;
mod reader;
mod request;
mod run;
mod tenant;
mod times;
mod watch;

use std::{fmt, marker::PhantomData, ops::Deref, slice, sync::Arc, time::Duration, vec};

use futures_util::StreamExt;
use serde::{Serialize, de::DeserializeOwned};
use throng_durable::queries::{QueryError, Watch};

pub use self::decode::RowType;
use self::reader::RawRows;
pub(crate) use self::{
    check::Checker,
    request::{Gaps, Request, Tenants},
    run::Queries,
    times::Times,
};
use crate::{datum::Datum, statement::Page};

/// A read-only query of a [`Mirror`](crate::Mirror), whose rows have the type `T`.
#[must_use = "a query does nothing until `all`, `one`, `optional` or `watch`"]
pub struct SqlQuery<T> {
    queries: Arc<Queries>,
    request: Request,
    row: PhantomData<fn() -> T>,
}

/// The result of an [`SqlQuery`]. It dereferences to its rows.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SqlRows<T> {
    /// The rows.
    pub rows: Vec<T>,
    /// The number of rows on all [pages](SqlQuery::page). Without pages, it is that of `rows`.
    pub total: u64,
    /// The states and items that have no rows in the mirror, because they cannot be decoded, their function
    /// panics, or a row does not fit its table. The log and the dashboard name the cause.
    pub unreadable: u64,
}

impl<T: DeserializeOwned> SqlQuery<T> {
    pub(crate) fn new(queries: &Arc<Queries>, request: Request) -> Self {
        SqlQuery { queries: queries.clone(), request, row: PhantomData }
    }

    /// Limits the query to the rows of one tenant, whatever its SQL says.
    ///
    /// That applies to each table with a column marked as `TENANT`, and to each text index with a `scope`.
    pub fn tenant(mut self, tenant: impl Serialize) -> Self {
        self.request.tenants = Tenants::One(Datum::of(&tenant));
        self
    }

    /// Lets the query read the rows of all tenants.
    pub fn all_tenants(mut self) -> Self {
        self.request.tenants = Tenants::All;
        self
    }

    /// Returns only one page, and counts the rows of all pages in [`total`](SqlRows::total).
    ///
    /// The first page has the index 0. The SQL needs an `ORDER BY`, and has no `LIMIT`.
    pub fn page(mut self, index: u64, size: u64) -> Self {
        self.request.page = Some(Page { index, size });
        self
    }

    /// Accepts a result that lacks the rows of [unreadable](SqlRows::unreadable) states or items.
    ///
    /// Under the new defaults, a query otherwise fails if its tables and its tenant have such a gap.
    pub fn allow_gaps(mut self) -> Self {
        self.request.gaps = Gaps::Allowed;
        self
    }

    /// Reads the mirror as it is, even while it is behind or the store is down. Only a first build is
    /// awaited.
    pub fn allow_stale(mut self) -> Self {
        self.request.allows_stale = true;
        self
    }

    /// Limits the wait for the mirror, and then the time of the query. Default: 5 s for each, and a
    /// mirror that is starting is awaited as long as it makes progress.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.request.timeout = Some(timeout);
        self
    }

    /// Limits the memory of the result. Default: 16 MiB. Temporary files may have 16 times as much.
    pub fn bytes_max(mut self, bytes_max: usize) -> Self {
        self.request.bytes_max = bytes_max;
        self
    }

    /// Runs the query. It sees all calls that were answered before, on any node.
    ///
    /// # Errors
    ///
    /// [`Invalid`](QueryError::Invalid) if the SQL, a parameter or `T` does not fit, the result is too large,
    /// a tenant is missing, or there is a [gap](Self::allow_gaps).
    /// [`MirrorUnavailable`](QueryError::MirrorUnavailable) if the mirror does not catch up or the query
    /// times out.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future interrupts the query.
    pub async fn all(&self) -> Result<SqlRows<T>, QueryError> {
        self.fetch(usize::MAX).await
    }

    /// Runs a query that finds one row or none.
    ///
    /// # Errors
    ///
    /// As [`all`](Self::all), or it finds several rows.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future interrupts the query.
    pub async fn optional(&self) -> Result<Option<T>, QueryError> {
        let mut rows = self.fetch(2).await?.rows;
        if rows.len() > 1 {
            return Err(self.request.invalid("it has found several rows; add `LIMIT 1`, or use `all`"));
        }
        Ok(rows.pop())
    }

    /// Runs a query that always has one row, such as a count.
    ///
    /// # Errors
    ///
    /// As [`optional`](Self::optional), or it finds no row.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future interrupts the query.
    pub async fn one(&self) -> Result<T, QueryError> {
        self.optional().await?.ok_or_else(|| self.request.invalid("it has found no row; use `optional`"))
    }

    /// Yields the result of [`all`](Self::all), and then each different result, at most twice a second.
    ///
    /// It yields each different error too, as when the mirror is 5 s behind, and continues.
    pub fn watch(&self) -> Watch<SqlRows<T>>
    where
        T: 'static,
    {
        let request = self.request.clone();
        let results = watch::results(self.queries.clone(), request.clone());
        Watch::of_stream(
            results
                .map(move |result| decode::rows(&*result?).map_err(|cause| request.invalid(cause)))
                .boxed(),
        )
    }

    async fn fetch(&self, rows_max: usize) -> Result<SqlRows<T>, QueryError> {
        let result = self.queries.run(Request { rows_max, ..self.request.clone() }).await?;
        decode::rows(&result).map_err(|cause| self.request.invalid(cause))
    }
}

impl<T> Clone for SqlQuery<T> {
    fn clone(&self) -> Self {
        SqlQuery { queries: self.queries.clone(), request: self.request.clone(), row: PhantomData }
    }
}

impl<T> fmt::Debug for SqlQuery<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("SqlQuery").field(&self.request.sql).finish()
    }
}

impl<T> Deref for SqlRows<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.rows
    }
}

impl<T> IntoIterator for SqlRows<T> {
    type Item = T;
    type IntoIter = vec::IntoIter<T>;

    fn into_iter(self) -> Self::IntoIter {
        self.rows.into_iter()
    }
}

impl<'a, T> IntoIterator for &'a SqlRows<T> {
    type Item = &'a T;
    type IntoIter = slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.rows.iter()
    }
}
