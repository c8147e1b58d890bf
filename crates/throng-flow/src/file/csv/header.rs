//! Finds the delimiter and the header in the first lines of a file (I3, pure).

use std::{cmp::Reverse, collections::HashSet, mem};

use csv::ByteRecord;

use super::{
    CsvOptions, Dialect, HeaderPlace,
    decimal_marks::DecimalMarks,
    fields::Fields,
    quotes::{RawCell, STRAY_QUOTE, raw_cells},
};
use crate::file::{decoding::Fallback, lines::count_line_breaks};

const DELIMITERS: &[u8] = b",;\t|";
/// The header is one of this many first rows that are not empty.
const ROWS_MAX: usize = 20;
/// An error shows this many characters of a row.
const SHOWN_CHARS_MAX: usize = 200;

/// How the rows of one file are read.
pub(super) struct Layout {
    pub(super) dialect: Dialect,
    /// The names of the columns, as the type spells them. `None` without a header.
    pub(super) names: Option<ByteRecord>,
    /// The cells of the header, up to the last that is not empty.
    pub(super) cells: Vec<String>,
    /// Whether the first cell of the header is in quotes.
    pub(super) is_header_quoted: bool,
    /// The number of rows above the header that are not empty.
    pub(super) title_rows: usize,
    pub(super) decimal_mark: Option<char>,
    pub(super) found_marks: DecimalMarks,
    pub(super) fallback: Fallback,
}

/// The first lines of a file.
pub(super) struct Sample<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) options: CsvOptions,
    pub(super) fallback: Fallback,
    pub(super) fields: Fields,
}

/// The first rows of a file that are not empty, as one dialect reads them.
struct Reading {
    dialect: Dialect,
    rows: Vec<Row>,
}

struct Row {
    cells: Vec<String>,
    begins_with_quote: bool,
    /// The byte after its line break.
    end: usize,
}

impl Sample<'_> {
    /// Returns the layout and the length of the header with all above it, or what is wrong.
    pub(super) fn find_layout(&self) -> Result<(Layout, usize), String> {
        let (reading, header) = match self.options.header {
            HeaderPlace::None => (self.most_regular()?, None),
            _ if self.fields.names.is_empty() => {
                self.find_by_shape().map(|(reading, row)| (reading, Some(row)))?
            }
            _ => self.find_by_names().map(|(reading, row)| (reading, Some(row)))?,
        };
        header.map_or(Ok(()), |index| self.check_header(&reading, index))?;
        let title_rows = header.unwrap_or(0);
        let header = header.map(|index| &reading.rows[index]);
        let layout = Layout {
            dialect: reading.dialect,
            names: header.map(|header| self.column_names(&header.cells)),
            cells: header.map(|header| header.cells[..header.width()].to_vec()).unwrap_or_default(),
            is_header_quoted: header.is_some_and(|header| header.begins_with_quote),
            title_rows,
            decimal_mark: self.options.decimal_mark,
            found_marks: DecimalMarks::default(),
            fallback: self.fallback,
        };
        Ok((layout, header.map_or(0, |header| header.end)))
    }

    /// Refuses a header by which rows or columns would be lost.
    fn check_header(&self, Reading { dialect, rows }: &Reading, index: usize) -> Result<(), String> {
        let mut start = 0;
        for row in &rows[..=index] {
            let raw = self.bytes[mem::replace(&mut start, row.end)..row.end].trim_ascii();
            let is_malformed = dialect.has_quotes
                && raw_cells(raw, dialect.delimiter).any(|cell| cell == RawCell::Malformed);
            // An unclosed quote takes in at least the line break of its row.
            if is_malformed && (count_line_breaks(raw) > 0 || row.end == self.bytes.len()) {
                return Err(format!("in or above the header, {STRAY_QUOTE}"));
            }
        }
        let mut names = HashSet::new();
        match rows[index]
            .cells
            .iter()
            .find(|name| self.fields.is_map && !name.is_empty() && !names.insert(*name))
        {
            Some(name) => Err(format!("the header has two columns named {name:?}")),
            None => Ok(()),
        }
    }

    /// The header is the first of the rows that name the most fields.
    fn find_by_names(&self) -> Result<(Reading, usize), String> {
        let names = Vec::from_iter(self.fields.names.iter().map(|name| normalized(name)));
        let score = |row: &Row| {
            let cells = Vec::from_iter(row.cells.iter().map(|cell| normalized(cell)));
            names.iter().filter(|name| cells.contains(name)).count()
        };
        let rows_max = if self.options.header == HeaderPlace::Unknown { ROWS_MAX } else { 1 };
        let mut best = None;
        // Most files begin with their header.
        for rows in [1, rows_max] {
            for reading in self.readings(rows) {
                let scores = reading
                    .rows
                    .iter()
                    .enumerate()
                    .map(|(index, row)| (score(row), Reverse(index), row.width()));
                let found = scores
                    .max()
                    .filter(|found| found.0 > 0 && best.as_ref().is_none_or(|(best, _)| found > best));
                best = found.map(|found| (found, reading)).or(best);
                if let Some(((_, Reverse(0), _), reading)) =
                    best.take_if(|(found, _)| (found.0, found.1.0) == (names.len(), 0))
                {
                    return Ok((reading, 0));
                }
            }
        }
        let Some(((_, Reverse(index), _), reading)) = best else {
            return Err(format!(
                "no header with the columns {} was found; the file begins with {}. If it has no header, use \
                 `Files::no_header`; for another delimiter, `Files::delimiter`",
                self.fields.names.join(", "),
                self.shown(0),
            ));
        };
        // Rows of data above the header must not pass for a title.
        let header = &reading.rows[index];
        let is_data = |row: &Row| row.filled() >= header.filled().min(3) && row.width() == header.width();
        if reading.rows[..index].iter().any(|row| is_data(row) || score(row) > 1) {
            let line = self.last_line_of(header);
            return Err(format!(
                "the header seems to be in line {line}, but rows above it look like data; to skip them, use \
                 `Files::header_line({line})`"
            ));
        }
        Ok((reading, index))
    }

    /// The header is the first row that is no title. A title has one cell in a file of several columns.
    fn find_by_shape(&self) -> Result<(Reading, usize), String> {
        let reading = self.most_regular()?;
        if self.options.header != HeaderPlace::Unknown {
            return Ok((reading, 0));
        }
        let index = reading.rows.iter().position(|row| row.width() > 1).unwrap_or(0);
        self.check_has_several_columns(&reading, index)?;
        if reading.rows[index].cells.iter().any(|cell| cell.parse::<f64>().is_ok_and(f64::is_finite)) {
            let start = index.checked_sub(1).map_or(0, |above| reading.rows[above].end);
            return Err(format!(
                "the row {} has numbers, so it may be data or a header; use `Files::no_header` or `Files::header_line`",
                self.shown(start)
            ));
        }
        Ok((reading, index))
    }

    /// Refuses a header below a title if it may be a value with a delimiter, in a file of one column.
    fn check_has_several_columns(&self, reading: &Reading, header: usize) -> Result<(), String> {
        let Reading { dialect, rows } = reading;
        let has_delimiter = |row: &&Row| row.cells.len() > 1;
        let below = &rows[header + 1..];
        let is_table = 2 * below.iter().filter(has_delimiter).count() > below.len();
        if is_table || rows[..header].iter().all(|row| has_delimiter(&row)) {
            return Ok(());
        }
        let line = self.last_line_of(&rows[header]);
        Err(format!(
            "cannot tell whether line {line} is the header, or a value with {:?} in a file of one column; use \
             `Files::header_line({line})`, or set `Files::delimiter` to a character that the file does not have",
            char::from(dialect.delimiter)
        ))
    }

    fn last_line_of(&self, row: &Row) -> u64 {
        count_line_breaks(self.bytes[..row.end].trim_ascii_end()) + 1
    }

    /// The reading in which the most rows have the same number of cells, at least two.
    fn most_regular(&self) -> Result<Reading, String> {
        let score = |reading: &Reading| {
            let widths = || reading.rows.iter().map(|row| row.cells.len()).filter(|width| *width > 1);
            widths().map(|width| widths().filter(|other| *other == width).count()).max().unwrap_or(0)
        };
        let mut readings = Vec::from_iter(self.readings(ROWS_MAX).filter(|reading| !reading.rows.is_empty()));
        readings.sort_by_key(|reading| Reverse(score(reading)));
        match &readings[..] {
            [] => Err("the file has only empty cells".to_owned()),
            [first, second, ..] if score(first) > 0 && score(first) == score(second) => Err(format!(
                "cannot tell whether the delimiter is {:?} or {:?}; set it with `Files::delimiter`",
                char::from(first.dialect.delimiter),
                char::from(second.dialect.delimiter)
            )),
            _ => Ok(readings.swap_remove(0)),
        }
    }

    fn readings(&self, rows_max: usize) -> impl Iterator<Item = Reading> {
        let delimiters =
            self.options.delimiter.map_or(DELIMITERS.to_vec(), |delimiter| vec![delimiter as u8]);
        delimiters.into_iter().map(move |delimiter| {
            let dialect = Dialect { delimiter, has_quotes: !self.options.ignores_quotes };
            Reading { dialect, rows: self.rows(dialect, rows_max) }
        })
    }

    fn rows(&self, dialect: Dialect, rows_max: usize) -> Vec<Row> {
        let mut reader = dialect.reader(self.bytes);
        let mut record = ByteRecord::new();
        let mut rows = Vec::new();
        let mut start = 0;
        while rows.len() < rows_max && reader.read_byte_record(&mut record).unwrap_or(false) {
            let mut end = reader.position().byte() as usize;
            end += usize::from(self.bytes[end.saturating_sub(1)..].starts_with(b"\r\n"));
            let cells = Vec::from_iter(record.iter().map(|cell| decode_cell(self.fallback, cell)));
            let raw = self.bytes[start..end].trim_ascii_start();
            start = end;
            let row = Row { cells, begins_with_quote: raw.starts_with(b"\""), end };
            // Without a header, records of blank text may be all that the file has.
            if row.width() > 0 || raw.contains(&b'"') && self.options.header == HeaderPlace::None {
                rows.push(row);
            }
        }
        rows
    }

    /// Spells each column as its field, unless another column has exactly that name.
    fn column_names(&self, cells: &[String]) -> ByteRecord {
        let is_column = |name: &str| cells.iter().any(|cell| cell == name);
        let field_of = |cell: &String| {
            let fields = self.fields.names.iter().filter(|_| !self.fields.names.contains(&cell.as_str()));
            fields.copied().find(|name| !is_column(name) && normalized(name) == normalized(cell))
        };
        let width = cells.iter().rposition(|cell| !cell.is_empty()).map_or(0, |last| last + 1);
        cells[..width].iter().map(|cell| field_of(cell).unwrap_or(cell)).collect()
    }

    /// The first line from `start` on, for an error.
    fn shown(&self, start: usize) -> String {
        let text = String::from_utf8_lossy(self.bytes[start..].trim_ascii_start());
        format!(
            "{:?}",
            String::from_iter(
                text.chars().take_while(|char| !matches!(char, '\n' | '\r')).take(SHOWN_CHARS_MAX)
            )
        )
    }
}

impl Row {
    /// The number of cells up to the last that is not empty.
    fn width(&self) -> usize {
        self.cells.iter().rposition(|cell| !cell.is_empty()).map_or(0, |last| last + 1)
    }

    fn filled(&self) -> usize {
        self.cells.iter().filter(|cell| !cell.is_empty()).count()
    }
}

pub(super) fn decode_cell(fallback: Fallback, cell: &[u8]) -> String {
    fallback.decode(cell).unwrap_or_else(|_| String::from_utf8_lossy(cell)).trim().to_owned()
}

/// A name without case, spaces and punctuation: `Sold At` is `sold_at` and `soldAt`. Delimiters stay, so that
/// a wrong delimiter does not make one name of two.
pub(super) fn normalized(name: &str) -> String {
    let is_kept = |character: &char| {
        character.is_alphanumeric() || matches!(character, ',' | ';' | '\t' | '|' | '#' | '%')
    };
    name.chars().filter(is_kept).flat_map(char::to_lowercase).collect()
}
