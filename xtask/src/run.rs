//! Runs steps, and ends with a summary.

use std::{
    collections::BTreeMap,
    env,
    path::Path,
    process::{Command, ExitCode},
    sync::{Mutex, OnceLock, mpsc},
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

/// The test programs and servers, once their build has ended; `None` if it has failed.
type Build = OnceLock<Option<TestPrograms>>;

/// Builds the programs of these steps, and runs the steps, each of them even when one before it failed. Prints their results.
///
/// Up to `at_a_time` steps run beside each other: while tests wait, other steps compile.
pub(crate) fn all(steps: &[Step], at_a_time: usize) -> ExitCode {
    let needs: Vec<Tool> = steps.iter().flat_map(|step| step.needs.iter().copied()).collect();
    let (build, mut build_row) = (Build::new(), None);
    let rows = thread::scope(|scope| {
        scope.spawn(|| build_row = run_build(steps, &build));
        // During the build, because an installation mostly waits for the network and the disk.
        tools::install_missing(&needs);
        run_steps(steps, &build, at_a_time)
    });
    let summary = Summary::new(build_row.into_iter().chain(rows));
    println!("\n{summary}");
    if summary.is_success() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Returns the row of the build, if the steps need one.
fn run_build(steps: &[Step], build: &Build) -> Option<Row> {
    let commands = plan::shared_build(steps);
    if commands.is_empty() {
        build.get_or_init(|| Some(TestPrograms::default()));
        return None;
    }
    println!("\n== build: test programs and servers");
    let started = Instant::now();
    let programs =
        TestPrograms::build(commands.iter().map(command), Shell::new(started + BUILD_LIMIT, Output::Live));
    let outcome = Outcome::of(Tally::default(), programs.as_ref().err().cloned());
    build.get_or_init(|| programs.ok());
    Some(Row { step: "build", outcome, took: started.elapsed() })
}

fn run_steps(steps: &[Step], build: &Build, at_a_time: usize) -> Vec<Row> {
    let output = if at_a_time.min(steps.len()) > 1 { Output::AtEnd } else { Output::Live };
    let mut queue = Vec::from_iter(steps.iter().enumerate());
    queue.sort_by_key(|(_, step)| !step.runs_during_build());
    let queue = Mutex::new(queue.into_iter().zip(1..));
    let next = || queue.lock().map_or(None, |mut queue| queue.next());
    let (ended, rows) = mpsc::channel();
    thread::scope(|scope| {
        for _ in 0..at_a_time {
            let ended = ended.clone();
            scope.spawn(move || {
                while let Some(((index, step), number)) = next() {
                    let row = run(step, build, output, &format!("{number} of {}", steps.len()));
                    println!("-- {row}");
                    drop(ended.send((index, row)));
                }
            });
        }
    });
    drop(ended);
    rows.into_iter().collect::<BTreeMap<_, _>>().into_values().collect()
}

fn run(step: &Step, build: &Build, output: Output, progress: &str) -> Row {
    let no_programs = TestPrograms::default();
    let programs = if step.runs_during_build() { Some(&no_programs) } else { build.wait().as_ref() };
    println!("\n== {} ({progress}): {}", step.name, step.about);
    let started = Instant::now();
    let outcome = match (tools::missing(step.needs), programs) {
        // A missing program fails the step in CI, and skips it elsewhere.
        (Some(reason), _) if in_ci() => Outcome::failed(reason),
        (Some(reason), _) => Outcome::Skipped(reason),
        (None, None) => Outcome::Skipped("the build has failed".to_owned()),
        (None, Some(programs)) => {
            perform(&step.work, step, programs, Shell::new(started + step.limit, output))
        }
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
        Work::Lint => Outcome::of(Tally::default(), lint(shell).err()),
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

/// Asks cargo for the warnings of the shared build, which has printed them.
fn lint(shell: Shell) -> Result<(), String> {
    let mut warnings = 0;
    for mut build in plan::full_build().iter().map(command) {
        let count = |line: &str| warnings += usize::from(line.starts_with(r#"{"reason":"compiler-message""#));
        let built = shell.read(build.args(["--quiet", "--message-format", "json"]), count);
        built.map_err(|failure| format!("cargo: {failure}"))?;
    }
    if warnings == 0 { Ok(()) } else { Err(format!("{warnings} warnings: see the output of the build")) }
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
        Program::CargoLowPriority => {
            let mut nice = Command::new("nice");
            nice.arg(workspace::cargo());
            nice
        }
        Program::CargoNightly => nightly(),
        Program::Node => Command::new("node"),
        Program::Unshare => Command::new("unshare"),
    };
    command.args(&invocation.arguments);
    // Not for tests and benchmarks, whose servers may use jemalloc as well.
    let only_compiles = invocation.program == Program::CargoLowPriority
        || invocation.arguments.iter().any(|word| word == "build" || word == "--no-run");
    // The compiler's jemalloc then causes fewer page faults. It warns where the kernel has no huge pages.
    if only_compiles && Path::new("/sys/kernel/mm/transparent_hugepage").exists() {
        command.env("MALLOC_CONF", "thp:always,metadata_thp:always,dirty_decay_ms:-1,narenas:1");
    }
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
