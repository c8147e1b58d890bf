//! The command lines of steps.

/// Cargo's arguments for the one build of all tests, as in the alias `test-workspace`.
///
/// Another selection of packages would have other features of dependencies. clippy is the compiler, because a
/// pass of its own would check all crates and their dependencies a second time.
pub(crate) const TEST_BUILD: &str =
    "--workspace --all-features --config build.rustc-workspace-wrapper='clippy-driver'";

/// The programs that steps start by their path. Cargo builds the others with the tests of their package.
const PROGRAMS: &str = "bank bench-api blog-axum blog-throng board carts chat chat-axum conformance delivery desk orders rooms throng throng-live-tests trouble with-elixir words";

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
    /// Gets only the processor time that other programs leave.
    CargoAtLowPriority,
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

    pub(super) fn at_low_priority(mut self) -> Invocation {
        assert_eq!(self.program, Program::Cargo);
        self.program = Program::CargoAtLowPriority;
        self
    }

    pub(super) fn inside(mut self, directory: &'static str) -> Invocation {
        self.directory = directory;
        self
    }
}

pub(super) fn cargo(words: &str) -> Invocation {
    Invocation::new(Program::Cargo, words)
}

/// A cargo command in [the one build of all tests](TEST_BUILD).
pub(super) fn workspace(command: &str, words: &str) -> Invocation {
    cargo(&format!("{command} {TEST_BUILD} {words}"))
}

/// `cargo test` for the same packages, optimised.
pub(super) fn optimized_workspace(words: &str) -> Invocation {
    cargo(&format!("test --workspace --all-features --profile optimized {words}"))
}

/// Cargo's arguments that build the `throng` command and the examples. With `--examples`, dependencies have
/// the same features as in the tests.
pub(crate) fn build_programs() -> String {
    format!("build {TEST_BUILD} --profile test --examples --bin {}", PROGRAMS.replace(' ', " --bin "))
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
    optimized_workspace(&format!("--test {name} -- --include-ignored --nocapture {SKIP_CHILDREN} {words}"))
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
