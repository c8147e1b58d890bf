//! CSV as spreadsheets save it (I3), and as they can open it safely (I8).
//!
//! The crate `csv` splits records and converts them to serde types. This module finds the dialect and header
//! of each file, cuts it into chunks, and refuses what that crate would guess.

mod decimal_marks;
mod fields;
mod framing;
mod header;
mod parsing;
mod quotes;
mod rows;
mod traced;
mod writing;

use std::io::Read;

pub use self::writing::CsvOutput;
pub(super) use self::{
    fields::fields_of,
    framing::CsvFraming,
    rows::{CsvChunk, Rows},
};
use super::Files;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct CsvOptions {
    delimiter: Option<char>,
    header: HeaderPlace,
    pub(super) decimal_mark: Option<char>,
    ignores_quotes: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum HeaderPlace {
    #[default]
    Unknown,
    Line(usize),
    None,
}

/// How the cells of one file are separated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Dialect {
    delimiter: u8,
    has_quotes: bool,
}

/// The options for CSV files.
impl Files {
    /// Sets the character between cells. Default: a comma, semicolon, tab or `|`, whichever the header has.
    pub fn delimiter(mut self, delimiter: char) -> Self {
        self.csv.delimiter = Some(delimiter);
        self
    }

    /// Sets the line of the header, from 1. The lines above it are skipped. By default the header is searched
    /// for.
    pub fn header_line(mut self, line: usize) -> Self {
        self.csv.header = HeaderPlace::Line(line);
        self
    }

    /// Says that the files have no header. The columns belong to the fields in their order.
    pub fn no_header(mut self) -> Self {
        self.csv.header = HeaderPlace::None;
        self
    }

    /// Says whether `','` or `'.'` begins the fraction of a number. Without it, an ambiguous number such as
    /// `1,234` fails its row. It also applies to the numbers that JSON Lines have in quotes.
    pub fn decimal_mark(mut self, mark: char) -> Self {
        self.csv.decimal_mark = Some(mark);
        self
    }

    /// Reads quotes as ordinary characters, for exports that never quote a cell.
    pub fn no_quotes(mut self) -> Self {
        self.csv.ignores_quotes = true;
        self
    }
}

impl CsvOptions {
    /// What is wrong with them.
    pub(super) fn problem(&self) -> Option<&'static str> {
        match self {
            Self { delimiter: Some(delimiter), .. } if !is_delimiter(*delimiter) => Some(INVALID_DELIMITER),
            Self { decimal_mark: Some(mark), .. } if !matches!(mark, ',' | '.') => {
                Some("`decimal_mark` has to be ',' or '.'")
            }
            Self { header: HeaderPlace::Line(0), .. } => {
                Some("`header_line` has to be at least 1: lines are numbered from 1")
            }
            _ => None,
        }
    }
}

impl Dialect {
    fn reader<R: Read>(self, bytes: R) -> csv::Reader<R> {
        let mut builder = csv::ReaderBuilder::new();
        builder
            .has_headers(false)
            .flexible(true)
            .delimiter(self.delimiter)
            .quoting(self.has_quotes)
            .from_reader(bytes)
    }
}

const INVALID_DELIMITER: &str =
    "the delimiter of CSV has to be an ASCII character other than a quote or line break";

fn is_delimiter(character: char) -> bool {
    character.is_ascii() && !matches!(character, '"' | '\r' | '\n')
}
