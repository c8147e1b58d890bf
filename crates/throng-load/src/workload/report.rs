//! The report of a run, as one line of JSON.

use std::{
    fmt,
    time::{Duration, Instant},
};

use serde_json::{Map, Value, json};

use crate::{histogram::Histogram, process::Process, workload::LoadError};

/// Delay of the schedule, at its 99th percentile, above which the generator counts as saturated.
const BEHIND_MAX: Duration = Duration::from_millis(50);
/// Share of a processor above which the generator counts as saturated.
const SHARE_MAX: f64 = 0.95;

/// The figures of a run. Its `Display` writes the line.
#[derive(Debug)]
pub(crate) struct Report {
    line: Map<String, Value>,
    lost: u64,
}

impl Report {
    pub(crate) fn new(workload: &str, settings: Map<String, Value>) -> Report {
        let mut line = Map::new();
        line.insert("workload".to_owned(), workload.into());
        line.insert("settings".to_owned(), settings.into());
        Report { line, lost: 0 }
    }

    pub(crate) fn figure(&mut self, name: &str, value: impl Into<Value>) {
        self.line.insert(name.to_owned(), value.into());
    }

    /// Adds lost messages, which make the run fail.
    pub(crate) fn lost(&mut self, count: u64) {
        self.lost += count;
        self.figure("lost", self.lost);
    }

    pub(crate) fn latency(&mut self, name: &str, histogram: &Histogram) {
        self.figure(name, quantiles(histogram));
    }

    /// Adds the generator's own processor time and delay.
    pub(crate) fn generator(&mut self, usage: &Usage, behind: &Histogram) {
        let late = behind.quantile(0.99).is_some_and(|late| late > BEHIND_MAX);
        let saturated = late || usage.own_share() > SHARE_MAX;
        self.figure(
            "generator",
            json!({
                "cpu_s": round(usage.own.as_secs_f64()),
                "cpu_share": round(usage.own_share()),
                "behind_ms": quantiles(behind),
                "saturated": saturated,
            }),
        );
    }

    /// Whether nothing was lost.
    pub(crate) fn is_success(&self) -> bool {
        self.lost == 0
    }
}

impl fmt::Display for Report {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match serde_json::to_string(&self.line) {
            Ok(line) => out.write_str(&line),
            Err(_) => Err(fmt::Error),
        }
    }
}

/// Rounds to three decimals, more than any figure is exact.
pub(crate) fn round(figure: f64) -> f64 {
    (figure * 1_000.0).round() / 1_000.0
}

fn quantiles(histogram: &Histogram) -> Value {
    let millis = |time: Option<Duration>| time.map(|time| round(time.as_secs_f64() * 1_000.0));
    json!({
        "p50": millis(histogram.quantile(0.5)),
        "p90": millis(histogram.quantile(0.9)),
        "p99": millis(histogram.quantile(0.99)),
        "p999": millis(histogram.quantile(0.999)),
        "max": millis(histogram.max()),
    })
}

/// Measures the processor time of the server and the generator.
#[derive(Debug)]
pub(crate) struct Meter {
    server: Option<(Process, Duration)>,
    own: (Process, Duration),
    began: Instant,
}

/// The processor time used during a measurement.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Usage {
    pub(crate) server: Option<Duration>,
    pub(crate) own: Duration,
    pub(crate) wall: Duration,
}

impl Meter {
    pub(crate) fn start(server: Option<&Process>) -> Result<Meter, LoadError> {
        let with_cpu = |process: &Process| Ok::<_, LoadError>((process.clone(), process.cpu()?));
        Ok(Meter {
            server: server.map(with_cpu).transpose()?,
            own: with_cpu(&Process::own())?,
            began: Instant::now(),
        })
    }

    pub(crate) fn stop(&self) -> Result<Usage, LoadError> {
        let since = |(process, before): &(Process, Duration)| {
            Ok::<_, LoadError>(process.cpu()?.saturating_sub(*before))
        };
        Ok(Usage {
            server: self.server.as_ref().map(since).transpose()?,
            own: since(&self.own)?,
            wall: self.began.elapsed(),
        })
    }
}

impl Usage {
    /// The generator's share of one processor, as it has one thread.
    pub(crate) fn own_share(&self) -> f64 {
        self.own.as_secs_f64() / self.wall.as_secs_f64().max(f64::EPSILON)
    }

    /// The server's processor time in microseconds, divided by a count.
    pub(crate) fn server_micros_per(&self, count: u64) -> Option<f64> {
        let server = self.server.filter(|_| count > 0)?;
        Some(round(server.as_secs_f64() * 1e6 / count as f64))
    }
}
