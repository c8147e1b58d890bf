//! Runs steps, and ends with a summary.

use std::{
    env, fs,
    process::{Command, ExitCode},
    sync::atomic::{AtomicUsize, Ordering},
    thread,
    time::Instant,
};

use crate::{
    autobahn, e2e, macos,
    plan::{Invocation, Plan, Program, Step, Work},
    released,
    shell::{self, Shell},
    side_by_side, site,
    summary::{Outcome, Row, Summary},
    tally::Tally,
    tools::{self, Tool},
    workspace,
};

/// How many waiting steps run beside a busy step at most. Each starts several servers or a browser.
const LANES_MAX: usize = 3;

/// Installs what the steps need, and runs all of them, also after a failure.
pub(crate) fn all(plan: &Plan) -> ExitCode {
    let started = Instant::now();
    let needs: Vec<Tool> = plan.steps().flat_map(|step| step.needs.iter().copied()).collect();
    tools::install_missing(&needs);
    let uses_npm = needs.contains(&Tool::Npm) && Tool::Npm.find().is_some();
    let run = Run {
        steps: plan.steps().count(),
        steps_begun: AtomicUsize::new(0),
        npm_packages: if uses_npm { e2e::install_packages() } else { Ok(()) },
    };
    let mut rows: Vec<Row> = plan.alone.iter().map(|step| run.step_alone(step)).collect();
    let lanes = thread::available_parallelism().map_or(1, |cores| cores.get() / 2).min(LANES_MAX);
    rows.extend(side_by_side::run(&plan.busy, &plan.waiting, lanes, |step| run.step_beside_others(step)));
    let summary = Summary::new(rows, started.elapsed());
    println!("\n{summary}");
    if summary.is_success() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

struct Run {
    steps: usize,
    steps_begun: AtomicUsize,
    /// The outcome of their installation.
    npm_packages: Result<(), String>,
}

impl Run {
    /// Prints the output of the step as it comes.
    fn step_alone(&self, step: &Step) -> Row {
        println!("\n{}", self.next_heading(step));
        let row = self.step(step, Shell::default());
        println!("-- {row}");
        row
    }

    /// Prints the output of the step in one piece, when it has ended.
    fn step_beside_others(&self, step: &Step) -> Row {
        let (path, log) = match workspace::create_log(step.name) {
            Ok(created) => created,
            Err(why) => {
                eprintln!("warning: the output of `{}` mixes with that of other steps: {why}", step.name);
                return self.step_alone(step);
            }
        };
        println!("\n{}\n   until it ends, its output is in {}", self.next_heading(step), path.display());
        let row = self.step(step, Shell::logging_to(log));
        let output =
            fs::read_to_string(&path).unwrap_or_else(|error| format!("{}: {error}\n", path.display()));
        println!("\n== the output of {}\n{output}-- {row}", step.name);
        row
    }

    fn next_heading(&self, step: &Step) -> String {
        let number = self.steps_begun.fetch_add(1, Ordering::Relaxed) + 1;
        format!("== {} ({number} of {}): {}", step.name, self.steps, step.about)
    }

    fn step(&self, step: &Step, mut shell: Shell) -> Row {
        let started = Instant::now();
        let outcome = match (tools::missing(step.needs), &self.npm_packages) {
            // A missing program fails the step in CI, and skips it elsewhere.
            (Some(reason), _) if in_ci() => Outcome::failed(reason),
            (Some(reason), _) => Outcome::Skipped(reason),
            (None, Err(why)) if step.needs.contains(&Tool::Npm) => Outcome::failed(why),
            (None, _) => perform(&mut shell, &step.work, step),
        };
        Row { step: step.name, outcome, took: started.elapsed(), processor_time: shell.processor_time() }
    }
}

fn perform(shell: &mut Shell, work: &Work, step: &Step) -> Outcome {
    match work {
        Work::Checks(commands) => shell.run_all(commands.iter().map(command)),
        Work::Tests(commands) => some_tests(shell.run_all(commands.iter().map(command))),
        Work::If { probe, then, .. } if shell::succeeds(&mut command(probe)) => perform(shell, then, step),
        Work::If { reason, .. } => Outcome::Skipped((*reason).to_owned()),
        Work::Autobahn(extent) => autobahn::run(shell, *extent),
        Work::Scripts { example, profile, scripts } => {
            e2e::run(shell, *example, *profile, step.name, scripts)
        }
        Work::Released => released::run(shell),
        Work::MacOs => macos::run(shell),
        Work::Site => site::run(shell),
    }
}

/// Whether this runs under continuous integration, by the variable that its services set.
fn in_ci() -> bool {
    env::var("CI").is_ok_and(|value| !matches!(value.as_str(), "" | "0" | "false"))
}

/// A filter that matches no test is a failure, not a green run.
fn some_tests(outcome: Outcome) -> Outcome {
    match outcome {
        Outcome::Passed(Tally { passed: 0, .. }) => Outcome::failed("no test ran"),
        outcome => outcome,
    }
}

fn command(invocation: &Invocation) -> Command {
    let mut command = match invocation.program {
        Program::Cargo => workspace::cargo(""),
        Program::CargoDeny => Command::new(Tool::CargoDeny.find().unwrap_or_default()),
        Program::CargoNightly => nightly(),
        Program::Micromamba => Command::new("micromamba"),
        Program::Node => Command::new("node"),
        Program::Unshare => Command::new("unshare"),
    };
    command.args(&invocation.arguments);
    // For tests that start a browser.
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
