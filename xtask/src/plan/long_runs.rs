//! The tests with real programs that CI leaves out: long chaos, its controls, and repeats on PostgreSQL.

use super::{
    Step, Work, in_network_namespaces,
    invocation::{build_programs, cargo, ignored_tests},
    sharded_rules,
};
use crate::tools::Tool;

/// The tests of `stores` that repeat other tests on PostgreSQL, or on all back ends in turn.
pub(super) const SLOW_ON_POSTGRES: &[&str] = &[
    "::postgres",
    "h8_a_finished_workflow_is_removed_with_its_steps_from_postgres",
    "u8_a_backup_of_each_back_end",
    "u27_postgres_has_each_event_of_each_back_end",
];

/// The tests of `brokers` that wait for the timeouts of a stalled RabbitMQ.
pub(super) const SLOW_ON_BROKERS: &[&str] =
    &["b17_a_source_leaves_a_rabbitmq_server", "b17_a_consumer_whose_start_has_timed_out"];

/// The tests of `ingestion` that repeat those on NATS, or wait through an outage.
pub(super) const SLOW_INGESTION: &[&str] = &["_rabbitmq_", "b7_on_nats"];

pub(super) fn steps() -> Vec<Step> {
    vec![
        Step {
            name: "brokers",
            about: "a stalled RabbitMQ, orders from RabbitMQ under kills, and an outage of the bank",
            needs: &[Tool::RabbitMq, Tool::Nats, Tool::Postgres],
            work: Work::Tests(vec![
                ignored_tests("brokers", &SLOW_ON_BROKERS.join(" ")),
                ignored_tests("ingestion", &format!("--test-threads 2 {}", SLOW_INGESTION.join(" "))),
            ]),
        },
        Step {
            name: "durable-chaos",
            about: "durable processes, shared tables and a singleton under kills, wiped folders and partitions, on voters, on PostgreSQL and in the simulation",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![ignored_tests("chaos", "--test-threads 2 for_minutes_")]),
        },
        Step {
            name: "job-chaos",
            about: "jobs and schedules under kills, pauses and partitions, on voters, on PostgreSQL and in the simulation: one outcome each, within the limits",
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
            about: "a store goes from 1 to 4 to 3 shards under kills, pauses and partitions, on programs and in the simulation: nothing is lost or doubled, also in backups",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![ignored_tests("chaos", "--test-threads 2 shards::runs::z5_")]),
        },
        Step {
            name: "backup-months",
            about: "months of backups with wrong clocks, changed settings, clones and restores lose no point within the retention, and each restore is exact or asks",
            needs: &[],
            work: Work::Tests(vec![ignored_tests("cli", "backup_command::months::")]),
        },
        Step {
            name: "slip-chaos",
            about: "old, copied and empty disks and names used twice lose no write while a store grows, on programs and in the simulation, which notices a planted fault",
            needs: &[],
            work: Work::Tests(vec![
                cargo(&build_programs()),
                ignored_tests(
                    "chaos",
                    "--test-threads 1 slips::site:: slips::simulation:: slips::grown_stores::soak_",
                ),
            ]),
        },
        Step {
            name: "cluster-chaos",
            about: "programs take writes while nodes join, stop, pause and are killed: a ledger finds no loss",
            needs: &[],
            work: Work::Tests(vec![ignored_tests("chaos", "programs_")]),
        },
        Step {
            name: "spikes",
            about: "load alone costs no lease and causes no election, on each store",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![ignored_tests("chaos", "--test-threads 1 load_alone_")]),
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
            name: "growth",
            about: "one program becomes three, six and three under calls and jobs, and moves to PostgreSQL; an overloaded store grows",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![
                cargo(&build_programs()),
                ignored_tests("shards", "--test-threads 1 growth::"),
            ]),
        },
        Step {
            name: "bank-shards",
            about: "the bank gets a second shard and retires it, and no payment fails",
            needs: &[],
            work: Work::Tests(vec![
                cargo(&build_programs()),
                ignored_tests("bank", "--test-threads 1 shards::"),
            ]),
        },
        Step {
            name: "delivery",
            about: "three delivery nodes take orders through kills, a wiped disk, a deploy, its rollback, a second shard and a restore: the provider's books agree",
            needs: &[],
            work: Work::Tests(vec![cargo(&build_programs()), ignored_tests("delivery", "operations::")]),
        },
        Step {
            name: "upgrades",
            about: "each recipe for changing a type is deployed under load and rolled back: no call fails",
            needs: &[],
            work: Work::Tests(vec![ignored_tests("chaos", "--test-threads 1 upgrades::")]),
        },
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
            name: "carts",
            about: "the shop of the example keeps carts, stock and invoices through kills, on one node, three nodes and PostgreSQL; it takes over released carts, and backups move it",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![cargo(&build_programs()), ignored_tests("shop", "--skip released::")]),
        },
        Step {
            name: "bank",
            about: "the bank of the example loses and repeats no transfer on PostgreSQL while its nodes are killed",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![cargo(&build_programs()), ignored_tests("bank", "kills::")]),
        },
        Step {
            name: "stores",
            about: "shared tables, singletons, queries, backups, jobs, schedules and workflows once more, on PostgreSQL",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![ignored_tests("stores", &SLOW_ON_POSTGRES.join(" "))]),
        },
        Step {
            name: "shards",
            about: "the commands of sharded stores, and their outages, on a mixture of PostgreSQL and voters",
            needs: &[Tool::Postgres],
            work: Work::Tests(vec![
                ignored_tests("cli", "store_command::shards::"),
                ignored_tests("chaos", "shards::runs::z7_"),
            ]),
        },
        Step {
            name: "new",
            about: "further projects of `throng new`, the recipes of the guide, and other tests that build programs",
            needs: &[
                Tool::Node,
                Tool::Npm,
                Tool::Chromium,
                Tool::DockerfileUtils,
                Tool::Postgres,
                Tool::Schemathesis,
            ],
            work: Work::Tests(vec![
                ignored_tests(
                    "cli",
                    "--test-threads 1 release_check_ j7_ --skip chat_tutorial:: --skip one_machine::",
                ),
                ignored_tests("facade", "release_check_"),
                ignored_tests("schema", "release_check_"),
            ]),
        },
        sharded_rules::quick_step(),
    ]
}
