//! `RecordServer`: the durable process of one record.

use std::fmt;

use throng_runtime::{Ctx, GenServer, Halt, Init};

use super::{
    checks::Contents,
    messages,
    record::{Methods, Record},
};
use crate::{
    context::DurableCtx,
    erasure::cascade::NO_RECORD,
    format::{
        StoredState,
        references::{REFERENCES_INDEX, Reference, Relations, Row, Target},
    },
    process::DurableError,
    server::{
        AcceptedMessages, AnyCollection, AnyField, AnyIndex, DurableServer, Index, MigrateError, Persist,
        Stored, decode_state,
    },
};

/// The durable process of one record. Its state is an `Option<T>`, which is `None` while there is no record.
///
/// Its name appears in the types of contexts, addresses and indexes: `Ctx<RecordServer<Article>>`.
pub struct RecordServer<T> {
    pub(super) state: Option<T>,
}

impl<T: Record> RecordServer<T> {
    #[doc(hidden)]
    pub const REFERENCES: Index<Self, Target, bool> =
        Index::new(REFERENCES_INDEX, Self::index_entries).version(T::RELATIONS.index_version());

    /// The record, for a method. The dispatch has checked it, unless the message came by the process's id.
    #[doc(hidden)]
    pub fn record(&mut self) -> Result<&mut T, Halt> {
        self.state.as_mut().ok_or_else(|| Halt::Stop(DurableError::NotFound.into()))
    }

    /// Stores the record that a method has made.
    #[doc(hidden)]
    pub fn create(&mut self, mut record: T, ctx: &Ctx<Self>) {
        assert!(self.state.is_none(), "only a missing record is created");
        record.set_creation_time(ctx.node().clock().system_time());
        self.state = Some(record);
    }

    pub(super) fn references(&self) -> Vec<Reference> {
        references_of(&self.state)
    }

    pub(super) fn contents(&self) -> Contents {
        Contents { references: self.references(), row: self.state.as_ref().map(T::row).unwrap_or_default() }
    }

    /// The row of a stored record.
    #[doc(hidden)]
    pub fn row_of_state(version: u32, bytes: &[u8]) -> Result<Row, String> {
        let stored = StoredState { version, bytes: bytes.to_vec().into() };
        let state = decode_state::<Self>(Some(&stored)).map_err(|error| error.to_string())?;
        Ok(state.as_ref().map(T::row).unwrap_or_default())
    }

    /// The first entry of a target counts, so those that delete come first.
    fn index_entries(state: &Option<T>) -> Vec<(Target, bool)> {
        let references = references_of(state).into_iter();
        let mut entries = Vec::from_iter(references.map(|found| (found.target, found.field.deletes)));
        entries.sort_by_key(|(_, deletes)| !deletes);
        entries
    }
}

impl<T: Record> GenServer for RecordServer<T> {
    type Args = T::Key;

    async fn init(_: T::Key, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(RecordServer { state: ctx.load().await? })
    }
}

impl<T: Record> DurableServer for RecordServer<T> {
    const NAME: &'static str = T::NAME;

    fn accept(accepted: &mut AcceptedMessages<Self>) {
        messages::accept(accepted);
        T::accept(&mut Methods(accepted));
    }

    fn fields(&mut self) -> Vec<&mut dyn AnyField> {
        vec![&mut self.state]
    }
}

impl<T: Record> Persist for RecordServer<T> {
    type State = Option<T>;

    const VERSION: u32 = T::VERSION;
    const VERSION_MAX: u32 = T::VERSION_MAX;
    const INDEXES: &'static [&'static dyn AnyIndex<Self>] = T::INDEXES;
    const COLLECTIONS: &'static [&'static dyn AnyCollection<Self>] = T::COLLECTIONS;
    const REMOVED: &'static [&'static str] = T::REMOVED;
    const IS_RECORD: bool = true;
    const RELATIONS: Relations = T::RELATIONS;

    /// `Some` adds nothing to the encoding, so the struct of a `#[durable]` can become a record.
    #[cfg(feature = "schema")]
    fn traced_state() -> throng_schema::TracedType {
        throng_schema::TracedType::of::<T>()
    }

    fn state(&self) -> &Option<T> {
        &self.state
    }

    fn migrate(from: u32, stored: Stored<'_>) -> Result<Option<T>, MigrateError> {
        if stored.0 == NO_RECORD { Ok(None) } else { T::migrate(from, stored) }
    }
}

impl<T> fmt::Debug for RecordServer<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RecordServer").field("exists", &self.state.is_some()).finish()
    }
}

fn references_of<T: Record>(state: &Option<T>) -> Vec<Reference> {
    let mut found = Vec::new();
    if let Some(record) = state {
        record.references(&mut found);
    }
    found
}
