//! The steps of `cargo xtask test`: the checks except rustdoc, and tests that need other programs.

use super::{
    Example, Plan, Profile, Step, Work,
    check::{checks_and_build, tests},
    in_network_namespaces,
    invocation::{BUILD_PROGRAMS, cargo, ignored_tests, loom, node},
};
use crate::tools::Tool;

/// Everything that a change of any kind can break, each test at the smallest size that still finds faults.
pub(crate) fn test_plan() -> Plan {
    let mut alone = checks_and_build();
    // In the build folder of the workspace, it reuses the dependencies that both have.
    alone.push(Step {
        name: "bench",
        about: "clippy on the benchmarks, which are a workspace of their own",
        needs: &[],
        work: Work::Checks(vec![cargo(
            "clippy --manifest-path bench/Cargo.toml --target-dir target --all-targets -- -D warnings",
        )]),
    });
    alone.extend(steps_with_deadlines());
    Plan { alone, busy: busy_steps(), waiting: waiting_steps() }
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
            name: "durable-chaos",
            about: "durable processes, shared tables and a singleton under kills, wiped folders and partitions, for a minute on voters, on PostgreSQL and in the simulation",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![ignored_tests("chaos", "--test-threads 2 for_minutes_")]),
        },
        Step {
            name: "job-chaos",
            about: "jobs and schedules under kills, pauses and partitions, for a minute on voters, on PostgreSQL and in the simulation: one outcome each, within the limits",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![ignored_tests("chaos", "--test-threads 3 jobs::runs::h9_")]),
        },
        Step {
            name: "trip-chaos",
            about: "300 trips through kills, pauses and a deploy, on voters and on PostgreSQL: each is booked or refunded in full",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![ignored_tests("chaos", "--test-threads 2 jobs::runs::h25_")]),
        },
        Step {
            name: "shard-chaos",
            about: "a store goes from 1 to 4 to 3 shards under kills, pauses and partitions, for a minute on programs and in the simulation: nothing is lost or doubled, also in backups",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![ignored_tests("chaos", "--test-threads 2 shards::runs::z5_")]),
        },
        Step {
            name: "bank-shards",
            about: "the bank gets a second shard and retires it, and no payment fails",
            needs: &[],
            work: Work::Tests(vec![
                cargo(BUILD_PROGRAMS),
                ignored_tests("bank", "--test-threads 1 shards::"),
            ]),
        },
        Step {
            name: "delivery",
            about: "three delivery nodes take orders through kills, a wiped disk, a deploy, its rollback, a second shard and a restore: the provider's books agree",
            needs: &[],
            work: Work::Tests(vec![cargo(BUILD_PROGRAMS), ignored_tests("delivery", "operations::")]),
        },
        Step {
            name: "upgrades",
            about: "each recipe for changing a type is deployed under load and rolled back: no call fails",
            needs: &[],
            work: Work::Tests(vec![ignored_tests("chaos", "--test-threads 1 upgrades::")]),
        },
    ]
}

/// They build nothing in the workspace's build folder, whose lock would stop the waiting steps.
fn busy_steps() -> Vec<Step> {
    vec![
        tests(),
        Step {
            name: "new",
            about: "projects of `throng new` build, run as clusters, restart without a failed request, follow the recipes of the guide, and have valid release files",
            needs: &[
                Tool::Node,
                Tool::Npm,
                Tool::Chromium,
                Tool::SystemdAnalyze,
                Tool::DockerfileUtils,
                Tool::KubernetesValidate,
                Tool::Postgres,
            ],
            work: Work::Tests(vec![ignored_tests("cli", "--test-threads 1 new_project:: --skip soak_")]),
        },
        Step {
            name: "loom",
            about: "the scheduler's lock-free parts under every interleaving with up to two preemptions",
            needs: &[],
            work: Work::Tests(vec![loom(2)]),
        },
    ]
}

fn waiting_steps() -> Vec<Step> {
    vec![
        Step {
            name: "partitions",
            about: "distributed processes on five programs in network namespaces, through ten partitions of five shapes",
            needs: &[Tool::Iproute],
            work: in_network_namespaces(Work::Tests(vec![ignored_tests(
                "cluster",
                "network::distributed::k18_",
            )])),
        },
        Step {
            name: "chaos",
            about: "programs take writes for a minute, while nodes join, stop, pause and are killed: a ledger finds no loss",
            needs: &[],
            work: Work::Tests(vec![ignored_tests("chaos", "programs_")]),
        },
        Step {
            name: "freezes",
            about: "the node of a singleton is frozen ten times, on voters and on PostgreSQL: fencing tokens refuse all late writes",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![ignored_tests("chaos", "--test-threads 2 durable::freezes::")]),
        },
        Step {
            name: "controls",
            about: "the chaos test of durable processes notices each planted fault",
            needs: &[],
            work: Work::Tests(vec![ignored_tests("chaos", "durable::controls::")]),
        },
        Step {
            name: "job-controls",
            about: "the chaos test of jobs notices each planted fault, and repeats a seed",
            needs: &[],
            work: Work::Tests(vec![ignored_tests("chaos", "--test-threads 1 jobs::runs::the_simulation_")]),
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
            name: "iex",
            about: "`iex` calls the example `with-elixir`, and chats with its page in headless Chromium",
            needs: &[Tool::Elixir, Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts {
                example: Example::WithElixir,
                profile: Profile::Test,
                scripts: &["demo.mjs"],
            },
        },
        Step {
            name: "postgres",
            about: "databases, shards and shared tables on PostgreSQL with a standby, the rule of poolers on PgBouncer, and a cache on Redis; all are killed and restarted",
            needs: &[Tool::Postgres, Tool::PgBouncer, Tool::Redis, Tool::Openssl],
            work: Work::Tests(vec![ignored_tests("postgres", "")]),
        },
        Step {
            name: "stores",
            about: "the store, shared tables, singletons, backups, jobs, schedules and workflows on PostgreSQL, also through a failover",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![
                ignored_tests("stores", ""),
                ignored_tests("jobs", ""),
                ignored_tests("schedules", ""),
                ignored_tests("workflows", ""),
            ]),
        },
        super::sharded_rules::quick_step(),
        Step {
            name: "shards",
            about: "the rules of sharded stores on PostgreSQL, and on a mixture with voters",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![
                ignored_tests("backends", "--skip released::"),
                ignored_tests("events", ""),
                ignored_tests("cli", "store_command::shards::"),
                ignored_tests("chaos", "shards::runs::z7_"),
            ]),
        },
        Step {
            name: "carts",
            about: "the shop of the example keeps carts, stock and invoices through kills, on one node, three nodes and PostgreSQL; it takes over released carts, and backups move it",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![cargo(BUILD_PROGRAMS), ignored_tests("shop", "--skip released::")]),
        },
        Step {
            name: "carts-page",
            about: "the page of the carts in headless Chromium: clicks are retried while the program is down, and count once",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Carts, profile: Profile::Test, scripts: &["page.mjs"] },
        },
        Step {
            name: "bank",
            about: "the bank of the example loses and repeats no transfer on PostgreSQL while its nodes are killed",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![cargo(BUILD_PROGRAMS), ignored_tests("bank", "kills::")]),
        },
        Step {
            name: "bank-page",
            about: "the pages of the bank in headless Chromium: the total stays, and the dashboard shows a stopped projection",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Bank, profile: Profile::Test, scripts: &["page.mjs"] },
        },
        Step {
            name: "delivery-page",
            about: "the pages of the delivery service in headless Chromium: sign-up, orders, the staff's list, a courier's ride, erasure",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts {
                example: Example::Delivery,
                profile: Profile::Test,
                scripts: &["pages.mjs"],
            },
        },
        Step {
            name: "brokers",
            about: "the rules of ingestion on RabbitMQ and NATS; 10,000 orders have their effect once, while programs and brokers are killed",
            needs: &[Tool::RabbitMq, Tool::Nats, Tool::Postgres, Tool::Openssl],
            work: Work::Tests(vec![
                ignored_tests("brokers", "--test-threads 4 --skip _soak_"),
                ignored_tests("ingestion", "--test-threads 2"),
            ]),
        },
        Step {
            name: "orders-page",
            about: "the page of the orders in headless Chromium: the bank stops, a stage is killed, and bad orders become dead letters",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Orders, profile: Profile::Test, scripts: &["page.mjs"] },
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
        page(),
        Step {
            name: "durable-chat",
            about: "the chat with durable rooms on three nodes: the npm package `phoenix`, and its page while nodes are killed",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Chat, profile: Profile::Test, scripts: &["durable.mjs"] },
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
            name: "board",
            about: "the task board in headless Chromium: three nodes restart under a half-filled form; keyboard, phones",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Board, profile: Profile::Test, scripts: &["page.mjs"] },
        },
        Step {
            name: "presence",
            about: "random presences, replayed into the class `Presence` of the npm package `phoenix`",
            needs: &[Tool::Node, Tool::Npm],
            work: Work::Tests(vec![ignored_tests("pubsub", "official::")]),
        },
        Step {
            name: "dashboard",
            about: "the faults of a small shop are found from the dashboard, in headless Chromium",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts {
                example: Example::Trouble,
                profile: Profile::Test,
                scripts: &["dashboard.mjs"],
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
            ]),
        },
        Step {
            name: "bottleneck",
            about: "the slow step of `words --live` is found on the dashboard, in headless Chromium",
            needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
            work: Work::Scripts { example: Example::Words, profile: Profile::Test, scripts: &["live.mjs"] },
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
            name: "prometheus",
            about: "Prometheus reads the metrics and reports no problem",
            needs: &[Tool::Prometheus],
            work: Work::Tests(vec![ignored_tests("scraped", "")]),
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

/// The details of the chat's page, which are also a step of the soak.
pub(super) fn page() -> Step {
    Step {
        name: "page",
        about: "the chat's page in headless Chromium: names, input, keyboard, screen readers, phones, contrast",
        needs: &[Tool::Node, Tool::Npm, Tool::Chromium],
        work: Work::Scripts { example: Example::Chat, profile: Profile::Test, scripts: &["page.mjs"] },
    }
}
