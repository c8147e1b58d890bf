//! The steps of `cargo xtask check`.

use super::{
    Invocation, Program, Step, Work,
    invocation::{cargo, test_program, workspace},
};
use crate::tools::Tool;

/// What every commit should pass.
pub(crate) fn check_steps() -> Vec<Step> {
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
        Step {
            name: "licences",
            about: "dependencies have an allowed licence and source, by deny.toml",
            needs: &[Tool::CargoDeny],
            work: Work::Checks(vec![Invocation::new(Program::CargoDeny, "check licenses sources")]),
        },
        Step {
            name: "architecture",
            about: "dependencies between crates, manifests, unsafe code, rules, links",
            needs: &[],
            work: Work::Tests(vec![test_program("architecture", "")]),
        },
        Step {
            name: "lint",
            about: "clippy has no warning about any target",
            needs: &[],
            work: Work::Checks(vec![workspace("clippy", "--all-targets -- -D warnings")]),
        },
        Step {
            name: "docs",
            about: "rustdoc has no warning",
            needs: &[],
            work: Work::Checks(vec![workspace("doc", "--no-deps").with("RUSTDOCFLAGS", "-D warnings")]),
        },
        Step {
            name: "tests",
            about: "all tests that need only Rust, and the examples of the guide and the API documentation",
            needs: &[],
            work: Work::Tests(vec![workspace("test", "--no-fail-fast")]),
        },
    ]
}
