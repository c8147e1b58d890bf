//! Ends the turn of a handler: encodes its state, and computes its index entries.

use throng_runtime::{__private::ServerGate, Exit};

use crate::{
    cleanup::files,
    format::StoredState,
    indexes::commit::ListWriter,
    process::{DurableError, OutputGate},
    server::{Entries, Persist, encode_state},
    store::Rank,
};

impl<S: Persist> ServerGate<S> for OutputGate {
    fn poll_init<T>(&self, poll: impl FnOnce() -> T) -> T {
        Rank::Nested.run(poll)
    }

    fn end_turn(&self, server: &S) -> Result<(), Exit> {
        let (before, needs_encoding) = {
            let session = &mut self.lock().session;
            let Some(turn) = &mut session.turn else { return Ok(()) };
            turn.failure.take().map_or(Ok(()), Err)?;
            (session.encoded_state.clone().ok_or(DurableError::NotLoaded)?, turn.needs_encoding())
        };
        let mut changed = None;
        let mut entries = None;
        if needs_encoding && let Some((state, decoded)) = encode_state::<S>(server.state(), &before)? {
            if let Some(links) = files::links(self, &before, &state.bytes)
                && let Some(turn) = &mut self.lock().session.turn
            {
                turn.join(links)?;
            }
            changed = Some(state);
            entries = Some(Entries::of::<S>(&self.queue.key, &decoded));
        }
        if let Some(list) = ListWriter::of(self) {
            list.join_turn(self, entries)?;
            if changed.is_none() && list.needs_stored_state(self) {
                changed = Some(StoredState { version: S::VERSION, bytes: before });
            }
        }
        self.finish_turn(changed);
        Ok(())
    }
}
