//! Runs steps, and ends with a summary.

use std::{
    env, fs,
    num::NonZero,
    process::{Command, ExitCode},
    thread,
    time::{Duration, Instant},
};

use crate::{
    autobahn, e2e, macos,
    plan::{Invocation, Plan, Program, Step, Work},
    released,
    shell::{self, Shell, Verbosity},
    side_by_side, site, status_line,
    summary::{self, Outcome, Row, Summary},
    tally::Tally,
    tools::{self, Tool},
    workspace,
};

/// How many waiting steps run beside a busy step at most. Each starts several servers or a browser.
const LANES_MAX: usize = 3;

/// Installs what the steps need, and runs all of them, also after a failure.
pub(crate) fn all(plan: &Plan, verbosity: Verbosity) -> ExitCode {
    let started = Instant::now();
    if let Some(estimate) = plan.estimate {
        println!("{estimate}\n");
    }
    if !plan.last.is_empty() {
        // The last steps read the logs, and must not find those of an earlier run.
        drop(fs::remove_dir_all(workspace::logs()));
    }
    let needs: Vec<Tool> = plan.steps().flat_map(|step| step.needs.iter().copied()).collect();
    print_unmet_conditions(plan);
    tools::install_missing(&needs);
    let uses_npm = needs.contains(&Tool::Npm) && Tool::Npm.find().is_some();
    let npm_packages = if uses_npm { e2e::install_packages() } else { Ok(()) };
    let run = Run { verbosity, hang_limit: plan.hang_limit, npm_packages };
    println!("The output of each step is in {}\n\n{}", workspace::logs().display(), summary::HEADING);

    let mut rows: Vec<Row> = plan.alone.iter().map(|step| run.step(step)).collect();
    thread::scope(|scope| {
        let background = scope.spawn(|| Vec::from_iter(plan.background.iter().map(|step| run.step(step))));
        rows.extend(plan.timed.iter().map(|step| run.step(step)));
        rows.extend(background.join().expect("a step does not panic"));
    });
    let lanes = thread::available_parallelism().map_or(1, NonZero::get).min(LANES_MAX);
    rows.extend(side_by_side::run(&plan.busy, &plan.waiting, lanes, |step| run.step(step)));
    let is_complete = rows.iter().all(|row| matches!(row.outcome, Outcome::Passed(_)));
    for step in &plan.last {
        let skipped = Outcome::Skipped("it needs all other steps to pass".to_owned());
        rows.push(if is_complete { run.step(step) } else { not_run(step, skipped) });
    }

    let summary = Summary::new(rows, started.elapsed());
    status_line::print_above(&summary);
    if summary.is_success() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Says at the start which steps this machine cannot run.
fn print_unmet_conditions(plan: &Plan) {
    for step in plan.steps() {
        if let Work::If { probe, reason, .. } = &step.work
            && !shell::succeeds(&mut command(probe))
        {
            println!("The step `{}` will be skipped: {reason}", step.name);
        }
    }
}

struct Run {
    verbosity: Verbosity,
    hang_limit: Duration,
    /// The outcome of their installation.
    npm_packages: Result<(), String>,
}

impl Run {
    /// Runs a step and prints its row, after its output if it has failed.
    fn step(&self, step: &Step) -> Row {
        if let Some(outcome) = self.obstacle(step) {
            return not_run(step, outcome);
        }
        let (path, log) = match workspace::create_log(step.name) {
            Ok(created) => created,
            Err(why) => return not_run(step, Outcome::failed(why)),
        };
        let started = Instant::now();
        let mut shell = Shell::new(step.name, log, self.verbosity, self.hang_limit);
        let outcome = perform(&mut shell, &step.work, step);
        if matches!(outcome, Outcome::Failed(..)) && self.verbosity == Verbosity::Quiet {
            let log = fs::read_to_string(&path).unwrap_or_else(|error| error.to_string());
            status_line::print_above(format!("\n== from {}\n{}\n", path.display(), summary::excerpt(&log)));
        }
        let processor_time = shell.processor_time();
        let row = Row { step: step.name, outcome, took: started.elapsed(), processor_time };
        status_line::print_above(&row);
        row
    }

    /// The outcome of a step that lacks a program or its packages.
    fn obstacle(&self, step: &Step) -> Option<Outcome> {
        match (tools::missing(step.needs), &self.npm_packages) {
            (Some(reason), _) if in_ci() => Some(Outcome::failed(reason)),
            (Some(reason), _) => Some(Outcome::Skipped(reason)),
            (None, Err(why)) if step.needs.contains(&Tool::Npm) => Some(Outcome::failed(why)),
            (None, _) => None,
        }
    }
}

/// Prints and returns the row of a step that was not started.
fn not_run(step: &Step, outcome: Outcome) -> Row {
    let row = Row { step: step.name, outcome, took: Duration::ZERO, processor_time: Duration::ZERO };
    status_line::print_above(&row);
    row
}

fn perform(shell: &mut Shell, work: &Work, step: &Step) -> Outcome {
    match work {
        Work::Checks(commands) => shell.run_all(commands.iter().map(command)),
        Work::WithoutWarnings(commands) => match shell.run_all(commands.iter().map(command)) {
            Outcome::Passed(_) if shell.has_warnings() => Outcome::failed("the build has warnings"),
            outcome => outcome,
        },
        Work::Tests(commands) => run_tests(shell, commands),
        Work::Nextest { nextest, plain } => {
            let is_usable = shell::succeeds(&mut workspace::cargo("nextest show-config version"));
            run_tests(shell, [if is_usable { nextest } else { plain }])
        }
        Work::If { probe, then, .. } if shell::succeeds(&mut command(probe)) => perform(shell, then, step),
        Work::If { reason, .. } => Outcome::Skipped((*reason).to_owned()),
        Work::Autobahn(extent) => autobahn::run(shell, *extent),
        Work::Scripts { example, profile, scripts } => {
            e2e::run(shell, *example, *profile, step.name, scripts)
        }
        Work::Released(version) => released::run(shell, version),
        Work::MacOs => macos::run(shell),
        Work::Site => site::run(shell),
    }
}

/// Whether this runs under continuous integration, by the variable that its services set.
fn in_ci() -> bool {
    env::var("CI").is_ok_and(|value| !matches!(value.as_str(), "" | "0" | "false"))
}

/// A command whose filter matches no test is a failure, also beside commands that find tests.
fn run_tests<'a>(shell: &mut Shell, commands: impl IntoIterator<Item = &'a Invocation>) -> Outcome {
    let mut total = Tally::default();
    let mut failure = None;
    for invocation in commands {
        let (tally, mut result) = shell.run(&mut command(invocation));
        if result.is_ok() && tally.passed == 0 && invocation.runs_tests() {
            result = Err(format!("`{}` ran no test", invocation.arguments.join(" ")));
        }
        total = total.plus(tally);
        failure = failure.or(result.err());
    }
    Outcome::of(total, failure)
}

fn command(invocation: &Invocation) -> Command {
    let mut command = match invocation.program {
        Program::Cargo => workspace::cargo(""),
        Program::CargoAtLowPriority => workspace::cargo_at_low_priority(),
        Program::CargoDeny => Command::new(Tool::CargoDeny.find().unwrap_or_default()),
        Program::CargoNightly => nightly(),
        Program::Micromamba => Command::new("micromamba"),
        Program::Node => Command::new("node"),
        Program::Unshare => Command::new("unshare"),
    };
    command.args(&invocation.arguments);
    // For tests that start a browser or a server.
    command.envs(Tool::Mailpit.find().map(|mailpit| ("MAILPIT", mailpit)));
    command.envs(Tool::SeaweedFs.find().map(|weed| ("WEED", weed)));
    command.envs(Tool::Chromium.find().map(|chromium| ("CHROMIUM", chromium)));
    command.envs(invocation.environment.iter().map(|(variable, value)| (variable, value)));
    command.current_dir(workspace::root().join(invocation.directory));
    command
}

/// rustup's own `cargo`, asked for the nightly toolchain in place of the one that runs this command.
fn nightly() -> Command {
    let mut command = Command::new("rustup");
    command.args(["run", "nightly", "cargo"]).env_remove("CARGO").env_remove("RUSTUP_TOOLCHAIN");
    command
}
