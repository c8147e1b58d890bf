//! Runs the scenarios on Throng, one after the other.

use std::time::Duration;

use tokio::runtime::{Builder, Runtime};

use crate::{family::Family, journal::Journal};

/// Time limit of a scenario.
const LIMIT: Duration = Duration::from_secs(30);

/// Runs scenarios, and returns their journals in order.
pub(crate) fn play<F: Family>(scenarios: &[F]) -> Vec<Vec<String>> {
    // Crash reports are disabled, because scenarios crash all the time.
    let _ = tracing::subscriber::set_global_default(tracing::subscriber::NoSubscriber::default());
    scenarios.iter().map(play_one).collect()
}

/// Runs a scenario in a runtime of its own, whose end also ends the processes that are left.
fn play_one(scenario: &impl Family) -> Vec<String> {
    let journal = Journal::default();
    let runtime = runtime();
    runtime.block_on(async {
        if tokio::time::timeout(LIMIT, scenario.play(journal.clone())).await.is_err() {
            journal.note("not quiet in time");
        }
    });
    // The journal is read before the runtime ends the remaining processes, which would add lines.
    let lines = journal.lines();
    runtime.shutdown_background();
    lines
}

fn runtime() -> Runtime {
    let built = Builder::new_multi_thread().worker_threads(2).enable_all().build();
    built.unwrap_or_else(|error| panic!("no runtime: {error}"))
}
