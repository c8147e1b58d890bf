//! Runs the tests of durable processes and queries once more, on the shards that `THRONG_SHARDS` chooses.

use super::{
    Invocation, Step, Work,
    invocation::{ignored_tests, skipping, workspace},
};
use crate::tools::Tool;

const BACK_ENDS: [&str; 3] = ["raft", "postgres", "mixed"];

/// With [`QUICK_IN_CLUSTER`], one test for each of the rules U10 to U20.
const QUICK_ON_ONE_NODE: &str = "u10_one_commit u11_a_read_waits u12_on_a_full_disk u14_a_deferred_call \
    u15_a_cast_is_saved u18_an_older_state";
const QUICK_IN_CLUSTER: &str = "u13_the_copy_that u16_timers_take_effect u17_a_posted_message \
    u19_a_node_without_the_store u20_a_drain";

const ON_ONE_NODE: &str = "atomicity:: gate:: idempotency:: lifecycle::u20_ messages:: retries:: state::u1 \
    timers::";
/// The skipped test needs a second store.
const IN_CLUSTER: &str = "durable::chaos:: durable::messages:: durable::moves:: durable::outages:: \
    durable::placement:: durable::retries:: --skip u19_nodes_with_different_stores";

/// These tests pass days of virtual time, and a sharded store polls its shards each second.
const TOO_LONG: [&str; 10] = [
    "u13_every_acknowledged_call",
    "u13_the_record_does_not_grow",
    "u14_a_repeat_gets_the_stored_reply",
    "u14_an_empty_or_long_key",
    "u16_a_failing_timer",
    "u16_a_timer_that_is_set",
    "u17_a_timer_is_never_early",
    "u17_timers_that_are_not_due",
    "u17_timers_that_were_due",
    "u17_two_hosts",
];

pub(super) fn quick_step() -> Step {
    Step {
        name: "shard-rules",
        about: "one test of each rule of durable processes, and of queries, on shards in Raft, in PostgreSQL and in both",
        needs: &[Tool::Postgres],
        work: Work::Tests(on_each_back_end(
            QUICK_ON_ONE_NODE,
            QUICK_IN_CLUSTER,
            "sharded_queries::pages::u37_random_queries",
        )),
    }
}

pub(super) fn full_step() -> Step {
    let on_one_node = format!("{ON_ONE_NODE} {}", skipping(&TOO_LONG));
    Step {
        about: "the tests of durable processes and of queries, on shards in Raft, in PostgreSQL and in both",
        work: Work::Tests(on_each_back_end(&on_one_node, IN_CLUSTER, "::server_shards")),
        ..quick_step()
    }
}

fn on_each_back_end(on_one_node: &str, in_cluster: &str, on_real_clock: &str) -> Vec<Invocation> {
    let mut all = Vec::new();
    for back_end in BACK_ENDS {
        let programs = [
            workspace("test", &format!("--test durable -- {on_one_node}")),
            workspace("test", &format!("--test testing -- {in_cluster}")),
            ignored_tests("stores", on_real_clock),
        ];
        all.extend(programs.map(|program| program.with("THRONG_SHARDS", back_end)));
    }
    all
}
