//! The statements of shared tables, each with a time limit.

use std::time::Duration;

use sqlx::{
    Executor, PgConnection, Row,
    postgres::{PgDatabaseError, PgRow, PgSeverity},
};
use tokio::time::timeout;

use super::{
    cursor::Page,
    error::SharedTableError,
    format::{EncodedChange, VERSION},
};
use crate::database::{Database, PooledConnection};

/// The SQL that creates the two tables in which all shared tables are stored.
///
/// [`SharedTableBuilder::open`](crate::SharedTableBuilder::open) runs it if they are missing. Put it into a migration if the
/// program's user may not create tables.
pub const SHARED_TABLES_SCHEMA: &str = include_str!("schema.sql");

/// The time limit of a statement, unless `connect_timeout` is longer. It includes the wait for another node's lock.
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(10);

/// Earlier users of the connection may have changed its settings, so those that matter return to their defaults. Without
/// current statistics, as after a restore, the planner would read the whole table for each statement. A commit that is not on
/// disk could be lost within an epoch.
const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE;
    SET LOCAL statement_timeout TO DEFAULT; SET LOCAL lock_timeout TO DEFAULT; SET LOCAL client_encoding = UTF8;
    SET LOCAL idle_in_transaction_session_timeout TO DEFAULT; SET LOCAL default_transaction_read_only TO DEFAULT;
    SET LOCAL SESSION AUTHORIZATION DEFAULT; SET LOCAL role TO DEFAULT; SET LOCAL search_path TO DEFAULT;
    SET LOCAL synchronous_commit TO DEFAULT; SET LOCAL enable_indexscan = on; SET LOCAL extra_float_digits TO DEFAULT;
    SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off; SET LOCAL enable_sort = off; SET LOCAL jit = off;
    SELECT set_config('transaction_read_only', current_setting('default_transaction_read_only'), true),
        CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'local', true) END";

/// Makes the server end the transaction if this node freezes or is cut off while it holds a lock.
macro_rules! limit_lock {
    () => {
        "set_config('idle_in_transaction_session_timeout', '2s', true), set_config('tcp_user_timeout', '2s', true)"
    };
}

/// Two programs that create the schema at once would collide in the catalog. The number is "throng" in ASCII.
const LOCK_SCHEMA: &str = concat!("SELECT pg_advisory_xact_lock(x'7468726f6e67'::int8), ", limit_lock!());

const LOCK_TABLE: &str =
    concat!("SELECT ", limit_lock!(), " FROM throng_tables WHERE name = $1 FOR NO KEY UPDATE");

/// See [`Page::epoch`].
macro_rules! epoch {
    () => {
        "concat_ws(' ', extract(epoch FROM pg_postmaster_start_time()), extract(epoch FROM t.created), t.tableoid)"
    };
}

/// A page has at most 1,000 changes, and ends with the one that exceeds 4 MiB.
const READ_PAGE: &str = concat!(
    "SELECT t.format, ",
    epoch!(),
    ", t.position, t.purged, e.position, e.key, e.value
    FROM throng_tables t LEFT JOIN (
        SELECT *, sum(length(value)) OVER (ORDER BY position ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS before
        FROM (SELECT * FROM throng_entries WHERE table_name = $1 AND position > $2 ORDER BY position LIMIT 1000) first
    ) e ON coalesce(e.before, 0) <= 4194304
    WHERE t.name = $1 ORDER BY e.position"
);

/// Writes all changes if the table is still at position `$2` in epoch `$3`, and deletes the removals up to position `$6`.
const WRITE: &str = concat!(
    "WITH expired AS (
        SELECT ctid AS row, position FROM throng_entries
        WHERE table_name = $1 AND value IS NULL AND position <= $6 AND key <> ALL($4) ORDER BY position LIMIT 1000
    ), head AS (
        UPDATE throng_tables t
        SET position = position + cardinality($4), purged = greatest(purged, (SELECT max(position) FROM expired))
        WHERE name = $1 AND position = $2 AND ",
    epoch!(),
    " = $3 RETURNING position
    ), written AS (
        INSERT INTO throng_entries
        SELECT $1, key, value, $2 + number FROM head, unnest($4, $5) WITH ORDINALITY AS change(key, value, number)
        ON CONFLICT (table_name, key) DO UPDATE SET value = excluded.value, position = excluded.position
    ), deleted AS (
        DELETE FROM throng_entries WHERE ctid = ANY(ARRAY(SELECT expired.row FROM expired, head))
    )
    SELECT pg_notify('throng_changes', position || ' ' || $1), ",
    limit_lock!(),
    " FROM head"
);

/// Deletes a row that a later one with an equal key has replaced.
const DELETE_SUPERSEDED: &str =
    "DELETE FROM throng_entries WHERE table_name = $1 AND key = $2 AND value IS NOT NULL";

/// A transaction on the primary, for one shared table. Dropping it rolls it back.
pub(super) struct Storage<'a> {
    database: &'a Database,
    table: &'a str,
    connection: PooledConnection,
}

/// The condition and the options of a write.
pub(super) struct WriteBase<'a> {
    pub(super) position: u64,
    pub(super) epoch: &'a str,
    pub(super) removals_kept: u64,
    /// The keys of rows to delete, because a later row has an equal key.
    pub(super) superseded: &'a [Vec<u8>],
}

enum Failure {
    /// The server has rolled the transaction back.
    Rejected(String),
    /// The connection is lost, so the transaction may have been committed.
    Lost(String),
}

impl<'a> Storage<'a> {
    pub(super) async fn begin(database: &'a Database, table: &'a str) -> Result<Self, SharedTableError> {
        let connection = database
            .acquire_primary_no_wait()
            .await
            .map_err(|error| SharedTableError::Unavailable(error.to_string()))?;
        let mut storage = Self { database, table, connection };
        storage.execute(BEGIN).await?;
        Ok(storage)
    }

    /// Creates the schema and the table's row, where they are missing.
    pub(super) async fn create(mut self) -> Result<(), SharedTableError> {
        let table = self.table;
        self.execute(LOCK_SCHEMA).await?;
        if self.execute("SELECT WHERE to_regclass('throng_entries') IS NULL").await? == 1 {
            self.execute(SHARED_TABLES_SCHEMA).await?;
        }
        // A user that may only read can open a table that exists.
        let find = sqlx::query("SELECT FROM throng_tables WHERE name = $1").bind(table);
        if self.run(|connection| connection.fetch_optional(find)).await?.is_none() {
            let insert = sqlx::query(
                "INSERT INTO throng_tables (name, format) VALUES ($1, $2) ON CONFLICT DO NOTHING",
            );
            self.run(|connection| connection.execute(insert.bind(table).bind(VERSION))).await?;
        }
        self.finish().await
    }

    pub(super) async fn read_page(&mut self, after: u64) -> Result<Page, SharedTableError> {
        let query = sqlx::query(READ_PAGE).bind(self.table).bind(i64::try_from(after).unwrap_or(i64::MAX));
        let rows = self.run(|connection| connection.fetch_all(query)).await?;
        let deleted = || SharedTableError::Unavailable("it was deleted from `throng_tables`".to_owned());
        match rows.first().ok_or_else(deleted)?.try_get(0).map_err(Failure::from)? {
            VERSION => Ok(page(&rows).map_err(Failure::from)?),
            format => Err(SharedTableError::NewerFormat(format)),
        }
    }

    /// Stores changes. Returns false, and stores nothing, if the table is no longer at `base`.
    pub(super) async fn write(
        &mut self,
        base: WriteBase<'_>,
        changes: &[EncodedChange],
    ) -> Result<bool, SharedTableError> {
        let keys: Vec<&[u8]> = changes.iter().map(|change| &*change.key).collect();
        let values: Vec<Option<&[u8]>> = changes.iter().map(|change| change.value.as_deref()).collect();
        let expired = base.position.saturating_sub(base.removals_kept).cast_signed();
        let query = sqlx::query(WRITE).bind(self.table).bind(base.position.cast_signed()).bind(base.epoch);
        let query = query.bind(keys).bind(values).bind(expired);
        if self.run(|connection| connection.fetch_optional(query)).await?.is_none() {
            return Ok(false);
        }
        for key in base.superseded {
            let delete = sqlx::query(DELETE_SUPERSEDED).bind(self.table).bind(key);
            self.run(|connection| connection.execute(delete)).await?;
        }
        Ok(true)
    }

    /// Keeps other nodes from writing to the table until the transaction ends.
    pub(super) async fn lock(&mut self) -> Result<(), SharedTableError> {
        let query = sqlx::query(LOCK_TABLE).bind(self.table);
        self.run(|connection| connection.execute(query)).await?;
        Ok(())
    }

    /// Ends a transaction that has written entries.
    pub(super) async fn commit(mut self) -> Result<(), SharedTableError> {
        match self.execute("COMMIT").await {
            Err(Failure::Lost(cause)) => Err(SharedTableError::Unconfirmed(cause)),
            committed => Ok(committed.map(drop)?),
        }
    }

    /// Ends a transaction that has written no entries.
    pub(super) async fn finish(mut self) -> Result<(), SharedTableError> {
        Ok(self.execute("COMMIT").await.map(drop)?)
    }

    /// Returns the number of rows.
    async fn execute(&mut self, sql: &'static str) -> Result<u64, Failure> {
        self.run(|connection| connection.execute(sql)).await.map(|done| done.rows_affected())
    }

    async fn run<'c, T, F: Future<Output = sqlx::Result<T>>>(
        &'c mut self,
        statement: impl FnOnce(&'c mut PgConnection) -> F,
    ) -> Result<T, Failure> {
        let lost = self.database.primary_lost(&self.connection);
        let limit = STATEMENT_TIMEOUT.max(self.database.connect_timeout());
        tokio::select! {
            biased;
            done = timeout(limit, statement(&mut self.connection)) => {
                Ok(done.map_err(|_| Failure::Lost(format!("the database did not answer within {limit:?}")))??)
            }
            error = lost => Err(Failure::Lost(error.to_string())),
        }
    }
}

/// Reads the rows of [`READ_PAGE`], of which there is at least one.
fn page(rows: &[PgRow]) -> sqlx::Result<Page> {
    let number = |column: usize| rows[0].try_get(column).map(i64::cast_unsigned);
    let mut changes = Vec::with_capacity(rows.len());
    for row in rows {
        if let Some(position) = row.try_get::<Option<i64>, _>(4)? {
            changes.push((
                position.cast_unsigned(),
                EncodedChange { key: row.try_get(5)?, value: row.try_get(6)? },
            ));
        }
    }
    Ok(Page { epoch: rows[0].try_get(1)?, head: number(2)?, purged: number(3)?, changes })
}

impl From<sqlx::Error> for Failure {
    fn from(error: sqlx::Error) -> Self {
        match error.as_database_error().and_then(|error| error.try_downcast_ref::<PgDatabaseError>()) {
            Some(error) if error.severity() == PgSeverity::Error => {
                Self::Rejected(error.message().to_owned())
            }
            Some(error) => Self::Lost(error.message().to_owned()),
            None => Self::Lost(error.to_string()),
        }
    }
}

impl From<Failure> for SharedTableError {
    fn from(failure: Failure) -> Self {
        let (Failure::Rejected(cause) | Failure::Lost(cause)) = failure;
        Self::Unavailable(cause)
    }
}
