//! The pipeline: files → rows → daily windows → `revenue.csv`, with a branch to `rejected.csv`.

use std::{
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

use serde::Serialize;
use throng::flow::{
    CsvOutput, DateOrder, FileProgress, Files, Flow, Pipeline, Window, WindowResult,
    jiff::{Timestamp, civil::Date, tz::TimeZone},
};

use crate::sale::{Row, Sale};

/// The name of the result.
pub const REVENUE_FILE: &str = "revenue.csv";
/// The name of the file of rejected rows.
pub const REJECTED_FILE: &str = "rejected.csv";

/// The progress counters of a run.
#[derive(Debug, Default)]
pub struct Counts {
    /// The files and rows that were read.
    pub read: FileProgress,
    /// The sales that are part of the revenue.
    pub summed: AtomicU64,
    /// The rows of the revenue.
    pub written: AtomicU64,
    /// The rows that were rejected.
    pub rejected: AtomicU64,
}

#[derive(Clone, Default)]
struct Total {
    sales: u64,
    cents: i128,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct Revenue {
    day: Date,
    shop: String,
    sales: u64,
    revenue: String,
}

/// Describes the job. It writes both files into the folder `output`.
pub fn pipeline(
    files: Files,
    zone: TimeZone,
    order: Option<DateOrder>,
    output: &Path,
    counts: &Arc<Counts>,
) -> Pipeline {
    let (row_zone, day_zone, written, rejected) =
        (zone.clone(), zone.clone(), counts.clone(), counts.clone());
    let revenue_file = CsvOutput::new(output.join(REVENUE_FILE)).header(["day", "shop", "sales", "revenue"]);
    let rejected_file =
        CsvOutput::new(output.join(REJECTED_FILE)).header(["file", "line", "step", "rows", "reason", "row"]);
    Flow::<Row>::records(files.progress(&counts.read))
        .try_map(move |row| row.check(&row_zone, order))
        .label("check")
        .key_by(|sale| sale.shop.clone())
        .window(Window::days(zone, |sale: &Sale| sale.at))
        .fold_and_merge(|_| Total::default(), Total::add, Total::merge)
        .try_map(move |result| Revenue::new(result, &day_zone))
        // One group of all rows, in order to sort them.
        .key_by(|_| ())
        .group()
        .flat_map(|((), mut rows)| {
            rows.sort();
            rows
        })
        .inspect(move |row| {
            written.written.fetch_add(1, Relaxed);
            written.summed.fetch_add(row.sales, Relaxed);
        })
        .write_csv(revenue_file)
        .rejected_output(|failures| {
            failures
                .inspect(move |_| _ = rejected.rejected.fetch_add(1, Relaxed))
                .stages(1)
                .write_csv(rejected_file)
        })
        .name("sales")
}

impl Total {
    fn add(&mut self, sale: Sale) {
        self.sales += 1;
        self.cents += i128::from(sale.cents);
    }

    fn merge(self, other: Self) -> Self {
        Self { sales: self.sales + other.sales, cents: self.cents + other.cents }
    }
}

impl Revenue {
    fn new(result: WindowResult<String, Total>, zone: &TimeZone) -> Result<Self, throng::flow::jiff::Error> {
        let (day, Total { sales, cents }) =
            (zone.to_datetime(Timestamp::try_from(result.start)?).date(), result.value);
        let revenue =
            format!("{}{}.{:02}", if cents < 0 { "-" } else { "" }, cents.abs() / 100, cents.abs() % 100);
        Ok(Self { day, shop: result.key, sales, revenue })
    }
}
