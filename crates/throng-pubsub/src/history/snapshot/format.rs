//! The file format of saved histories (pure): a header line, then JSON.
//!
//! ```text
//!    throng-history 1 <bytes> <checksum>\n
//!    {"topics":[{"topic":"room:1","epoch":"…","offset":7,"records":[{"event":"said","payload":{…},"at":1764000000000}]}],
//!     "answers":[{"client":"user:1","topic":"room:1","messages":[{"id":"…","at":…,"status":"ok","response":{…}}]}]}
//! ```
//!
//! Damaged data is refused as a whole: a wrong replay is worse than none.

use std::{borrow::Cow, str};

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use crate::position::Position;

const MAGIC: &str = "throng-history";
const VERSION: u32 = 1;

/// The saved topics, and the replies to the messages of clients.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Snapshot<'a> {
    #[serde(borrow)]
    pub(super) topics: Vec<TopicPart<'a>>,
    #[serde(borrow)]
    pub(super) answers: Vec<ClientPart<'a>>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct TopicPart<'a> {
    #[serde(borrow)]
    pub(super) topic: Cow<'a, str>,
    #[serde(flatten)]
    pub(super) position: Position,
    #[serde(borrow)]
    pub(super) records: Vec<RecordPart<'a>>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct RecordPart<'a> {
    #[serde(borrow)]
    pub(super) event: Cow<'a, str>,
    #[serde(borrow)]
    pub(super) payload: Cow<'a, RawValue>,
    pub(super) at: u64,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct ClientPart<'a> {
    #[serde(borrow)]
    pub(super) client: Cow<'a, str>,
    #[serde(borrow)]
    pub(super) topic: Cow<'a, str>,
    #[serde(borrow)]
    pub(super) messages: Vec<MessagePart<'a>>,
}

/// A message that was handled: without `answer` and `crashed`, it was not replied to.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct MessagePart<'a> {
    #[serde(borrow)]
    pub(super) id: Cow<'a, str>,
    pub(super) at: u64,
    #[serde(borrow, skip_serializing_if = "Option::is_none")]
    pub(super) answer: Option<AnswerPart<'a>>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) crashed: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct AnswerPart<'a> {
    #[serde(borrow)]
    pub(super) status: Cow<'a, str>,
    #[serde(borrow)]
    pub(super) response: Cow<'a, RawValue>,
}

/// Why a snapshot could not be decoded.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SnapshotError {
    /// The data does not begin with the header of a snapshot.
    #[error("the data is not a history snapshot")]
    Foreign,
    /// The version of the format is not supported.
    #[error("unsupported snapshot version {0}: another release of Throng saved these topic histories")]
    Version(u32),
    /// The data is truncated, or longer than what was written.
    #[error("the snapshot is truncated or corrupt: found {found} bytes, expected {written}")]
    Cut {
        /// The number of bytes found.
        found: usize,
        /// The number of bytes written.
        written: usize,
    },
    /// The checksum does not match.
    #[error("the snapshot is corrupt: checksum mismatch")]
    Checksum,
    /// The data is intact, but not a valid snapshot.
    #[error("the snapshot is malformed: {0}")]
    Malformed(serde_json::Error),
}

pub(super) fn encode(snapshot: &Snapshot<'_>) -> Result<Vec<u8>, serde_json::Error> {
    let body = serde_json::to_vec(snapshot)?;
    let mut bytes = format!("{MAGIC} {VERSION} {} {:08x}\n", body.len(), crc32(&body)).into_bytes();
    bytes.extend_from_slice(&body);
    Ok(bytes)
}

pub(crate) fn decode(bytes: &[u8]) -> Result<Snapshot<'_>, SnapshotError> {
    let end = bytes.iter().take(128).position(|byte| *byte == b'\n').ok_or(SnapshotError::Foreign)?;
    let (head, body) =
        (str::from_utf8(&bytes[..end]).map_err(|_| SnapshotError::Foreign)?, &bytes[end + 1..]);
    let mut words = head.split(' ');
    if words.next() != Some(MAGIC) {
        return Err(SnapshotError::Foreign);
    }
    let mut word = || words.next().ok_or(SnapshotError::Foreign);
    let version = word()?.parse().map_err(|_| SnapshotError::Foreign)?;
    if version != VERSION {
        return Err(SnapshotError::Version(version));
    }
    let written = word()?.parse().map_err(|_| SnapshotError::Foreign)?;
    if body.len() != written {
        return Err(SnapshotError::Cut { found: body.len(), written });
    }
    if u32::from_str_radix(word()?, 16) != Ok(crc32(body)) {
        return Err(SnapshotError::Checksum);
    }
    serde_json::from_slice(body).map_err(SnapshotError::Malformed)
}

/// CRC-32 (ISO-HDLC). Detects damage by disks or truncation, not manipulation.
fn crc32(bytes: &[u8]) -> u32 {
    const TABLE: [u32; 256] = {
        let mut table = [0; 256];
        let mut index = 0;
        while index < 256 {
            let mut value = index as u32;
            let mut bit = 0;
            while bit < 8 {
                value = if value & 1 == 1 { value >> 1 ^ 0xedb8_8320 } else { value >> 1 };
                bit += 1;
            }
            table[index] = value;
            index += 1;
        }
        table
    };
    !bytes.iter().fold(!0, |crc, byte| TABLE[((crc ^ u32::from(*byte)) & 255) as usize] ^ (crc >> 8))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn position() -> Position {
        "0f3kq9xw2m:42".parse().unwrap()
    }

    fn written(topic: &str, words: &str) -> Vec<u8> {
        let payload = serde_json::value::to_raw_value(&serde_json::json!({ "words": words })).unwrap();
        let records = vec![RecordPart { event: "said".into(), payload: Cow::Borrowed(&payload), at: 7 }];
        let topics = vec![TopicPart { topic: topic.into(), position: position(), records }];
        let answer = Some(AnswerPart { status: "ok".into(), response: Cow::Borrowed(&payload) });
        let messages = vec![
            MessagePart { id: "1".into(), at: 8, answer, crashed: false },
            MessagePart { id: "2".into(), at: 9, answer: None, crashed: true },
        ];
        let answers = vec![ClientPart { client: "ada".into(), topic: topic.into(), messages }];
        encode(&Snapshot { topics, answers }).unwrap()
    }

    #[test]
    fn the_format_is_stable() {
        // Later versions must be able to read this.
        let text = String::from_utf8(written("r", "hi")).unwrap();
        let body = concat!(
            r#"{"topics":[{"topic":"r","epoch":"0f3kq9xw2m","offset":42,"records":[{"event":"said","payload":{"words":"hi"},"at":7}]}],"#,
            r#""answers":[{"client":"ada","topic":"r","messages":[{"id":"1","at":8,"answer":{"status":"ok","response":{"words":"hi"}}},"#,
            r#"{"id":"2","at":9,"crashed":true}]}]}"#
        );
        assert_eq!(text, format!("throng-history 1 {} {:08x}\n{body}", body.len(), crc32(body.as_bytes())));
    }

    #[test]
    fn the_checksum_is_crc_32() {
        assert_eq!(crc32(b"123456789"), 0xcbf4_3926);
    }

    #[test]
    fn each_kind_of_damage_has_its_own_error() {
        let good = written("r", "hi");
        let of = |bytes: &[u8]| decode(bytes).unwrap_err().to_string();
        assert_eq!(of(b""), "the data is not a history snapshot");
        assert_eq!(of(b"\n"), "the data is not a history snapshot");
        assert_eq!(of(&[0xff; 200]), "the data is not a history snapshot");
        assert_eq!(
            of(b"throng-history 2 0 0\n"),
            "unsupported snapshot version 2: another release of Throng saved these topic histories"
        );
        assert!(of(&good[..good.len() - 1]).starts_with("the snapshot is truncated"));
        let mut flipped = good.clone();
        *flipped.last_mut().unwrap() ^= 1;
        assert_eq!(of(&flipped), "the snapshot is corrupt: checksum mismatch");
        let body = b"{}";
        let line = format!("throng-history 1 2 {:08x}\n{{}}", crc32(body));
        assert!(of(line.as_bytes()).starts_with("the snapshot is malformed: missing field"));
    }

    proptest! {
        #[test]
        fn a_snapshot_survives_encoding_and_damage_is_detected(
            topic in ".{0,20}", words in ".{0,60}", at in any::<prop::sample::Index>(), bit in 0..8_u8
        ) {
            let mut bytes = written(&topic, &words);
            let snapshot = decode(&bytes).unwrap();
            prop_assert_eq!(&*snapshot.topics[0].topic, &*topic);
            prop_assert_eq!(snapshot.topics[0].position, position());
            let at = at.index(bytes.len());
            bytes[at] ^= 1 << bit;
            // A flipped bit may only change the case of a letter in the checksum.
            let is_same = decode(&bytes).is_ok_and(|read| *read.topics[0].topic == topic);
            prop_assert!(decode(&bytes).is_err() || (is_same && bit == 5));
            let _ = decode(&bytes[..at]);
        }
    }
}
