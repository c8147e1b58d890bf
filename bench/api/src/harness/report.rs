//! The figures of the rounds, and their tables in Markdown.

use std::fmt;

use crate::{
    cost::Cost,
    load::Outcome,
    route::Route,
    statistics::{Spread, human, quantile, target},
};

/// The rounds of one route. The first side is Throng.
pub(crate) struct Comparison {
    pub(crate) route: Route,
    pub(crate) sides: Vec<Side>,
}

pub(crate) struct Side {
    pub(crate) name: &'static str,
    pub(crate) samples: Vec<Sample>,
}

/// One round of one side. Times, switches and written bytes are those of one request.
pub(crate) struct Sample {
    rate: f64,
    p99_ms: f64,
    processor_us: f64,
    context_switches: f64,
    pub(crate) written_kb: f64,
    pub(crate) disk_kb: f64,
    peak_mb: f64,
}

/// A row of the table of targets.
pub(crate) struct Target {
    name: String,
    measured: Option<f64>,
    must: f64,
    goal: Option<f64>,
    is_reached: fn(&f64, &f64) -> bool,
}

impl Comparison {
    pub(crate) fn new(route: Route, names: impl Iterator<Item = &'static str>) -> Self {
        Self { route, sides: names.map(|name| Side { name, samples: Vec::new() }).collect() }
    }

    pub(crate) fn throng(&self) -> &Side {
        &self.sides[0]
    }

    /// Throng's median rate, divided by the peer's.
    pub(crate) fn ratio(&self) -> Option<f64> {
        Some(self.throng().median(|sample| sample.rate) / self.sides.get(1)?.median(|sample| sample.rate))
    }
}

impl Side {
    pub(crate) fn median(&self, figure: fn(&Sample) -> f64) -> f64 {
        self.spread(figure).median
    }

    pub(crate) fn peak_mb(&self) -> f64 {
        self.spread(|sample| sample.peak_mb).max
    }

    fn spread(&self, figure: fn(&Sample) -> f64) -> Spread {
        Spread::of(&Vec::from_iter(self.samples.iter().map(figure))).expect("there is at least one round")
    }

    fn cells(&self, ratio: Option<f64>) -> [String; 9] {
        let rate = self.spread(|sample| sample.rate);
        [
            self.name.to_owned(),
            format!("{} ({} to {})", human(rate.median), human(rate.min), human(rate.max)),
            ratio.map(human).unwrap_or_default(),
            human(self.median(|sample| sample.p99_ms)),
            human(self.median(|sample| sample.processor_us)),
            human(self.median(|sample| sample.context_switches)),
            human(self.median(|sample| sample.written_kb)),
            human(self.median(|sample| sample.disk_kb)),
            human(self.peak_mb()),
        ]
    }
}

impl Sample {
    pub(crate) fn new(outcome: &Outcome, cost: &Cost) -> Self {
        let requests = outcome.latencies.len() as f64;
        Self {
            rate: requests / outcome.elapsed.as_secs_f64(),
            p99_ms: quantile(&outcome.latencies, 0.99).unwrap_or_default(),
            processor_us: cost.processor_time.as_secs_f64() * 1e6 / requests,
            context_switches: cost.context_switches as f64 / requests,
            written_kb: cost.written_bytes as f64 / 1e3 / requests,
            disk_kb: cost.disk_bytes as f64 / 1e3 / requests,
            peak_mb: cost.peak_bytes as f64 / 1e6,
        }
    }
}

impl fmt::Display for Sample {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [rate, time, switches, written] =
            [self.rate, self.processor_us, self.context_switches, self.written_kb].map(human);
        write!(formatter, "{rate} a second; each {time} µs, {switches} context switches, {written} KB")
    }
}

impl Target {
    pub(crate) fn at_least(name: String, measured: Option<f64>, must: f64, goal: f64) -> Self {
        Self { name, measured, must, goal: Some(goal), is_reached: f64::ge }
    }

    pub(crate) fn at_most(name: String, measured: Option<f64>, must: f64, goal: Option<f64>) -> Self {
        Self { name, measured, must, goal, is_reached: f64::le }
    }

    fn cell(&self, limit: f64) -> String {
        target(limit, self.measured.is_some_and(|measured| (self.is_reached)(&measured, &limit)))
    }
}

pub(crate) fn print_comparisons(title: &str, comparisons: &[Comparison]) {
    println!("### {title}\n");
    print!("| route | server | requests a second | ÷ the peer | p99, ms ");
    println!("| processor time, µs | context switches | KB written | KB on the disk | peak memory, MB |");
    println!("{}|", "|---".repeat(10));
    for comparison in comparisons {
        println!("| {} | {} |", comparison.route, comparison.throng().cells(comparison.ratio()).join(" | "));
        for peer in &comparison.sides[1..] {
            println!("| | {} |", peer.cells(None).join(" | "));
        }
    }
    println!();
}

pub(crate) fn print_targets(targets: &[Target]) {
    if targets.is_empty() {
        return;
    }
    println!("### Targets\n\n| one node | measured | must | goal |\n|---|---|---|---|");
    for row in targets {
        let measured = row.measured.map_or("not measured".into(), human);
        let goal = row.goal.map(|goal| row.cell(goal)).unwrap_or_default();
        println!("| {} | {measured} | {} | {goal} |", row.name, row.cell(row.must));
    }
}
