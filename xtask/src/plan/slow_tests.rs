//! The tests that need only Rust, but run in `release-check` because they are slow or repeat other tests.

use super::{
    Step, Work,
    invocation::{skipping, workspace},
};

const LIST: &str = include_str!("../../slow-tests.txt");

/// The arguments of a test runner that leave them out.
pub(super) fn skips() -> String {
    skipping(&filters())
}

pub(super) fn step() -> Step {
    let words = format!("--tests --no-fail-fast -- {}", filters().join(" "));
    Step {
        name: "slow",
        about: "the tests of `xtask/slow-tests.txt`: repeats on further back ends, and long simulations",
        needs: &[],
        work: Work::Tests(vec![workspace("test", &words)]),
    }
}

fn filters() -> Vec<&'static str> {
    LIST.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).collect()
}
