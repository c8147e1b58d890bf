//! The one way to join a handler's commit (U62). Timers, posted messages, events and shared tables use it.

use std::{any::Any, fmt, sync::Arc};

use super::DurableError;
use crate::store::{BackendFuture, Revision, Space, Store, Transaction, Write};

/// Writes that take effect with the commit of a handler, or not at all. It is for libraries that keep their
/// own entries in the store.
///
/// Pass it to [`DurableCtx::join_commit`](crate::DurableCtx::join_commit), or to
/// [`Outbox::join_commit`](crate::events::Outbox::join_commit) in an event handler. It has no conditions, so
/// it never causes a conflict. The last write of a key counts. Writes of different keys have no order.
///
/// Its spaces have no feed, which would make commits take turns, and their names do not begin with `throng.`.
///
/// ```
/// use throng::{
///     durable::CommitPart,
///     prelude::*,
///     store::{Store, backend::Space},
/// };
///
/// fn audit<S: Persist>(ctx: &mut Ctx<S>, store: &Store, id: u64, line: &str) {
///     let part = CommitPart::new(store)
///         .put(&Space::new("audit"), id.to_be_bytes(), line)
///         .after_commit(move || println!("line {id} is saved"));
///     ctx.join_commit(part);
/// }
/// ```
#[must_use = "a part does nothing until it joins a commit"]
pub struct CommitPart {
    store: Store,
    changes: Changes,
}

/// The contents of a part, which are known to fit the store of the commit.
#[derive(Default)]
pub(super) struct Changes {
    pub(super) writes: Vec<PendingWrite>,
    /// The size of the writes, for the limit of one handler.
    pub(super) bytes: usize,
    pub(super) computed: Option<Arc<dyn ComputedWrites>>,
    pub(super) effects: Vec<Effect>,
}

/// A function that runs after the commit.
pub(super) type Effect = Box<dyn FnOnce() + Send>;

pub(super) struct PendingWrite {
    pub(super) write: Write,
    /// Whether the store cannot have the key, so that a removal in the same commit cancels the write.
    pub(super) is_new: bool,
}

/// Writes that depend on the latest entries, so that they are computed during the commit. Their destructor
/// may be user code.
pub(super) trait ComputedWrites: Any + Send + Sync {
    /// Their size, as far as it is known before the commit.
    fn bytes(&self) -> usize;

    /// Whether they can fail the commit with a conflict. No later handler joins that commit.
    fn can_conflict(&self) -> bool;

    /// Commits the transaction with the `earlier` writes of the same type, and then these. Returns the
    /// revisions of the transaction's own writes.
    fn commit<'a>(
        &'a self,
        earlier: &'a [Arc<dyn ComputedWrites>],
        store: &'a Store,
        transaction: Transaction,
    ) -> BackendFuture<'a, Vec<Revision>>;
}

impl CommitPart {
    /// Makes an empty part for a store. It fails a handler that uses another store.
    pub fn new(store: &Store) -> CommitPart {
        CommitPart { store: store.clone(), changes: Changes::default() }
    }

    /// Sets the value of a key.
    pub fn put(self, space: &Space, key: impl Into<Vec<u8>>, value: impl Into<Vec<u8>>) -> CommitPart {
        self.write(Write { space: space.clone(), key: key.into(), value: Some(value.into()) })
    }

    /// Removes a key. Removing an absent key is no error.
    pub fn remove(self, space: &Space, key: impl Into<Vec<u8>>) -> CommitPart {
        self.write(Write { space: space.clone(), key: key.into(), value: None })
    }

    /// Runs a function when the commit is saved, as [`after_commit`](crate::DurableCtx::after_commit) does.
    pub fn after_commit(self, effect: impl FnOnce() + Send + 'static) -> CommitPart {
        CommitPart { changes: self.changes.after_commit(effect), ..self }
    }

    /// Checks the part now, because an invalid write would fail the other handlers of its commit too.
    pub(super) fn into_changes(self, store: &Store) -> Result<Changes, DurableError> {
        let what = "a `CommitPart`";
        if !self.store.is_same(store) {
            return Err(DurableError::unstorable(what, "it is for a different store than its handler uses"));
        }
        for pending in &self.changes.writes {
            let space = &pending.write.space;
            if space.has_feed() || space.name().starts_with("throng.") {
                let name = space.name();
                return Err(DurableError::unstorable(
                    what,
                    format_args!(
                        "the space {name:?} has a feed, or belongs to Throng; use a `Space::new` of your own"
                    ),
                ));
            }
            pending.write.validate().map_err(|error| DurableError::unstorable(what, error))?;
        }
        Ok(self.changes)
    }

    fn write(mut self, write: Write) -> CommitPart {
        self.changes.bytes += write.bytes();
        self.changes.writes.push(PendingWrite { write, is_new: false });
        self
    }
}

impl fmt::Debug for CommitPart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CommitPart").field("writes", &self.changes.writes.len()).finish_non_exhaustive()
    }
}

impl Changes {
    /// Adds an entry whose key the store cannot have.
    pub(super) fn insertion(space: &Space, key: Vec<u8>, value: Vec<u8>) -> Changes {
        let bytes = key.len() + value.len();
        let write = Write { space: space.clone(), key, value: Some(value) };
        Changes { writes: vec![PendingWrite { write, is_new: true }], bytes, ..Changes::default() }
    }

    pub(super) fn computed(writes: impl ComputedWrites) -> Changes {
        Changes { computed: Some(Arc::new(writes)), ..Changes::default() }
    }

    pub(super) fn after_commit(mut self, effect: impl FnOnce() + Send + 'static) -> Changes {
        self.effects.push(Box::new(effect));
        self
    }
}

impl PendingWrite {
    pub(super) fn new(space: &Space, key: Vec<u8>, value: Option<Vec<u8>>) -> PendingWrite {
        PendingWrite { write: Write { space: space.clone(), key, value }, is_new: false }
    }
}

/// The feeds that a transaction writes, each with the index of its last write.
pub(super) struct WrittenFeeds(Vec<(Space, usize)>);

impl WrittenFeeds {
    /// The writes of one space have to follow each other.
    pub(super) fn of(transaction: &Transaction) -> WrittenFeeds {
        let writes = &transaction.writes;
        let mut feeds = Vec::new();
        for (index, Write { space, .. }) in writes.iter().enumerate() {
            if space.has_feed() && writes.get(index + 1).is_none_or(|next| next.space != *space) {
                feeds.push((space.clone(), index));
            }
        }
        WrittenFeeds(feeds)
    }

    /// Wakes their readers after the commit.
    pub(super) fn announce(self, store: &Store, revisions: &[Revision]) {
        for (space, index) in self.0 {
            store.announce(space.name(), revisions[index]);
        }
    }
}
