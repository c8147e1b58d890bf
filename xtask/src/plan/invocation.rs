//! The command lines of steps.

/// Cargo's arguments that build the `throng` command and the examples. With `--examples`, dependencies have
/// the same features as in the tests.
pub(crate) const BUILD_PROGRAMS: &str = "build --workspace --all-features --profile test --bins --examples";

/// Functions of this name are no tests, but the programs that tests start.
const SKIP_CHILDREN: &str = "--skip run_as_child";

/// One command line, with paths relative to the root of the workspace.
#[derive(Debug)]
pub(crate) struct Invocation {
    pub(crate) program: Program,
    pub(crate) arguments: Vec<String>,
    pub(crate) environment: Vec<(&'static str, String)>,
    pub(crate) directory: &'static str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Program {
    Cargo,
    CargoDeny,
    /// Found on the path rather than taken from this build, because it names another toolchain.
    CargoNightly,
    Micromamba,
    Node,
    /// Runs a command in namespaces of its own.
    Unshare,
}

impl Invocation {
    pub(super) fn new(program: Program, words: &str) -> Invocation {
        let arguments = words.split_whitespace().map(str::to_owned).collect();
        Invocation { program, arguments, environment: Vec::new(), directory: "." }
    }

    pub(super) fn with(mut self, variable: &'static str, value: impl ToString) -> Invocation {
        self.environment.push((variable, value.to_string()));
        self
    }

    /// Whether it has to report a test. Other commands of a step build or install something.
    pub(crate) fn runs_tests(&self) -> bool {
        let mut command = self.arguments.iter().take(2);
        command.any(|word| ["test", "nextest", "--test"].contains(&word.as_str()))
    }

    pub(super) fn inside(mut self, directory: &'static str) -> Invocation {
        self.directory = directory;
        self
    }
}

pub(super) fn cargo(words: &str) -> Invocation {
    Invocation::new(Program::Cargo, words)
}

/// A cargo command for all packages with all their features, which is the selection that every step builds.
pub(super) fn workspace(command: &str, words: &str) -> Invocation {
    cargo(&format!("{command} --workspace --all-features {words}"))
}

/// The tests of one test program that the step `tests` leaves out. Their output comes last, so that the log
/// has a whole line for each test.
pub(super) fn ignored_tests(name: &str, words: &str) -> Invocation {
    workspace("test", &format!("--test {name} -- --ignored --show-output {SKIP_CHILDREN} {words}"))
}

/// The arguments of a test runner that leave out the tests of these filters.
pub(super) fn skipping(filters: &[&str]) -> String {
    format!("--skip {}", filters.join(" --skip "))
}

/// One test program of the workspace, including its ignored tests.
pub(super) fn test_program(name: &str, words: &str) -> Invocation {
    workspace("test", &format!("--test {name} -- --include-ignored --nocapture {SKIP_CHILDREN} {words}"))
}

/// The same, optimised.
pub(super) fn optimized(name: &str, words: &str) -> Invocation {
    workspace(
        "test",
        &format!(
            "--profile optimized --test {name} -- --include-ignored --nocapture {SKIP_CHILDREN} {words}"
        ),
    )
}

/// The models of the scheduler's lock-free parts. Each further preemption multiplies the interleavings.
pub(super) fn loom(preemptions_max: u32) -> Invocation {
    let models = "mailbox::queue:: scheduler::cell:: scheduler::threads::";
    cargo(&format!("test --package throng-runtime --lib --target-dir target/loom -- {models}"))
        .with("RUSTFLAGS", "--cfg throng_loom")
        .with("LOOM_MAX_PREEMPTIONS", preemptions_max)
}

pub(super) fn cargo_nightly(words: &str) -> Invocation {
    Invocation::new(Program::CargoNightly, words)
}

pub(super) fn node(words: &str) -> Invocation {
    Invocation::new(Program::Node, words)
}
