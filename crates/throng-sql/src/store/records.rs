//! The statements for spaces without a feed, and the scan of any space.

use std::ops::Bound;

use throng_durable::{
    Entry, KeyRange, Revision, Space, StoreError,
    limits::{KEY_BYTES_MAX, PAGE_BYTES},
};

use super::{
    FORMAT,
    feeds::signed,
    session::{Session, column, limit_lock, upload_bytes},
};

/// The most entries of a page. The server reads them all before it cuts the page to its size.
const PAGE_ENTRIES_MAX: usize = 1_000;

macro_rules! scan {
    ($rows:literal) => {
        concat!(
            "SELECT key, value, revision FROM (
                SELECT *, sum(length(key) + length(value))
                    OVER (ORDER BY key ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS bytes
                FROM (",
            $rows,
            " AND key >= $2 AND key < $3 AND value IS NOT NULL ORDER BY key LIMIT $4) first
            ) page WHERE coalesce(bytes, 0) < $5 ORDER BY key"
        )
    };
}

const SCAN_RECORDS: &str = scan!("SELECT key, value, revision FROM throng_records WHERE space = $1");
const SCAN_FEED: &str =
    scan!("SELECT key, value, position AS revision FROM throng_entries WHERE table_name = $1");

/// Locks the rows in the order of the keys. A missing key gets a row without a value, because only rows can
/// be locked.
const LOCK: &str = concat!(
    "INSERT INTO throng_records SELECT space, key, 0 FROM unnest($1::text[], $2::bytea[]) k(space, key), (SELECT ",
    limit_lock!(),
    ") limits ON CONFLICT (space, key) DO UPDATE SET revision = 0 WHERE false"
);

/// As [`LOCK`], after it has created or locked the feeds `$3`, in their order. The condition on their count
/// makes the keys wait for that.
const LOCK_WITH_FEEDS: &str = concat!(
    "WITH feeds AS (
        INSERT INTO throng_tables (name, format) SELECT name, $4 FROM unnest($3::text[]) name, (SELECT ",
    limit_lock!(),
    ") limits ON CONFLICT (name) DO UPDATE SET format = 0 WHERE false RETURNING name
    )
    INSERT INTO throng_records SELECT space, key, 0 FROM unnest($1::text[], $2::bytea[]) k(space, key)
    WHERE (SELECT count(*) FROM feeds) >= 0 ON CONFLICT (space, key) DO UPDATE SET revision = 0 WHERE false"
);

/// Each row is found by a subquery of its own: with outdated statistics, a join would read the whole table.
const WRITE: &str = "WITH written AS (
        INSERT INTO throng_records SELECT * FROM unnest($1::text[], $2::bytea[], $3::int8[], $4::bytea[])
        ON CONFLICT (space, key) DO UPDATE SET revision = excluded.revision, value = excluded.value
    )
    DELETE FROM throng_records WHERE ctid = ANY(ARRAY(
        SELECT (SELECT ctid FROM throng_records r WHERE r.space = k.space AND r.key = k.key)
        FROM unnest($5::text[], $6::bytea[]) k(space, key)
    ))";

/// A key with the name of its space.
pub(super) type RecordKey<'a> = (&'a str, &'a [u8]);

impl Session {
    pub(super) async fn scan(
        &mut self,
        space: &Space,
        range: KeyRange,
        limit: usize,
    ) -> Result<Vec<Entry>, StoreError> {
        let successor = |key: Vec<u8>| [key, vec![0]].concat();
        let start = match range.start {
            Bound::Included(key) => key,
            Bound::Excluded(key) => successor(key),
            Bound::Unbounded => Vec::new(),
        };
        let end = match range.end {
            Bound::Included(key) => successor(key),
            Bound::Excluded(key) => key,
            Bound::Unbounded => vec![u8::MAX; KEY_BYTES_MAX + 1],
        };
        let query = sqlx::query(if space.has_feed() { SCAN_FEED } else { SCAN_RECORDS }).bind(space.name());
        let query =
            query.bind(start).bind(end).bind(limit.min(PAGE_ENTRIES_MAX) as i64).bind(PAGE_BYTES as i64);
        let entry = |row| {
            let revision = Revision(column::<i64>(row, 2)?.cast_unsigned());
            Ok(Entry { key: column(row, 0)?, value: column(row, 1)?, revision })
        };
        self.fetch(query).await?.iter().map(entry).collect()
    }

    /// Keeps other nodes from writing these feeds and keys until the transaction ends. They are sorted.
    ///
    /// Each key that was missing has to be written or removed afterwards.
    pub(super) async fn lock(&mut self, feeds: &[&str], keys: &[RecordKey<'_>]) -> Result<(), StoreError> {
        let bytes = upload_bytes(keys.iter().map(key_bytes));
        let (spaces, keys): (Vec<_>, Vec<_>) = keys.iter().copied().unzip();
        let query = match feeds {
            [] => sqlx::query(LOCK).bind(spaces).bind(keys),
            _ => sqlx::query(LOCK_WITH_FEEDS).bind(spaces).bind(keys).bind(feeds).bind(FORMAT),
        };
        self.fetch_large(query, bytes).await.map(drop)
    }

    /// All keys differ.
    pub(super) async fn write_records(
        &mut self,
        written: Vec<(RecordKey<'_>, Revision, &[u8])>,
        removed: Vec<RecordKey<'_>>,
    ) -> Result<(), StoreError> {
        let sizes = written.iter().map(|(key, _, value)| key_bytes(key) + value.len());
        let bytes = upload_bytes(sizes.chain(removed.iter().map(key_bytes)));
        let columns = written
            .into_iter()
            .map(|((space, key), revision, value)| (space, key, signed(revision.0), value));
        let (spaces, keys, revisions, values): (Vec<_>, Vec<_>, Vec<_>, Vec<_>) = columns.collect();
        let query = sqlx::query(WRITE).bind(spaces).bind(keys).bind(revisions).bind(values);
        let (spaces, keys): (Vec<_>, Vec<_>) = removed.into_iter().unzip();
        self.fetch_large(query.bind(spaces).bind(keys), bytes).await.map(drop)
    }
}

fn key_bytes((space, key): &RecordKey<'_>) -> usize {
    space.len() + key.len()
}
