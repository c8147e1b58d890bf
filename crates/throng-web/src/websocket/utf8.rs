//! Incremental UTF-8 validation (RFC 6455 §8.1).
//!
//! Text is refused at its first invalid byte.

use super::Violation;

/// Validates a text that arrives in parts.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Utf8Validator {
    /// The length of the validated prefix. At most three bytes of an incomplete character follow it.
    valid: usize,
}

impl Utf8Validator {
    /// Validates the bytes that were added to the text.
    pub(super) fn advance(&mut self, text: &[u8]) -> Result<(), Violation> {
        match std::str::from_utf8(&text[self.valid..]) {
            Ok(_) => self.valid = text.len(),
            Err(error) if error.error_len().is_none() => self.valid += error.valid_up_to(),
            Err(_) => return Err(Violation::NotUtf8),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The number of bytes accepted before the first error.
    fn accepted(bytes: &[u8]) -> usize {
        let mut validator = Utf8Validator::default();
        (1..=bytes.len()).find(|end| validator.advance(&bytes[..*end]).is_err()).unwrap_or(bytes.len() + 1)
            - 1
    }

    #[test]
    fn c7_5_the_first_invalid_byte_is_refused() {
        let cases: [(&[u8], usize); 8] = [
            (b"\xCE\xBA\xE1\xBD\xB9\xCF\x83\xCE\xBC\xCE\xB5\xF4\x90\x80\x80edited", 12),
            (b"\xC0\xAF", 0),
            (b"\xE0\x80\x80", 1),
            (b"\xED\xA0\x80", 1),
            (b"\xF0\x80\x80\x80", 1),
            (b"\xF5", 0),
            (b"ok\xFF", 2),
            (b"\xE2\x82\x20", 2),
        ];
        for (bytes, expected) in cases {
            assert_eq!(accepted(bytes), expected, "{bytes:x?}");
        }
    }

    proptest! {
        #[test]
        fn a_text_may_arrive_in_any_parts(text: String) {
            prop_assert_eq!(accepted(text.as_bytes()), text.len());
        }

        #[test]
        fn validation_in_parts_agrees_with_validation_of_the_whole(bytes in prop::collection::vec(any::<u8>(), 0..12)) {
            let whole = std::str::from_utf8(&bytes);
            let expected = !matches!(whole, Err(error) if error.error_len().is_some());
            prop_assert_eq!(accepted(&bytes) == bytes.len(), expected);
        }
    }
}
