//! The steps of `cargo xtask test`: all checks, and tests that need other programs or more time.

use super::{
    Example, Profile, Step, Work, check_steps, in_network_namespaces,
    invocation::{cargo, loom, node},
    minutes,
};
use crate::tools::Tool;

/// Everything that a change of any kind can break, each test at the smallest size that still finds faults.
pub(crate) fn test_steps() -> Vec<Step> {
    check_steps().into_iter().chain(further_steps()).collect()
}

/// Steps that mostly wait come first, so that the processors are busy to the end.
fn further_steps() -> Vec<Step> {
    vec![
        Step {
            name: "hostile",
            about: "floods, slow readers and writers, garbage, endless joins against a server in a process of its own",
            limit: minutes(30),
            needs: &[],
            work: Work::ExtraTest { program: "hostile_clients", arguments: "--test-threads 1" },
        },
        Step {
            name: "partitions",
            about: "distributed processes on five programs in network namespaces, through ten partitions of five shapes",
            limit: minutes(30),
            needs: &[Tool::Iproute],
            work: in_network_namespaces(Work::ExtraTest {
                program: "network",
                arguments: "distributed::k18_",
            }),
        },
        Step {
            name: "otp",
            about: "generated scenarios on Erlang/OTP and on Throng, whose event logs must be equal",
            limit: minutes(30),
            needs: &[Tool::Erlang],
            work: Work::ExtraTest { program: "otp", arguments: "--test-threads 2" },
        },
        Step {
            name: "postgres",
            about: "databases, shards and shared tables on PostgreSQL with a standby, and a cache on Redis; all are killed and restarted",
            limit: minutes(30),
            needs: &[Tool::Postgres, Tool::Redis],
            work: Work::ExtraTest { program: "postgres", arguments: "" },
        },
        Step {
            name: "carts",
            about: "the carts of the example survive a crash and a kill, and two programs share them",
            limit: minutes(30),
            needs: &[Tool::Postgres],
            work: Work::ExtraTest { program: "shop", arguments: "" },
        },
        Step {
            name: "client",
            about: "unit tests of the JavaScript client",
            limit: minutes(3),
            needs: &[Tool::Node],
            work: Work::Tests(vec![node("--test --test-reporter=spec").inside("clients/js")]),
        },
        Step {
            name: "chat",
            about: "the unmodified npm package `phoenix` against the chat: WebSocket, long-polling, recovery",
            limit: minutes(30),
            needs: &[Tool::Node, Tool::Npm],
            work: Work::Scripts {
                example: Example::Chat,
                profile: Profile::Dev,
                scripts: &["phoenix.mjs", "recovery.mjs", "longpoll.mjs"],
            },
        },
        Step {
            name: "browser",
            about: "two pages of the chat in headless Chromium",
            limit: minutes(30),
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Chat, profile: Profile::Dev, scripts: &["browser.mjs"] },
        },
        Step {
            name: "conformance",
            about: "the npm package `phoenix`, of today and of 2016, in Node and Chromium, against every rule of channels",
            limit: minutes(30),
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts {
                example: Example::Conformance,
                profile: Profile::Dev,
                scripts: &["phoenix.mjs", "browser.mjs"],
            },
        },
        Step {
            name: "presence",
            about: "random presences, replayed into the class `Presence` of the npm package `phoenix`",
            limit: minutes(30),
            needs: &[Tool::Node, Tool::Npm],
            work: Work::ExtraTest { program: "official", arguments: "" },
        },
        Step {
            name: "dashboard",
            about: "the faults of a small shop are found from the dashboard, in headless Chromium",
            limit: minutes(30),
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts {
                example: Example::Trouble,
                profile: Profile::Dev,
                scripts: &["dashboard.mjs"],
            },
        },
        Step {
            name: "bottleneck",
            about: "the slow step of `words --live` is found on the dashboard, in headless Chromium",
            limit: minutes(30),
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Words, profile: Profile::Dev, scripts: &["live.mjs"] },
        },
        Step {
            name: "redis",
            about: "nodes share topics and presences over Redis, which is killed, frozen and restarted",
            limit: minutes(30),
            needs: &[Tool::Redis],
            work: Work::ExtraTest { program: "redis", arguments: "" },
        },
        Step {
            name: "terminal",
            about: "`throng top` in a terminal, used by its keys",
            limit: minutes(30),
            needs: &[Tool::Tmux],
            work: Work::ExtraTest { program: "terminal", arguments: "" },
        },
        Step {
            name: "prometheus",
            about: "Prometheus reads the metrics and reports no problem",
            limit: minutes(30),
            needs: &[Tool::Prometheus],
            work: Work::ExtraTest { program: "scraped", arguments: "" },
        },
        Step {
            name: "loom",
            about: "the scheduler's lock-free parts under every interleaving with up to two preemptions",
            limit: minutes(30),
            needs: &[],
            work: Work::Tests(vec![loom(2)]),
        },
        Step {
            name: "bench",
            about: "clippy on the benchmarks, which are a workspace of their own",
            limit: minutes(30),
            needs: &[],
            // In the same folder as the others, whose dependencies it shares.
            work: Work::Checks(vec![cargo(
                "clippy --manifest-path bench/Cargo.toml --target-dir target --all-targets -- -D warnings",
            ).low_priority()]),
        },
    ]
}
