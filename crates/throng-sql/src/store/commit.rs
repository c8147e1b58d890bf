//! Applies a batch within an SQL transaction: locks its keys, reads their revisions, and writes what the plan
//! decides.
//!
//! Batches with different keys run in parallel. All nodes lock feeds before keys, each in one order, so none
//! deadlocks.
//!
//! The locks are row locks. Advisory locks for a large batch would fill the server's lock table, and
//! serializable transactions would conflict whenever their keys share a page.
//!
//! Only the record of a shard's slots has an advisory lock, which is taken first. Batches share it, unless
//! they change the record. With a row lock, all commits of a shard would take turns.
//!
//! Revisions come from a sequence, so no row is written by all commits. The sequence is raised to the current
//! time after each start of the server, so a failover reuses no revision. Durable processes therefore need
//! not end at a restart: their conditions notice a lost commit.

use std::{
    collections::BTreeMap,
    hash::{BuildHasher, BuildHasherDefault, DefaultHasher},
    iter,
    sync::atomic::{AtomicU64, Ordering::SeqCst},
};

use sqlx::postgres::PgRow;
use throng_durable::{__private::ShardAccess, Outcome, Revision, StoreError, StoreId, Transaction};

use super::{
    SHARD_FORMAT,
    feeds::{FeedWrite, check_format, epoch},
    plan::Plan,
    records::RecordKey,
    session::{Session, column, server_start, upload_bytes},
    slot_feeds::is_slot_feed,
};

/// Reads all at one moment. New revisions are drawn under the locks, so those of one key only grow.
///
/// The key of a feed is found by its order: a plan for an empty table could otherwise use the index of
/// positions.
const READ: &str = concat!(
    "SELECT id, format, server = concat_ws(' ', ",
    server_start!(),
    ", xmin), ",
    server_start!(),
    ",
        ARRAY(SELECT CASE WHEN has_feed
            THEN (SELECT CASE WHEN e.key = k.key AND value IS NOT NULL THEN position END FROM throng_entries e
                WHERE table_name = k.space AND e.key >= k.key ORDER BY e.key LIMIT 1)
            ELSE (SELECT revision FROM throng_records r WHERE r.space = k.space AND r.key = k.key AND value IS NOT NULL)
        END FROM unnest($1::text[], $2::bool[], $3::bytea[]) WITH ORDINALITY k(space, has_feed, key, number) ORDER BY number),
        ARRAY(SELECT (SELECT concat_ws('/', format, position, ",
    epoch!(),
    ") FROM throng_tables t WHERE t.name = f.name)
            FROM unnest($4::text[]) WITH ORDINALITY f(name, number) ORDER BY number),
        ARRAY(SELECT nextval('throng_revisions') FROM generate_series(1, $5)),
        pg_advisory_xact_lock($6)
    FROM throng_store"
);

/// A promoted server may lack the last commits, whose revisions must not be used again (U7). So may a
/// restored dump, whose row another transaction has written.
const RAISE: &str = concat!(
    "UPDATE throng_store SET server = concat_ws(' ', ",
    server_start!(),
    ", pg_current_xact_id()::xid) WHERE server <> concat_ws(' ', ",
    server_start!(),
    ", xmin) RETURNING setval('throng_revisions',
        greatest((SELECT last_value FROM throng_revisions), (extract(epoch FROM clock_timestamp()) * 1000000)::int8))"
);

/// What a program knows of the store that it has opened.
#[derive(Debug)]
pub(super) struct Identity {
    pub(super) id: StoreId,
    /// A hash of the start time of the server that has answered last.
    pub(super) epoch: AtomicU64,
    pub(super) access: ShardAccess,
}

impl Session {
    /// Tests the conditions of transactions without writes.
    pub(super) async fn check(
        &mut self,
        store: &Identity,
        checks: &[Transaction],
    ) -> Result<Vec<Outcome>, StoreError> {
        let mut plan = Plan::new(checks);
        self.read(store, &mut plan, None).await?;
        Ok(plan.apply(checks, Vec::new()))
    }

    /// Applies a batch. The caller commits it. Batches with the same `turn` end in the order in which they
    /// get here.
    pub(super) async fn apply(
        &mut self,
        store: &Identity,
        batch: &[Transaction],
        turn: Option<i64>,
    ) -> Result<Vec<Outcome>, StoreError> {
        let mut plan = Plan::new(batch);
        self.lock(store, &plan).await?;
        let revisions = loop {
            match self.read(store, &mut plan, turn).await? {
                Some(revisions) => break revisions,
                None => self.execute(RAISE).await?,
            }
        };
        let outcomes = plan.apply(batch, revisions);
        self.write_feeds(&plan).await?;
        self.write_keys(&plan).await?;
        Ok(outcomes)
    }

    /// Gives the plan its revisions. Returns the new revisions, unless their counter has to be raised first.
    async fn read(
        &mut self,
        store: &Identity,
        plan: &mut Plan<'_>,
        turn: Option<i64>,
    ) -> Result<Option<Vec<Revision>>, StoreError> {
        let keys = plan.keys.keys().map(|(space, key)| (space.name(), space.has_feed(), *key));
        let (spaces, have_feeds, keys): (Vec<_>, Vec<_>, Vec<_>) = keys.collect();
        let bytes = upload_bytes(plan.keys.keys().map(|(space, key)| space.name().len() + key.len()));
        let query = sqlx::query(READ)
            .bind(spaces)
            .bind(have_feeds)
            .bind(keys)
            .bind(Vec::from_iter(plan.feeds.keys().copied()));
        let rows = self.fetch_large(query.bind(plan.revisions_needed as i64).bind(turn), bytes).await?;
        let row = store.verify(rows.first())?;
        let revision = |number: i64| Revision(number.cast_unsigned());
        for (state, found) in iter::zip(plan.keys.values_mut(), column::<Vec<Option<i64>>>(row, 4)?) {
            state.revision = found.map(revision);
        }
        for (state, found) in iter::zip(plan.feeds.values_mut(), column::<Vec<Option<String>>>(row, 5)?) {
            (state.base, state.epoch) = found.map_or(Ok(Default::default()), |found| parse_feed(&found))?;
        }
        let is_raised = column::<bool>(row, 2)?;
        Ok(Some(column::<Vec<i64>>(row, 6)?.into_iter().map(revision).collect()).filter(|_| is_raised))
    }

    async fn write_feeds(&mut self, plan: &Plan<'_>) -> Result<(), StoreError> {
        let mut changes = BTreeMap::<_, Vec<_>>::new();
        for ((space, key), state) in plan.keys.iter().filter(|((space, _), _)| space.has_feed()) {
            changes
                .entry(space.name())
                .or_default()
                .extend(state.write.map(|(at, value)| (*key, value, at.0)));
        }
        let mut slot_feeds = Vec::new();
        for (name, feed) in plan.feeds.iter().filter(|(_, feed)| feed.writes > 0 || feed.purge_through.0 > 0)
        {
            let write = FeedWrite {
                name,
                epoch: &feed.epoch,
                position: feed.base.0,
                changes: changes.remove(name).unwrap_or_default(),
                purge_through: feed.purge_through.0,
            };
            if is_slot_feed(name) {
                slot_feeds.push(write);
            } else if !self.write_feed(write, None).await? {
                return Err(StoreError::unavailable(format_args!(
                    "the row of {name:?} in `throng_tables` changed while it was locked"
                )));
            }
        }
        self.write_slot_feeds(slot_feeds).await
    }

    async fn write_keys(&mut self, plan: &Plan<'_>) -> Result<(), StoreError> {
        let (mut written, mut removed) = (Vec::new(), Vec::new());
        for ((space, key), state) in plan.keys.iter().filter(|((space, _), _)| plan.locks_rows_of(space)) {
            let key: RecordKey<'_> = (space.name(), key);
            match state.write {
                Some((revision, Some(value))) => written.push((key, revision, value)),
                _ if state.revision.is_none() => removed.push(key),
                _ => {}
            }
        }
        self.write_records(written, removed).await
    }
}

impl Identity {
    /// The key of the advisory lock of the slots. Each store in a database has its own.
    pub(super) fn slots_lock(&self) -> i64 {
        self.id.0 as i64
    }

    /// Checks that the row of `throng_store` is that of this store, and notes its server.
    fn verify<'r>(&self, row: Option<&'r PgRow>) -> Result<&'r PgRow, StoreError> {
        let is_own = |row: &&PgRow| column::<&str>(row, 0).is_ok_and(|id| id.parse() == Ok(self.id));
        let row = row.filter(is_own).ok_or_else(|| {
            StoreError::invalid(format_args!(
                "the database no longer has the store {}; restart this program",
                self.id
            ))
        })?;
        let format = column(row, 1)?;
        check_format(format)?;
        self.access.check(format == SHARD_FORMAT)?;
        self.epoch
            .store(BuildHasherDefault::<DefaultHasher>::default().hash_one(column::<&str>(row, 3)?), SeqCst);
        Ok(row)
    }
}

/// Returns the position and the epoch of `format/position/epoch`.
fn parse_feed(text: &str) -> Result<(Revision, String), StoreError> {
    let mut parts = text.splitn(3, '/');
    let mut number = || parts.next()?.parse::<u64>().ok();
    let (format, position) =
        number().zip(number()).ok_or_else(|| StoreError::damaged("a row of `throng_tables` is malformed"))?;
    check_format(i32::try_from(format).unwrap_or(i32::MAX))?;
    Ok((Revision(position), parts.next().unwrap_or_default().to_owned()))
}
