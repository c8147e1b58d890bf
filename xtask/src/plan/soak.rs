//! The steps of `cargo xtask soak`: the long and large versions of the tests, from new seeds.

use std::{env, time::Duration};

use super::{
    Example, Invocation, Plan, Profile, Step, Work, in_network_namespaces,
    invocation::{
        build_programs, cargo, cargo_nightly, loom, optimized, optimized_workspace, test_program, workspace,
    },
    release_check::released_steps,
};
use crate::{
    autobahn::Extent,
    bench::{RUN_OTHERS, RUN_SCALE},
    tools::Tool,
};

const FIRST_SEED: &str = "THRONG_FIRST_SEED";

/// Every long step; those without an end of their own take `time` minutes.
pub(crate) fn soak_plan(time: u32) -> Plan {
    let mut steps = released_steps();
    steps.extend(build_steps());
    steps.extend(decoder_steps(time));
    steps.extend(scheduler_steps(time));
    steps.extend(load_steps(time));
    steps.extend(durable_steps());
    steps.extend(client_steps());
    steps.extend(cluster_steps(time));
    steps.push(super::erlang_releases::step());
    let seed = env::var(FIRST_SEED).unwrap_or_else(|_| new_seed().to_string());
    for step in &mut steps {
        set_first_seed(&mut step.work, &seed);
    }
    // Some tests take many times the given minutes.
    Plan::in_turn(steps, Duration::from_mins(120 + 10 * u64::from(time)))
}

fn set_first_seed(work: &mut Work, seed: &str) {
    match work {
        Work::Tests(commands) => {
            for command in commands {
                command.environment.push((FIRST_SEED, seed.to_owned()));
            }
        }
        Work::If { then, .. } => set_first_seed(then, seed),
        _ => {}
    }
}

fn build_steps() -> Vec<Step> {
    vec![
        Step {
            name: "new",
            about: "all 16 kinds of projects of `throng new` build, also from a command installed from a path, from git and from its package; one runs on PostgreSQL",
            needs: &[Tool::Postgres, Tool::Node, Tool::Npm, Tool::DockerfileUtils],
            work: Work::Tests(vec![test_program("cli", "--test-threads 1 soak_")]),
        },
        Step {
            name: "site",
            about: "the manual builds as a site with search, in target/site/html",
            needs: &[Tool::MdBook],
            work: Work::Site,
        },
        Step {
            name: "instructions",
            about: "in an optimised build, the instruction counts of a cast, a call, a remote cast, a broadcast and a durable call have not grown by a tenth",
            needs: &[Tool::Valgrind],
            work: Work::Checks(vec![cargo(&format!("{RUN_OTHERS} instructions"))]),
        },
    ]
}

fn decoder_steps(time: u32) -> Vec<Step> {
    vec![
        Step {
            name: "seeds",
            about: "all tests that need only Rust, from a new seed",
            needs: &[],
            work: Work::Tests(vec![workspace("test", "--tests --no-fail-fast")]),
        },
        Step {
            name: "properties",
            about: "unit tests at full size: properties with thousands of generated cases each, a million keys and tokens",
            needs: &[],
            work: Work::Tests(vec![
                optimized_workspace("--lib")
                    .with("PROPTEST_CASES", 2_000)
                    .with("PROPTEST_RNG_SEED", new_seed()),
            ]),
        },
        Step {
            name: "fuzz",
            about: "generated input for every decoder of network data, from a new seed",
            needs: &[],
            work: Work::Tests(vec![optimized("web", "fuzz::").with("THRONG_FUZZ_MINUTES", time)]),
        },
        Step {
            name: "coverage",
            about: "the same decoders under cargo-fuzz, which looks for inputs that reach more of their code",
            needs: &[],
            work: Work::If {
                probe: cargo_nightly("fuzz --version"),
                reason: "no cargo-fuzz: `rustup toolchain install nightly` and `cargo install cargo-fuzz`",
                then: Box::new(Work::Checks(FUZZERS.iter().map(|name| fuzzer(name, time)).collect())),
            },
        },
        Step {
            name: "autobahn",
            about: "the Autobahn test suite of WebSocket; from 10 minutes on with every case of compression",
            needs: &[],
            work: Work::Autobahn(if time < 10 { Extent::Short } else { Extent::Full }),
        },
    ]
}

/// The fuzzers of `fuzz/fuzz_targets`.
const FUZZERS: [&str; 8] = [
    "websocket",
    "inflate",
    "extensions",
    "protocol_text",
    "protocol_binary",
    "params",
    "erlang_frame",
    "erlang_handshake",
];

fn fuzzer(name: &str, minutes: u32) -> Invocation {
    let seconds = 60 * minutes;
    cargo_nightly(&format!(
        "fuzz run {name} --target-dir target/fuzz -- -max_len=16384 -max_total_time={seconds}"
    ))
}

fn scheduler_steps(time: u32) -> Vec<Step> {
    vec![
        Step {
            name: "otp",
            about: "scenarios on Erlang/OTP and on Throng from seeds that no run had before",
            needs: &[Tool::Erlang],
            // Those on two nodes take longer.
            work: Work::Tests(vec![
                scenarios("--skip remote_", 500 * time.clamp(1, 20)),
                scenarios("remote_", 100 * time.clamp(1, 20)),
            ]),
        },
        Step {
            name: "loom",
            about: "the scheduler's lock-free parts under every interleaving with up to three preemptions",
            needs: &[],
            work: Work::Tests(vec![loom(3)]),
        },
        Step {
            name: "miri",
            about: "the mailbox, the process table, the cell of a process and the waker of a probe under Miri, where a nightly toolchain has it",
            needs: &[],
            work: Work::If {
                probe: cargo_nightly("miri --version"),
                reason: "no Miri: `rustup toolchain install nightly --component miri,rust-src`",
                then: Box::new(Work::Tests(vec![
                    cargo_nightly(
                        "miri test --package throng-runtime --features stacks --lib --target-dir target/miri -- mailbox:: process_table:: scheduler::cell:: stacks::raw::",
                    )
                    .with("MIRIFLAGS", "-Zmiri-strict-provenance"),
                ])),
            },
        },
        Step {
            name: "asan",
            about: "processes under the address sanitizer, which finds memory that is used after it was freed",
            needs: &[],
            // Stable compilers have the sanitizer, and take its flag if they are told that they may.
            work: Work::Tests(vec![
                cargo("test --no-fail-fast --package throng-runtime --tests --target x86_64-unknown-linux-gnu --target-dir target/asan")
                    .with("RUSTC_BOOTSTRAP", "1")
                    // Threads that last as long as the program keep their first allocations; other tests
                    // count the heap.
                    .with("ASAN_OPTIONS", "detect_leaks=0")
                    .with("RUSTFLAGS", "-Zsanitizer=address"),
            ]),
        },
        Step {
            name: "tokio",
            about: "the tests of processes and topics once more, with processes as tasks of tokio",
            needs: &[],
            work: Work::Tests(vec![
                workspace("test", &format!("--no-fail-fast --test {}", PROCESS_TESTS.join(" --test ")))
                    .with("THRONG_SCHEDULER", "tokio"),
                // Built so, tokio says where a task was spawned that blocks others.
                cargo("test --package throng-runtime --test runtime --target-dir target/unstable fairness::")
                    .with("RUSTFLAGS", "--cfg tokio_unstable"),
            ]),
        },
        Step {
            name: "fairness",
            about: "busy processes, calls, timers, sockets and kills at once, none of which may stop the others",
            needs: &[],
            work: Work::Tests(vec![optimized("runtime", "fairness_soak::").with("THRONG_SOAK_MINUTES", time)]),
        },
        Step {
            name: "shuttle",
            about: "a supervised tree under random kills, in 100,000 random schedules a minute",
            needs: &[],
            work: Work::Tests(vec![
                cargo("test --package throng-runtime --lib --profile optimized --target-dir target/shuttle -- model::")
                    .with("RUSTFLAGS", "--cfg throng_shuttle")
                    .with("THRONG_SCHEDULES", 100_000 * u64::from(time)),
            ]),
        },
        Step {
            name: "crashes",
            about: "a million supervised crashes; a slow server with eight producers; memory stays bounded",
            needs: &[],
            work: Work::Tests(vec![
                optimized("supervised_soak", "").with("THRONG_CRASHES", 1_000_000),
                optimized("runtime", "mailbox::soak::").with("THRONG_SOAK", 60),
            ]),
        },
    ]
}

/// Test programs of throng-runtime and throng-pubsub.
const PROCESS_TESTS: [&str; 6] =
    ["crash_reports", "pubsub", "runtime", "soak", "supervised_soak", "task_races"];

/// Some of the tests of `differential`, with this number of scenarios each.
fn scenarios(tests: &str, count: u32) -> Invocation {
    test_program("otp", &format!("--test-threads 1 {tests}"))
        .with("DIFFERENTIAL_BASE", new_seed())
        .with("DIFFERENTIAL_COUNT", count)
}

/// Seeds from the time, in a range that the usual ones are far from.
fn new_seed() -> u64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    now.map_or(1_000_000, |now| 1_000_000 + now.as_secs())
}

fn load_steps(time: u32) -> Vec<Step> {
    vec![
        Step {
            name: "hostile",
            about: "floods, slow readers and writers, garbage, endless joins: many times as much as in a test run",
            needs: &[],
            work: Work::Tests(vec![
                optimized("hostile_clients", "--test-threads 1").with("THRONG_SOAK", time.clamp(1, 10)),
            ]),
        },
        Step {
            name: "races",
            about: "clients that lose connections at any moment, while others join, leave and send: all rounds",
            needs: &[],
            work: Work::Tests(vec![workspace("test", "--test web sockets::").with("THRONG_SOAK", 1)]),
        },
        Step {
            name: "flows",
            about: "twice 10,000 generated pipelines and the words of 500 generated files, compared with a plain loop; the memory of `sales` over 1 GB",
            needs: &[],
            work: Work::Tests(vec![
                workspace("test", "--test flow -- --nocapture generated_ words_and_lines a_thousand_kills")
                    .with("THRONG_PIPELINES", 10_000)
                    .with("THRONG_FILES", 500),
                cargo("test --package sales --profile optimized --test sales -- --ignored --nocapture"),
            ]),
        },
        Step {
            name: "brokers",
            about: "100,000 orders from each broker through 30 kills of a program and 3 of the broker; THRONG_RABBITMQ or THRONG_NATS names another server",
            needs: &[Tool::RabbitMq, Tool::Nats, Tool::Postgres, Tool::Openssl],
            work: Work::Tests(vec![
                test_program("brokers", "--test-threads 4 --skip _soak_"),
                test_program("ingestion", "--test-threads 2").with("THRONG_SOAK", 1),
            ]),
        },
        Step {
            name: "failover",
            about: "three NATS servers and three RabbitMQ nodes lose each node, then their majority, and have one node cut off: no message is lost or fails",
            needs: &[Tool::RabbitMq, Tool::Nats, Tool::Iproute],
            work: in_network_namespaces(Work::Tests(vec![test_program(
                "brokers",
                "--test-threads 1 _soak_",
            )])),
        },
        Step {
            name: "tables",
            about: "a program that writes to a table is killed 200 times: every awaited write is on disk",
            needs: &[],
            work: Work::Tests(vec![
                workspace("test", "--test store -- --nocapture kill_9").with("THRONG_KILLS", 200),
            ]),
        },
        Step {
            name: "postgres",
            about: "the tests of databases at ten times their size: 10,000 kills in transactions, 20,000 updates of a shared table",
            needs: &[Tool::Postgres, Tool::PgBouncer, Tool::Redis],
            work: Work::Tests(vec![test_program("postgres", "--test-threads 2").with("THRONG_FULL_SIZE", 1)]),
        },
        Step {
            name: "pgbouncer",
            about: "the tests of databases and of the store in PostgreSQL once more, through PgBouncer",
            needs: &[Tool::Postgres, Tool::PgBouncer, Tool::Redis, Tool::Openssl],
            work: Work::Tests(vec![
                test_program("postgres", "--skip poolers:: --skip urls::").with("THRONG_TEST_PGBOUNCER", 1),
                test_program("stores", "postgres").with("THRONG_TEST_PGBOUNCER", 1),
            ]),
        },
        Step {
            name: "events",
            about: "on each store, 200,000 events reach four subscribers, and 50,000 transfers survive ten kills of each node",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![
                workspace("test", "--test stores -- --include-ignored --test-threads 2 four_feeds")
                    .with("THRONG_SOAK", 1),
                cargo(&build_programs()),
                workspace("test", "--test bank -- --include-ignored --test-threads 1 --nocapture kills::")
                    .with("THRONG_SOAK", 1),
            ]),
        },
        Step {
            name: "workflows",
            about: "300 generated workflows crash before and after each commit: each replay makes the same decisions",
            needs: &[],
            work: Work::Tests(vec![test_program("stores", "workflows::crashes::").with("THRONG_SEEDS", 300)]),
        },
        Step {
            name: "million",
            about: "a million joined channels on one node: one broadcast reaches each once, within a bound on memory",
            needs: &[],
            work: Work::Tests(vec![optimized("memory", "million::").with("THRONG_CHANNELS", 1_000_000)]),
        },
        Step {
            name: "storms",
            about: "10,000 clients lose their connections again and again: no message is lost or out of order",
            needs: &[],
            work: Work::Tests(vec![optimized("load", "storms::").with("THRONG_CLIENTS", 10_000)]),
        },
        Step {
            name: "overload",
            about: "three times the load that a server can carry, for a minute",
            needs: &[],
            work: Work::Tests(vec![optimized("load", "overload::").with("THRONG_SECONDS", 60)]),
        },
        Step {
            name: "restart",
            about: "the chat is restarted and killed under 1,000 clients, and its three nodes in turn: no acknowledged message is lost silently",
            needs: &[],
            work: Work::Tests(vec![
                optimized("programs", "--test-threads 1 restart::").with("THRONG_CLIENTS", 1_000),
            ]),
        },
    ]
}

fn durable_steps() -> Vec<Step> {
    vec![
        Step {
            name: "model",
            about: "the model of durable processes with three calls, three attempts and expiry, in every order of steps",
            needs: &[],
            work: Work::Tests(vec![workspace(
                "test",
                "--profile optimized --test durable -- --ignored --nocapture model::",
            )]),
        },
        Step {
            name: "kills",
            about: "durable processes are killed 200 times, also with power losses: calls and timers take effect once",
            needs: &[],
            work: Work::Tests(vec![
                optimized("store", "durable::kills:: acknowledged_commits_survive_power_losses")
                    .with("THRONG_KILLS", 200),
            ]),
        },
        Step {
            name: "passivated",
            about: "a million passivated keys with timers need no memory each, and all timers fire after a restart",
            needs: &[],
            work: Work::Tests(vec![optimized("store", "durable::million::").with("THRONG_KEYS", 1_000_000)]),
        },
    ]
}

fn client_steps() -> Vec<Step> {
    vec![
        Step {
            name: "thousand",
            about: "1,000 clients of the npm package `phoenix` chat for 30 seconds and miss nothing",
            needs: &[Tool::Node, Tool::Npm],
            work: Work::Scripts {
                example: Example::Chat,
                profile: Profile::Optimized,
                scripts: &["thousand.mjs"],
            },
        },
        Step {
            name: "releases",
            about: "every release of the npm package `phoenix` since 1.6 connects, joins, and survives a restart: one table",
            needs: &[Tool::Node, Tool::Npm],
            work: Work::Scripts {
                example: Example::Conformance,
                profile: Profile::Test,
                scripts: &["releases.mjs"],
            },
        },
        Step {
            name: "proxies",
            about: "the chat behind nginx and HAProxy, configured as in the guide, and a restart behind them",
            needs: &[Tool::Node, Tool::Npm, Tool::Nginx, Tool::Haproxy, Tool::Openssl],
            work: Work::Scripts { example: Example::Chat, profile: Profile::Test, scripts: &["proxies.mjs"] },
        },
    ]
}

fn cluster_steps(time: u32) -> Vec<Step> {
    vec![
        Step {
            name: "cluster",
            about: "clients of three nodes are one chat, over links and over Redis; nodes and Redis are killed",
            needs: &[Tool::Node, Tool::Npm, Tool::Redis],
            work: Work::Scripts {
                example: Example::Chat,
                profile: Profile::Test,
                scripts: &["links.mjs", "cluster.mjs"],
            },
        },
        Step {
            name: "rooms",
            about: "with routing, a delivery costs twenty programs at most 1.5 times the processor time of four; routing is turned on and off under load",
            needs: &[],
            work: Work::Tests(vec![optimized("chaos", "--test-threads 1 rooms::cost:: rooms::deploy::")]),
        },
        Step {
            name: "members",
            about: "five simulated nodes for ten minutes, with cuts, pauses and restarts, from 300 seeds",
            needs: &[],
            work: Work::Tests(vec![optimized_workspace("--lib k10_").with("THRONG_SEEDS", 300)]),
        },
        Step {
            name: "routing",
            about: "500 seeded clusters with joins and partitions: a confirmed subscriber misses nothing without being told",
            needs: &[],
            work: Work::Tests(vec![test_program("scale", "routing::seeds::").with("THRONG_SEEDS", 500)]),
        },
        Step {
            name: "scale",
            about: "the tables of `bench scale` for 25, 50, 100 and 300 simulated nodes",
            needs: &[],
            work: Work::Checks(vec![
                cargo(&format!("{RUN_SCALE} 25 50 100 300")),
                cargo(&format!("{RUN_SCALE} home 25 100 300")),
            ]),
        },
        Step {
            name: "scale-restart",
            about: "100 simulated nodes are restarted in turn under durable calls, broadcasts and presence",
            needs: &[],
            work: Work::Tests(vec![
                optimized("scale", "members::rolling_restart::").with("THRONG_NODES", 100),
            ]),
        },
        Step {
            name: "chaos",
            about: "the chaos test with a ledger: programs for up to 20 minutes, and by default 300 simulated seeds",
            needs: &[],
            work: Work::Tests(vec![
                test_program("chaos", "programs_").with("THRONG_MINUTES", time.min(20)),
                test_program("chaos", "simulated_nodes").with("THRONG_SEEDS", 10 * time),
            ]),
        },
        Step {
            name: "first-year",
            about: "the help desk imports 200,000 tickets, loses its disk, grows to three nodes, meets a spike, undoes a migration and erases a tenant",
            needs: &[Tool::Mailpit, Tool::Node, Tool::Npm],
            work: Work::Tests(vec![
                cargo(
                    "build --workspace --all-features --profile optimized --bin throng --example desk-bad-migration",
                ),
                optimized("desk", "first_year::"),
            ]),
        },
        Step {
            name: "all-workloads",
            about: "the chaos run with all workloads at once, for up to 20 minutes",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![optimized("chaos", "all_workloads").with("THRONG_MINUTES", time.min(20))]),
        },
        Step {
            name: "looks",
            about: "the same run, while each node takes stacks, profiles and looks at its heap, and processes panic",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![test_program("chaos", "all_workloads").with("THRONG_LOOKS", 1)]),
        },
        Step {
            name: "durable-chaos",
            about: "the chaos test of durable processes, for up to 20 minutes on voters, on PostgreSQL and in the simulation at the same time",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![
                optimized("chaos", "--test-threads 3 for_minutes_").with("THRONG_MINUTES", time.min(20)),
            ]),
        },
        Step {
            name: "job-chaos",
            about: "the chaos test of jobs, for up to 20 minutes on voters, on PostgreSQL and in the simulation at the same time",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![
                optimized("chaos", "--test-threads 3 jobs::runs::h9_").with("THRONG_MINUTES", time.min(20)),
            ]),
        },
        Step {
            name: "trip-chaos",
            about: "up to 10,000 trips through kills, pauses and a deploy, on voters and on PostgreSQL: each is booked or refunded in full",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![
                optimized("chaos", "--test-threads 2 jobs::runs::h25_")
                    .with("THRONG_TRIPS", 500 * time.min(20)),
            ]),
        },
        super::sharded_rules::full_step(),
        Step {
            name: "shards",
            about: "the chaos test of sharded stores for up to 20 minutes, its planted faults, and larger models of the relay and the mover",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![
                optimized("chaos", "--test-threads 2 shards::runs::z5_").with("THRONG_MINUTES", time.min(20)),
                optimized("chaos", "shards::runs::the_simulation_"),
                optimized("shards", "growth::faults:: growth::overload::")
                    .with("THRONG_SEEDS", 10 * time.clamp(1, 20)),
                cargo(
                    "test --package throng-durable --lib --profile optimized -- --nocapture shards::model::",
                )
                .with("THRONG_LARGE_MODELS", 1),
            ]),
        },
        Step {
            name: "slips",
            about: "the slips of operators with new seeds, on programs and in the simulation, for up to 10 minutes each",
            needs: &[],
            work: Work::Tests(vec![
                cargo(&build_programs()),
                test_program("chaos", "--test-threads 2 no_slip_loses_").with("THRONG_MINUTES", time.min(10)),
            ]),
        },
        Step {
            name: "spikes",
            about: "load alone costs no lease and causes no election, on each store, for up to 5 minutes each",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![
                optimized("chaos", "--test-threads 1 load_alone_").with("THRONG_MINUTES", time.min(5)),
            ]),
        },
        Step {
            name: "freezes",
            about: "the node of a singleton is frozen 100 times, on voters and on PostgreSQL: fencing tokens refuse all late writes",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![
                test_program("chaos", "--test-threads 2 durable::freezes::").with("THRONG_FREEZES", 100),
            ]),
        },
        Step {
            name: "pauses",
            about: "100 pauses of 0.7 s expel no node; twenty programs beside eight busy loops form a calm cluster",
            needs: &[],
            work: Work::Tests(vec![
                test_program("cluster", "--test-threads 1 programs::").with("THRONG_PAUSES", 100),
            ]),
        },
        Step {
            name: "calls",
            about: "a million calls to another node whose callers give up at random times: no reply reaches another call",
            needs: &[],
            work: Work::Tests(vec![optimized_workspace("--lib k4_no_reply").with("THRONG_CALLS", 1_000_000)]),
        },
        Step {
            name: "faults",
            about: "five simulated nodes under random faults; by default 300 seeds of ten virtual minutes and 20,000 seeds of one minute",
            needs: &[],
            work: Work::Tests(vec![
                optimized("testing", "seeds::").with("THRONG_SEEDS", 10 * time).with("THRONG_MINUTES", 10),
                optimized("testing", "seeds::k3_").with("THRONG_SEEDS", 667 * u64::from(time)),
            ]),
        },
        Step {
            name: "network",
            about: "nodes in network namespaces: failures, silence, a slow line, and the times of Erlang",
            needs: &[Tool::Erlang, Tool::Iproute],
            work: in_network_namespaces(Work::Tests(vec![
                optimized("cluster", "--test-threads 1 network:: --skip distributed::")
                    .with("THRONG_SOAK", time),
            ])),
        },
        Step {
            name: "relocation",
            about: "distributed processes: 10,000 placements; 1,000 on three programs, one of which is killed, beside Erlang; 100,000",
            needs: &[Tool::Erlang, Tool::Iproute],
            work: in_network_namespaces(Work::Tests(vec![
                test_program("testing", "k21_many_starts").with("THRONG_STARTS", 10_000),
                test_program("cluster", "network::distributed::k20_"),
                test_program("cluster", "network::distributed::k19_"),
            ])),
        },
        Step {
            name: "partitions",
            about: "distributed processes through partitions: 300 simulated seeds, and by default 200 cycles in network namespaces",
            needs: &[Tool::Iproute],
            work: in_network_namespaces(Work::Tests(vec![
                test_program("testing", "partitions::").with("THRONG_SEEDS", 300),
                test_program("cluster", "network::distributed::k18_")
                    .with("THRONG_PARTITIONS", (20 * time).div_ceil(3)),
            ])),
        },
    ]
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::{plan::release_check::PACKAGES, workspace};

    fn names(folder: &str) -> BTreeSet<String> {
        let entries = std::fs::read_dir(workspace::root().join(folder)).unwrap();
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
    }

    #[test]
    fn every_fuzzer_runs() {
        assert_eq!(names("fuzz/fuzz_targets"), FUZZERS.iter().map(|name| format!("{name}.rs")).collect());
    }

    #[test]
    fn every_library_crate_is_compiled_alone() {
        assert_eq!(names("crates"), PACKAGES.iter().map(ToString::to_string).collect());
    }
}
