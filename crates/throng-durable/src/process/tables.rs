//! Joins the writes of a handler to shared tables with the commit of its process (U25).
//!
//! The handler needs the result of its closure at once, but other writes may come between the handler and its
//! commit. So the closure runs again in the commit, on the latest entries. The handler knows the tables only
//! by that result: while it stays equal, the commit is right. Thus many processes can take from one counter
//! without a conflict.

use std::{future::poll_fn, panic::resume_unwind};

use super::{DurableError, gate::OutputGate, session::TableStep};
use crate::{
    store::{Revision, Store, StoreError, Transaction},
    table::{ProcessCommit, SharedTableError, Step, Views},
};

/// One value of the largest size fits, with its key.
const WRITE_BYTES_MAX: usize = 1_280 << 10;

/// Runs a step for the handler, after the handler's earlier steps, and adds it to the turn.
pub(super) async fn transact<O: Clone + PartialEq + Send + 'static>(
    gate: &OutputGate,
    step: Step<O>,
) -> Result<O, SharedTableError> {
    // So the result includes the writes of earlier handlers, and a conflict cannot lose their casts.
    poll_fn(|cx| gate.poll_committed(cx)).await;
    let Some(earlier) = gate.lock().session.table_steps_of_turn() else {
        return Err(SharedTableError::Invalid(
            "cannot run a transaction in `terminate`: it would not be saved",
        ));
    };
    let is_first = !gate.lock().session.has_transaction_in_turn();
    let turn = if is_first && gate.lock().takes_turns { step.take_turn().await } else { None };
    let trial = step.clone().after(earlier)?.submit(|_| false).await;
    // `None` means that an earlier step has another result by now.
    let outdated = || SharedTableError::not_applied(StoreError::Conflict);
    if matches!(trial, Ok(None)) {
        gate.fail(StoreError::Conflict);
    }
    let result = trial.map_err(SharedTableError::of_read).and_then(|result| result.ok_or_else(outdated));
    if let Err(error @ (SharedTableError::Unavailable(_) | SharedTableError::Overloaded(_))) = &result {
        // The message is handled again. Otherwise a passing failure could be stored as the reply to an
        // idempotency key.
        gate.fail(error.clone().into());
    }
    let result = result?;
    gate.add_table_step(TableStep {
        step: step.expecting(result.clone()),
        bytes: 0,
        can_conflict: true,
        _turn: turn,
    });
    Ok(result)
}

/// Adds a write that depends on no read to the turn.
pub(super) fn write(gate: &OutputGate, step: Result<Step<()>, SharedTableError>) -> Result<(), DurableError> {
    // A trial on the copy in memory finds what would be refused.
    let step = step?;
    let mut views = Views::default();
    step.run(&mut views).unwrap_or_else(|panic| resume_unwind(panic))?;
    let bytes = gate.add_table_step(TableStep {
        step: step.expecting(()),
        bytes: views.bytes().1,
        can_conflict: false,
        _turn: None,
    });
    DurableError::check_limit(
        "the size of one handler's writes to shared tables in bytes",
        bytes,
        WRITE_BYTES_MAX,
    )
}

/// Commits the transaction of a process, with its steps if it has any.
pub(super) async fn commit(
    store: &Store,
    transaction: Transaction,
    mut steps: Vec<Step<bool>>,
) -> Result<Vec<Revision>, StoreError> {
    let Some(last) = steps.pop() else { return store.commit_in_turn(transaction).await };
    transaction.validate()?;
    let process = ProcessCommit::new(store, transaction);
    match last.after(steps)?.submit_with(|is_equal| *is_equal == Some(true), Some(process)).await {
        Ok(answer) => answer?.1.ok_or(StoreError::Conflict),
        // The closure panics on the latest entries. In the retry it does so in its handler.
        Err(_) => Err(StoreError::Conflict),
    }
}
