//! `throng load`: reads the scenario, prepares and runs it, and writes the results.

use std::{
    fs::{self, File},
    io::{self, IsTerminal, Write},
    net::TcpStream,
    path::{Path, PathBuf},
    process::ExitCode,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    thread,
    time::{Duration, Instant},
};

use signal_hook::consts::{SIGINT, SIGTERM};

use crate::{
    login,
    outcome::{Invalid, Outcome, SPARE_DESCRIPTORS, Verdict},
    output::{html, json, table},
    run::{Progress, TIMEOUT, descriptors, exhaustion},
    scenario::{self, Scenario, Stages},
    search::{Capacity, Search},
    text,
};

const EXIT_MISTAKE: u8 = 2;

/// The arguments of `throng load`.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The scenario file.
    pub scenario: PathBuf,
    /// Replaces the scenario's URL.
    pub url: Option<String>,
    /// The one host besides loopback that may get the load.
    pub allowed_host: Option<String>,
    /// Where to write the HTML report.
    pub report: Option<PathBuf>,
    /// Whether to print JSON instead of a table.
    pub is_json: bool,
    /// Whether to repeat the scenario with more or fewer clients, to find the most at which it passes.
    pub finds_limit: bool,
}

/// Why there are no figures.
enum Refusal {
    Mistake(String),
    Invalid(Invalid),
}

/// Runs a scenario on this thread. Results go to standard output, and progress and errors to standard error.
///
/// The exit code is 0 if all thresholds hold, 1 if one does not, 2 after a mistake in the options or the
/// scenario, and 3 if the run is invalid. From the call on, SIGINT and SIGTERM end only the run, and not the
/// program.
///
/// ```no_run
/// let mut options = throng_load::Options::default();
/// options.scenario = "load/room.toml".into();
/// let exit_code = throng_load::run(&options);
/// ```
pub fn run(options: &Options) -> ExitCode {
    let (message, code) = match try_run(options) {
        Ok(verdict) => return ExitCode::from(verdict as u8),
        Err(Refusal::Mistake(message)) => (message, EXIT_MISTAKE),
        Err(Refusal::Invalid(invalid)) => (format!("the run is invalid: {invalid}"), Verdict::Invalid as u8),
    };
    // If standard error is closed, the exit code still reports the failure.
    let _ = writeln!(io::stderr(), "throng: {}", text::printable(&message));
    ExitCode::from(code)
}

fn try_run(options: &Options) -> Result<Verdict, Refusal> {
    let mut scenario = read(options, None)?;
    options.report.iter().try_for_each(|report| check_report(report, &scenario.files))?;
    check_machine(&scenario)?;
    let is_interrupted = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        signal_hook::flag::register(signal, is_interrupted.clone()).map_err(system)?;
    }
    if options.finds_limit {
        return find_limit(options, &scenario.stages, &is_interrupted);
    }
    let outcome = measure(&mut scenario, &is_interrupted)?;
    let figures = if options.is_json { json::line(&outcome) } else { table::table(&outcome) };
    write_results(options, &figures, &outcome)?;
    Ok(outcome.verdict())
}

/// The results are those of the highest run that has passed, or else of the last run.
fn find_limit(options: &Options, stages: &Stages, is_interrupted: &AtomicBool) -> Result<Verdict, Refusal> {
    let mut search = Search::new(stages.clients_max(), Search::WIDE_STEP);
    let mut clients = stages.clients_max();
    let mut best = None;
    let mut verdict = Verdict::Passed;
    let outcome = loop {
        let mut scenario = read(options, Some(stages.scaled_to(clients)))?;
        let outcome = measure(&mut scenario, is_interrupted)?;
        let _ = writeln!(io::stderr(), "{}", table::summary(&outcome));
        let has_passed = outcome.verdict() == Verdict::Passed;
        search.record(clients, has_passed);
        if !has_passed {
            verdict = outcome.verdict();
        }
        match search.next_clients() {
            Some(next) if !is_interrupted.load(Relaxed) => clients = next,
            _ if has_passed => break outcome,
            _ => break best.unwrap_or(outcome),
        }
        if has_passed {
            best = Some(outcome);
        }
        thread::sleep(Search::PAUSE);
    };
    // If the lowest run that has not passed was invalid, the server may sustain more.
    let is_exact = verdict != Verdict::Invalid && !is_interrupted.load(Relaxed);
    let limit = Capacity { clients: search.highest_passed(), is_exact };
    let figures = if options.is_json { json::limit(&outcome, limit) } else { table::limit(&outcome, limit) };
    write_results(options, &figures, &outcome)?;
    Ok(if limit.is_exact { outcome.verdict() } else { Verdict::Invalid })
}

fn read(options: &Options, stages: Option<Stages>) -> Result<Scenario, Refusal> {
    scenario::read(&options.scenario, options.url.as_deref(), options.allowed_host.as_deref(), stages)
        .map_err(Refusal::Mistake)
}

fn measure(scenario: &mut Scenario, is_interrupted: &AtomicBool) -> Result<Outcome, Refusal> {
    let mut status = StatusLine::new();
    log_in(scenario, is_interrupted, &mut status)?;
    let duration = scenario.stages.duration();
    let mut show = |progress: &Progress| status.show(&table::progress(progress, duration));
    crate::run::run(scenario, is_interrupted, &mut show).map_err(system)
}

fn write_results(options: &Options, figures: &str, outcome: &Outcome) -> Result<(), Refusal> {
    let printed = io::stdout().write_all(figures.as_bytes());
    if let Some(path) = &options.report {
        let name = options.scenario.file_name().unwrap_or_default().to_string_lossy();
        fs::write(path, html::page(&name, outcome)).map_err(|error| cannot_write(path, &error))?;
    }
    match printed {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(cannot_write("standard output".as_ref(), &error))
        }
        _ => Ok(()),
    }
}

/// A mistake is better found before the run. An earlier report stays until then.
fn check_report(report: &Path, inputs: &[PathBuf]) -> Result<(), Refusal> {
    let mut inputs = inputs.iter().filter_map(|input| fs::canonicalize(input).ok());
    if fs::canonicalize(report).is_ok_and(|report| inputs.any(|input| input == report)) {
        return Err(Refusal::Mistake(
            "--report would overwrite the scenario or its data file; choose another path".to_owned(),
        ));
    }
    let opened = match File::create_new(report) {
        Ok(_) => fs::remove_file(report),
        Err(_) if report.exists() => File::options().append(true).open(report).map(drop),
        Err(error) => Err(error),
    };
    opened.map_err(|error| cannot_write(report, &error))
}

fn check_machine(scenario: &Scenario) -> Result<(), Refusal> {
    let clients = descriptors(scenario);
    let needed = (clients + SPARE_DESCRIPTORS) as u64;
    if rlimit::increase_nofile_limit(u64::MAX).is_ok_and(|limit| limit < needed) {
        return Err(Refusal::Invalid(Invalid::NoDescriptors { clients }));
    }
    let address = scenario.target.addr;
    TcpStream::connect_timeout(&address, TIMEOUT).map(drop).map_err(|error| {
        match exhaustion(&error, clients) {
            Some(invalid) => Refusal::Invalid(invalid),
            None => Refusal::Mistake(format!(
                "cannot connect to {address}: {error}; start the server, or correct `url` or add --url"
            )),
        }
    })
}

fn log_in(
    scenario: &mut Scenario,
    is_interrupted: &AtomicBool,
    status: &mut StatusLine,
) -> Result<(), Refusal> {
    let clients = scenario.clients.len();
    for client in 0..clients {
        if scenario.client(client).0.login.is_some() {
            status.show(&format!(
                "logging in: {} of {} clients",
                text::count(client as u64),
                text::count(clients as u64)
            ));
        }
        let result = login::log_in(scenario, client, is_interrupted);
        if is_interrupted.load(Relaxed) {
            return Err(Refusal::Invalid(Invalid::Interrupted));
        }
        result.map_err(Refusal::Mistake)?;
    }
    Ok(())
}

fn system(error: io::Error) -> Refusal {
    Refusal::Invalid(Invalid::System(error.to_string()))
}

fn cannot_write(path: &Path, error: &io::Error) -> Refusal {
    Refusal::Mistake(format!("cannot write {}: {error}", path.display()))
}

/// Progress on standard error: one line that changes on a terminal, and elsewhere a line every few seconds.
struct StatusLine {
    is_terminal: bool,
    next_at: Instant,
}

impl StatusLine {
    fn new() -> StatusLine {
        StatusLine {
            is_terminal: io::stderr().is_terminal(),
            next_at: Instant::now() + Duration::from_millis(500),
        }
    }

    fn show(&mut self, line: &str) {
        if Instant::now() >= self.next_at {
            let (text, pause) = if self.is_terminal {
                (format!("\r\x1b[K{line}"), 200)
            } else {
                (format!("{line}\n"), 4_500)
            };
            // The run does not depend on its progress being read.
            let _ = io::stderr().write_all(text.as_bytes());
            self.next_at = Instant::now() + Duration::from_millis(pause);
        }
    }
}

impl Drop for StatusLine {
    fn drop(&mut self) {
        if self.is_terminal {
            let _ = io::stderr().write_all(b"\r\x1b[K");
        }
    }
}
