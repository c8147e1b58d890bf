//! Finds the words of a text, as `str::split_whitespace` does, and counts its line breaks (pure).

use std::ops::Range;

/// A position in a text, between two words.
#[derive(Default)]
pub(super) struct WordCursor {
    offset: usize,
    /// The line breaks before the last word that was returned.
    pub(super) lines: u64,
}

impl WordCursor {
    /// Returns the place of the next word. Each call has to get the same text.
    #[inline]
    pub(super) fn next(&mut self, text: &str) -> Option<Range<usize>> {
        let bytes = text.as_bytes();
        loop {
            self.offset += match *bytes.get(self.offset)? {
                b' ' => 1,
                b'!'..=0x7f => break,
                _ => match self.pass_whitespace(text) {
                    Some(length) => length,
                    None => break,
                },
            };
        }
        let start = self.offset;
        self.offset += visible_ascii_length(&bytes[start..]);
        if !bytes.get(self.offset).is_some_and(u8::is_ascii_whitespace) {
            self.offset += word_length(&text[self.offset..]);
        }
        Some(start..self.offset)
    }

    /// Returns the length of the next character if it is whitespace, and counts it if it ends a line.
    fn pass_whitespace(&mut self, text: &str) -> Option<usize> {
        let rest = &text[self.offset..];
        let space = rest.chars().next().filter(|character| character.is_whitespace())?;
        self.lines += u64::from(matches!(space, '\n' | '\r') && !rest.starts_with("\r\n"));
        Some(space.len_utf8())
    }
}

fn word_length(text: &str) -> usize {
    text.find(char::is_whitespace).unwrap_or(text.len())
}

/// Counts the leading bytes from `!` to 0x7f among the first 16, or returns 0 if there are fewer bytes.
///
/// It tests all at once, because the processor would mispredict the end of a loop over each word.
#[inline]
fn visible_ascii_length(bytes: &[u8]) -> usize {
    const EACH_BYTE: u128 = u128::MAX / 0xff;
    let Some(bytes) = bytes.first_chunk().copied().map(u128::from_le_bytes) else { return 0 };
    // The subtraction sets the high bit of the first byte below `!`. Bytes above 0x7f have it already.
    let high_bits = (bytes.wrapping_sub(EACH_BYTE * u128::from(b'!')) | bytes) & (EACH_BYTE * 0x80);
    high_bits.trailing_zeros() as usize / 8
}

#[cfg(test)]
mod tests {
    use std::iter;

    use super::*;
    use crate::file::lines::count_line_breaks;

    #[test]
    fn words_equal_those_of_the_standard_library_with_any_character_at_any_position() {
        for character in ('\0'..='ÿ').chain(['\u{2028}', '\u{3000}', '語', '🦀']) {
            for position in 0..=18 {
                let before = "x".repeat(position);
                let text = format!("{before}{character}y {character}\nsome\r\nmore\rwords here{character}");
                let mut cursor = WordCursor::default();
                let words = iter::from_fn(|| {
                    let word = cursor.next(&text)?;
                    assert_eq!(cursor.lines, count_line_breaks(&text.as_bytes()[..word.start]), "{text:?}");
                    Some(&text[word])
                });
                assert!(words.eq(text.split_whitespace()), "{text:?}");
            }
        }
    }
}
