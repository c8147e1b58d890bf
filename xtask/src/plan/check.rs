//! The steps of `cargo xtask check`.

use super::{
    Invocation, Plan, Program, Step, Work,
    invocation::{BUILD_PROGRAMS, cargo, workspace},
};

/// What every commit should pass.
pub(crate) fn check_plan() -> Plan {
    let mut steps = checks_and_build();
    steps.push(Step {
        name: "docs",
        about: "rustdoc has no warning",
        needs: &[],
        work: Work::Checks(vec![workspace("doc", "--no-deps").with("RUSTDOCFLAGS", "-D warnings")]),
    });
    steps.push(tests());
    Plan::in_turn(steps)
}

/// The steps with which `check` and `test` begin.
pub(super) fn checks_and_build() -> Vec<Step> {
    vec![
        Step {
            name: "format",
            about: "rustfmt would change nothing",
            needs: &[],
            work: Work::Checks(vec![
                cargo("fmt --all --check"),
                cargo("fmt --check --manifest-path bench/Cargo.toml"),
            ]),
        },
        licences(),
        Step {
            name: "lint",
            about: "clippy has no warning about any target",
            needs: &[],
            work: Work::Checks(vec![workspace("clippy", "--all-targets -- -D warnings")]),
        },
        Step {
            name: "build",
            about: "all tests and programs compile; `target/cargo-timings` has the time of each",
            needs: &[],
            work: Work::Checks(vec![workspace("test", "--no-run --timings"), cargo(BUILD_PROGRAMS)]),
        },
    ]
}

pub(super) fn licences() -> Step {
    Step {
        name: "licences",
        about: "dependencies have an allowed licence and source, by deny.toml",
        needs: &[],
        work: Work::If {
            probe: Invocation::new(Program::CargoDeny, "--version"),
            reason: "no cargo-deny: `cargo xtask soak --only licences` installs it",
            then: Box::new(Work::Checks(vec![Invocation::new(Program::CargoDeny, "check licenses sources")])),
        },
    }
}

pub(super) fn tests() -> Step {
    Step {
        name: "tests",
        about: "all tests that need only Rust, the rules of the architecture, and the examples of the documentation",
        needs: &[],
        work: Work::Tests(vec![workspace("test", "--no-fail-fast")]),
    }
}
