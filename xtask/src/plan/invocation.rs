//! The command lines of steps.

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
    /// Cargo at a low priority, so that compiling does not slow the tests beside it.
    CargoLowPriority,
    /// Found on the path rather than taken from this build, because it names another toolchain.
    CargoNightly,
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

    /// For a cargo command that only compiles.
    pub(super) fn low_priority(self) -> Invocation {
        Invocation { program: Program::CargoLowPriority, ..self }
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

/// A [`workspace`] command in the profile `dev` that compiles with clippy, and optimises the largest libraries.
pub(super) fn linted(command: &str, words: &str) -> Invocation {
    let wrapper = crate::workspace::root().join("xtask/scripts/rustc-wrapper.sh");
    workspace(command, words).with("RUSTC_WORKSPACE_WRAPPER", wrapper.display())
}

/// One test program of the workspace.
pub(super) fn test_program(name: &str, words: &str) -> Invocation {
    linted("test", &format!("--test {name} -- --nocapture {words}"))
}

/// One test program, optimised.
pub(super) fn optimized(name: &str, words: &str) -> Invocation {
    workspace("test", &format!("--profile optimized --test {name} -- --nocapture {words}"))
}

/// The models of the scheduler's lock-free parts. Each further preemption multiplies the interleavings.
pub(super) fn loom(preemptions_max: u32) -> Invocation {
    let models = "mailbox::queue:: scheduler::cell:: scheduler::threads::";
    // The models do not run tokio.
    let build = "--target-dir target/loom --config profile.dev.package.tokio.opt-level=0";
    cargo(&format!("test --package throng-runtime --lib {build} -- {models}"))
        .with("RUSTFLAGS", "--cfg throng_loom")
        .with("CARGO_PROFILE_DEV_DEBUG", false)
        .with("LOOM_MAX_PREEMPTIONS", preemptions_max)
}

pub(super) fn cargo_nightly(words: &str) -> Invocation {
    Invocation::new(Program::CargoNightly, words)
}

pub(super) fn node(words: &str) -> Invocation {
    Invocation::new(Program::Node, words)
}
