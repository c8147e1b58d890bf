//! Stamps in payloads, which carry the due time, the sender and the number of a message (pure).

use std::time::{Duration, Instant};

/// The text that marks a stamp. Servers forward it unchanged.
const MARK: &[u8] = b"\"stamp\":\"";

/// The due time, the sender and the number of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Stamp {
    /// Microseconds since the clock's start.
    pub(crate) due: u64,
    pub(crate) sender: u32,
    pub(crate) number: u32,
}

/// Converts between times and the numbers in stamps.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock(Instant);

impl Clock {
    pub(crate) fn start() -> Clock {
        Clock(Instant::now())
    }

    pub(crate) fn micros(self, at: Instant) -> u64 {
        (at - self.0).as_micros() as u64
    }

    /// The latency of a message, from its due time.
    pub(crate) fn since(self, due: u64, now: Instant) -> Duration {
        now.saturating_duration_since(self.0 + Duration::from_micros(due))
    }
}

impl Stamp {
    /// A payload with this stamp and a body.
    pub(crate) fn payload(self, body: &str) -> String {
        let Stamp { due, sender, number } = self;
        format!("{{\"stamp\":\"{due}.{sender}.{number}\",\"body\":\"{body}\"}}")
    }

    /// Finds the first stamp in a payload, at any place.
    pub(crate) fn find(payload: &[u8]) -> Option<Stamp> {
        Stamp::all(payload).next()
    }

    /// All stamps in a payload, in order.
    pub(crate) fn all(mut payload: &[u8]) -> impl Iterator<Item = Stamp> {
        std::iter::from_fn(move || {
            let at = memchr::memmem::find(payload, MARK)? + MARK.len();
            payload = &payload[at..];
            let due = number(&mut payload, b'.')?;
            let sender = number(&mut payload, b'.')?;
            let number = number(&mut payload, b'"')?;
            Some(Stamp { due, sender: u32::try_from(sender).ok()?, number: u32::try_from(number).ok()? })
        })
    }
}

/// Removes a decimal number and the `end` behind it, and returns the number.
fn number(rest: &mut &[u8], end: u8) -> Option<u64> {
    let length = rest.iter().position(|byte| *byte == end)?;
    let (digits, after) = rest.split_at(length);
    *rest = &after[1..];
    let add = |sum: u64, digit: &u8| {
        digit.is_ascii_digit().then(|| sum.wrapping_mul(10).wrapping_add(u64::from(digit - b'0')))
    };
    digits.iter().try_fold(0, add)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stamp_is_found_at_any_place() {
        let stamp = Stamp { due: 123_456, sender: 7, number: 42 };
        assert_eq!(Stamp::find(stamp.payload("xyz").as_bytes()), Some(stamp));
        let moved = br#"{"response":{"body":"xyz","stamp":"123456.7.42"},"status":"ok"}"#;
        assert_eq!(Stamp::find(moved), Some(stamp));
        let two = format!("[{},{}]", stamp.payload(""), stamp.payload(""));
        assert_eq!(Stamp::all(two.as_bytes()).collect::<Vec<_>>(), [stamp, stamp]);
    }

    #[test]
    fn malformed_stamps_are_none() {
        for payload in [&b"{}"[..], b"{\"stamp\":\"1.2\"}", b"{\"stamp\":\"a.2.3\"}", b"{\"stamp\":\"1.2.3"] {
            assert_eq!(Stamp::find(payload), None);
        }
    }
}
