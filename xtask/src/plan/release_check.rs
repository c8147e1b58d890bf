//! The steps of `cargo xtask release-check`: what CI leaves out, and a release has to pass.

use std::time::Duration;

use super::{
    Invocation, Plan, Program, Step, Work, example_pages, guide_pages,
    invocation::{cargo, test_program, workspace},
    long_runs,
};
use crate::tools::Tool;

/// Some of its tests build several projects.
const HANG_LIMIT: Duration = Duration::from_mins(60);

/// Each step builds what it needs, so that it can run alone.
pub(crate) fn release_check_plan() -> Plan {
    let mut steps = long_runs::steps();
    steps.extend(guide_pages::steps());
    steps.extend(example_pages::steps());
    steps.extend(released_steps());
    steps.extend(package_steps());
    Plan::in_turn(steps, HANG_LIMIT)
}

/// One step for each release.
pub(super) fn released_steps() -> Vec<Step> {
    let step = |name: &'static str| Step {
        name,
        about: "programs of this release still compile, its files and stores open, and its clusters are upgraded and rolled back",
        needs: &[Tool::Mailpit, Tool::Node, Tool::Npm, Tool::Postgres, Tool::Redis],
        work: Work::Released(name.trim_start_matches("released@")),
    };
    Vec::from(
        ["released@0.1.0", "released@0.1.1", "released@0.1.2", "released@0.1.3", "released@0.1.4"].map(step),
    )
}

fn package_steps() -> Vec<Step> {
    vec![
        Step {
            name: "licences",
            about: "dependencies have an allowed licence and source, by deny.toml",
            needs: &[Tool::CargoDeny],
            work: Work::Checks(vec![Invocation::new(Program::CargoDeny, "check licenses sources")]),
        },
        Step {
            name: "macos",
            about: "clippy for macOS has no warning about the workspace or a new project; nothing is linked or run",
            needs: &[],
            work: Work::MacOs,
        },
        Step {
            name: "packages",
            about: "each library crate and each example compiles alone, a program needs only `throng`, and one with `panic = \"abort\"` is refused",
            needs: &[],
            work: Work::Tests(
                PACKAGES
                    .iter()
                    .chain(&[
                        "bank",
                        "board",
                        "carts",
                        "chat",
                        "delivery",
                        "desk",
                        "orders",
                        "rooms",
                        "sales",
                        "trouble",
                        "with-elixir",
                        "words",
                    ])
                    .map(|name| cargo(&format!("check --package {name}")))
                    .chain([
                        test_program("guide", "one_dependency:: --skip each_feature"),
                        test_program("runtime", "panic_abort::"),
                    ])
                    .collect(),
            ),
        },
        Step {
            name: "features",
            about: "`throng` compiles with each of its features alone",
            needs: &[],
            work: Work::Tests(vec![workspace("test", "--test guide -- --ignored --nocapture j1_")]),
        },
        Step {
            name: "rustdoc",
            about: "the API documentation of all crates builds without a warning",
            needs: &[],
            work: Work::Checks(vec![
                cargo("doc --workspace --all-features --no-deps --lib").with("RUSTDOCFLAGS", "-D warnings"),
            ]),
        },
        Step {
            name: "plain",
            about: "`cargo test --workspace` without nextest, which includes the tests of `xtask/slow-tests.txt` and the examples of the API documentation",
            needs: &[],
            work: Work::Tests(vec![cargo("test --workspace --no-fail-fast")]),
        },
    ]
}

/// The crates that users can depend on.
pub(super) const PACKAGES: [&str; 37] = [
    "throng",
    "throng-accounts",
    "throng-api",
    "throng-app",
    "throng-backup",
    "throng-cli",
    "throng-cluster",
    "throng-codec",
    "throng-config",
    "throng-console",
    "throng-dashboard",
    "throng-durable",
    "throng-erlang",
    "throng-etf",
    "throng-files",
    "throng-flow",
    "throng-jobs",
    "throng-live",
    "throng-live-macros",
    "throng-load",
    "throng-macros",
    "throng-mail",
    "throng-metrics",
    "throng-mirror",
    "throng-nats",
    "throng-observer",
    "throng-opentelemetry",
    "throng-pubsub",
    "throng-rabbitmq",
    "throng-raft",
    "throng-redis",
    "throng-runtime",
    "throng-schema",
    "throng-sql",
    "throng-store",
    "throng-test",
    "throng-web",
];
