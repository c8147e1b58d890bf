//! Durable processes, jobs and queries on a sharded store (Z1, Z2, Z5, Z8, Z10, U47).
//!
//! The modules from `tests/stores` are tests of plain stores, which run here on three shards.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, reason = "tests")]

/// Makes two tests of each function: in memory, and on the back ends of `THRONG_SHARDS` or a mixture.
macro_rules! on_each_back_end {
    (shared: $($test:ident),+ $(,)?) => {
        on_each_back_end!($($test),+);
    };
    ($($test:ident),+ $(,)?) => {$(
        mod $test {
            use crate::site::{Kind, on_real_clock};

            #[test]
            fn memory() {
                on_real_clock(Box::pin(super::$test(Kind::Memory)));
            }

            #[test]
            #[ignore = "needs PostgreSQL"]
            fn servers() {
                on_real_clock(Box::pin(super::$test(Kind::from_env().unwrap_or(Kind::Mixed))));
            }
        }
    )+};
}

#[allow(dead_code, reason = "shared with the program `testing`")]
#[path = "../../../../crates/throng-test/tests/testing/simulated_cluster/durable/access.rs"]
mod access;
#[allow(dead_code, reason = "shared with the program `stores`")]
#[path = "../../../stores/tests/stores/account.rs"]
mod account;
mod bank;
#[path = "../../../stores/tests/stores/carts.rs"]
mod carts;
mod indexes;
mod limits;
#[allow(dead_code, reason = "shared with the program `stores`")]
#[path = "../../../stores/tests/stores/link.rs"]
mod link;
mod outages;
mod pitfalls;
mod placement;
mod posts;
mod servers;
mod site;
#[path = "../../../stores/tests/stores/timers.rs"]
mod timers;
#[path = "../../../stores/tests/stores/versions.rs"]
mod versions;
mod wallet;

#[path = "../../../stores/tests/stores/queries"]
#[allow(dead_code, reason = "shared with the program `stores`")]
mod queries {
    mod collections;
    mod entries;
    mod order;
    mod pages;
    mod repairs;
    mod shop;
    mod states;
    mod support;
    mod watches;

    use self::support::*;

    const IS_EMAIL_UNIQUE: bool = false;
}

use std::time::Duration;

use throng::{
    prelude::*,
    store::{
        Store, StoreError,
        shards::{HOME, RebalanceOptions},
    },
};
use throng_test_support::{HANG, eventually, soon, until};
use tokio::time::sleep;

use self::{
    bank::Bank,
    servers::SHARDS,
    wallet::{DurableWalletClient, Step::*},
};

const SECOND: Duration = Duration::from_secs(1);

/// The factor for the rounds of random tests.
fn scale() -> u32 {
    1
}

#[track_caller]
fn assert_says(error: impl ToString, part: &str) {
    let text = error.to_string();
    assert!(text.contains(part), "{part:?} is not in: {text}");
}
