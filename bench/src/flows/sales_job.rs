//! The example `sales` beside one thread with the crate `csv`. Both use the same types and unpack with the
//! same libraries.

use std::{
    env,
    error::Error,
    fs::{self, File},
    io::{BufRead, BufReader, Read},
    path::Path,
    process::Command,
    sync::Arc,
    time::{Duration, Instant},
};

use sales::{
    report::{self, REVENUE_FILE},
    sale::Row,
    samples,
};
use throng_flow::jiff::{civil::Date, tz::TimeZone};
use throng_runtime::Node;

use crate::{
    child,
    folder::Folder,
    statistics::{Spread, human, target},
};

const MUST: f64 = 1.3;
const GOAL: f64 = 1.8;
const FILES_PER_MEGABYTE: u64 = 10;
const LIMIT: Duration = Duration::from_secs(600);

/// The sales and cents of each day and shop.
type Totals = foldhash::HashMap<(Date, String), (u64, i64)>;

pub(super) fn compare(rounds: u64, megabytes: u64) -> Result<(), String> {
    let (folder, files) = (Folder::create()?, FILES_PER_MEGABYTE * megabytes);
    eprintln!("writing {megabytes} MB of sales into {files} files");
    samples::write(&folder.path().join("in"), files, megabytes * 1_000_000, |_| ())
        .map_err(|error| format!("cannot write the sales: {error}"))?;
    let mut rates = Vec::new();
    for round in 1..=rounds {
        eprintln!("round {round} of {rounds}");
        let mut sides = [(0.0, String::new()), (0.0, String::new())];
        for side in if round % 2 == 0 { [1, 0] } else { [0, 1] } {
            sides[side] = run_side(["flow", "thread"][side], folder.path())?;
        }
        if sides[0].1 != sides[1].1 {
            return Err("the flow and the thread have written different revenues".into());
        }
        rates.push(sides.map(|(seconds, _)| megabytes as f64 * 1e6 / seconds));
    }
    let spread = |figure: fn(&[f64; 2]) -> f64| {
        Spread::of(&Vec::from_iter(rates.iter().map(figure))).ok_or("no rounds")
    };
    let (flow, thread, ratio) =
        (spread(|rates| rates[0])?, spread(|rates| rates[1])?, spread(|rates| rates[0] / rates[1])?);
    println!(
        "\n| workload | flow, /s | one thread with `csv`, /s | ratio | must | goal |\n|---|---|---|---|---|---|\n\
         | `sales`, {megabytes} MB in {files} files | {}B | {}B | {:.2} ({:.2}–{:.2}) | {} | {} |",
        human(flow.median),
        human(thread.median),
        ratio.median,
        ratio.min,
        ratio.max,
        target(MUST, ratio.median >= MUST),
        target(GOAL, ratio.median >= GOAL),
    );
    Ok(())
}

/// Returns the seconds of one side, and the file that it has written.
fn run_side(side: &str, folder: &Path) -> Result<(f64, String), String> {
    let mut command = Command::new(env::current_exe().map_err(|error| error.to_string())?);
    let (status, output) = child::run(command.args(["flows", "measure-sales", side]).arg(folder), LIMIT)?;
    let seconds = output.trim().parse().map_err(|_| format!("the {side} gave no time: {status}"))?;
    Ok((seconds, fs::read_to_string(folder.join(REVENUE_FILE)).map_err(|error| error.to_string())?))
}

/// Returns the seconds from the listing of the files to the complete result.
pub(super) fn measure(is_flow: bool, folder: &Path) -> Result<f64, Box<dyn Error>> {
    let (zone, input, began) = (TimeZone::get("Europe/Berlin")?, folder.join("in"), Instant::now());
    if is_flow {
        let pipeline = report::pipeline(input.into(), zone, None, folder, &Arc::default());
        tokio::runtime::Runtime::new()?.block_on(async { pipeline.run(&Node::new("bench")).await })?;
    } else {
        write_revenue(sum_up(&input, &zone)?, &folder.join(REVENUE_FILE))?;
    }
    Ok(began.elapsed().as_secs_f64())
}

/// Skips the rows that the flow rejects.
fn sum_up(folder: &Path, zone: &TimeZone) -> Result<Totals, Box<dyn Error>> {
    let mut totals = Totals::default();
    let mut add = |row: Option<Row>| {
        if let Some(sale) = row.and_then(|row| row.check(zone, None).ok()) {
            let total = totals.entry((zone.to_datetime(sale.at).date(), sale.shop)).or_default();
            *total = (total.0 + 1, total.1 + sale.cents);
        }
    };
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        let (name, file) = (path.file_name().unwrap_or_default().to_string_lossy(), File::open(&path)?);
        let reader: Box<dyn Read> = match name.rsplit('.').next() {
            Some("gz") => Box::new(flate2::read::MultiGzDecoder::new(file)),
            Some("zst") => Box::new(zstd::Decoder::new(file)?),
            _ => Box::new(file),
        };
        if name.contains(".jsonl") {
            let (mut reader, mut line) = (BufReader::new(reader), String::new());
            while reader.read_line(&mut line)? > 0 {
                add(serde_json::from_str(&line).ok());
                line.clear();
            }
        } else {
            csv::Reader::from_reader(reader).deserialize().for_each(|row| add(row.ok()));
        }
    }
    Ok(totals)
}

fn write_revenue(totals: Totals, path: &Path) -> Result<(), Box<dyn Error>> {
    let (mut rows, mut writer) = (Vec::from_iter(totals), csv::Writer::from_path(path)?);
    rows.sort();
    writer.write_record(["day", "shop", "sales", "revenue"])?;
    for ((day, shop), (sales, cents)) in rows {
        writer.serialize((day, shop, sales, format!("{}.{:02}", cents / 100, cents % 100)))?;
    }
    Ok(writer.flush()?)
}
