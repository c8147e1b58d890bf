//! `throng sql`: queries a mirror through the console of its node.

use std::{
    borrow::Cow,
    error::Error,
    io::{self, BufWriter, IsTerminal, Write},
};

use clap::Args;
use serde_json::{Value, json};
use throng_console::{Client, ClientError, Reply, Request, SqlRequest, StoreRequest, node_of_store};
use throng_observer::{printable, printable_lines};

use crate::{
    cli::{Cli, seconds},
    sanitize,
    store::{UNKNOWN_REQUEST, output::Output},
    target, text,
};

pub(crate) const EXAMPLES: &str = r#"Examples:
  throng sql
  throng sql "SELECT org, count(*) FROM tickets GROUP BY org"
  throng sql "SELECT ticket FROM words(search_words('refund')) ORDER BY rank LIMIT 10"
  throng sql --csv - < report.sql > report.csv"#;

const NO_MIRRORS: &str = "the program has no mirror: it was built with an earlier release";
/// Spreadsheets take a cell that begins with one of these for a formula.
const FORMULA_STARTS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];

#[derive(Debug, Args)]
pub(crate) struct SqlArgs {
    /// One SELECT in SQLite's dialect, or - to read it from standard input.
    query: Option<String>,
    /// Prints CSV for a spreadsheet. A text that looks like a formula gets a leading apostrophe.
    #[arg(long, requires = "query")]
    csv: bool,
    /// Reads the mirror as it is, even while it is behind or the store is down.
    #[arg(long, requires = "query")]
    stale: bool,
    /// Ends the query after this time: 90, 90s or 10m.
    #[arg(long, value_name = "TIME", value_parser = seconds, default_value = "30s")]
    timeout: u64,
    /// Compares the mirror of this node with the store, and corrects it. That also happens each day.
    #[arg(long, conflicts_with = "query")]
    compare: bool,
    /// The mirror, if the node has several.
    #[arg(long, value_name = "NAME")]
    mirror: Option<String>,
    /// The store, if the node has several: its id, or the end of its location.
    #[arg(long, value_name = "STORE")]
    store: Option<String>,
}

pub(crate) fn run(cli: &Cli, args: &SqlArgs) -> Result<(), Box<dyn Error>> {
    if cli.json && args.csv {
        return Err("choose either `--json` or `--csv`".into());
    }
    let request = StoreRequest::Sql { mirror: args.mirror.clone(), request: args.request()? };
    let socket = target::choose_for_store(cli, |nodes| node_of_store(nodes, args.store.as_deref(), None))?;
    let mut client = Client::connect(&socket).map_err(sanitize::error)?;
    let mut reply = client.ask(&Request::Store { store: args.store.clone(), request }).map_err(explain)?;
    let mut output = Output::new(cli.json, false);
    let mut rows = Vec::new();
    loop {
        match reply {
            Reply::Progress(info) if args.compare => {
                output.progress_after_a_second(&format!("{} states and items compared", info.entries))
            }
            Reply::Progress(_) => output.progress_after_a_second("waiting for the result"),
            Reply::SqlRows(page) => rows.extend(page),
            Reply::SqlSchema(schema) => {
                return Ok(output.result(&json!({ "schema": schema }).to_string(), || {
                    printable_lines(schema.replace('\t', "    ").trim()) + "\n"
                })?);
            }
            Reply::MirrorCompared => {
                return Ok(
                    output.result(r#"{"compared":true}"#, || "the mirror equals the store\n".to_owned())?
                );
            }
            Reply::SqlEnd { columns, unreadable } => {
                if unreadable > 0 {
                    output.note(&format!(
                        "Warning: {unreadable} states or items have no rows; see `throng status`"
                    ));
                }
                drop(output);
                return print(cli, args, &columns, &rows);
            }
            _ => return Err("the node has sent no result".into()),
        }
        reply = client.next_reply().map_err(sanitize::error)?;
    }
}

impl SqlArgs {
    fn request(&self) -> io::Result<SqlRequest> {
        let sql = match self.query.as_deref() {
            None if self.compare => return Ok(SqlRequest::Compare),
            None => return Ok(SqlRequest::Schema),
            Some("-") => io::read_to_string(io::stdin())?,
            Some(sql) => sql.to_owned(),
        };
        Ok(SqlRequest::Query { sql, allows_stale: self.stale, seconds: self.timeout })
    }
}

fn print(cli: &Cli, args: &SqlArgs, columns: &[String], rows: &[Vec<Value>]) -> Result<(), Box<dyn Error>> {
    let mut out = BufWriter::new(io::stdout().lock());
    if cli.json {
        write_json(&mut out, columns, rows)?;
    } else if args.csv {
        write_csv(&mut out, columns, rows, io::stdout().is_terminal())?;
    } else {
        out.write_all(table(columns, rows).as_bytes())?;
    }
    Ok(out.flush()?)
}

fn table(columns: &[String], rows: &[Vec<Value>]) -> String {
    let numbers =
        Vec::from_iter((0..columns.len()).filter(|column| rows.iter().any(|row| row[*column].is_number())));
    let show = |cell: &Value| match cell {
        Value::Null => "NULL".to_owned(),
        Value::String(text) => printable(text).into_owned(),
        number => number.to_string(),
    };
    let header = columns.iter().map(|name| printable(name).into_owned()).collect();
    text::columns(header, rows.iter().map(|row| row.iter().map(show).collect()), &numbers)
}

fn write_json(out: &mut impl Write, columns: &[String], rows: &[Vec<Value>]) -> Result<(), Box<dyn Error>> {
    if let Some(twin) = (1..columns.len()).find(|index| columns[..*index].contains(&columns[*index])) {
        return Err(format!("two columns are named {:?}; rename one with AS", columns[twin]).into());
    }
    for row in rows {
        let fields =
            Vec::from_iter(columns.iter().zip(row).map(|(name, cell)| format!("{}:{cell}", json!(name))));
        out.write_all(sanitize::json(&format!("{{{}}}", fields.join(","))).as_bytes())?;
    }
    Ok(())
}

fn write_csv(
    out: &mut impl Write,
    columns: &[String],
    rows: &[Vec<Value>],
    is_terminal: bool,
) -> io::Result<()> {
    let field = |cell: &Value| match cell {
        Value::Null => String::new(),
        Value::String(text) => quoted(if is_terminal { printable(text) } else { text.into() }),
        number => number.to_string(),
    };
    let header = Vec::from_iter(columns.iter().map(|name| json!(name)));
    let all = || [&header].into_iter().chain(rows);
    // Without a byte order mark, Excel reads another encoding.
    if !is_terminal && all().flatten().filter_map(Value::as_str).any(|text| !text.is_ascii()) {
        out.write_all("\u{feff}".as_bytes())?;
    }
    for row in all() {
        writeln!(out, "{}", Vec::from_iter(row.iter().map(field)).join(","))?;
    }
    Ok(())
}

fn quoted(text: Cow<'_, str>) -> String {
    let is_formula = text.starts_with(['\t', '\r']) || text.trim_start().starts_with(FORMULA_STARTS);
    format!("\"{}{}\"", if is_formula { "'" } else { "" }, text.replace('"', "\"\""))
}

fn explain(error: ClientError) -> String {
    match error {
        ClientError::Refused(why) if why.starts_with(UNKNOWN_REQUEST) => NO_MIRRORS.to_owned(),
        error => sanitize::error(error),
    }
}
