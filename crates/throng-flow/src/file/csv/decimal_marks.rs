//! Notices a file whose numbers contradict the decimal mark that was assumed for it (I3).
//!
//! Unless semicolons separate the cells, `2.000` is read as 2. That is wrong in a file that also has `12,5`.
//! Chunks are parsed side by side, so either number may come first, and the second fails the file.

use std::sync::OnceLock;

use parking_lot::Mutex;

/// The first number of each kind in one file.
#[derive(Default)]
pub(super) struct DecimalMarks {
    assumed_point: OnceLock<String>,
    comma: OnceLock<String>,
    /// Of two stages that note different marks, the second sees both.
    noting: Mutex<()>,
}

impl DecimalMarks {
    pub(super) fn has_assumed_point(&self) -> bool {
        self.assumed_point.get().is_some()
    }

    pub(super) fn has_comma(&self) -> bool {
        self.comma.get().is_some()
    }

    /// Notes a number such as `2.000`, whose point is taken for the decimal mark.
    pub(super) fn assume_point(&self, number: &str) -> Result<(), String> {
        self.note(&self.assumed_point, number)
    }

    /// Notes a number that needs the comma as its decimal mark.
    pub(super) fn note_comma(&self, number: &str) -> Result<(), String> {
        self.note(&self.comma, number)
    }

    fn note(&self, first: &OnceLock<String>, number: &str) -> Result<(), String> {
        let _noting = self.noting.lock();
        first.get_or_init(|| number.to_owned());
        let Some((point, comma)) = self.assumed_point.get().zip(self.comma.get()) else { return Ok(()) };
        Err(format!(
            "cannot tell whether the point in {point} is a decimal mark or a thousands separator, because the \
             file also has the number {comma:.80}; set `Files::decimal_mark`"
        ))
    }
}
