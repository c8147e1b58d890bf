//! Parses a row into a serde type (I3, pure).
//!
//! A clean row is deserialized at once. Where the type refuses a cell, that is rewritten as a plain number or
//! truth value.

use std::sync::Arc;

use csv::ByteRecord;
use memchr::memchr;
use serde::de::DeserializeOwned;
use throng_runtime::Exit;

use super::{
    header::{Layout, decode_cell, normalized},
    quotes::{RawCell, STRAY_QUOTE, raw_cells},
    traced::{Traced, WholeRow},
};
use crate::file::{
    lines::BYTE_ORDER_MARK,
    numbers::{Number, needs_decimal_comma, read_number},
    records::{NOT_UTF8, fatal, record_error},
};

/// The errors of serde that are caused by the header, and so by every row.
const HEADER_ERRORS: [(&str, &str); 3] = [
    ("missing field", "no column"),
    ("duplicate field", "two columns named"),
    ("unknown field", "the unknown column"),
];

pub(super) struct RowParser {
    layout: Arc<Layout>,
    /// Whether its chunk has quotes.
    pub(super) has_quotes: bool,
    /// The columns in which an earlier row had a number or truth value that had to be rewritten.
    rewritten: Vec<usize>,
    /// The columns that the type ignores or reads as text, although they look like numbers.
    text_columns: Vec<usize>,
}

/// Why a row is no record.
pub(super) enum RowError {
    /// Only this row fails.
    Row(String),
    File(String),
}

impl RowParser {
    pub(super) fn new(layout: Arc<Layout>, chunk: &[u8]) -> Self {
        Self {
            has_quotes: layout.dialect.has_quotes && memchr(b'"', chunk).is_some(),
            layout,
            rewritten: Vec::new(),
            text_columns: Vec::new(),
        }
    }

    /// `None` for an empty row, and for the header of a file that was appended.
    pub(super) fn parse<T: DeserializeOwned>(
        &mut self,
        record: &mut ByteRecord,
        raw: &[u8],
    ) -> Result<Option<T>, RowError> {
        self.clean(record, raw)?;
        if record.iter().all(<[u8]>::is_empty) {
            let is_record = self.is_marked_as_record(raw) && self.check_width(record).is_ok();
            return Ok(if is_record { self.deserialize(record).ok() } else { None });
        }
        if self.is_header(record, raw)? {
            return Ok(None);
        }
        self.check_width(record)?;
        let mut rewritten = self.rewrite_known::<T>(record)?;
        loop {
            let (column, problem) = match self.deserialize(rewritten.as_ref().unwrap_or(record)) {
                Ok(row) => return Ok(Some(row)),
                Err((Some(column), problem)) => (column, problem),
                Err((None, problem)) => return Err(self.error_without_column(problem)),
            };
            let rewritten = rewritten.get_or_insert_with(|| record.clone());
            if rewritten[column] != record[column] || !self.rewrite(rewritten, column)? {
                return Err(self.cell_error(record, column, &problem));
            }
            if !self.rewritten.contains(&column) {
                self.rewritten.push(column);
            }
        }
    }

    /// Checks the quotes, converts the cells to UTF-8, and removes the spaces outside of quotes.
    fn clean(&self, record: &mut ByteRecord, mut raw: &[u8]) -> Result<(), RowError> {
        if let Some(unmarked) = raw.strip_prefix(BYTE_ORDER_MARK) {
            // The mark of a file that was appended would hide a quote.
            record.clear();
            drop(self.layout.dialect.reader(raw).read_byte_record(record));
            raw = unmarked;
        }
        let cells = || raw_cells(raw, self.layout.dialect.delimiter);
        if self.has_quotes && cells().any(|cell| cell == RawCell::Malformed) {
            // A stray quote takes the following rows into its cell.
            let error = if raw.iter().any(is_line_break) { RowError::File } else { RowError::Row };
            return Err(error(STRAY_QUOTE.into()));
        }
        let is_utf8 = raw.is_ascii() || str::from_utf8(raw).is_ok();
        if is_utf8 && record.iter().all(|cell| cell.trim_ascii().len() == cell.len()) {
            return Ok(());
        }
        let (mut cleaned, mut cells) = (ByteRecord::new(), cells());
        for cell in &*record {
            let cell = match cells.next().filter(|_| self.has_quotes) {
                Some(RawCell::Quoted(_, spaces)) => &cell[..cell.len().saturating_sub(spaces)],
                Some(_) => unquoted(cell.trim_ascii()).ok_or_else(|| RowError::Row(STRAY_QUOTE.into()))?,
                None => cell.trim_ascii(),
            };
            cleaned.push_field(
                self.layout.fallback.decode(cell).map_err(|_| RowError::Row(NOT_UTF8.into()))?.as_bytes(),
            );
        }
        *record = cleaned;
        Ok(())
    }

    /// Whether the first cell is in quotes, and a later last cell is not. `write_csv` marks a record in this
    /// way if it looks like an empty row or a header. Spreadsheets quote all such cells, or none.
    fn is_marked_as_record(&self, raw: &[u8]) -> bool {
        let mut cells = raw_cells(raw, self.layout.dialect.delimiter);
        let is_first_quoted = self.has_quotes && matches!(cells.next(), Some(RawCell::Quoted(..)));
        is_first_quoted && cells.last().is_none_or(|last| last == RawCell::Plain)
    }

    fn is_header(&self, record: &ByteRecord, raw: &[u8]) -> Result<bool, RowError> {
        let header = &self.layout.cells;
        let is_name = |cell: &[u8]| header.iter().any(|name| name.as_bytes().eq_ignore_ascii_case(cell));
        if header.len() < 2 || !record.get(header.len() - 1).is_some_and(is_name) {
            return Ok(false);
        }
        if !self.layout.is_header_quoted && self.is_marked_as_record(raw) {
            return Ok(false);
        }
        let mut names = Vec::from_iter(header.iter().map(|name| normalized(name)));
        let mut cells = Vec::from_iter(
            record.iter().take(names.len()).map(|cell| normalized(&decode_cell(self.layout.fallback, cell))),
        );
        if cells == names {
            return Ok(true);
        }
        cells.sort();
        names.sort();
        match cells == names {
            true => Err(RowError::File(
                "a second header has the columns in another order; read the parts as separate files".into(),
            )),
            false => Ok(false),
        }
    }

    fn check_width(&self, record: &mut ByteRecord) -> Result<(), RowError> {
        let (cells, columns) = (record.len(), self.layout.cells.len());
        if self.layout.names.is_none() || cells == columns {
            return Ok(());
        }
        if cells < columns || record.iter().skip(columns).any(|cell| !cell.is_empty()) {
            return Err(RowError::Row(format!("the header has {columns} columns, but the row has {cells}")));
        }
        record.truncate(columns);
        Ok(())
    }

    /// Rewrites the columns that earlier rows have shown to need it, and numbers such as `1.234`, which would
    /// be misread.
    fn rewrite_known<T: DeserializeOwned>(
        &mut self,
        record: &ByteRecord,
    ) -> Result<Option<ByteRecord>, RowError> {
        let Layout { decimal_mark, dialect, .. } = *self.layout;
        let may_group_by_points = decimal_mark.map_or(dialect.delimiter == b';', |mark| mark == ',');
        if decimal_mark.is_none() && !may_group_by_points {
            self.note_assumed_point::<T>(record)?;
        }
        if self.rewritten.is_empty() && !may_group_by_points {
            return Ok(None);
        }
        let mut rewritten = None;
        for (column, cell) in record.iter().enumerate() {
            let is_doubtful =
                may_group_by_points && may_end_with_group(cell) && self.is_numeric::<T>(record, column)?;
            if is_doubtful
                || self.rewritten.contains(&column) && cell.iter().any(|byte| !b"-.0123456789".contains(byte))
            {
                self.rewrite(rewritten.get_or_insert_with(|| record.clone()), column)?;
            }
        }
        Ok(rewritten)
    }

    /// Notes the first number of the file such as `1.234`, whose point is taken for the decimal mark.
    fn note_assumed_point<T: DeserializeOwned>(&mut self, record: &ByteRecord) -> Result<(), RowError> {
        if self.layout.found_marks.has_assumed_point() {
            return Ok(());
        }
        for (column, cell) in record.iter().enumerate() {
            if may_end_with_group(cell) && self.is_numeric::<T>(record, column)? {
                let number = String::from_utf8_lossy(cell);
                return self.layout.found_marks.assume_point(&number).map_err(RowError::File);
            }
        }
        Ok(())
    }

    /// Whether the type refuses a text in this column, although it looks like a number.
    fn is_numeric<T: DeserializeOwned>(
        &mut self,
        record: &ByteRecord,
        column: usize,
    ) -> Result<bool, RowError> {
        if self.text_columns.contains(&column)
            || read_number(&String::from_utf8_lossy(&record[column]), None) != Some(Number::Ambiguous)
        {
            return Ok(false);
        }
        let mut probe = with_cell(record, column, "1,0");
        for _ in 0..record.len() {
            match self.deserialize::<T>(&probe) {
                Err((Some(failed), _)) if failed == column => return Ok(true),
                Err((Some(failed), _)) if self.rewrite(&mut probe, failed)? => {}
                Err(_) => break,
                Ok(_) => {
                    self.text_columns.push(column);
                    break;
                }
            }
        }
        Ok(false)
    }

    /// Writes a number or truth value as Rust parses it. False if the cell stays as it is.
    fn rewrite(&self, record: &mut ByteRecord, column: usize) -> Result<bool, RowError> {
        let text = String::from_utf8_lossy(&record[column]);
        let plain = match read_number(text.trim(), self.layout.decimal_mark) {
            Some(Number::Plain(plain)) => plain,
            Some(Number::Ambiguous) if self.layout.dialect.delimiter != b';' && !text.contains(',') => {
                return Ok(false);
            }
            Some(Number::Ambiguous) => {
                let problem = "cannot tell whether the comma or point is a decimal mark or a thousands \
                     separator; set `Files::decimal_mark`";
                return Err(self.cell_error(record, column, problem));
            }
            None if ["true", "false"].iter().any(|word| text.eq_ignore_ascii_case(word)) => {
                text.to_ascii_lowercase()
            }
            None => return Ok(false),
        };
        let marks = &self.layout.found_marks;
        if !marks.has_comma() && needs_decimal_comma(text.trim()) {
            marks.note_comma(text.trim()).map_err(RowError::File)?;
        }
        let is_changed = plain != text;
        *record = with_cell(record, column, &plain);
        Ok(is_changed)
    }

    /// Deserializes a row. An error has its column, if it has one.
    fn deserialize<T: DeserializeOwned>(&self, record: &ByteRecord) -> Result<T, (Option<usize>, String)> {
        let traced = match &self.layout.names {
            Some(names) => record.deserialize(Some(names)),
            None => record.deserialize(None).map(|WholeRow(traced)| traced),
        };
        let (field, error) = match traced.map_err(|error| (None, error.to_string()))? {
            Traced(Ok(row)) => return Ok(row),
            Traced(Err(failure)) => failure,
        };
        // The crate `csv` begins some errors with the index of their cell.
        let numbered = error.strip_prefix("field ").and_then(|rest| rest.split_once(": "));
        let numbered = numbered.and_then(|(index, problem)| Some((index.parse().ok()?, problem)));
        let column = numbered.map(|(index, _)| index).or(field);
        let problem = numbered
            .map_or(&*error, |(_, problem)| problem)
            .replace("invalid float literal", "it is not a number");
        let is_in_header = HEADER_ERRORS.iter().any(|(words, _)| problem.starts_with(words));
        Err((column.filter(|column| *column < record.len() && !is_in_header), problem))
    }

    fn cell_error(&self, record: &ByteRecord, column: usize, problem: &str) -> RowError {
        let name = self
            .layout
            .cells
            .get(column)
            .map_or_else(|| (column + 1).to_string(), |name| format!("`{name}`"));
        match String::from_utf8_lossy(&record[column]) {
            text if text.is_empty() => RowError::Row(format!("column {name} is empty")),
            text => RowError::Row(format!(
                "column {name} is {:?}: {problem}",
                String::from_iter(text.chars().take(80))
            )),
        }
    }

    fn error_without_column(&self, problem: String) -> RowError {
        let in_header =
            HEADER_ERRORS.iter().find_map(|(words, what)| Some((what, problem.strip_prefix(words)?)));
        match in_header.filter(|_| self.layout.names.is_some()) {
            Some((what, name)) => RowError::File(format!(
                "the header {:?} has {what}{}",
                self.layout.cells,
                name.escape_debug()
            )),
            None => RowError::Row(problem),
        }
    }
}

impl RowError {
    pub(super) fn into_cause(self, raw: &[u8]) -> Exit {
        match self {
            Self::Row(reason) => record_error(reason, raw),
            Self::File(reason) => fatal(reason),
        }
    }
}

pub(super) fn is_line_break(byte: &u8) -> bool {
    matches!(byte, b'\n' | b'\r')
}

/// Whether a point and three more bytes end the cell.
fn may_end_with_group(cell: &[u8]) -> bool {
    matches!(cell, [.., b'.', _, _, _])
}

/// Removes the quotes of a cell that had spaces before them, as in `a, "b"`. `None` if it may have been split
/// or misread.
fn unquoted(cell: &[u8]) -> Option<&[u8]> {
    match cell {
        [b'"', text @ .., b'"'] if !text.contains(&b'"') => Some(text),
        [b'"', ..] => None,
        _ => Some(cell),
    }
}

fn with_cell(record: &ByteRecord, column: usize, text: &str) -> ByteRecord {
    record
        .iter()
        .enumerate()
        .map(|(index, cell)| if index == column { text.as_bytes() } else { cell })
        .collect()
}
