//! The rules of durable processes (U9 to U20), on a store in memory whose commits can be held, failed and
//! lost. The store itself, backups and the model of commits have a folder each.
//!
//! A scenario that returns a `Result` also runs with a planted fault, as a negative control. With the
//! variable `THRONG_SHARDS`, the processes are sharded: see [`throng_shard_tests::servers`].
#![allow(clippy::unwrap_used, reason = "a helper that cannot do its work fails the test")]

mod account;
mod atomicity;
mod backup;
mod by_hand;
mod disk;
mod gate;
mod idempotency;
mod lifecycle;
mod messages;
mod model;
mod retries;
mod state;
mod status;
mod store;
mod tasks;
mod timers;

use std::time::Duration;

use throng::{CallError, Exit, durable::PlantedFault};

use crate::disk::Violation;

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(3_600);
const DAY: Duration = Duration::from_secs(86_400);

/// The fault of a negative control.
#[derive(Clone, Copy)]
enum Control {
    None,
    Process(PlantedFault),
    Store(Violation),
}

/// The result of a scenario: what it saw that the rule forbids.
type Verdict = Result<(), String>;

fn expect<T: PartialEq + std::fmt::Debug>(what: &str, found: T, expected: T) -> Verdict {
    if found == expected { Ok(()) } else { Err(format!("{what} is {found:?}, and not {expected:?}")) }
}

/// Lets all processes run until they wait.
async fn settle() {
    throng_test::advance(Duration::from_millis(1)).await;
}

/// The typed cause of a failed call.
fn cause<E: std::error::Error + Clone + 'static>(error: CallError) -> E {
    match &error {
        CallError::Exited { reason: Exit::Error(cause), .. } => cause.downcast_ref::<E>().cloned(),
        _ => None,
    }
    .unwrap_or_else(|| panic!("another cause: {error}"))
}
