//! Reads the input of a connection, and passes its responses and messages to the phase.

use std::time::Instant;

use super::{
    Ended, INTEREST, Message, Net, Phase,
    connection::{self, Connection, Purpose, State},
    frame::{self, Frame, Opcode},
    lost, token,
};
use crate::response::{self, ResponseError};

/// The most reads from one connection in one turn of the poll loop, so that it cannot delay the others or the
/// schedule.
const READS_PER_TURN: usize = 4;

impl Net {
    /// Reads until no input is left, which a read that does not fill the buffer shows. The end of a closed
    /// connection has no event of its own, so it needs another read.
    pub(super) fn readable(
        &mut self,
        id: usize,
        is_closed: bool,
        phase: &mut impl Phase,
    ) -> Result<(), Ended> {
        let mut scratch = std::mem::take(&mut self.scratch);
        let result = self.read_all(id, is_closed, &mut scratch, phase);
        self.scratch = scratch;
        result
    }

    fn read_all(
        &mut self,
        id: usize,
        is_closed: bool,
        scratch: &mut [u8],
        phase: &mut impl Phase,
    ) -> Result<(), Ended> {
        let generation = self.generations[id];
        for _ in 0..READS_PER_TURN {
            let Some(connection) = &mut self.connections[id] else { return Ok(()) };
            if connection.paused && connection.state == State::Open {
                return Ok(());
            }
            let Some(count) = connection.read(scratch).map_err(|error| lost(&error))? else { return Ok(()) };
            if count == 0 {
                return Err(Ended::Lost("closed by the server".to_owned()));
            }
            self.bytes += count as u64;
            self.decode(id, &scratch[..count], phase)?;
            if self.connections[id].as_ref().is_some_and(Connection::has_too_much_input) {
                return Err(Ended::Lost("a message of more than 16 MiB".to_owned()));
            }
            if count < scratch.len() && !is_closed || self.generations[id] != generation {
                return Ok(());
            }
        }
        // This causes another event for the input that is left.
        let Some(connection) = &mut self.connections[id] else { return Ok(()) };
        self.poll
            .registry()
            .reregister(&mut connection.stream, token(id, generation), INTEREST)
            .map_err(|error| lost(&error))
    }

    /// Decodes the complete frames of the input, and keeps the incomplete last one for the next read.
    fn decode(&mut self, id: usize, bytes: &[u8], phase: &mut impl Phase) -> Result<(), Ended> {
        let Some(connection) = &mut self.connections[id] else { return Ok(()) };
        let generation = self.generations[id];
        let mut kept = std::mem::take(&mut connection.partial);
        if kept.is_empty() {
            let used = self.handle_frames(id, bytes, phase)?;
            kept.extend_from_slice(&bytes[used..]);
        } else {
            kept.extend_from_slice(bytes);
            let used = self.handle_frames(id, &kept, phase)?;
            kept.drain(..used);
        }
        if let (true, Some(connection)) = (self.generations[id] == generation, &mut self.connections[id])
            && !kept.is_empty()
        {
            connection.partial = kept;
        }
        Ok(())
    }

    /// Handles complete frames, and returns their length. It stops if the client gets a new connection
    /// meanwhile.
    fn handle_frames(&mut self, id: usize, bytes: &[u8], phase: &mut impl Phase) -> Result<usize, Ended> {
        let now = Instant::now();
        let generation = self.generations[id];
        let mut used = 0;
        let Some(connection) = &mut self.connections[id] else { return Ok(0) };
        if let purpose @ (Purpose::Page | Purpose::Requests) = connection.purpose {
            return self.take_response(id, purpose, bytes, phase, now);
        }
        if connection.state != State::Open {
            let Some(length) = connection::answer(bytes)? else { return Ok(0) };
            connection.state = State::Open;
            used = length;
            phase.opened(self, id, now);
        }
        while self.generations[id] == generation
            && let Some((frame, length)) =
                frame::first(&bytes[used..]).map_err(|error| Ended::Lost(error.to_string()))?
        {
            used += length;
            self.frames += 1;
            self.take_frame(id, &frame, phase, now)?;
        }
        Ok(used)
    }

    fn take_response(
        &mut self,
        id: usize,
        purpose: Purpose,
        bytes: &[u8],
        phase: &mut impl Phase,
        now: Instant,
    ) -> Result<usize, Ended> {
        let response = match response::parse(bytes, false) {
            Err(ResponseError::Incomplete) => return Ok(0),
            parsed => parsed.map_err(|error| Ended::Lost(error.to_string()))?,
        };
        if purpose == Purpose::Page {
            self.cut(id);
        }
        phase.loaded(self, id, &response, now);
        Ok(bytes.len())
    }

    fn take_frame(
        &mut self,
        id: usize,
        frame: &Frame<'_>,
        phase: &mut impl Phase,
        now: Instant,
    ) -> Result<(), Ended> {
        match frame.opcode {
            Opcode::Text if frame.is_final => self.take_text(id, frame.payload, phase, now),
            Opcode::Text | Opcode::Binary | Opcode::Continuation => self.take_piece(id, frame, phase, now),
            Opcode::Close => {
                let code = frame.payload.first_chunk().map_or(1005, |code| u16::from_be_bytes(*code));
                self.write(id, Opcode::Close, frame.payload.get(..2).unwrap_or_default());
                Err(Ended::Closed(code))
            }
            Opcode::Ping if !self.is_congested(id) => {
                self.write(id, Opcode::Pong, frame.payload);
                Ok(())
            }
            Opcode::Ping | Opcode::Pong => Ok(()),
        }
    }

    fn take_piece(
        &mut self,
        id: usize,
        frame: &Frame<'_>,
        phase: &mut impl Phase,
        now: Instant,
    ) -> Result<(), Ended> {
        let Some(Some(connection)) = self.connections.get_mut(id) else { return Ok(()) };
        if frame.opcode != Opcode::Continuation {
            connection.is_in_binary = frame.opcode == Opcode::Binary;
        }
        if connection.is_in_binary {
            return Ok(());
        }
        connection.pieces.extend_from_slice(frame.payload);
        if !frame.is_final {
            return Ok(());
        }
        let whole = std::mem::take(&mut connection.pieces);
        self.take_text(id, &whole, phase, now)
    }

    fn take_text(
        &mut self,
        id: usize,
        text: &[u8],
        phase: &mut impl Phase,
        now: Instant,
    ) -> Result<(), Ended> {
        let message = Message::scan(text).ok_or_else(|| Ended::Lost("invalid channel message".to_owned()))?;
        if let (b"hb", Some(connection)) = (message.reference, &mut self.connections[id]) {
            connection.heartbeat_sent = None;
        }
        phase.message(self, id, &message, now);
        Ok(())
    }
}
