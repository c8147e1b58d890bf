//! `CommitPart`: the writes that a library adds to a handler's commit (U62).

use std::fmt;

use throng_runtime::{Handler, Message};

use crate::{
    calls::DurableAddress,
    format::MessageId,
    messages::post,
    process::{Cause, Changes, DurableError, PendingWrite},
    server::DurableMessage,
    store::{Space, Store, Write},
};

const WHAT: &str = "a `CommitPart`";

/// Writes that take effect with the commit of a handler, or not at all. It is for libraries that keep their
/// own entries in the store.
///
/// Pass it to [`DurableCtx::join_commit`](crate::DurableCtx::join_commit), or to
/// [`Outbox::join_commit`](crate::events::Outbox::join_commit) in an event handler. It has no conditions, so
/// it never causes a conflict. The last write of a key counts. Writes of different keys have no order.
///
/// Its spaces have no feed, which would make commits take turns, and their names do not begin with `throng.`.
///
/// In a sharded store these spaces are at the home. The part of a process on another shard is relayed there
/// after its commit, exactly once. The reply waits for that for up to a second. The parts of one process
/// arrive in order, but those of different processes may not.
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
    /// The first reason why it cannot be committed.
    failure: Option<DurableError>,
    /// The cause of its posted messages.
    cause: Option<Cause>,
}

impl CommitPart {
    /// Makes an empty part for a store. It fails a handler that uses another store.
    pub fn new(store: &Store) -> CommitPart {
        CommitPart { store: store.clone(), changes: Changes::default(), failure: None, cause: None }
    }

    /// The store that it is for.
    pub fn store(&self) -> &Store {
        &self.store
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

    /// Sends a durable message, as [`DurableCtx::post`](crate::DurableCtx::post) does.
    pub fn post<S, M>(mut self, to: &impl DurableAddress<S>, message: M) -> CommitPart
    where
        S: Handler<M>,
        M: DurableMessage + Message<Reply = ()>,
    {
        let to = to.durable_via();
        match post(&self.store, &to.namespace, to, &message, |what| {
            Some(self.cause.as_mut()?.effect_id(what))
        }) {
            Ok(posted) => {
                self.changes.bytes += posted.bytes;
                self.changes.writes.extend(posted.writes);
                self.changes.effects.extend(posted.effects);
            }
            Err(error) => self.failure = self.failure.or(Some(error)),
        }
        self
    }

    /// Makes the part fail its handler, because `what`, such as `"the job"`, cannot be stored.
    pub fn fail(mut self, what: &'static str, cause: impl fmt::Display) -> CommitPart {
        self.failure.get_or_insert_with(|| DurableError::unstorable(what, cause));
        self
    }

    /// Returns its writes for a transaction outside of a handler, and the function to call after that commit.
    ///
    /// # Errors
    ///
    /// The error with which it would fail a handler.
    pub fn into_writes(self) -> Result<(Vec<Write>, impl FnOnce() + Send + use<>), DurableError> {
        let store = self.store.clone();
        let Changes { writes, effects, .. } = self.into_changes(&store)?;
        let after_commit = move || {
            for effect in effects {
                effect();
            }
        };
        Ok((writes.into_iter().map(|pending| pending.write).collect(), after_commit))
    }

    /// Checks the part now, because an invalid write would fail the other handlers of its commit too.
    pub(crate) fn into_changes(self, store: &Store) -> Result<Changes, DurableError> {
        if !self.store.is_same(store) {
            return Err(DurableError::unstorable(WHAT, "it is for a different store than its handler uses"));
        }
        self.failure.map_or(Ok(()), Err)?;
        for pending in &self.changes.writes {
            pending.write.validate().map_err(|error| DurableError::unstorable(WHAT, error))?;
        }
        Ok(self.changes)
    }

    fn write(mut self, write: Write) -> CommitPart {
        let name = write.space.name();
        if write.space.has_feed() || name.starts_with("throng.") {
            let advice = "use a `Space::new` of your own";
            return self.fail(WHAT, format!("the space {name:?} has a feed, or belongs to Throng; {advice}"));
        }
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

/// An empty part whose posted messages have a cause with this id.
pub fn part_with_cause(store: &Store, id: (u64, u64)) -> CommitPart {
    CommitPart { cause: Some(Cause::new(MessageId(id.0, id.1))), ..CommitPart::new(store) }
}
