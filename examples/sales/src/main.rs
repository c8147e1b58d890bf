//! The command line of the job. [`sales::report`] has its pipeline.
#![forbid(unsafe_code)]

mod progress;

use std::{
    error::Error,
    fs,
    path::{Path, PathBuf},
    process::ExitCode,
    sync::{Arc, atomic::Ordering::Relaxed},
};

use clap::Parser;
use sales::{
    report::{self, Counts, REJECTED_FILE, REVENUE_FILE},
    samples,
};
use throng::{
    Node,
    flow::{DateOrder, FileCounts, Files, jiff::tz::TimeZone},
};
use tokio::time::sleep;

use self::progress::{ProgressLine, TERMINAL_INTERVAL};

const SAMPLE_FOLDER: &str = "sales-sample";

/// Sums up sales per shop and local day into revenue.csv, and lists the rows that it cannot use in
/// rejected.csv.
///
/// A sale has the columns or fields `shop`, `sold_at` and `amount`.
#[derive(Parser)]
#[command(
    after_help = "Examples:\n  sales\n  sales exports --zone America/Chicago\n  sales 'exports/2026-*.csv.gz' --output reports"
)]
struct Arguments {
    /// Files, folders or patterns: CSV and JSON Lines, also compressed by gzip or zstd [default: samples in
    /// sales-sample]
    inputs: Vec<PathBuf>,
    /// The time zone of the days, and of times without an offset
    #[arg(long, default_value = "Europe/Berlin", value_parser = TimeZone::get)]
    zone: TimeZone,
    /// Read 03/04/2026 as the third of April
    #[arg(long, conflicts_with = "month_first")]
    day_first: bool,
    /// Read 03/04/2026 as the fourth of March
    #[arg(long)]
    month_first: bool,
    /// The folder for both files
    #[arg(long, default_value = ".")]
    output: PathBuf,
    /// `Files::decimal_mark`: whether the comma or the point begins the fraction of an ambiguous number such
    /// as 1,234
    #[arg(long, value_name = "MARK")]
    decimal_mark: Option<char>,
    /// `Files::windows_1252`: read the lines that are not UTF-8 as Windows-1252
    #[arg(long)]
    windows_1252: bool,
    /// The number of sample files, if they have to be generated
    #[arg(long, default_value_t = 200, value_name = "N", conflicts_with = "inputs")]
    sample_files: u64,
    /// Their size in all, before compression
    #[arg(long, default_value_t = 50, value_name = "N", conflicts_with = "inputs")]
    sample_megabytes: u64,
}

#[tokio::main]
async fn main() -> ExitCode {
    match run(Arguments::parse()).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("sales: {failure}");
            ExitCode::FAILURE
        }
    }
}

async fn run(arguments: Arguments) -> Result<(), Box<dyn Error>> {
    let (files, output) = (input_files(&arguments)?, &arguments.output);
    fs::create_dir_all(output).map_err(|error| format!("cannot create {output:?}: {error}"))?;
    let (node, counts) = (Node::new("sales"), Arc::<Counts>::default());
    let order = date_order(&arguments);
    tokio::select! {
        result = report::pipeline(files, arguments.zone, order, output, &counts).run(&node) => result?,
        _ = tokio::signal::ctrl_c() => return Err("interrupted; no file was written".into()),
        () = show_progress(&counts) => {}
    }
    let FileCounts { files, records, title_rows, .. } = counts.read.counts();
    let [summed, written, rejected] =
        [&counts.summed, &counts.written, &counts.rejected].map(|count| count.load(Relaxed));
    println!("read      {records:>9} rows of {files} files");
    println!("written   {written:>9} rows with {summed} sales, in {}", output.join(REVENUE_FILE).display());
    println!("rejected  {rejected:>9} rows, in {}", output.join(REJECTED_FILE).display());
    if title_rows > 0 {
        eprintln!("note: {title_rows} rows above the headers were skipped as titles");
    }
    if summed == 0 && rejected > 0 {
        return Err(format!("all rows were rejected; {REJECTED_FILE} has the reasons").into());
    }
    Ok(())
}

fn date_order(arguments: &Arguments) -> Option<DateOrder> {
    if arguments.day_first {
        return Some(DateOrder::DayFirst);
    }
    arguments.month_first.then_some(DateOrder::MonthFirst)
}

fn input_files(arguments: &Arguments) -> Result<Files, Box<dyn Error>> {
    let mut files = match &arguments.inputs[..] {
        [] => sample_files(arguments.sample_files, arguments.sample_megabytes)?,
        inputs => Files::all(inputs),
    };
    if let Some(mark) = arguments.decimal_mark {
        files = files.decimal_mark(mark);
    }
    Ok(if arguments.windows_1252 { files.windows_1252() } else { files })
}

fn sample_files(files: u64, megabytes: u64) -> Result<Files, Box<dyn Error>> {
    if Path::new(SAMPLE_FOLDER).exists() {
        eprintln!("reading the sample files in {SAMPLE_FOLDER}; remove that folder to get new ones");
    } else {
        eprintln!("writing {files} sample files into {SAMPLE_FOLDER}");
        let mut line = ProgressLine::new();
        samples::write(SAMPLE_FOLDER.as_ref(), files, megabytes.saturating_mul(1_000_000), |done| {
            line.show(&format!("{done} of {files} files"))
        })
        .map_err(|error| format!("cannot write {SAMPLE_FOLDER}: {error}"))?;
    }
    Ok(Files::new(SAMPLE_FOLDER))
}

async fn show_progress(counts: &Counts) {
    let mut line = ProgressLine::new();
    loop {
        sleep(TERMINAL_INTERVAL).await;
        let FileCounts { files, files_read, bytes, bytes_read, records, .. } = counts.read.counts();
        let percent =
            (100 * bytes_read).checked_div(bytes).map(|percent| format!("{:>3} %  ", percent.min(100)));
        let rejected = counts.rejected.load(Relaxed);
        line.show(&format!(
            "{}{files_read} of {files} files, {records} rows, {rejected} rejected",
            percent.unwrap_or_default()
        ));
    }
}
