//! The one way to join a handler's commit (U62).
//!
//! Timers, posted messages, events and items are plain writes. Shared tables compute their writes during the
//! commit, and indexes derive theirs from the state.

use std::{any::Any, sync::Arc};

use super::{error::DurableError, gate::OutputGate};
use crate::store::{BackendFuture, Condition, Revision, Space, Store, Transaction, Write};

/// The contents of a part, which are known to fit the store of the commit.
#[derive(Default)]
pub(crate) struct Changes {
    pub(crate) writes: Vec<PendingWrite>,
    /// The size of the writes, for the limit of one handler.
    pub(crate) bytes: usize,
    pub(crate) computed: Option<Arc<dyn ComputedWrites>>,
    pub(crate) derived: Option<Arc<dyn DerivedWrites>>,
    pub(crate) effects: Vec<Effect>,
    pub(crate) fallback: Option<Box<Fallback>>,
}

/// Writes that a commit needs only if some entries have changed since the handler read them.
///
/// The commit is first tried on condition that they are unchanged. After a conflict, it is repeated with the
/// writes in place of the conditions.
pub(crate) struct Fallback {
    pub(super) conditions: Vec<Condition>,
    pub(super) writes: Vec<Write>,
    /// They run after a commit that has had the writes.
    pub(super) effects: Vec<Effect>,
    pub(super) is_used: bool,
}

/// A function that runs after the commit.
pub(crate) type Effect = Box<dyn FnOnce() + Send>;

pub(crate) struct PendingWrite {
    pub(crate) write: Write,
    /// Whether the store cannot have the key, so that a removal in the same commit cancels the write.
    pub(crate) is_new: bool,
}

/// Writes that depend on the latest entries, so that they are computed during the commit. Their destructor
/// may be user code.
pub(crate) trait ComputedWrites: Any + Send + Sync {
    /// Their size, as far as it is known before the commit.
    fn bytes(&self) -> usize;

    /// Whether they wrote anything when their handler ran.
    fn has_writes(&self) -> bool;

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

/// Writes that follow from the state, and have conditions of their own.
///
/// They replace the derived writes of earlier handlers, and go with each later commit that writes.
pub(crate) trait DerivedWrites: Send + Sync {
    /// Whether their first commit can reject their handler. That handler then gets a batch of its own.
    fn can_reject(&self) -> bool;

    /// Commits a batch together with these writes. The revisions of the batch's writes come first.
    fn commit<'a>(
        &'a self,
        gate: &'a OutputGate,
        batch: Transaction,
        computed: &'a [Arc<dyn ComputedWrites>],
    ) -> BackendFuture<'a, CommitOutcome>;
}

/// How a commit has ended on a store that works.
pub(crate) enum CommitOutcome {
    Applied(Vec<Revision>),
    /// Nothing was written, and the batch's handler fails with this error.
    Rejected(DurableError),
}

impl Changes {
    /// Adds an entry whose key the store cannot have.
    pub(crate) fn insertion(space: &Space, key: Vec<u8>, value: Vec<u8>) -> Changes {
        let bytes = key.len() + value.len();
        let write = Write { space: space.clone(), key, value: Some(value) };
        Changes { writes: vec![PendingWrite { write, is_new: true }], bytes, ..Changes::default() }
    }

    pub(crate) fn computed(writes: impl ComputedWrites) -> Changes {
        Changes { computed: Some(Arc::new(writes)), ..Changes::default() }
    }

    /// Leaves these plain writes out, with their effects, if the conditions hold at the commit.
    pub(crate) fn unless(self, conditions: Vec<Condition>) -> Changes {
        let Changes { writes, bytes, computed: None, derived: None, effects, fallback: None } = self else {
            unreachable!("only plain writes can be left out");
        };
        let writes = writes.into_iter().map(|pending| pending.write).collect();
        let fallback = Fallback { conditions, writes, effects, is_used: false };
        Changes { fallback: Some(Box::new(fallback)), bytes, ..Changes::default() }
    }

    pub(crate) fn after_commit(mut self, effect: impl FnOnce() + Send + 'static) -> Changes {
        self.effects.push(Box::new(effect));
        self
    }
}

impl PendingWrite {
    pub(crate) fn new(space: &Space, key: Vec<u8>, value: Option<Vec<u8>>) -> PendingWrite {
        PendingWrite { write: Write { space: space.clone(), key, value }, is_new: false }
    }
}
