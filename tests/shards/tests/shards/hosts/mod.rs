//! Durable processes, jobs and queries on a sharded store (Z1, Z2, Z5, Z8, Z10, U47).
//!
//! `tests/stores` also runs its tests of timers, versions and queries on three shards.

mod bank;
mod indexes;
mod limits;
mod outages;
mod pitfalls;
mod placement;
mod posts;
mod wallet;

use std::time::Duration;

use throng::{
    prelude::*,
    store::{
        Store, StoreError,
        shards::{HOME, RebalanceOptions},
    },
};
use throng_shard_tests::servers::SHARDS;
use throng_test_support::{HANG, eventually, soon, until};
use tokio::time::sleep;

use self::{
    bank::Bank,
    wallet::{DurableWalletClient, Step::*},
};

const SECOND: Duration = Duration::from_secs(1);

#[track_caller]
fn assert_says(error: impl ToString, part: &str) {
    let text = error.to_string();
    assert!(text.contains(part), "{part:?} is not in: {text}");
}
