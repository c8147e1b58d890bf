//! A turn: what the running handler has asked for. None of it counts unless the handler succeeds (U12).

use std::{collections::BTreeMap, sync::Arc};

use super::{Output, err_reply::ErrReply};
use crate::{
    format::{Blob, StoredState, Timer},
    process::{
        DurableError,
        cause::Cause,
        changes::{Changes, DerivedWrites, PendingWrite},
        request::{CallOutcome, Delivery, Payload},
    },
    store::{Condition, Space},
};

/// The most bytes of the writes that one handler adds to its commit.
const WRITE_BYTES_MAX: usize = 1 << 20;

#[derive(Default)]
pub(crate) struct Turn {
    pub(super) work: Work,
    /// Whether it handles a message. `init` does not.
    pub(in crate::process) is_message: bool,
    /// Whether it is a call of `migrate_all`, which does not keep its process in memory.
    pub(in crate::process) is_migration: bool,
    /// Whether the state cannot have changed.
    pub(super) is_read_only: bool,
    pub(crate) is_deleted: bool,
    /// All timers of the process, if the handler has changed any.
    pub(super) timers: Option<BTreeMap<String, Timer>>,
    pub(super) derived: Option<Arc<dyn DerivedWrites>>,
    pub(super) writes: Vec<PendingWrite>,
    pub(super) conditions: Vec<Condition>,
    /// The replies to open calls, by their numbers.
    pub(super) replies: Vec<(u64, CallOutcome)>,
    pub(super) outputs: Vec<Output>,
    /// The first request of the handler that cannot be stored. It fails the handler.
    pub(crate) failure: Option<DurableError>,
    pub(super) err_reply: Option<ErrReply>,
    write_bytes: usize,
    pub(crate) computed_bytes: usize,
    /// Unless it is inherited, it is made at its first use.
    pub(super) cause: Option<Box<Cause>>,
}

/// The state after a handler that has changed it.
pub(crate) struct ChangedState {
    pub(crate) stored: StoredState,
    /// Its encoding without the fields that its type lacks.
    pub(crate) known: Blob,
}

/// What a turn handles.
#[derive(Default)]
pub(super) enum Work {
    /// `init`, or a message to the process's id.
    #[default]
    Unacknowledged,
    Cast(Payload),
    /// The open call with this number.
    Call(u64),
    Delivery(Delivery),
}

impl Turn {
    pub(crate) fn new(is_message: bool) -> Turn {
        Turn { is_message, ..Turn::default() }
    }

    /// The name of its message, if its handler has replied with an `Err` that undoes it.
    pub(crate) fn refused_message(&self) -> Option<&'static str> {
        self.err_reply.map(|reply| reply.message)
    }

    /// The last write of each key of a space. `None` is a removal.
    pub(crate) fn writes_to(&self, space: &Space) -> BTreeMap<Vec<u8>, Option<Vec<u8>>> {
        let writes = self.writes.iter().map(|pending| &pending.write).filter(|write| write.space == *space);
        writes.map(|write| (write.key.clone(), write.value.clone())).collect()
    }

    pub(crate) fn needs_encoding(&self) -> bool {
        (!self.is_read_only || self.is_migration) && !self.is_deleted
    }

    /// Adds changes, also beyond the limit: dropping them would run user code.
    pub(crate) fn join(&mut self, changes: Changes) -> Result<(), DurableError> {
        let Changes { writes, bytes, computed, derived, effects, fallback } = changes;
        self.writes.extend(writes);
        if derived.is_some() {
            self.derived = derived;
        }
        if let Some(computed) = computed {
            self.computed_bytes += computed.bytes();
            self.outputs.push(Output::Computed(computed));
        }
        if let Some(fallback) = fallback {
            self.computed_bytes += bytes;
            self.outputs.push(Output::Fallback(fallback));
        }
        self.outputs.extend(effects.into_iter().map(Output::Effect));
        self.write_bytes += bytes;
        let what =
            "the size of one handler's index entries, items, timers, posted messages and parts in bytes";
        DurableError::check_limit(what, self.write_bytes, WRITE_BYTES_MAX)
    }
}
