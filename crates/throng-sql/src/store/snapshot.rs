//! Exports and imports, each in one SQL transaction.

use throng_durable::{
    __private::ShardAccess, BackendFuture, Change, Entry, KeyRange, Snapshot, SnapshotPage, Space, StoreError,
};

use super::{
    FORMAT,
    barrier::Barrier,
    feeds::{StoredPage, signed},
    records::{Order, STATEMENT_ENTRIES_MAX},
    session::{Session, column, upload_bytes},
};
use crate::Database;

/// The names of the spaces, each found by one step in the index.
const SPACES: &str = "WITH RECURSIVE spaces AS (
        SELECT min(space) AS name FROM throng_records
        UNION ALL SELECT (SELECT min(space) FROM throng_records WHERE space > name) FROM spaces WHERE name IS NOT NULL
    )
    SELECT name, false FROM spaces WHERE name IS NOT NULL UNION ALL SELECT name COLLATE \"C\", true FROM throng_tables";

/// Reads go on, and writes wait.
const LOCK: &str = "LOCK TABLE throng_tables, throng_records IN EXCLUSIVE MODE";
const HAS_DATA: &str =
    "SELECT WHERE EXISTS (SELECT FROM throng_records) OR EXISTS (SELECT FROM throng_entries)";

const IMPORT_FEED: &str = "WITH feed AS (
        INSERT INTO throng_tables AS t (name, format, position, purged) VALUES ($1, $2, $3, $3) ON CONFLICT (name)
        DO UPDATE SET position = greatest(t.position, $3), purged = greatest(t.position, $3)
    )
    INSERT INTO throng_entries SELECT $1, * FROM unnest($4::bytea[], $5::bytea[], $6::int8[])";

const RAISE: &str = "SELECT setval('throng_revisions',
    greatest((SELECT last_value FROM throng_revisions), (extract(epoch FROM clock_timestamp()) * 1000000)::int8, $1))";

pub(super) struct Export {
    /// It is missing after the last page.
    session: Option<Session>,
    /// The spaces that are not exported yet. The last is being exported.
    spaces: Vec<Space>,
    /// The last change of its last page, without the value.
    last: Option<Change>,
}

impl Export {
    pub(super) async fn begin(database: &Database, access: &ShardAccess) -> Result<Export, StoreError> {
        let mut session = Session::begin_snapshot(database, access).await?;
        let space = |row| {
            let name: String = column(row, 0)?;
            Ok::<_, StoreError>(if column(row, 1)? { Space::with_feed(name) } else { Space::new(name) })
        };
        let spaces = session.fetch(sqlx::query(SPACES)).await?.iter().map(space).collect::<Result<_, _>>()?;
        Ok(Export { session: Some(session), spaces, last: None })
    }

    async fn read_page(&mut self) -> Result<Option<SnapshotPage>, StoreError> {
        while let (Some(session), Some(space)) = (&mut self.session, self.spaces.last()) {
            let changes = read_after(session, space, self.last.take()).await?;
            self.last = changes.last().map(|last| Change {
                key: last.key.clone(),
                value: None,
                revision: last.revision,
            });
            if !changes.is_empty() {
                return Ok(Some(SnapshotPage { space: space.clone(), changes }));
            }
            self.spaces.pop();
        }
        if let Some(mut session) = self.session.take() {
            session.finish().await?;
        }
        Ok(None)
    }
}

impl Snapshot for Export {
    fn next_page(&mut self) -> BackendFuture<'_, Option<SnapshotPage>> {
        Box::pin(self.read_page())
    }
}

pub(super) async fn import(
    database: &Database,
    access: &ShardAccess,
    mut snapshot: Box<dyn Snapshot>,
) -> Result<(), StoreError> {
    let mut session = Session::begin_checked(database, access).await?;
    let mut highest = 0;
    session.execute(LOCK).await?;
    if !session.fetch(sqlx::query(HAS_DATA)).await?.is_empty() {
        let name = database.name();
        return Err(StoreError::invalid(format_args!(
            "the store in the database {name} is not empty; restore into another database or schema"
        )));
    }
    while let Some(page) = snapshot.next_page().await? {
        page.validate()?;
        let last = page.changes.iter().map(|change| signed(change.revision.0)).max().unwrap_or(0);
        if page.space.has_feed() {
            import_feed(&mut session, &page, last).await?;
        } else {
            highest = highest.max(last);
            let entries = page.changes.iter().filter_map(|Change { key, value, revision }| {
                Some(((page.space.name(), &**key), *revision, value.as_deref()?))
            });
            session.write_records(entries.collect(), Vec::new()).await?;
        }
    }
    session.fetch(sqlx::query(RAISE).bind(highest)).await?;
    session.commit(Barrier::OF_STORE).await
}

async fn import_feed(session: &mut Session, page: &SnapshotPage, last: i64) -> Result<(), StoreError> {
    let rows =
        page.changes.iter().map(|change| (&*change.key, change.value.as_deref(), signed(change.revision.0)));
    let bytes = upload_bytes(rows.clone().map(|(key, value, _)| key.len() + value.map_or(0, <[u8]>::len)));
    let (keys, values, positions): (Vec<_>, Vec<_>, Vec<_>) = rows.collect();
    let query = sqlx::query(IMPORT_FEED).bind(page.space.name()).bind(FORMAT).bind(last);
    session.fetch_large(query.bind(keys).bind(values).bind(positions), bytes).await.map(drop)
}

async fn read_after(
    session: &mut Session,
    space: &Space,
    last: Option<Change>,
) -> Result<Vec<Change>, StoreError> {
    if space.has_feed() {
        let feed = vec![(space.name(), last.map_or(0, |last| last.revision.0))];
        return Ok(StoredPage::into_page(
            session.read_feeds(feed, usize::MAX, false).await?.pop().flatten(),
        )?
        .changes);
    }
    let range = last.into_iter().fold(KeyRange::prefix([]), |all, last| all.after(last.key));
    let entries = session.scan(space, range, Order::Ascending, STATEMENT_ENTRIES_MAX).await?.into_iter();
    Ok(entries.map(|Entry { key, value, revision }| Change { key, value: Some(value), revision }).collect())
}
