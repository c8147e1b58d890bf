//! Runs steps, and ends with a summary.

use std::{
    collections::BTreeMap,
    env,
    process::{Command, ExitCode},
    sync::{Mutex, mpsc},
    thread,
    time::{Duration, Instant},
};

use crate::{
    autobahn, e2e,
    plan::{self, Invocation, Program, Step, Work},
    released,
    shell::{Output, Shell},
    summary::{Outcome, Row, Summary},
    tally::Tally,
    test_programs::TestPrograms,
    tools::{self, Tool},
    workspace,
};

/// The longest that the shared build may take on a slow machine.
const BUILD_LIMIT: Duration = Duration::from_secs(40 * 60);

/// Builds the programs of these steps. Then runs the steps, each of them even when one before it failed, and prints their results.
///
/// Up to `at_a_time` steps run beside each other: while tests wait, other steps compile.
pub(crate) fn all(steps: &[Step], at_a_time: usize) -> ExitCode {
    let needs: Vec<Tool> = steps.iter().flat_map(|step| step.needs.iter().copied()).collect();
    tools::install_missing(&needs);

    let (mut programs, mut rows) = (Ok(TestPrograms::default()), Vec::new());
    let builds = plan::shared_build(steps);
    if !builds.is_empty() {
        println!("\n== build: test programs and servers");
        let started = Instant::now();
        programs =
            TestPrograms::build(builds.iter().map(command), Shell::new(started + BUILD_LIMIT, Output::Live));
        let outcome = Outcome::of(Tally::default(), programs.as_ref().err().cloned());
        rows.push(Row { step: "build", outcome, took: started.elapsed() });
    }
    if let Ok(programs) = &programs {
        rows.extend(run_steps(steps, programs, at_a_time));
    }
    let summary = Summary::new(rows);
    println!("\n{summary}");
    if summary.is_success() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn run_steps(steps: &[Step], programs: &TestPrograms, at_a_time: usize) -> Vec<Row> {
    let at_a_time = at_a_time.min(steps.len());
    let output = if at_a_time > 1 { Output::AtEnd } else { Output::Live };
    let queue = Mutex::new(steps.iter().enumerate());
    let next = || queue.lock().map_or(None, |mut queue| queue.next());
    let (ended, rows) = mpsc::channel();
    thread::scope(|scope| {
        for _ in 0..at_a_time {
            let ended = ended.clone();
            scope.spawn(move || {
                while let Some((index, step)) = next() {
                    println!("\n== {} ({} of {}): {}", step.name, index + 1, steps.len(), step.about);
                    let row = run(step, programs, output);
                    println!("-- {row}");
                    drop(ended.send((index, row)));
                }
            });
        }
    });
    drop(ended);
    rows.into_iter().collect::<BTreeMap<_, _>>().into_values().collect()
}

fn run(step: &Step, programs: &TestPrograms, output: Output) -> Row {
    let started = Instant::now();
    let outcome = match tools::missing(step.needs) {
        // What a person may lack, the machine that guards the project must have.
        Some(reason) if in_ci() => Outcome::failed(reason),
        Some(reason) => Outcome::Skipped(reason),
        None => perform(&step.work, step, programs, Shell::new(started + step.limit, output)),
    };
    Row { step: step.name, outcome, took: started.elapsed() }
}

fn perform(work: &Work, step: &Step, programs: &TestPrograms, shell: Shell) -> Outcome {
    let run_all = |commands: &[Invocation]| {
        let (tally, failure) = shell.run_all(commands.iter().map(command));
        Outcome::of(tally, failure)
    };
    match work {
        Work::Checks(commands) => run_all(commands),
        Work::Tests(commands) => some_tests(run_all(commands)),
        Work::DefaultTests => some_tests(programs.run_default(shell)),
        Work::ExtraTest { program, arguments } => some_tests(programs.run(program, arguments, shell)),
        Work::If { probe, then, .. } if shell.succeeds(&mut command(probe)) => {
            perform(then, step, programs, shell)
        }
        Work::If { reason, .. } => Outcome::Skipped((*reason).to_owned()),
        Work::Autobahn(extent) => autobahn::run(*extent, shell),
        Work::Scripts { example, profile, scripts } => {
            e2e::run(*example, *profile, step.name, scripts, shell)
        }
        Work::Released => released::run(shell),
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
        Program::Cargo => Command::new(workspace::cargo()),
        Program::CargoNightly => nightly(),
        Program::Node => Command::new("node"),
        Program::Unshare => Command::new("unshare"),
    };
    command.args(&invocation.arguments);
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
