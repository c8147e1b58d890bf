//! The format of a port's frames, version 1 (pure). Numbers are big-endian.
//!
//! ```text
//!   purpose 1 · is urgent 1 · stream 8 · id of the request 8 · length of the name 1 · name · body
//! ```
//!
//! Only requests and notifications have a name. A frame with an unknown purpose is skipped.

use super::Lane;

const HEADER_BYTES: usize = 19;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Frame<'a> {
    pub(super) purpose: Purpose,
    pub(super) id: u64,
    pub(super) lane: Lane,
    pub(super) name: &'a str,
    pub(super) body: &'a [u8],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    Request = 1,
    Notification = 2,
    Response = 3,
    NoListener = 4,
    TooLarge = 5,
    /// The listener has dropped the request, or its response found no room.
    Unanswered = 6,
}

impl Purpose {
    const ALL: [Purpose; 6] = [
        Self::Request,
        Self::Notification,
        Self::Response,
        Self::NoListener,
        Self::TooLarge,
        Self::Unanswered,
    ];

    pub(super) fn is_refusal(self) -> bool {
        matches!(self, Purpose::NoListener | Purpose::TooLarge | Purpose::Unanswered)
    }
}

impl<'a> Frame<'a> {
    pub(super) fn encode(&self) -> Vec<u8> {
        let (is_urgent, stream) = match self.lane {
            Lane::Urgent => (1, 0),
            Lane::Stream(stream) => (0, stream),
        };
        let mut bytes = Vec::with_capacity(HEADER_BYTES + self.name.len() + self.body.len());
        bytes.extend([self.purpose as u8, is_urgent]);
        bytes.extend(stream.to_be_bytes());
        bytes.extend(self.id.to_be_bytes());
        bytes.push(self.name.len() as u8);
        bytes.extend_from_slice(self.name.as_bytes());
        bytes.extend_from_slice(self.body);
        bytes
    }

    pub(super) fn decode(bytes: &'a [u8]) -> Option<Frame<'a>> {
        let (&[purpose, is_urgent], rest) = bytes.split_first_chunk()?;
        let (stream, rest) = rest.split_first_chunk()?;
        let (id, rest) = rest.split_first_chunk()?;
        let (&name_bytes, rest) = rest.split_first()?;
        let (name, body) = rest.split_at_checked(name_bytes.into())?;
        Some(Frame {
            purpose: Purpose::ALL.into_iter().find(|known| *known as u8 == purpose)?,
            id: u64::from_be_bytes(*id),
            lane: if is_urgent == 1 { Lane::Urgent } else { Lane::Stream(u64::from_be_bytes(*stream)) },
            name: str::from_utf8(name).ok()?,
            body,
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn k27_the_format_is_stable() {
        let frame = Frame { purpose: Purpose::Request, id: 2, lane: Lane::Stream(7), name: "ab", body: b"c" };
        let bytes = b"\x01\0\0\0\0\0\0\0\0\x07\0\0\0\0\0\0\0\x02\x02abc";
        assert_eq!((&*frame.encode(), Frame::decode(bytes)), (&bytes[..], Some(frame)));
    }

    proptest! {
        #[test]
        fn k7_any_bytes_are_decoded_without_a_panic(bytes in prop::collection::vec(0_u8..8, 0..40)) {
            let _ = Frame::decode(&bytes);
        }
    }
}
