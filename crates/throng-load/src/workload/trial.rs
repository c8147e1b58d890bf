//! Runs a scenario for a benchmark, which chooses its servers and its stages.

use std::{collections::BTreeMap, io, path::Path, sync::atomic::AtomicBool, thread, time::Duration};

use crate::{
    outcome::{Invalid, Outcome, Verdict},
    output::table,
    process::Process,
    run,
    scenario::{self, Stage, Stages},
    search::Search,
    target::Target,
};

/// The clients, the seconds and the pace of a stage.
pub type TrialStage = (usize, u64, f64);

/// A run of a scenario that has ended.
#[derive(Debug)]
pub struct Trial {
    /// Whether the run is valid, and all thresholds hold.
    pub has_passed: bool,
    /// The verdict and its reasons, in one line.
    pub summary: String,
    /// The number of errors for each reason.
    pub errors: BTreeMap<String, u64>,
    /// The maximum of each latency that has samples. A timeout is a sample of 10 s.
    pub longest: BTreeMap<String, Duration>,
    /// Each second of a run of at most five minutes.
    pub seconds: Vec<Second>,
}

/// The figures of all that was due within one second.
#[derive(Clone, Copy, Debug)]
pub struct Second {
    /// The pushes, with those that failed.
    pub pushes: u64,
    /// The errors and the lost deliveries.
    pub failures: u64,
    /// The highest p99 among the latencies.
    pub p99: Duration,
}

impl Trial {
    /// Runs a scenario without logins. The clients take the URLs in turn, which have to be on loopback.
    /// `each_second` gets the number of seconds since the start.
    ///
    /// # Errors
    ///
    /// The scenario has a mistake, or the generator lacks a resource other than processor time.
    pub fn run(
        scenario: &Path,
        urls: &[String],
        stages: &[TrialStage],
        each_second: &mut dyn FnMut(u64),
    ) -> Result<Trial, String> {
        let stage = |&(clients, seconds, pace)| Stage { clients, over: Duration::from_secs(seconds), pace };
        let stages = Stages(stages.iter().map(stage).collect());
        let mut scenario = scenario::read(scenario, urls.first().map(String::as_str), None, Some(stages))?;
        for url in urls.iter().skip(1) {
            scenario.other_targets.push(Target::parse(url, None).map_err(|error| error.to_string())?);
        }
        rlimit::increase_nofile_limit(u64::MAX).map_err(|error| error.to_string())?;
        let mut report = |progress: &run::Progress| each_second(progress.elapsed.as_secs());
        let outcome = run::run(&scenario, &AtomicBool::new(false), &mut report);
        let outcome = outcome.map_err(|error| error.to_string())?;
        match &outcome.invalid {
            None | Some(Invalid::Saturated { .. }) => Ok(Trial::new(&outcome)),
            Some(invalid) => Err(invalid.to_string()),
        }
    }

    fn new(outcome: &Outcome) -> Trial {
        let figures = &outcome.figures;
        let p99 = |second: usize| {
            let quantiles = figures.latencies.iter().filter_map(|latency| *latency.over_time.get(second)?);
            quantiles.map(|[_, p99]| p99).max().unwrap_or_default()
        };
        let seconds = figures.counts.iter().enumerate().map(|(second, counts)| Second {
            pushes: counts.pushes,
            failures: counts.errors + counts.lost,
            p99: p99(second),
        });
        let longest = figures.latencies.iter().filter_map(|it| Some((it.name.clone(), it.total.max()?)));
        Trial {
            has_passed: outcome.verdict() == Verdict::Passed,
            summary: table::summary(outcome),
            errors: figures.reasons.clone(),
            longest: longest.collect(),
            seconds: seconds.collect(),
        }
    }
}

/// The search of `throng load --find-limit`. It begins with `first` clients, and a step of this factor.
///
/// # Errors
///
/// The first error of `passes`.
pub fn highest_load<E>(
    first: usize,
    step: f64,
    mut passes: impl FnMut(usize) -> Result<bool, E>,
) -> Result<usize, E> {
    let mut search = Search::new(first, step);
    while let Some(clients) = search.next_clients() {
        search.record(clients, passes(clients)?);
        thread::sleep(Search::PAUSE);
    }
    Ok(search.highest_passed())
}

/// The processor time of a process since its start.
///
/// # Errors
///
/// There is no such process.
pub fn processor_time(pid: u32) -> io::Result<Duration> {
    Process::of(&[pid]).cpu()
}
