//! Runs the jobs that are suspected of ending their nodes one at a time, to find the culprit (H13).

use std::{sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use throng_durable::__private::store_local;
use tokio::{sync::Mutex, time::timeout};

use crate::{
    attempt::Attempt,
    format::{LOSSES_UNTIL_ISOLATION, Outcome},
    session::Stage,
};

/// How long a job's first isolated attempt keeps the other suspects waiting. Two outages make suspects of all
/// long jobs, which must not run one after the other for days.
const FIRST_ISOLATION_TIME: Duration = Duration::from_secs(60);

/// One lock for all queues of a node.
#[derive(Default)]
struct Suspects(Arc<Mutex<()>>);

/// The runner releases the lock after the attempt's report, which the next suspect could otherwise destroy.
pub(super) async fn run(attempt: Arc<Attempt>, mut work: BoxFuture<'static, Outcome>) -> Outcome {
    let lock = store_local::<Suspects>(&attempt.session.store).0.clone();
    let mut stage = attempt.session.stage.subscribe();
    tokio::select! {
        biased;
        _ = stage.wait_for(|stage| *stage > Stage::Serving) => return Outcome::Returned,
        guard = lock.lock_owned() => *attempt.isolation.lock() = Some(guard),
    }
    if attempt.record.losses == LOSSES_UNTIL_ISOLATION {
        if let Ok(outcome) = timeout(FIRST_ISOLATION_TIME, &mut work).await {
            return outcome;
        }
        *attempt.isolation.lock() = None;
    }
    work.await
}
