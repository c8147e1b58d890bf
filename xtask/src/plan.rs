//! The steps of each command, as data: their commands and the programs they need.
//!
//! ```text
//! check           format, build, lint, tests                          needs only Rust
//! test            check; each real server once, one chaos run, loom   what CI runs
//! release-check   slow tests, repeats, the release promise, packages  before a release
//! soak            the long and large versions, from new seeds         in parts after a change
//! ```
//!
//! All unoptimised tests share one build ([`TEST_BUILD`]).

mod check;
mod erlang_releases;
mod example_pages;
mod guide_pages;
mod invocation;
mod long_runs;
mod release_check;
mod sharded_rules;
mod soak;
mod test;

use std::{fmt, time::Duration};

pub(crate) use self::{
    check::check_plan,
    invocation::{Invocation, Program, TEST_BUILD, build_programs},
    release_check::release_check_plan,
    soak::soak_plan,
    test::test_plan,
};
use crate::{autobahn::Extent, tools::Tool};

/// The limit for hangs in `check` and `test`. nextest has a limit of its own, in `.config/nextest.toml`.
const HANG_LIMIT: Duration = Duration::from_mins(10);

/// The steps of a run, by how they share the machine.
#[derive(Debug)]
pub(crate) struct Plan {
    /// What the whole run takes in a fresh clone.
    pub(crate) estimate: Option<Estimate>,
    /// They run first, one after the other, because they lock cargo's build folder.
    pub(crate) alone: Vec<Step>,
    /// They run next, one after the other, and have to get a processor whenever they ask for it.
    pub(crate) timed: Vec<Step>,
    /// They run beside the timed steps, at a low priority.
    pub(crate) background: Vec<Step>,
    /// They keep all processors busy, so only one of them runs while waiting steps are left.
    pub(crate) busy: Vec<Step>,
    /// They mostly wait for servers and timers, and run beside the busy steps.
    pub(crate) waiting: Vec<Step>,
    /// They judge the logs of the other steps, if all of those have passed.
    pub(crate) last: Vec<Step>,
    /// A command is killed if no test ends and no crate is built for this time.
    pub(crate) hang_limit: Duration,
}

/// The time on two cores, and the size of `target` afterwards.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Estimate {
    minutes: u32,
    gigabytes: u32,
}

impl fmt::Display for Estimate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Estimate { minutes, gigabytes } = self;
        write!(
            f,
            "In a fresh clone, this takes about {minutes} minutes on two cores, and {gigabytes} GB of disk."
        )
    }
}

impl Plan {
    fn in_turn(steps: Vec<Step>, hang_limit: Duration) -> Plan {
        Plan {
            estimate: None,
            alone: steps,
            timed: Vec::new(),
            background: Vec::new(),
            busy: Vec::new(),
            waiting: Vec::new(),
            last: Vec::new(),
            hang_limit,
        }
    }

    /// The steps named in `only`, one after the other; the whole plan when none is named.
    pub(crate) fn select(self, only: &[String]) -> Plan {
        if only.is_empty() {
            return self;
        }
        let steps = [self.alone, self.timed, self.background, self.busy, self.waiting, self.last]
            .into_iter()
            .flatten();
        let named = steps.filter(|step| only.iter().any(|name| step.is_named(name)));
        Plan::in_turn(named.collect(), self.hang_limit)
    }

    fn has_step(&self, name: &str) -> bool {
        self.steps().any(|step| step.is_named(name))
    }

    pub(crate) fn steps(&self) -> impl Iterator<Item = &Step> {
        [&self.alone, &self.timed, &self.background, &self.busy, &self.waiting, &self.last]
            .into_iter()
            .flatten()
    }
}

/// One step of a run.
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    pub(crate) needs: &'static [Tool],
    pub(crate) work: Work,
}

impl Step {
    /// `released` also names `released@0.1.3`.
    fn is_named(&self, name: &str) -> bool {
        self.name == name || self.name.split_once('@').is_some_and(|(family, _)| family == name)
    }
}

/// What a step does.
#[derive(Debug)]
pub(crate) enum Work {
    /// Runs commands, each of them even when one before it failed.
    Checks(Vec<Invocation>),
    /// Runs cargo commands, and fails if one of them prints a warning.
    WithoutWarnings(Vec<Invocation>),
    /// Runs commands that report tests; a run that finds no test is a failure.
    Tests(Vec<Invocation>),
    /// Runs tests with cargo-nextest where it is installed, and the same tests without it elsewhere.
    Nextest { nextest: Invocation, plain: Invocation },
    /// Does the work if `probe` succeeds. What it needs cannot be asked of every machine, so elsewhere the
    /// step is skipped with the given reason, and that is no failure.
    If { probe: Invocation, reason: &'static str, then: Box<Work> },
    /// Runs the Autobahn test suite, where there is a Python for it.
    Autobahn(Extent),
    /// Starts an example on a free port and runs Node scripts of its folder `e2e` against its URL, one after
    /// the other.
    Scripts { example: Example, profile: Profile, scripts: &'static [&'static str] },
    /// Compiles the programs of this release against the current crates, and tries its files and nodes.
    Released(&'static str),
    /// Runs clippy for macOS, where the toolchain has that target.
    MacOs,
    /// Builds the manual with mdBook.
    Site,
}

/// A server in `examples` or `tests` that has tests from outside.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Example {
    Bank,
    Board,
    Carts,
    Chat,
    Conformance,
    Delivery,
    Desk,
    LivePages,
    Orders,
    Rooms,
    Trouble,
    WithElixir,
    Words,
}

impl Example {
    /// The name of its package and its program.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Example::Bank => "bank",
            Example::Board => "board",
            Example::Carts => "carts",
            Example::Chat => "chat",
            Example::Conformance => "conformance",
            Example::Delivery => "delivery",
            Example::Desk => "desk",
            Example::LivePages => "throng-live-tests",
            Example::Orders => "orders",
            Example::Rooms => "rooms",
            Example::Trouble => "trouble",
            Example::WithElixir => "with-elixir",
            Example::Words => "words",
        }
    }

    /// The folder of its package, from the root.
    pub(crate) fn folder(self) -> String {
        match self {
            Example::Board | Example::Carts | Example::Chat | Example::Conformance | Example::Orders => {
                format!("tests/{}", self.name())
            }
            Example::LivePages => "tests/live".to_owned(),
            _ => format!("examples/{}", self.name()),
        }
    }

    /// Whether its scripts start it themselves, because they write to its input or kill it.
    pub(crate) fn is_started_by_scripts(self) -> bool {
        matches!(
            self,
            Example::Bank
                | Example::Board
                | Example::Carts
                | Example::Delivery
                | Example::Desk
                | Example::Rooms
                | Example::WithElixir
                | Example::Words
        )
    }
}

/// A cargo profile, which has a folder of its own under `target`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Profile {
    /// The profile of `cargo test`.
    Test,
    /// Optimised without link-time optimisation: for tests with much to do.
    Optimized,
}

impl Profile {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Profile::Test => "test",
            Profile::Optimized => "optimized",
        }
    }

    /// Where its programs are, under `target`.
    pub(crate) fn folder(self) -> &'static str {
        match self {
            Profile::Test => "debug",
            Profile::Optimized => "optimized",
        }
    }
}

/// Refuses names that no step has.
///
/// # Errors
///
/// One line with the unknown name, and the known ones or the command that has such a step.
pub(crate) fn check_names(plan: &Plan, only: &[String]) -> Result<(), String> {
    let known: Vec<&str> = plan.steps().map(|step| step.name).collect();
    let Some(unknown) = only.iter().find(|name| !plan.has_step(name)) else { return Ok(()) };
    let elsewhere = [("test", test_plan()), ("release-check", release_check_plan()), ("soak", soak_plan(1))]
        .into_iter()
        .find(|(_, plan)| plan.has_step(unknown));
    Err(match elsewhere {
        Some((command, _)) => format!("`{unknown}` is a step of `cargo xtask {command}`"),
        None => format!("there is no step `{unknown}`; there are {}", known.join(", ")),
    })
}

/// Does the work where tests can make network namespaces.
fn in_network_namespaces(work: Work) -> Work {
    Work::If {
        probe: Invocation::new(Program::Unshare, "--user --map-root-user --net true"),
        reason: "this system allows no user and network namespaces",
        then: Box::new(work),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn names(plan: &Plan) -> Vec<&'static str> {
        plan.steps().map(|step| step.name).collect()
    }

    #[test]
    fn every_step_has_a_name_of_its_own() {
        for plan in [check_plan(), test_plan(), release_check_plan(), soak_plan(1)] {
            let distinct: BTreeSet<&str> = names(&plan).into_iter().collect();
            assert_eq!(distinct.len(), plan.steps().count());
        }
    }

    #[test]
    fn a_test_run_has_every_check() {
        let mut missing = names(&check_plan());
        missing.retain(|name| !names(&test_plan()).contains(name));
        assert!(missing.is_empty(), "{missing:?}");
    }

    #[test]
    fn releases_are_checked_together_or_alone() {
        let selected = |name: &str| names(&release_check_plan().select(&[name.to_owned()]));
        assert_eq!(selected("released").len(), 5);
        assert_eq!(selected("released@0.1.3"), ["released@0.1.3"]);
    }

    #[test]
    fn only_a_soak_has_new_seeds() {
        let has_new_seeds = |plan: Plan| format!("{plan:?}").contains("THRONG_FIRST_SEED");
        assert!(has_new_seeds(soak_plan(1)));
        assert!(!has_new_seeds(test_plan()) && !has_new_seeds(release_check_plan()));
    }

    #[test]
    fn a_test_run_repeats_no_test_of_the_step_tests_and_builds_no_checker() {
        for step in test_plan().steps() {
            assert!(!format!("{:?}", step.work).contains("--include-ignored"), "{}", step.name);
            assert!(!step.needs.contains(&Tool::CargoDeny), "{}", step.name);
        }
    }

    #[test]
    fn the_alias_for_single_tests_shares_the_build_of_the_steps() {
        let alias = format!("test-workspace = \"test {TEST_BUILD}\"");
        assert!(include_str!("../../.cargo/config.toml").contains(&alias));
    }

    #[test]
    fn naming_no_step_selects_all() {
        assert_eq!(names(&test_plan().select(&[])), names(&test_plan()));
    }

    #[test]
    fn named_steps_run_in_the_order_of_a_run() {
        let only = ["redis".to_owned(), "format".to_owned()];
        assert_eq!(names(&test_plan().select(&only)), ["format", "redis"]);
    }

    #[test]
    fn a_step_of_another_command_is_named_with_it() {
        let complaint = check_names(&check_plan(), &["million".to_owned()]).unwrap_err();
        assert_eq!(complaint, "`million` is a step of `cargo xtask soak`");
    }

    #[test]
    fn scripts_need_npm_packages() {
        for step in test_plan().steps().chain(release_check_plan().steps()).chain(soak_plan(1).steps()) {
            if matches!(step.work, Work::Scripts { .. }) {
                assert!(step.needs.contains(&Tool::Npm), "{} needs its npm packages", step.name);
            }
        }
    }
}
