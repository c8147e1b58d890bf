//! The steps of `cargo xtask check`.

use std::{num::NonZero, thread};

use super::{
    Estimate, HANG_LIMIT, Plan, Step, Work,
    invocation::{build_programs, cargo, skipping, workspace},
};

/// The tests that need only Rust, but run in `release-check` because they are slow or repeat other tests.
const SLOW_TESTS: &str = include_str!("../../slow-tests.txt");

/// What every commit should pass.
pub(crate) fn check_plan() -> Plan {
    let mut steps = checks_and_build();
    steps.push(tests());
    Plan { estimate: Some(Estimate { minutes: 19, gigabytes: 9 }), ..Plan::in_turn(steps, HANG_LIMIT) }
}

/// The steps with which `check` and `test` begin.
pub(super) fn checks_and_build() -> Vec<Step> {
    vec![
        Step {
            name: "format",
            about: "rustfmt would change nothing",
            needs: &[],
            work: Work::Checks(vec![cargo("fmt --all --check")]),
        },
        Step {
            name: "build",
            about: "all tests and programs compile; `target/cargo-timings` has the time of each",
            needs: &[],
            work: Work::Checks(vec![workspace("test", "--no-run --timings"), cargo(&build_programs())]),
        },
        Step {
            name: "lint",
            about: "clippy, which is the compiler of that build, has no warning",
            needs: &[],
            // Cargo repeats the warnings of what it has built already.
            work: Work::WithoutWarnings(vec![workspace("test", "--no-run"), cargo(&build_programs())]),
        },
    ]
}

pub(super) fn tests() -> Step {
    let filters = SLOW_TESTS.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let skips = skipping(&Vec::from_iter(filters));
    // Tests wait for about half of their time.
    let threads = thread::available_parallelism().map_or(1, NonZero::get) + 1;
    Step {
        name: "tests",
        about: "the quick tests that need only Rust, the rules of the architecture, and the examples of the guide",
        needs: &[],
        work: Work::Nextest {
            nextest: workspace("nextest run", &format!("--test-threads {threads} -- {skips}")),
            plain: workspace("test", &format!("--tests --no-fail-fast -- {skips}")),
        },
    }
}
