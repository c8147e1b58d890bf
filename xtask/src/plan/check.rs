//! The steps of `cargo xtask check`.

use super::{
    HANG_LIMIT, Plan, Step, Work,
    invocation::{BUILD_PROGRAMS, cargo, skipping, workspace},
};

/// The tests that need only Rust, but run in `release-check` because they are slow or repeat other tests.
const SLOW_TESTS: &str = include_str!("../../slow-tests.txt");

/// What every commit should pass.
pub(crate) fn check_plan() -> Plan {
    let mut steps = checks_and_build();
    steps.push(tests());
    Plan::in_turn(steps, HANG_LIMIT)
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

pub(super) fn tests() -> Step {
    let filters = SLOW_TESTS.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let skips = skipping(&Vec::from_iter(filters));
    Step {
        name: "tests",
        about: "the quick tests that need only Rust, the rules of the architecture, and the examples of the guide",
        needs: &[],
        work: Work::Nextest {
            nextest: workspace("nextest run", &format!("-- {skips}")),
            plain: workspace("test", &format!("--tests --no-fail-fast -- {skips}")),
        },
    }
}
