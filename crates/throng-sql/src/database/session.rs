//! One connection to a server, and the statements that Throng itself sends on it.

use std::time::{Duration, Instant};

use sqlx::{Connection, Executor, PgConnection, Row, postgres::PgConnectOptions};
use tokio::time::timeout;

use super::{
    log_samples::LogEnd,
    topology::{Report, Role},
};
use crate::connect::connect;

/// Makes the server end a running statement of a closed connection, and so free its locks. PostgreSQL 14 or later.
const END_ABANDONED: &str = "SELECT set_config(name, '1000', false) FROM pg_settings \
    WHERE name = 'client_connection_check_interval' AND source = 'default'";

/// Uses no function about the log, which some hosted databases lack.
const PROBE_SINGLE: &str = "SELECT pg_backend_pid(), pg_is_in_recovery(), 0::int8, 0, 0::int8, 0::int8";

/// The name of a log file begins with the primary's timeline. A replica shows its own at once only to members of
/// `pg_read_all_stats`, and to others after its next restartpoint.
///
/// An insert position just after a page header is rounded down: replicas reach it only with the next record.
const PROBE_REPLICATED: &str = "SELECT pg_backend_pid(), is_replica,
    system_identifier # (SELECT oid::int8 FROM pg_database WHERE datname = current_database()),
    CASE WHEN is_replica THEN greatest(
        (SELECT received_tli FROM pg_stat_wal_receiver),
        (pg_control_recovery()).min_recovery_end_timeline,
        (pg_control_checkpoint()).timeline_id
    ) ELSE ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int4 END,
    (CASE WHEN is_replica THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END - '0/0')::int8,
    CASE WHEN is_replica THEN 0 ELSE (
        SELECT CASE WHEN lsn % page <= 40 THEN lsn - lsn % page ELSE lsn END
        FROM CAST(pg_current_wal_insert_lsn() - '0/0' AS int8) lsn, CAST(current_setting('wal_block_size') AS int8) page
    ) END
    FROM pg_is_in_recovery() is_replica, pg_control_system()";

/// Frees advisory locks, and says whether no transaction is open: the two times are equal only in the first statement of one.
/// Unlike `ROLLBACK`, it logs no warning.
const RESET: &str = "SELECT transaction_timestamp() = statement_timestamp(), pg_advisory_unlock_all()";

/// The longest wait for the reset or the end of a connection.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(1);

/// Characters of a statement that an error shows.
const STATEMENT_CHARS_MAX: usize = 80;

pub(super) struct Session {
    pub(super) connection: PgConnection,
    /// The id of its process on the server, known after the first probe.
    pub(super) backend: i32,
    pub(super) idle_since: Instant,
}

impl Session {
    pub(super) async fn connect(options: &PgConnectOptions) -> sqlx::Result<Self> {
        let mut connection =
            connect(options, async |options| PgConnection::connect_with(&options).await).await?;
        match connection.execute(END_ABANDONED).await {
            // Servers on Windows refuse the setting.
            Ok(_) | Err(sqlx::Error::Database(_)) => {
                Ok(Self { connection, backend: 0, idle_since: Instant::now() })
            }
            Err(error) => Err(error),
        }
    }

    /// Asks for the role of the server, and if the database has replicas, for its position in the log.
    pub(super) async fn probe(&mut self, has_replicas: bool) -> sqlx::Result<Report> {
        let row =
            self.connection.fetch_one(if has_replicas { PROBE_REPLICATED } else { PROBE_SINGLE }).await?;
        let number = |column: usize| row.try_get(column).map(i64::cast_unsigned);
        self.backend = row.try_get(0)?;
        let role = if row.try_get(1)? {
            Role::Replica { replayed: number(4)? }
        } else {
            Role::Primary { end: LogEnd { flushed: number(4)?, inserted: number(5)? } }
        };
        Ok(Report { database_id: number(2)?, timeline: row.try_get(3).map(i32::cast_unsigned)?, role })
    }

    /// Ends an open transaction. Returns whether the next user can have the connection (Q7).
    pub(super) async fn reset(&mut self) -> bool {
        let connection = &mut self.connection;
        let reset = async {
            // This also sends the rollback that sqlx has queued, if any.
            if !connection.fetch_one(RESET).await?.try_get::<bool, _>(0)? {
                connection.execute("ROLLBACK").await?;
            }
            Ok::<(), sqlx::Error>(())
        };
        let is_reset = matches!(timeout(CLEANUP_TIMEOUT, reset).await, Ok(Ok(())));
        self.connection.shrink_buffers();
        is_reset && !self.connection.is_in_transaction()
    }

    /// Ends the connection by the protocol: the server logs those that just disappear.
    pub(super) async fn close(self) {
        let _ = timeout(CLEANUP_TIMEOUT, self.connection.close()).await;
    }

    /// The beginning of the latest statement of another connection.
    pub(super) async fn statement_of(&mut self, backend: i32) -> Option<String> {
        let query = sqlx::query_scalar("SELECT query FROM pg_stat_activity WHERE pid = $1").bind(backend);
        let statement: String = query.persistent(false).fetch_one(&mut self.connection).await.ok()?;
        let is_own = [PROBE_SINGLE, PROBE_REPLICATED, RESET].iter().any(|own| own.starts_with(&statement));
        (!is_own).then(|| shorten(&statement))
    }
}

/// Makes one short line of a statement. It ends before the first quoted text, which may be a secret.
fn shorten(statement: &str) -> String {
    let statement = statement.split_whitespace().collect::<Vec<_>>().join(" ");
    let is_quote = |rest: &str| {
        rest.starts_with('\'')
            || rest.strip_prefix('$').is_some_and(|tag| !tag.starts_with(|c: char| c.is_ascii_digit()))
    };
    let mut characters = statement.char_indices().enumerate();
    let end = characters.find(|(count, (at, c))| {
        *count == STATEMENT_CHARS_MAX || c.is_control() || is_quote(&statement[*at..])
    });
    end.map_or_else(|| statement.clone(), |(_, (at, _))| format!("{}…", &statement[..at]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn q6_a_statement_is_shown_without_its_texts() {
        for (statement, shown) in [
            ("SELECT *\n  FROM users WHERE id = $1", "SELECT * FROM users WHERE id = $1"),
            ("ALTER ROLE ann PASSWORD 'secret'", "ALTER ROLE ann PASSWORD …"),
            ("SELECT $x$secret$x$", "SELECT …"),
            ("SELECT \u{1b}[2J", "SELECT …"),
            (&"é".repeat(81), &("é".repeat(80) + "…")),
        ] {
            assert_eq!(shorten(statement), shown);
        }
    }
}
