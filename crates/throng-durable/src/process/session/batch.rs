//! A batch: what finished handlers have written, and what waits for its commit.

use std::{collections::BTreeMap, time::Duration};

use throng_runtime::{__private::HeldReply, Exit};
use tokio::time::Instant;

use crate::{
    process::request::{Call, CallOutcome, Delivery, DeliveryResult, Payload},
    store::{Condition, Space, limits::TRANSACTION_BYTES_MAX},
    table::{Step, TableTurn},
};

/// Something that must not happen before a commit.
pub(in crate::process) enum Output {
    /// The reply to a call by key.
    Reply(Call, CallOutcome),
    /// The reply to a call that was sent to the process's id.
    DirectReply(HeldReply),
    /// A function of `after_commit`.
    Effect(Box<dyn FnOnce() + Send>),
    Delivered(Delivery, DeliveryResult),
    /// It is part of the commit. It is among the outputs, because its destructor is user code.
    Table(Box<TableStep>),
}

/// What a handler has done with shared tables.
pub(in crate::process) struct TableStep {
    /// It says whether its result is still the one that the handler has got.
    pub(in crate::process) step: Step<bool>,
    pub(in crate::process) bytes: usize,
    pub(in crate::process) can_conflict: bool,
    /// Other processes that have had a conflict wait until this step is committed or dropped.
    pub(in crate::process) _turn: Option<TableTurn>,
}

#[derive(Default)]
pub(super) struct Batch {
    /// Whether it has to be written. Otherwise a check is enough.
    pub(super) is_changed: bool,
    /// Whether its transaction writes a record, and does not remove it.
    pub(super) has_record: bool,
    /// The writes besides the record. `None` removes the key.
    pub(super) writes: BTreeMap<(Space, Vec<u8>), Option<Vec<u8>>>,
    pub(super) conditions: Vec<Condition>,
    pub(super) outputs: Vec<Output>,
    /// Whether a transaction of a handler can make it conflict. No further handler joins it then.
    pub(super) is_closed: bool,
    /// The size of its writes and replies.
    pub(super) bytes: usize,
    /// The handlers with changes that nobody repeats if the commit fails.
    pub(super) unacknowledged: usize,
    /// The earliest deadline and [`Call::safe_until`] of the calls of routes whose changes it has.
    pub(super) deadline: Option<(Instant, Duration)>,
    /// The cast whose transaction has closed the batch. It is handled again after a conflict.
    pub(super) repeatable_cast: Option<Box<Payload>>,
}

/// What a turn that has failed leaves behind.
#[derive(Default)]
pub(in crate::process) struct FailedTurn {
    /// The call that fails with it.
    pub(in crate::process) call: Option<Call>,
    pub(in crate::process) outputs: Vec<Output>,
}

impl Output {
    /// Whether it ends a call or a delivery.
    pub(in crate::process) fn finishes_request(&self) -> bool {
        matches!(self, Output::Reply(..) | Output::Delivered(..))
    }

    /// Runs user code, so no lock may be held.
    pub(in crate::process) fn release(self) {
        match self {
            Output::Reply(call, outcome) => call.answer(outcome),
            Output::DirectReply(reply) => reply(Ok(())),
            Output::Effect(effect) => effect(),
            Output::Table(_) => {}
            Output::Delivered(delivery, result) => delivery.finish(result),
        }
    }

    /// Reports that its commit will not happen. Runs destructors of user code, so no lock may be held.
    pub(in crate::process) fn abandon(self, reason: &Exit) {
        match self {
            Output::Reply(call, _) => call.fail(reason),
            Output::DirectReply(reply) => reply(Err(reason.clone())),
            Output::Effect(_) | Output::Table(_) => {}
            Output::Delivered(delivery, DeliveryResult::Failed(reason)) => {
                delivery.finish(DeliveryResult::Failed(reason));
            }
            Output::Delivered(delivery, _) => delivery.finish(DeliveryResult::StoreFailed),
        }
    }
}

/// The steps among outputs, in their order.
pub(super) fn table_steps(outputs: &[Output]) -> impl Iterator<Item = &TableStep> {
    outputs.iter().filter_map(|output| match output {
        Output::Table(step) => Some(&**step),
        _ => None,
    })
}

impl Batch {
    pub(super) fn write(&mut self, space: &Space, key: Vec<u8>, value: Option<Vec<u8>>) {
        self.is_changed = true;
        let key = (space.clone(), key);
        // Only messages are removed here, and their keys are new: one that this batch adds need not be
        // written at all.
        if value.is_none()
            && let Some(Some(added)) = self.writes.remove(&key)
        {
            self.bytes -= key.1.len() + added.len();
            return;
        }
        self.bytes += key.1.len() + value.as_ref().map_or(0, Vec::len);
        self.writes.insert(key, value);
    }

    /// Deferred replies can arrive while the process waits, so its limit of held bytes does not bound them.
    pub(super) fn has_room_for_a_reply(&self) -> bool {
        self.bytes < TRANSACTION_BYTES_MAX / 3
    }

    pub(super) fn is_empty(&self) -> bool {
        !self.is_changed && self.outputs.is_empty()
    }

    /// The numbers of the calls whose replies it holds.
    pub(super) fn call_numbers(&self) -> impl Iterator<Item = u64> {
        self.outputs.iter().filter_map(|output| match output {
            Output::Reply(call, _) => Some(call.number),
            _ => None,
        })
    }
}
