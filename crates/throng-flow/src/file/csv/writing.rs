//! Writes CSV that spreadsheets open without running any of it (I8).

use std::path::{Path, PathBuf};

use serde::Serialize;
use throng_runtime::Exit;

use super::{
    Dialect, INVALID_DELIMITER, is_delimiter,
    quotes::{RawCell, RecordEnds, raw_cells},
};
use crate::{
    file::{lines::BYTE_ORDER_MARK, output::Encoder},
    flow::Flow,
    kind::{IsFinite, Item, SourceKind},
    pipeline::Pipeline,
    step::StepInfo,
};

/// Spreadsheets take a cell that begins with one of these for a formula.
const FORMULA_STARTS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
/// The first buffer of a serializer, which writes one row.
const ROW_BYTES: usize = 256;
const SERIALIZED: Dialect = Dialect { delimiter: b',', has_quotes: true };

/// The file for [`Flow::write_csv`], with options. A path converts into it.
#[derive(Clone, Debug)]
#[must_use]
pub struct CsvOutput {
    path: PathBuf,
    delimiter: char,
    header: Option<Vec<String>>,
    has_byte_order_mark: bool,
    keeps_formulas: bool,
}

struct CsvEncoder {
    output: CsvOutput,
    /// What each row has to have in common with the first.
    first_row: Option<Columns>,
    /// The names in the file's header.
    header: Vec<String>,
}

/// Whether the first cell of a row gets quotes that it does not need.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RowMark {
    None,
    /// The quotes tell the reader that the record is no empty row, and no repeated header.
    Record,
}

struct Columns {
    count: usize,
    /// The names of the fields as a row. Tuples have none.
    names: String,
}

impl CsvOutput {
    /// Names the file.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self {
            path: path.into(),
            delimiter: ',',
            header: None,
            has_byte_order_mark: false,
            keeps_formulas: false,
        }
    }

    /// Sets the character between cells. Default: a comma.
    pub fn delimiter(mut self, delimiter: char) -> Self {
        self.delimiter = delimiter;
        self
    }

    /// Sets the names of the columns. By default they are those of the fields; tuples, and a file without
    /// rows, then have no header.
    pub fn header(mut self, names: impl IntoIterator<Item: Into<String>>) -> Self {
        self.header = Some(names.into_iter().map(Into::into).collect());
        self
    }

    /// Begins the file with a byte order mark, by which Excel recognises UTF-8.
    pub fn byte_order_mark(mut self) -> Self {
        self.has_byte_order_mark = true;
        self
    }

    /// Writes all text as it is. For files that only programs read: a spreadsheet would run the formulas in
    /// it.
    pub fn keep_formulas(mut self) -> Self {
        self.keeps_formulas = true;
        self
    }

    /// Appends a row. The quotes within its cells are doubled already.
    fn write_row(&self, cells: &[impl AsRef<str>], mark: RowMark, bytes: &mut Vec<u8>) {
        for (index, cell) in cells.iter().map(AsRef::as_ref).enumerate() {
            bytes.extend((index > 0).then_some(self.delimiter as u8));
            // A spreadsheet may split at another delimiter, and readers remove spaces outside of quotes.
            let needs_quotes =
                cell.contains([self.delimiter, ',', ';', '\t', '|', '"', '\n', '\r', '\u{feff}'])
                    || cell.trim() != cell
                    || (cell.is_empty() && cells.len() == 1)
                    || (index == 0 && mark == RowMark::Record);
            let quote = needs_quotes.then_some(b'"');
            bytes
                .extend(quote.into_iter().chain((!self.keeps_formulas && is_formula(cell)).then_some(b'\'')));
            bytes.extend(cell.bytes().chain(quote));
        }
        bytes.push(b'\n');
    }

    /// What precedes the first row.
    fn start(&self, field_names: Option<&[&str]>) -> Vec<u8> {
        let mut bytes = if self.has_byte_order_mark { BYTE_ORDER_MARK.to_vec() } else { Vec::new() };
        match (&self.header, field_names) {
            (Some(names), _) => self.write_row(
                &Vec::from_iter(names.iter().map(|name| name.replace('"', "\"\""))),
                RowMark::None,
                &mut bytes,
            ),
            (None, Some(names)) => self.write_row(names, RowMark::None, &mut bytes),
            (None, None) => {}
        }
        bytes
    }
}

impl<P: AsRef<Path>> From<P> for CsvOutput {
    fn from(path: P) -> Self {
        Self::new(path.as_ref())
    }
}

impl<T: Item + Serialize, O: SourceKind> Flow<T, O> {
    /// Writes each item as a row of CSV: a struct or tuple of plain values. The file is completed as by
    /// [`write_json_lines`](Flow::write_json_lines).
    ///
    /// Text that begins with `=`, `+`, `-` or `@` gets an apostrophe before it, so that no spreadsheet runs
    /// it. Negative numbers stay as they are.
    ///
    /// ```no_run
    /// # use throng_flow::{CsvOutput, Flow};
    /// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let node = throng_runtime::Node::new("example");
    /// let file = CsvOutput::new("stock.csv").header(["product", "amount"]);
    /// Flow::from_iter([("tea", 2), ("rice", 1)]).write_csv(file).run(&node).await?;
    /// # Ok(()) }
    /// ```
    #[track_caller]
    pub fn write_csv(self, output: impl Into<CsvOutput>) -> Pipeline
    where
        O: IsFinite,
    {
        let output: CsvOutput = output.into();
        let path = output.path.clone();
        let is_valid = is_delimiter(output.delimiter);
        let checked = self.wrap(move |graph, downstream| {
            graph.require(is_valid, INVALID_DELIMITER);
            downstream
        });
        let encoder = move || CsvEncoder { output: output.clone(), first_row: None, header: Vec::new() };
        checked.write_file(StepInfo::new("write_csv"), path, encoder)
    }
}

impl CsvEncoder {
    fn mark_for(&self, cells: &[&str]) -> RowMark {
        let is_name = |cell: &str| self.header.iter().any(|name| name.eq_ignore_ascii_case(cell));
        let may_look_like_header = matches!(cells, [_, .., last] if is_name(last));
        let is_empty = cells.iter().all(|cell| cell.is_empty());
        if is_empty || may_look_like_header { RowMark::Record } else { RowMark::None }
    }
}

impl<T: Serialize> Encoder<T> for CsvEncoder {
    fn encode(&mut self, record: &T, bytes: &mut Vec<u8>) -> Result<(), Exit> {
        // The crate `csv` refuses to name the fields of a struct within a tuple.
        let text = serialize(record, true).or_else(|_| serialize(record, false))?;
        let first_end = RecordEnds::default().find_last(text.as_bytes(), SERIALIZED);
        let (names, row) = text.split_at(first_end.unwrap_or(0));
        let (names, cells) = (names.trim_end_matches('\n'), cells_of(row));
        let expected =
            self.first_row.as_ref().map(|first| first.count).or(self.output.header.as_ref().map(Vec::len));
        match (&self.first_row, expected) {
            (_, Some(count)) if count != cells.len() => {
                return Err(Exit::other(format!(
                    "the file has {count} columns, but the row has {}",
                    cells.len()
                )));
            }
            (Some(first), _) if first.names != names => {
                return Err(Exit::other(format!(
                    "the file has the columns {}, but the row has {names}",
                    first.names
                )));
            }
            (Some(_), _) => {}
            (None, _) => {
                let field_names = (!names.is_empty()).then(|| cells_of(names));
                bytes.extend(self.output.start(field_names.as_deref()));
                let field_names = field_names.into_iter().flatten().map(str::to_owned);
                self.header = self.output.header.clone().unwrap_or_else(|| field_names.collect());
                self.first_row = Some(Columns { count: cells.len(), names: names.to_owned() });
            }
        }
        self.output.write_row(&cells, self.mark_for(&cells), bytes);
        Ok(())
    }

    fn empty_file(&self) -> Vec<u8> {
        self.output.start(None)
    }
}

/// Returns the record as a row with all cells in quotes, after the names of its fields if it has any. The
/// last line break is left out.
fn serialize(record: &impl Serialize, has_names: bool) -> Result<String, Exit> {
    let mut builder = csv::WriterBuilder::new();
    builder
        .has_headers(has_names)
        .flexible(true)
        .quote_style(csv::QuoteStyle::Always)
        .buffer_capacity(ROW_BYTES);
    let mut serializer = builder.from_writer(Vec::new());
    serializer.serialize(record)?;
    let mut bytes = serializer.into_inner().map_err(csv::IntoInnerError::into_error)?;
    bytes.pop();
    Ok(String::from_utf8(bytes)?)
}

fn cells_of(row: &str) -> Vec<&str> {
    let text = |cell| if let RawCell::Quoted(range, _) = cell { &row[range] } else { "" };
    raw_cells(row.as_bytes(), SERIALIZED.delimiter).map(text).collect()
}

fn is_formula(cell: &str) -> bool {
    let is_negative_number = cell.starts_with('-') && cell.parse::<f64>().is_ok();
    cell.starts_with(['\t', '\r']) || (cell.trim_start().starts_with(FORMULA_STARTS) && !is_negative_number)
}
