//! Ends the turn of a handler: encodes its state and computes its index entries, or undoes it.

use throng_codec::stored;
use throng_runtime::{
    __private::{ServerGate, has_new_defaults, warn_of_earlier_default},
    Ctx, Exit,
};

use super::unknown_fields;
use crate::{
    cleanup::files,
    format::{Blob, StoredState},
    indexes::commit::ListWriter,
    process::{DurableError, OutputGate},
    server::{Entries, Persist, encode, encode_state, restore_state},
    store::Rank,
};

impl<S: Persist> ServerGate<S> for OutputGate {
    fn poll_init<T>(&self, poll: impl FnOnce() -> T) -> T {
        Rank::Nested.run(poll)
    }

    fn end_turn(&self, server: &mut S, ctx: &mut Ctx<S>) -> Result<(), Exit> {
        let (before, needs_encoding, is_deleted, refused) = {
            let session = &mut self.lock().session;
            let Some(turn) = &mut session.turn else { return Ok(()) };
            turn.failure.take().map_or(Ok(()), Err)?;
            let before = session.encoded_state.clone().ok_or(DurableError::NotLoaded)?;
            (before, turn.needs_encoding(), turn.is_deleted, turn.refused_message())
        };
        if let Some(message) = refused {
            if S::IS_RECORD || has_new_defaults(self.namespace.node()) {
                return Ok(undo(self, server, ctx, &before)?);
            }
            if self.lock().session.has_requests() || has_changed(server, &before) {
                warn_of_saved_err(self, message);
            }
        }
        let changed = if needs_encoding { encode_state::<S>(server.state(), &before)? } else { None };
        save::<S>(self, before, changed)?;
        if is_deleted {
            // The server still has the old state.
            ctx.stop(Exit::Normal);
        }
        Ok(())
    }
}

/// Adds the turn to the next commit. `changed` is the new state with its decoded copy.
fn save<S: Persist>(
    gate: &OutputGate,
    before: Blob,
    changed: Option<(StoredState, S::State)>,
) -> Result<(), DurableError> {
    let mut state = None;
    let mut entries = None;
    if let Some((encoded, decoded)) = changed {
        if let Some(links) = files::links(gate, &before, &encoded.bytes)
            && let Some(turn) = &mut gate.lock().session.turn
        {
            turn.join(links)?;
        }
        state = Some(encoded);
        entries = Some(Entries::of::<S>(&gate.queue.key, &decoded));
    }
    if let Some(list) = ListWriter::of(gate) {
        list.join_turn(gate, entries)?;
        if state.is_none() && list.needs_stored_state(gate) {
            state = Some(StoredState { version: S::VERSION, bytes: before });
        }
    }
    let changed = state.map(|state| unknown_fields::add::<S>(gate, state)).transpose()?;
    gate.finish_turn(changed);
    Ok(())
}

/// Takes back all that a handler has done, except its reply (U108).
fn undo<S: Persist>(
    gate: &OutputGate,
    server: &mut S,
    ctx: &mut Ctx<S>,
    before: &[u8],
) -> Result<(), DurableError> {
    let is_state_changed = has_changed(server, before);
    if is_state_changed {
        let earlier = stored::decode(before).map_err(|error| DurableError::unstorable("the state", error))?;
        if restore_state(server, earlier)? {
            // A hash map has a new order now.
            let encoded = encode("the state", server.state(), before.len())?;
            gate.lock().session.encoded_state = Some(encoded.into());
        } else {
            // The key's next message starts a process with the saved state.
            ctx.stop(Exit::Normal);
        }
    }
    let has_changes = is_state_changed || gate.lock().session.has_requests();
    gate.undo_turn(has_changes);
    if let Some(list) = ListWriter::of(gate) {
        list.undo_turn();
    }
    gate.finish_turn(None);
    Ok(())
}

fn has_changed<S: Persist>(server: &S, before: &[u8]) -> bool {
    !encode("the state", server.state(), before.len()).is_ok_and(|bytes| bytes == before)
}

fn warn_of_saved_err(gate: &OutputGate, message: &str) {
    let difference = format!("the changes of `{message}` before its `Err`");
    let detail = "they are saved, and the new defaults would undo them; if they have to be saved, mark the \
                  method `#[call(save_on_err)]`";
    warn_of_earlier_default(gate.namespace.node(), &difference, &detail);
}
