//! The journal of a store in PostgreSQL, which triggers write (U81).
//!
//! Transactions commit in another order than that of their ids. So a position is a snapshot: the first unread
//! id, and the lower ids that were still running. Writers share no lock, and a long transaction delays no
//! reader.

use std::{
    iter,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    time::Duration,
};

use parking_lot::Mutex;
use sqlx::postgres::PgRow;
use throng_durable::{
    __private::{JournalPage, JournalPosition, JournalSpace, ShardAccess, random_u64},
    StoreError,
};
use tokio::time::Instant;

use super::{
    MIRRORS_SCHEMA,
    feeds::signed,
    session::{Session, column, limit_lock, server_start},
};
use crate::Database;

const PAGE_ROWS: usize = 100;
/// A restart that fails has held up the commits, as during a `VACUUM`, so the next one waits.
const RESTART_PAUSE: Duration = Duration::from_secs(30);

/// Commits queue behind a lock that waits, so it gives up soon, but only after autovacuum has yielded.
const LIMIT_LOCKS: &str = concat!("SET LOCAL lock_timeout = '2s'; SELECT ", limit_lock!());
const HAS_TRIGGERS: &str = "SELECT FROM pg_trigger WHERE tgrelid = 'throng_records'::regclass
    AND tgname LIKE 'throng_journal_%' HAVING count(*) = 3";
const HAS_DISABLED_TRIGGER: &str = "SELECT FROM pg_trigger WHERE tgrelid = 'throng_records'::regclass
    AND tgname LIKE 'throng_journal_%' AND tgenabled NOT IN ('O', 'A')";
const MAY_CREATE_TRIGGERS: &str = "SELECT WHERE has_table_privilege('throng_records', 'TRIGGER')
    AND has_schema_privilege(current_schema(), 'CREATE')";

/// Readers give up long before the triggers do.
macro_rules! running_state {
    () => {
        "throng_journal_state WHERE only_row AND marked_at > clock_timestamp() - interval '30 minutes'"
    };
}

/// A restored dump or a copied database has the same row, but other transaction ids. A trigger that was
/// disabled for a while has another `xmin`.
const STATE: &str = concat!(
    "SELECT hashtextextended(concat_ws(' ', versions, pg_relation_filepath('throng_records'), ",
    server_start!(),
    "), origin), purges, pg_snapshot_xmax(pg_current_snapshot())::text::int8,
        ARRAY(SELECT pg_snapshot_xip(pg_current_snapshot())::text::int8),
        marked_at < clock_timestamp() - interval '5 minutes' OR purging IS NOT NULL
    FROM (SELECT sum(xmin::text::int8) AS versions FROM pg_trigger WHERE tgrelid = 'throng_records'::regclass
        AND tgname LIKE 'throng_journal_%' AND tgenabled IN ('O', 'A') HAVING count(*) = 3) enabled, ",
    running_state!()
);

const READ: &str = "SELECT writer::text::int8, spaces, keys FROM (
        (SELECT * FROM throng_journal WHERE writer = ANY($1::int8[]::text[]::xid8[]) ORDER BY writer LIMIT $3)
        UNION ALL (SELECT * FROM throng_journal WHERE writer >= $2::int8::text::xid8 ORDER BY writer LIMIT $3)
    ) unread ORDER BY unread.writer LIMIT $3";

const BEGIN_PURGE: &str = concat!(
    "UPDATE throng_journal_state SET purges = purges + 1, purging = mark, mark = DEFAULT, marked_at = DEFAULT
    WHERE only_row AND purges = (SELECT purges FROM ",
    running_state!(),
    " AND marked_at < clock_timestamp() - interval '5 minutes' FOR UPDATE SKIP LOCKED)"
);

/// Each read deletes a few rows, because a query may wait for it.
const CONTINUE_PURGE: &str = "WITH due AS (
        SELECT purging FROM throng_journal_state WHERE only_row AND purging IS NOT NULL FOR UPDATE SKIP LOCKED
    ), purged AS (
        DELETE FROM throng_journal WHERE ctid = ANY(ARRAY(SELECT ctid FROM throng_journal
            WHERE writer < pg_snapshot_xmax((TABLE due)) AND pg_visible_in_snapshot(writer, (TABLE due))
            LIMIT 5000))
        RETURNING true
    )
    UPDATE throng_journal_state SET purging = NULL FROM due WHERE (SELECT count(*) FROM purged) < 5000";

/// It waits for the writers that have seen no running journal.
const LOCK_WRITERS: &str = "LOCK TABLE throng_records IN SHARE ROW EXCLUSIVE MODE";
const RESTART: &str = "INSERT INTO throng_journal_state (origin) VALUES ($1) ON CONFLICT (only_row)
    DO UPDATE SET origin = $1, mark = DEFAULT, marked_at = DEFAULT";

#[derive(Debug, Default)]
pub(super) struct Journal {
    /// Whether the last read has found it running.
    is_running: AtomicBool,
    last_failed_restart: Mutex<Option<(Instant, StoreError)>>,
}

impl Journal {
    pub(super) async fn read(
        &self,
        database: &Database,
        access: &ShardAccess,
        since: Option<JournalPosition>,
    ) -> Result<JournalPage, StoreError> {
        if !self.is_running.swap(false, Relaxed) {
            self.start(database).await?;
        }
        let mut session = Session::begin_snapshot(database, access).await?;
        let state = session.fetch(sqlx::query(STATE)).await?.pop();
        let state = state.ok_or_else(|| StoreError::unavailable("the journal for mirrors begins anew"))?;
        let end = end_of(&state)?;

        let page = match since.filter(|since| continues(since, &end)) {
            Some(since) => read_page(&mut session, since, end).await?,
            None => JournalPage::gap(end),
        };
        let is_purge_due: bool = column(&state, 4)?;
        if is_purge_due {
            session.restart().await?;
            session.execute(LIMIT_LOCKS).await?;
            session.execute(BEGIN_PURGE).await?;
            session.execute(CONTINUE_PURGE).await?;
        }
        session.finish_reads().await?;
        self.is_running.store(true, Relaxed);
        Ok(page)
    }

    async fn start(&self, database: &Database) -> Result<(), StoreError> {
        let mut session = Session::begin(database).await?;
        check_rights(&mut session).await?;
        if !is_running(&mut session).await? {
            if let Some((time, error)) = self.last_failed_restart.lock().clone()
                && time.elapsed() < RESTART_PAUSE
            {
                return Err(error);
            }
            let restarted = restart(&mut session).await;
            restarted.inspect_err(|error| {
                *self.last_failed_restart.lock() = Some((Instant::now(), error.clone()))
            })?;
        }
        session.finish().await
    }
}

/// Finds out without a lock whether the journal can be started.
async fn check_rights(session: &mut Session) -> Result<(), StoreError> {
    if has_row(session, HAS_DISABLED_TRIGGER).await? {
        return Err(StoreError::unavailable(
            "the triggers for mirrors are disabled; run `ALTER TABLE throng_records ENABLE TRIGGER USER`",
        ));
    }
    if has_row(session, HAS_TRIGGERS).await? {
        let rights = [("throng_journal", "SELECT DELETE"), ("throng_journal_state", "SELECT INSERT UPDATE")];
        return session.require_rights(&rights).await;
    }
    if has_row(session, MAY_CREATE_TRIGGERS).await? {
        return Ok(());
    }
    Err(StoreError::unavailable(
        "the database user may not create the triggers for mirrors; run `MIRRORS_SCHEMA` in a migration",
    ))
}

async fn restart(session: &mut Session) -> Result<(), StoreError> {
    session.execute(LIMIT_LOCKS).await?;
    session.execute(LOCK_WRITERS).await?;
    // Another node may have had the lock first.
    if is_running(session).await? {
        return Ok(());
    }
    if !has_row(session, HAS_TRIGGERS).await? {
        session.execute(MIRRORS_SCHEMA).await?;
    }
    session.fetch(sqlx::query(RESTART).bind(random_u64().cast_signed())).await.map(drop)
}

async fn has_row(session: &mut Session, query: &'static str) -> Result<bool, StoreError> {
    Ok(!session.fetch(sqlx::query(query)).await?.is_empty())
}

async fn is_running(session: &mut Session) -> Result<bool, StoreError> {
    Ok(has_row(session, HAS_TRIGGERS).await? && has_row(session, STATE).await?)
}

async fn read_page(
    session: &mut Session,
    since: JournalPosition,
    end: JournalPosition,
) -> Result<JournalPage, StoreError> {
    let pending = Vec::from_iter(since.pending.iter().copied().map(signed));
    let query = sqlx::query(READ).bind(pending).bind(signed(since.index)).bind(PAGE_ROWS as i64);
    let rows = session.fetch(query).await?;
    // The last transaction of a full page may have further rows.
    let first_unread = rows.get(PAGE_ROWS - 1).map(|last| number(last, 0)).transpose()?;
    let mut keys = Vec::new();
    for row in &rows {
        if Some(number(row, 0)?) == first_unread {
            break;
        }
        let written = iter::zip(column::<Vec<String>>(row, 1)?, column::<Vec<Vec<u8>>>(row, 2)?);
        keys.extend(written.filter_map(|(space, key)| Some((JournalSpace::named(&space)?, key))));
    }
    Ok(match first_unread {
        None => JournalPage { keys: Some(keys), position: end, has_more: false },
        // Only an import has so many statements.
        Some(_) if keys.is_empty() => JournalPage::gap(end),
        Some(writer) => {
            JournalPage { keys: Some(keys), position: before(writer, since, &end), has_more: true }
        }
    })
}

/// A purge removes only what was visible at the purge before it.
fn continues(since: &JournalPosition, end: &JournalPosition) -> bool {
    since.origin == end.origin && since.index <= end.index && since.purges + 1 >= end.purges
}

/// The position after all transactions below `writer` that have ended.
fn before(writer: u64, mut since: JournalPosition, end: &JournalPosition) -> JournalPosition {
    since.pending.retain(|id| *id >= writer);
    since.pending.extend(end.pending.iter().filter(|id| **id < writer));
    JournalPosition { index: since.index.max(writer), ..since }
}

fn end_of(state: &PgRow) -> Result<JournalPosition, StoreError> {
    Ok(JournalPosition {
        origin: number(state, 0)?,
        purges: number(state, 1)?,
        index: number(state, 2)?,
        pending: column::<Vec<i64>>(state, 3)?.into_iter().map(i64::cast_unsigned).collect(),
    })
}

fn number(row: &PgRow, index: usize) -> Result<u64, StoreError> {
    column(row, index).map(i64::cast_unsigned)
}
