//! The steps of `cargo xtask test`: the checks, and tests that need other programs.

use super::{
    Estimate, Example, HANG_LIMIT, Plan, Profile, Step, Work,
    check::{checks_and_build, tests},
    in_network_namespaces,
    invocation::{ignored_tests, loom, node, skipping},
    long_runs::{SLOW_INGESTION, SLOW_ON_BROKERS, SLOW_ON_POSTGRES},
};
use crate::tools::Tool;

/// Everything that a change of any kind can break, each test at the smallest size that still finds faults.
pub(crate) fn test_plan() -> Plan {
    let last = vec![
        Step {
            name: "rules",
            about: "the logs of this run show a test of each rule",
            needs: &[],
            work: Work::Tests(vec![ignored_tests("architecture", "rules::")]),
        },
        Step {
            name: "fixtures",
            about: "the logs of this run show that a fixture of each format of each release has opened",
            needs: &[],
            work: Work::Tests(vec![ignored_tests("architecture", "fixtures::")]),
        },
    ];
    Plan {
        estimate: Some(Estimate { minutes: 45, gigabytes: 11 }),
        alone: checks_and_build(),
        timed: steps_with_deadlines(),
        background: background_steps(),
        busy: vec![tests()],
        waiting: waiting_steps(),
        last,
        hang_limit: HANG_LIMIT,
    }
}

/// Their verdicts hold only if the machine runs their programs in time. A node that gets no processor for
/// seconds is one more failed node, and a server that gets none is a slow one.
fn steps_with_deadlines() -> Vec<Step> {
    vec![
        Step {
            name: "hostile",
            about: "floods, slow readers and writers, garbage, endless joins against a server in a process of its own",
            needs: &[],
            work: Work::Tests(vec![ignored_tests("hostile_clients", "--test-threads 1")]),
        },
        Step {
            name: "chaos",
            about: "durable processes, queries, jobs, workflows and shards on real programs, under kills, pauses and partitions",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![ignored_tests("chaos", "all_workloads")]),
        },
    ]
}

/// They only compute, so their results do not depend on the time that they get.
fn background_steps() -> Vec<Step> {
    vec![
        Step {
            name: "instructions",
            about: "a call, a durable call, a request and a saved message take no more instructions than recorded",
            needs: &[Tool::Valgrind],
            work: Work::Tests(vec![ignored_tests("costs", "").at_low_priority()]),
        },
        Step {
            name: "loom",
            about: "the scheduler's lock-free parts under every interleaving with up to two preemptions",
            needs: &[],
            work: Work::Tests(vec![loom(2).at_low_priority()]),
        },
    ]
}

/// They build nothing in the workspace's build folder, whose lock would stop the other steps. The longest is
/// first.
fn waiting_steps() -> Vec<Step> {
    vec![
        Step {
            name: "new",
            about: "a project of `throng new` with all generators builds, runs as a cluster, restarts without a failed request, and has valid release files; wrong programs do not compile",
            needs: &[
                Tool::Node,
                Tool::Npm,
                Tool::Chromium,
                Tool::SystemdAnalyze,
                Tool::DockerfileUtils,
                Tool::KubernetesValidate,
                Tool::Mailpit,
                Tool::Openssl,
                Tool::Postgres,
            ],
            work: Work::Tests(vec![
                ignored_tests("cli", "--test-threads 1 new_project:: --skip soak_ --skip release_check_"),
                ignored_tests("facade", "--skip release_check_"),
            ]),
        },
        Step {
            name: "otp",
            about: "generated scenarios on Erlang/OTP and on Throng, whose event logs must be equal",
            needs: &[Tool::Erlang],
            work: Work::Tests(vec![ignored_tests("otp", "")]),
        },
        Step {
            name: "erlang",
            about: "a node among Elixir nodes: connections, TLS, terms, calls, links, pg, broadcasts and presence",
            needs: &[Tool::Elixir, Tool::ErlangSsl],
            work: Work::Tests(vec![ignored_tests("erlang", "--test-threads 3")]),
        },
        Step {
            name: "postgres",
            about: "databases, shards and shared tables on PostgreSQL with a standby, the rule of poolers on PgBouncer, and a cache on Redis; all are killed and restarted",
            needs: &[Tool::Postgres, Tool::PgBouncer, Tool::Redis, Tool::Openssl],
            work: Work::Tests(vec![ignored_tests("postgres", "")]),
        },
        Step {
            name: "stores",
            about: "the conformance suites of stores and shards on PostgreSQL, and what only it has: rights, failovers, projections and jobs in SQL",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![
                ignored_tests("stores", &format!("--skip ::server_shards {}", skipping(SLOW_ON_POSTGRES))),
                ignored_tests(
                    "shards",
                    "backends::contract::postgres:: backends::postgres:: events::postgres::",
                ),
            ]),
        },
        Step {
            name: "brokers",
            about: "the rules of ingestion on RabbitMQ and NATS; 10,000 orders have their effect once, while programs and brokers are killed",
            needs: &[Tool::RabbitMq, Tool::Nats, Tool::Postgres, Tool::Openssl],
            work: Work::Tests(vec![
                ignored_tests(
                    "brokers",
                    &format!("--test-threads 4 --skip _soak_ {}", skipping(SLOW_ON_BROKERS)),
                ),
                ignored_tests("ingestion", &format!("--test-threads 2 {}", skipping(SLOW_INGESTION))),
            ]),
        },
        Step {
            name: "slips",
            about: "old and empty disks, misspelt settings and cut logs on real programs, whose printed remedies are typed",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![ignored_tests(
                "chaos",
                "--test-threads 2 slips:: --skip soak_ --skip control_",
            )]),
        },
        Step {
            name: "client",
            about: "unit tests of the JavaScript client",
            needs: &[Tool::Node],
            work: Work::Tests(vec![node("--test --test-reporter=spec").inside("clients/js")]),
        },
        Step {
            name: "chat",
            about: "the unmodified npm package `phoenix` against the chat: WebSocket, long-polling, recovery",
            needs: &[Tool::Node, Tool::Npm],
            work: Work::Scripts {
                example: Example::Chat,
                profile: Profile::Test,
                scripts: &["phoenix.mjs", "recovery.mjs", "longpoll.mjs"],
            },
        },
        Step {
            name: "browser",
            about: "two pages of the chat in headless Chromium",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Chat, profile: Profile::Test, scripts: &["browser.mjs"] },
        },
        Step {
            name: "conformance",
            about: "the npm package `phoenix`, of today and of 2016, in Node and Chromium, against every rule of channels",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts {
                example: Example::Conformance,
                profile: Profile::Test,
                scripts: &["phoenix.mjs", "rejoins.mjs", "browser.mjs"],
            },
        },
        Step {
            name: "live",
            about: "the npm package `phoenix_live_view` in headless Chromium, against the rules of live views",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts {
                example: Example::LivePages,
                profile: Profile::Test,
                scripts: &["all.mjs"],
            },
        },
        Step {
            name: "presence",
            about: "random presences, replayed into the class `Presence` of the npm package `phoenix`",
            needs: &[Tool::Node, Tool::Npm],
            work: Work::Tests(vec![ignored_tests("pubsub", "official::")]),
        },
        Step {
            name: "dashboard",
            about: "the faults of a small shop are found by the guide's commands, and from the dashboard in headless Chromium",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts {
                example: Example::Trouble,
                profile: Profile::Test,
                scripts: &["commands.mjs", "dashboard.mjs"],
            },
        },
        Step {
            name: "stored-pages",
            about: "the dashboard's pages of stored data, of jobs and of 300 nodes in headless Chromium: keyboard, phones, actions",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Tests(vec![
                ignored_tests("dashboard", "stored::"),
                ignored_tests("dashboard", "shards::"),
                ignored_tests("dashboard", "jobs::"),
                ignored_tests("dashboard", "cluster::"),
                ignored_tests("dashboard", "requests::"),
            ]),
        },
        Step {
            name: "redis",
            about: "nodes share topics and presences over Redis, which is killed, frozen and restarted",
            needs: &[Tool::Redis],
            work: Work::Tests(vec![ignored_tests("redis", "")]),
        },
        Step {
            name: "terminal",
            about: "`throng top` in a terminal, used by its keys",
            needs: &[Tool::Tmux],
            work: Work::Tests(vec![ignored_tests("cli", "terminal::")]),
        },
        Step {
            name: "buckets",
            about: "three programs back up to an S3 server through faults, are destroyed, and are restored; buckets behave as those of providers do",
            needs: &[Tool::SeaweedFs, Tool::Age, Tool::Curl, Tool::Postgres],
            work: Work::Tests(vec![ignored_tests(
                "cli",
                "backup_command::bucket:: backup_command::providers:: backup_command::files::",
            )]),
        },
        Step {
            name: "prometheus",
            about: "Prometheus reads the metrics and reports no problem",
            needs: &[Tool::Prometheus],
            work: Work::Tests(vec![ignored_tests("metrics", "")]),
        },
        Step {
            name: "curl",
            about: "the guide's examples of the server API, with curl",
            needs: &[Tool::Curl],
            work: Work::Tests(vec![ignored_tests("web", "server_api::")]),
        },
        Step {
            name: "container",
            about: "an application stops in order as the first process of a container",
            needs: &[],
            work: in_network_namespaces(Work::Tests(vec![ignored_tests("runtime", "run::")])),
        },
    ]
}
