//! Keeps shared tables in a database, with or without a store (Q14, U25).
//!
//! Each write updates the row of its table, so a commit depends on the positions of whole tables, and that
//! row is the lock.
//!
//! Closures run in batches on the copy in memory, so a write needs no revision of its key. A node takes the
//! row's lock after a conflict. With retries alone, the node that wrote last would always win.
//!
//! A copy is loaded again after each restart of the server, because a failover can lose commits, and then
//! uses their positions again.

use std::{mem, pin::Pin, slice, sync::Arc};

use throng_durable::{
    __private::{
        Committed, Page, TableCommit, TableFuture, TablePart, TableSession, TableStorage, WriterHandle,
    },
    Announcements, Outcome, Revision, SharedTableError, StoreError, TableLocation, Transaction,
};

use super::{
    FORMAT, Listener, SHARD_FORMAT,
    barrier::Barrier,
    commit::Identity,
    feeds::{FeedWrite, StoredPage},
    session::Session,
};
use crate::Database;

/// The changes of all tables in one read.
const READ_CHANGES_MAX: usize = 4_000;

pub(super) struct SqlTables {
    database: Database,
    /// It is missing for a table that was opened on the database itself.
    store: Option<Arc<Identity>>,
    listener: Arc<Listener>,
}

struct SqlSession<'a> {
    session: Session,
    store: Option<&'a Identity>,
    locked: Vec<Arc<str>>,
}

/// Each table gets a writer of its own, so it does not wait for the lock of another.
impl TableLocation for Database {
    fn table_writer(&self) -> WriterHandle {
        WriterHandle::start(Arc::new(SqlTables::new(self, None)))
    }
}

impl SqlTables {
    pub(super) fn new(database: &Database, store: Option<Arc<Identity>>) -> SqlTables {
        SqlTables { database: database.clone(), store, listener: Listener::of(database) }
    }

    async fn begin_session(&self) -> Result<Session, StoreError> {
        match &self.store {
            Some(store) => Session::begin_checked(&self.database, &store.access).await,
            None => Session::begin(&self.database).await,
        }
    }
}

impl TableStorage for SqlTables {
    fn name(&self) -> &str {
        self.database.name()
    }

    fn announcements(&self) -> &Announcements {
        &self.listener.announcements
    }

    /// Only a read shows whether the server has changed.
    fn reads_first(&self) -> bool {
        true
    }

    fn spawn(&self, writer: Pin<Box<dyn Future<Output = ()> + Send>>) {
        tokio::spawn(writer);
    }

    fn create<'a>(&'a self, table: &'a str) -> TableFuture<'a, ()> {
        Box::pin(async {
            let mut session = self.begin_session().await?;
            session.create_feed(table).await?;
            Ok(session.finish().await?)
        })
    }

    fn begin(&self) -> TableFuture<'_, Box<dyn TableSession + '_>> {
        Box::pin(async {
            let session = SqlSession {
                session: self.begin_session().await?,
                store: self.store.as_deref(),
                locked: Vec::new(),
            };
            Ok(Box::new(session) as Box<dyn TableSession>)
        })
    }
}

impl TableSession for SqlSession<'_> {
    fn read(&mut self, tables: Vec<(Arc<str>, u64)>) -> TableFuture<'_, Vec<Result<Page, SharedTableError>>> {
        let page = |stored| match stored {
            None => {
                Err(SharedTableError::Unavailable("the table was deleted from `throng_tables`".to_owned()))
            }
            Some(StoredPage { format: FORMAT | SHARD_FORMAT, epoch, page }) => Ok(Page::new(epoch, page)),
            Some(StoredPage { format, .. }) => Err(SharedTableError::NewerFormat(format)),
        };
        Box::pin(async move {
            let feeds = Vec::from_iter(tables.iter().map(|(name, after)| (&**name, *after)));
            let pages = self.session.read_feeds(feeds, READ_CHANGES_MAX, !self.locked.is_empty()).await?;
            Ok(pages.into_iter().map(page).collect())
        })
    }

    fn lock<'a>(&'a mut self, tables: &'a [Arc<str>]) -> TableFuture<'a, ()> {
        self.locked = tables.to_vec();
        Box::pin(async {
            let names = Vec::from_iter(tables.iter().map(|name| &**name));
            Ok(self.session.lock_existing_feeds(&names, self.slots_lock()).await?)
        })
    }

    fn commit<'a>(&'a mut self, commit: &'a TableCommit) -> TableFuture<'a, Option<Committed>> {
        Box::pin(async {
            // Locks are taken in the order of names, so a batch that has grown by a table has to begin again.
            let locked = mem::take(&mut self.locked);
            if !locked.is_empty() && commit.tables.iter().any(|part| !locked.contains(&part.name)) {
                self.session.restart().await?;
            }
            let Some(revisions) = self.write(commit).await? else {
                self.session.restart().await?;
                return Ok(None);
            };
            self.session.commit(self.barrier()).await?;
            Ok(Some(Committed { is_consecutive: true, has_deleted_superseded: true, revisions }))
        })
    }

    fn check(&mut self, checks: Vec<Transaction>) -> TableFuture<'_, Vec<Outcome>> {
        Box::pin(async move {
            let store = self.store.ok_or(SharedTableError::Invalid("the table was not opened on a store"))?;
            Ok(self.session.check(store, &checks).await?)
        })
    }

    fn confirm_reads(&mut self) -> TableFuture<'_, ()> {
        Box::pin(async { Ok(self.session.confirm_reads(self.barrier()).await?) })
    }

    fn finish(&mut self) -> TableFuture<'_, ()> {
        Box::pin(async { Ok(self.session.finish().await?) })
    }
}

impl SqlSession<'_> {
    fn barrier(&self) -> Barrier {
        if self.store.is_some() { Barrier::OF_STORE } else { Barrier::OF_TABLES }
    }

    /// The writes of processes may need the shared lock of the slots, which has to precede those of tables.
    fn slots_lock(&self) -> Option<i64> {
        self.store.filter(|store| store.access.is_accepted()).map(Identity::slots_lock)
    }

    /// Returns the revisions of the processes' writes, or `None` after a conflict.
    async fn write(&mut self, commit: &TableCommit) -> Result<Option<Vec<Revision>>, StoreError> {
        for part in &commit.tables {
            if !self.write_part(part).await? {
                return Ok(None);
            }
        }
        let Some(store) = self.store.filter(|_| commit.others != Transaction::new()) else {
            return Ok(Some(Vec::new()));
        };
        Ok(match self.session.apply(store, slice::from_ref(&commit.others), None).await?.pop() {
            Some(Outcome::Applied(revisions)) => Some(revisions),
            _ => None,
        })
    }

    /// A table that was only read is written without changes, which tests and locks it.
    async fn write_part(&mut self, part: &TablePart) -> Result<bool, StoreError> {
        let TablePart { name, epoch, position, changes, superseded, purge_through, .. } = part;
        let changes = changes
            .iter()
            .zip(position + 1..)
            .map(|(change, at)| (&*change.key, change.value.as_deref(), at));
        let write = FeedWrite {
            name,
            epoch,
            position: *position,
            changes: changes.collect(),
            purge_through: *purge_through,
        };
        if !self.session.write_feed(write, self.slots_lock()).await? {
            return Ok(false);
        }
        for key in superseded {
            self.session.delete_superseded(name, key).await?;
        }
        Ok(true)
    }
}
