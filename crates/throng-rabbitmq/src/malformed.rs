//! Rewrites the frames of a message that lapin cannot parse, and marks the message (pure, B18).
//!
//! RabbitMQ passes on any bytes as a routing key, a property or the name of a header. lapin ends the
//! connection if they are not UTF-8, so such a message would block its queue.

use std::{
    collections::{BTreeSet, VecDeque},
    mem,
};

use lapin::{
    protocol::{
        basic::parse_properties,
        constants::{FRAME_END, FRAME_HEADER, FRAME_METHOD},
    },
    types::parsing::parse_field_table,
};
use throng_flow::__private::{escape_invalid_utf8, headers};

/// The header that marks a rewritten message. It is never sent to the broker.
pub(crate) const MALFORMED_HEADER: &str = "Throng-Malformed";

/// The type, the channel and the size of a frame.
const PREFIX_BYTES: usize = 7;
/// A larger frame is passed on unread.
const PAYLOAD_BYTES_MAX: usize = 1 << 20;
/// lapin accepts a frame of properties of 128 KiB. The other properties take less than 4 KiB.
const TABLE_BYTES_MAX: usize = 124 << 10;
/// The class and the method of `basic.deliver`.
const DELIVER: [u8; 4] = [0, 60, 0, 60];
/// The delivery tag, and the flag `redelivered`.
const DELIVERY_TAG_BYTES: usize = 9;
/// The class, the weight and the size of the body, which precede the properties.
const CONTENT_PREFIX_BYTES: usize = 12;
const HEADERS_FLAG: u16 = 1 << 13;

enum Field {
    Text,
    Table,
    Fixed(usize),
}

/// The properties of a message in the order of their flags, from `content_type` to `cluster_id`.
const PROPERTIES: [Field; 14] = {
    use Field::{Fixed, Table, Text};
    [Text, Text, Table, Fixed(1), Fixed(1), Text, Text, Text, Text, Fixed(8), Text, Text, Text, Text]
};

/// Copies the bytes from a broker to `output`. It changes only the frames of malformed messages.
#[derive(Default)]
pub(crate) struct FrameRepairer {
    pub(crate) output: VecDeque<u8>,
    /// The beginning of a frame.
    partial: Vec<u8>,
    /// The bytes that remain of a frame which is passed on unread.
    unread_bytes: usize,
    /// The channels whose next properties belong to a message with a rewritten routing key.
    marked_channels: BTreeSet<[u8; 2]>,
}

impl FrameRepairer {
    pub(crate) fn push(&mut self, bytes: &[u8]) {
        let mut input = mem::take(&mut self.partial);
        input.extend_from_slice(bytes);
        let mut start = 0;
        while let Some(length) = self.copy_next(&input[start..]) {
            start += length;
        }
        input.drain(..start);
        self.partial = input;
    }

    /// Copies a frame or a part of one, and returns its length. `None` means that more input is needed.
    fn copy_next(&mut self, input: &[u8]) -> Option<usize> {
        if self.unread_bytes > 0 {
            let length = self.unread_bytes.min(input.len());
            self.output.extend(&input[..length]);
            self.unread_bytes -= length;
            return (length > 0).then_some(length);
        }
        let [kind, high, low, size @ ..] = *input.first_chunk::<PREFIX_BYTES>()?;
        let size = u32::from_be_bytes(size) as usize;
        let length = size.saturating_add(PREFIX_BYTES + 1);
        if ![FRAME_METHOD, FRAME_HEADER].contains(&kind) || size > PAYLOAD_BYTES_MAX {
            self.unread_bytes = length;
            return Some(0);
        }
        let frame = input.get(..length)?;
        match self.repair(kind, [high, low], &frame[PREFIX_BYTES..length - 1]) {
            Some(payload) => {
                self.output.extend([kind, high, low]);
                self.output.extend(with_length(&payload));
                self.output.push_back(FRAME_END);
            }
            None => self.output.extend(frame),
        }
        Some(length)
    }

    /// Returns the new payload of a frame, or `None` if it stays as it is.
    fn repair(&mut self, kind: u8, channel: [u8; 2], payload: &[u8]) -> Option<Vec<u8>> {
        if kind == FRAME_METHOD {
            let repaired = repair_deliver(payload).filter(|repaired| repaired != payload)?;
            self.marked_channels.insert(channel);
            return Some(repaired);
        }
        let is_marked = self.marked_channels.remove(&channel);
        let (prefix, properties) = payload.split_at_checked(CONTENT_PREFIX_BYTES)?;
        if !is_marked && parse_properties(properties).is_ok() {
            return None;
        }
        Some([prefix, &repair_properties(properties)?].concat())
    }
}

/// The fields are the consumer tag, the delivery tag, the exchange and the routing key.
fn repair_deliver(payload: &[u8]) -> Option<Vec<u8>> {
    let mut input = payload.strip_prefix(&DELIVER)?;
    let mut output = Vec::with_capacity(payload.len());
    output.extend(DELIVER);
    copy_text(&mut input, &mut output)?;
    output.extend(input.split_off(..DELIVERY_TAG_BYTES)?);
    copy_text(&mut input, &mut output)?;
    copy_text(&mut input, &mut output)?;
    Some(output)
}

fn repair_properties(properties: &[u8]) -> Option<Vec<u8>> {
    let (flags, mut input) = properties.split_first_chunk()?;
    let flags = u16::from_be_bytes(*flags);
    let mut output = Vec::from((flags | HEADERS_FLAG).to_be_bytes());
    for (position, field) in PROPERTIES.iter().enumerate() {
        let is_present = flags & (0x8000 >> position) != 0;
        match (field, is_present) {
            (Field::Table, true) => {
                let length = u32::from_be_bytes(input.split_off(..4)?.try_into().ok()?);
                output.extend(marked_table(input.split_off(..length as usize)?));
            }
            (Field::Table, false) => output.extend(marked_table(&[])),
            (Field::Text, true) => copy_text(&mut input, &mut output)?,
            (Field::Fixed(length), true) => output.extend(input.split_off(..*length)?),
            (_, false) => {}
        }
    }
    Some(output)
}

/// Adds the mark to the entries of a table. If they cannot be parsed, their bytes become one entry.
fn marked_table(entries: &[u8]) -> Vec<u8> {
    let entries = &entries[..entries.len().min(TABLE_BYTES_MAX)];
    let mut output = Vec::new();
    if parse_field_table(&*with_length(entries)).is_ok() {
        output.extend(entries);
    } else {
        write_text(headers::UNREADABLE, &mut output);
        output.push(b'x');
        output.extend(with_length(entries));
    }
    write_text(MALFORMED_HEADER, &mut output);
    output.extend([b't', 1]);
    with_length(&output)
}

fn copy_text(input: &mut &[u8], output: &mut Vec<u8>) -> Option<()> {
    let length = usize::from(*input.split_off_first()?);
    write_text(&escape_invalid_utf8(input.split_off(..length)?), output);
    Some(())
}

/// Writes a short string of AMQP, which has at most 255 bytes.
fn write_text(text: &str, output: &mut Vec<u8>) {
    let length = text.floor_char_boundary(u8::MAX.into());
    output.push(length as u8);
    output.extend(&text.as_bytes()[..length]);
}

fn with_length(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32).to_be_bytes(), bytes].concat()
}

#[cfg(test)]
mod tests {
    use lapin::protocol::constants::FRAME_BODY;

    use super::*;

    fn frame(kind: u8, payload: &[u8]) -> Vec<u8> {
        [&[kind, 0, 1], &*with_length(payload), &[FRAME_END]].concat()
    }

    fn message(routing_key: &[u8], properties: &[u8]) -> Vec<u8> {
        let method =
            [&DELIVER[..], b"\x01c", &[0xff; 9], &[0, routing_key.len() as u8], routing_key].concat();
        let header = [&[0; CONTENT_PREFIX_BYTES], properties].concat();
        [frame(FRAME_METHOD, &method), frame(FRAME_HEADER, &header), frame(FRAME_BODY, b"\x01\xf6")].concat()
    }

    #[test]
    fn b18_only_malformed_messages_change_however_the_input_is_split() {
        let good = message("Köln".as_bytes(), b"\x80\0\x04text");
        let input = [&*good, &message(b"K\xf6ln", &[0, 0]), &good].concat();
        let marked = [&HEADERS_FLAG.to_be_bytes(), &*marked_table(&[])].concat();
        let expected = [&*good, &message(br"K\xf6ln", &marked), &good].concat();
        for part_bytes in 1..=input.len() {
            let mut repairer = FrameRepairer::default();
            for part in input.chunks(part_bytes) {
                repairer.push(part);
            }
            assert_eq!(repairer.output, expected, "parts of {part_bytes} bytes");
        }
    }

    #[test]
    fn b18_lapin_parses_the_repair_of_any_changed_byte() {
        let table = with_length(&[&b"\x01aF"[..], &with_length(b"\x01bt\x01")].concat());
        let properties = [&b"\xb4\0\x04text"[..], &table, b"\x02\xff", &[0xf6; 255]].concat();
        assert!(repair_properties(&properties).is_some());
        for position in 2..30 {
            for byte in 0..=u8::MAX {
                let mut changed = properties.clone();
                changed[position] = byte;
                // With a length beyond the frame, the broker would not have accepted the message.
                let Some(repaired) = repair_properties(&changed) else { continue };
                let (_, parsed) = parse_properties(&*repaired).unwrap();
                assert!(parsed.headers().as_ref().unwrap().contains_key(MALFORMED_HEADER));
            }
        }
    }
}
