//! The derived writes of a session, such as index entries (U35, U39).
//!
//! A handler whose commit can reject it, for a unique value, gets a batch of its own. The batch of the
//! earlier handlers is *sealed* with the record as they have left it, and is committed first.

use std::{mem, sync::Arc};

use throng_runtime::{__private::planted, Exit};

use super::{
    Session,
    batch::{Batch, FailedTurn, Output},
    turn::{Turn, Work},
};
use crate::{
    format::Record,
    process::{changes::DerivedWrites, error::DurableError, request::DeliveryResult},
    store::StoreError,
};

pub(super) struct Sealed {
    pub(super) batch: Batch,
    pub(super) record: Record,
}

/// The handler that the commit of its batch can reject.
pub(super) struct Rejectable {
    call: Option<u64>,
    is_init: bool,
}

/// What a handler leaves behind whose commit was refused.
pub(crate) struct Rejected {
    pub(crate) turn: FailedTurn,
    pub(in crate::process) is_init: bool,
}

impl Session {
    /// Takes the derived writes of the loaded state. If they are outdated, the next commit writes.
    pub(crate) fn start_derived(&mut self, derived: Arc<dyn DerivedWrites>, is_outdated: bool) {
        self.derived = Some(derived);
        self.next.is_changed |= is_outdated;
    }

    /// Takes the derived writes of a turn that has succeeded, before its other changes.
    pub(super) fn take_derived(&mut self, turn: &mut Turn) {
        let Some(derived) = turn.derived.take() else { return };
        if derived.can_reject() {
            let call = if let Work::Call(number) = turn.work { Some(number) } else { None };
            self.seal();
            self.next.is_closed = true;
            self.next.rejectable = Some(Box::new(Rejectable { call, is_init: !turn.is_message }));
        }
        self.derived = Some(derived);
    }

    /// Fails the handler of the batch in flight. The process has to end, because it has that handler's state.
    pub(in crate::process) fn reject_in_flight(&mut self, error: &DurableError) -> Rejected {
        let handler = self.in_flight.rejectable.take().expect("only writes that can reject a handler do so");
        self.fail(StoreError::invalid(error));
        let call = handler.call.and_then(|number| self.open_calls.remove(&number)).map(|open| open.call);
        // The other calls are those of deferred replies, and are retried.
        let is_own = |output: &mut Output| match output {
            Output::Reply(call, _) => Some(call.number) == handler.call,
            _ => true,
        };
        let mut outputs = Vec::from_iter(self.in_flight.outputs.extract_if(.., is_own));
        outputs.extend(self.next.outputs.extract_if(.., is_own));
        for output in &mut outputs {
            if let Output::Delivered(_, result) = output {
                *result = DeliveryResult::Failed(Exit::from(error.clone()));
            }
        }
        Rejected { turn: FailedTurn { call, outputs }, is_init: handler.is_init }
    }

    /// The derived writes of the batch in flight, unless that is only a check.
    pub(in crate::process) fn derived_in_flight(&self) -> Option<Arc<dyn DerivedWrites>> {
        if self.in_flight.is_changed { self.in_flight.derived.clone() } else { None }
    }

    fn seal(&mut self) {
        // After a failure, turns no longer wait for room, and nothing is committed.
        if self.next.is_empty() || self.failure.is_some() || planted!(self.owner.fault, UniqueSharesBatch) {
            return;
        }
        assert!(self.sealed.is_none(), "no turn begins while a closed batch waits");
        let batch = Batch { derived: self.derived.clone(), ..mem::take(&mut self.next) };
        self.sealed = Some(Box::new(Sealed { batch, record: self.record.clone() }));
    }
}
