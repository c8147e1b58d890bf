//! Runs steps, and ends with a summary.

use std::{
    env,
    process::{Command, ExitCode},
    time::Instant,
};

use crate::{
    autobahn, e2e,
    plan::{Invocation, Program, Step, Work},
    released, shell,
    summary::{Outcome, Row, Summary},
    tally::Tally,
    tools::{self, Tool},
    workspace,
};

/// Installs what the steps need, and runs them one after the other, also after a failure.
pub(crate) fn all(steps: &[Step]) -> ExitCode {
    let needs: Vec<Tool> = steps.iter().flat_map(|step| step.needs.iter().copied()).collect();
    tools::install_missing(&needs);
    let summary = Summary::new(steps.iter().zip(1..).map(|(step, number)| {
        println!("\n== {} ({number} of {}): {}", step.name, steps.len(), step.about);
        let row = run(step);
        println!("-- {row}");
        row
    }));
    println!("\n{summary}");
    if summary.is_success() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn run(step: &Step) -> Row {
    let started = Instant::now();
    let outcome = match tools::missing(step.needs) {
        // A missing program fails the step in CI, and skips it elsewhere.
        Some(reason) if in_ci() => Outcome::failed(reason),
        Some(reason) => Outcome::Skipped(reason),
        None => perform(&step.work, step),
    };
    Row { step: step.name, outcome, took: started.elapsed() }
}

fn perform(work: &Work, step: &Step) -> Outcome {
    match work {
        Work::Checks(commands) => shell::run_all(commands.iter().map(command)),
        Work::Tests(commands) => some_tests(shell::run_all(commands.iter().map(command))),
        Work::If { probe, then, .. } if shell::succeeds(&mut command(probe)) => perform(then, step),
        Work::If { reason, .. } => Outcome::Skipped((*reason).to_owned()),
        Work::Autobahn(extent) => autobahn::run(*extent),
        Work::Scripts { example, profile, scripts } => e2e::run(*example, *profile, step.name, scripts),
        Work::Released => released::run(),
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
