//! A transaction on the primary, whose statements each have a time limit.
//!
//! The statements run with the planner's sequential scans, bitmap scans and sorts turned off. Otherwise, with
//! outdated statistics, a write to a table of a million rows can take 28 s.

use std::time::Duration;

use sqlx::{
    Executor, PgConnection, Postgres,
    postgres::{PgArguments, PgDatabaseError, PgRow, PgSeverity},
};
use throng_durable::{__private::ShardAccess, StoreError};
use throng_runtime::overload::Priority;
use tokio::time::{Instant, timeout};

use super::{SHARD_FORMAT, barrier::Barrier};
use crate::database::{Database, PooledConnection};

pub(super) type Query<'q> = sqlx::query::Query<'q, Postgres, PgArguments>;

/// The time limit of a statement, unless `connect_timeout` is longer. It includes the wait for another node's
/// lock.
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(10);

/// The slowest link over which large commits succeed: 2 Mbit/s.
const LINK_BYTES_PER_SECOND_MIN: f64 = 250_000.0;
/// A smaller upload is within the usual limits.
const LARGE_UPLOAD_BYTES: usize = 128 << 10;
/// The lengths and numbers that are sent or returned with each row.
const ROW_BYTES: usize = 32;
/// The limit of `limit_lock`.
const LOCK_IDLE_TIMEOUT: Duration = Duration::from_secs(2);
/// Raises the limit of an idle transaction to `$1` milliseconds. A transaction without a limit gets none.
const ALLOW_IDLE_TIME: &str = "SELECT set_config('idle_in_transaction_session_timeout', $1::text, true)
    WHERE extract(epoch FROM current_setting('idle_in_transaction_session_timeout')::interval) * 1000
        BETWEEN 1 AND $1";
/// The error of a write in a transaction that is read-only.
pub(super) const READ_ONLY: &str = "25006";

/// The start time of the server, which changes with each restart and failover. It stays when the server
/// recovers from the crash of one of its processes, which loses no synced commit.
macro_rules! server_start {
    () => {
        "extract(epoch FROM pg_postmaster_start_time())::text"
    };
}
pub(super) use server_start;

/// Earlier users of the connection may have changed its settings, so those that matter return to their
/// defaults. Without current statistics, as after a restore, the planner would read the whole table for each
/// statement. A commit that is not on disk could be lost within an epoch, so `synchronous_commit = off`
/// counts as `on`.
///
/// The first column is the start time of the server, if commits wait for a synchronous standby.
macro_rules! settings {
    () => {
        concat!(
            "SET LOCAL statement_timeout TO DEFAULT; SET LOCAL lock_timeout TO DEFAULT; SET LOCAL client_encoding = UTF8;
    SET LOCAL idle_in_transaction_session_timeout TO DEFAULT; SET LOCAL default_transaction_read_only TO DEFAULT;
    SET LOCAL SESSION AUTHORIZATION DEFAULT; SET LOCAL role TO DEFAULT; SET LOCAL search_path TO DEFAULT;
    SET LOCAL synchronous_commit TO DEFAULT; SET LOCAL enable_indexscan = on; SET LOCAL extra_float_digits TO DEFAULT;
    SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off; SET LOCAL enable_sort = off; SET LOCAL jit = off;
    SELECT CASE WHEN current_setting('synchronous_standby_names') <> '' AND current_setting('synchronous_commit') <> 'local'
        THEN ",
            server_start!(),
            " END, set_config('transaction_read_only', current_setting('default_transaction_read_only'), true),
        set_config('synchronous_commit', coalesce(nullif(current_setting('synchronous_commit'), 'off'), 'on'), true)"
        )
    };
}

/// Makes the server end the transaction if this node freezes or is cut off while it holds a lock.
macro_rules! limit_lock {
    () => {
        "set_config('idle_in_transaction_session_timeout', '2s', true), set_config('tcp_user_timeout', '2s', true)"
    };
}

pub(super) use limit_lock;

/// Adds the time of a download of `$bytes` at [`LINK_BYTES_PER_SECOND_MIN`] to the limit of `limit_lock`. The
/// server is idle as soon as the rows are in its socket's buffer.
macro_rules! allow_download {
    ($bytes:literal) => {
        concat!(
            "set_config('idle_in_transaction_session_timeout', (2000 + (",
            $bytes,
            ") / 250)::text, true)"
        )
    };
}

pub(super) use allow_download;

macro_rules! begin {
    () => {
        concat!("BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE;", settings!())
    };
}

/// Adds a row with the format of the store to a beginning, unless the program knows shards (Z4).
macro_rules! checked {
    ($access:expr, $begin:expr) => {
        if $access.is_accepted() { $begin } else { concat!($begin, "; SELECT format FROM throng_store") }
    };
}

/// Two programs that create the schema at once would collide in the catalog. The number is "throng" in ASCII.
const LOCK_SCHEMA: &str = concat!("SELECT pg_advisory_xact_lock(x'7468726f6e67'::int8), ", limit_lock!());

/// The errors with which PostgreSQL refuses a commit: constraints, serialization, deadlocks, limits and
/// triggers. Poolers report a lost server with the same severity, but with other codes.
const REJECTION_CODES: [&str; 5] = ["23", "40001", "40P01", "54", "P0"];

/// Dropping it rolls it back.
pub(super) struct Session {
    database: Database,
    connection: PooledConnection,
    /// The start time of the server, if the commit waits for a synchronous standby.
    replicating_server: Option<String>,
    /// What the next statement gets on top of its time limit.
    upload_time: Duration,
}

enum Failure {
    /// The server has rolled the transaction back.
    Rejected(String),
    /// The connection to the server may be lost, so the transaction may have been committed.
    Lost(String),
    /// The server has refused a write, because the database or the user is set to read only.
    ReadOnly(String),
}

impl Session {
    pub(super) async fn begin(database: &Database) -> Result<Session, StoreError> {
        Session::begin_with(database, begin!()).await
    }

    /// Begins a transaction on a store. It fails if the program is locked out, as do the next two.
    pub(super) async fn begin_checked(
        database: &Database,
        access: &ShardAccess,
    ) -> Result<Session, StoreError> {
        Session::begin_with(database, checked!(access, begin!())).await
    }

    /// Begins a transaction for scans and counts. Their plan is the same for all arguments, so it is kept.
    pub(super) async fn begin_scans(
        database: &Database,
        access: &ShardAccess,
    ) -> Result<Session, StoreError> {
        let begin = checked!(
            access,
            concat!(
                begin!(),
                "; SET LOCAL plan_cache_mode = force_generic_plan",
                "; SET LOCAL max_parallel_workers_per_gather = 0"
            )
        );
        Session::begin_with(database, begin).await
    }

    /// Begins a transaction whose statements all see the same commits.
    pub(super) async fn begin_snapshot(
        database: &Database,
        access: &ShardAccess,
    ) -> Result<Session, StoreError> {
        let begin =
            checked!(access, concat!("BEGIN ISOLATION LEVEL REPEATABLE READ READ WRITE;", settings!()));
        Session::begin_with(database, begin).await
    }

    async fn begin_with(database: &Database, begin: &'static str) -> Result<Session, StoreError> {
        // A store needs few connections, and must not fall behind when other requests fill the pool.
        let database = database.with_priority(Priority::Critical);
        let connection = database.acquire_primary_no_wait().await.map_err(StoreError::unavailable)?;
        let mut session =
            Session { database, connection, replicating_server: None, upload_time: Duration::ZERO };
        session.begin_transaction(begin).await?;
        Ok(session)
    }

    /// Begins another transaction after a commit.
    pub(super) async fn begin_next(&mut self) -> Result<(), StoreError> {
        self.begin_transaction(begin!()).await
    }

    async fn begin_transaction(&mut self, begin: &'static str) -> Result<(), StoreError> {
        let rows = self.run(|connection| connection.fetch_all(begin)).await?;
        self.replicating_server = rows.first().map_or(Ok(None), |row| column(row, 0))?;
        if let Some(store) = rows.get(1)
            && column::<i32>(store, 0)? == SHARD_FORMAT
        {
            return Err(StoreError::invalid(ShardAccess::REFUSAL));
        }
        Ok(())
    }

    /// Runs `schema` unless the table that it creates last exists.
    pub(super) async fn create_schema(
        &mut self,
        last_table: &str,
        schema: &'static str,
    ) -> Result<(), StoreError> {
        self.execute(LOCK_SCHEMA).await?;
        if !self.fetch(sqlx::query("SELECT WHERE to_regclass($1) IS NULL").bind(last_table)).await?.is_empty()
        {
            self.require_right_to_create(last_table).await?;
            self.execute(schema).await?;
        }
        Ok(())
    }

    pub(super) async fn fetch(&mut self, query: Query<'_>) -> Result<Vec<PgRow>, StoreError> {
        let result = self.run(|connection| connection.fetch_all(query)).await;
        if let Err(Failure::ReadOnly(_)) = result {
            self.connection.retire();
        }
        Ok(result?)
    }

    /// As [`fetch`](Self::fetch), for arguments of this [size](upload_bytes). The server counts their upload
    /// as idle time.
    pub(super) async fn fetch_large(
        &mut self,
        query: Query<'_>,
        bytes: usize,
    ) -> Result<Vec<PgRow>, StoreError> {
        if bytes >= LARGE_UPLOAD_BYTES {
            let upload_time = Duration::from_secs_f64(bytes as f64 / LINK_BYTES_PER_SECOND_MIN);
            let limit = (LOCK_IDLE_TIMEOUT + upload_time).as_millis() as i64;
            self.fetch(sqlx::query(ALLOW_IDLE_TIME).bind(limit)).await?;
            self.upload_time = upload_time;
        }
        self.fetch(query).await
    }

    pub(super) async fn execute(&mut self, sql: &'static str) -> Result<(), StoreError> {
        Ok(self.run(|connection| connection.execute(sql)).await.map(drop)?)
    }

    /// Drops the writes and locks so far.
    pub(super) async fn restart(&mut self) -> Result<(), StoreError> {
        self.begin_transaction(concat!("ROLLBACK;", begin!())).await
    }

    /// Ends a transaction that has written.
    pub(super) async fn commit(&mut self, barrier: Barrier) -> Result<(), StoreError> {
        let began = Instant::now();
        match self.run(|connection| connection.execute("COMMIT")).await {
            Err(Failure::Lost(cause) | Failure::ReadOnly(cause)) => {
                return Err(StoreError::unconfirmed(cause));
            }
            committed => committed.map(drop)?,
        }
        match self.replicating_server.take() {
            Some(server) => barrier.confirm(self, &server, began.elapsed()).await,
            None => Ok(()),
        }
    }

    /// Waits until the synchronous standby, if there is one, has all that was read. The session goes on.
    pub(super) async fn confirm_reads(&mut self, barrier: Barrier) -> Result<(), StoreError> {
        let Some(server) = self.replicating_server.take() else { return Ok(()) };
        self.finish().await?;
        barrier.confirm(self, &server, Duration::MAX).await?;
        self.begin_next().await
    }

    /// Ends a transaction that has written no entries.
    pub(super) async fn finish(&mut self) -> Result<(), StoreError> {
        self.execute("COMMIT").await
    }

    /// Ends a transaction that has only read the store's tables.
    pub(super) async fn finish_reads(mut self) -> Result<(), StoreError> {
        self.finish().await?;
        self.connection.return_clean();
        Ok(())
    }

    pub(super) fn time_limit(&self) -> Duration {
        time_limit(&self.database)
    }

    async fn run<'c, T, F: Future<Output = sqlx::Result<T>>>(
        &'c mut self,
        statement: impl FnOnce(&'c mut PgConnection) -> F,
    ) -> Result<T, Failure> {
        let lost = self.database.primary_lost(&self.connection);
        let limit = self.time_limit() + std::mem::take(&mut self.upload_time);
        tokio::select! {
            biased;
            done = timeout(limit, statement(&mut self.connection)) => {
                Ok(done.map_err(|_| Failure::Lost(format!("the database request timed out after {limit:?}")))??)
            }
            error = lost => Err(Failure::Lost(error.to_string())),
        }
    }
}

/// The time limit of a statement.
pub(super) fn time_limit(database: &Database) -> Duration {
    STATEMENT_TIMEOUT.max(database.connect_timeout())
}

/// The size of a statement's arguments, from the bytes of each row's names, keys and values.
pub(super) fn upload_bytes(rows: impl IntoIterator<Item = usize>) -> usize {
    rows.into_iter().map(|bytes| bytes + ROW_BYTES).sum()
}

/// Reads a column. Only a changed schema has other types.
pub(super) fn column<'r, T: sqlx::Decode<'r, Postgres> + sqlx::Type<Postgres>>(
    row: &'r PgRow,
    index: usize,
) -> Result<T, StoreError> {
    sqlx::Row::try_get(row, index).map_err(StoreError::unavailable)
}

impl From<sqlx::Error> for Failure {
    fn from(error: sqlx::Error) -> Self {
        match error.as_database_error().and_then(|error| error.try_downcast_ref::<PgDatabaseError>()) {
            Some(error) if is_rejection(error) => Self::Rejected(error.message().to_owned()),
            Some(error) if error.code() == READ_ONLY => Self::ReadOnly(error.message().to_owned()),
            Some(error) => Self::Lost(error.message().to_owned()),
            None => Self::Lost(error.to_string()),
        }
    }
}

impl From<Failure> for StoreError {
    fn from(failure: Failure) -> Self {
        let (Failure::Rejected(cause) | Failure::Lost(cause) | Failure::ReadOnly(cause)) = failure;
        StoreError::unavailable(cause)
    }
}

fn is_rejection(error: &PgDatabaseError) -> bool {
    error.severity() == PgSeverity::Error && REJECTION_CODES.iter().any(|code| error.code().starts_with(code))
}
