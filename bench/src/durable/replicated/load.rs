//! Callers that each make one call after the other until they are stopped, for both peers.

use std::{
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use futures_util::future::try_join_all;
use serde::{Deserialize, Serialize};
use tokio::{sync::oneshot, time::sleep};

use crate::durable::{CALLERS, Failure, counter::Counter};

/// The pause of a light load between its calls, and that of every caller after a failed call.
const PAUSE: Duration = Duration::from_millis(20);

pub(super) type Work = Pin<Box<dyn Future<Output = ()> + Send>>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Call {
    Add,
    /// Pauses after each call, for a light load.
    AddSlowly,
    /// The state has 64 KiB, of which only the count changes.
    AddToLarge,
    /// Each caller calls at this interval. A call that is late because of the one before counts from its
    /// planned time.
    AddEvery(Duration),
    Read,
}

/// Reaches one counter, which nobody else changes.
pub(super) trait Client: Send + 'static {
    fn key(&self) -> usize;

    /// Adds one. After an error, that may have happened.
    fn add(&mut self, call: Call) -> impl Future<Output = Result<(), Failure>> + Send;

    /// Reads the count, linearizably.
    fn read(&mut self) -> impl Future<Output = Result<u64, Failure>> + Send;
}

/// What callers have seen.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Tally {
    pub(super) longest_call: Duration,
    pub(super) failed_calls: u64,
    /// The milliseconds of each call of [`Call::AddEvery`].
    pub(super) latencies: Vec<f64>,
    /// The error of one failed call.
    pub(super) error: Option<String>,
}

/// Running callers.
#[derive(Debug, Default)]
pub(super) struct Load {
    shared: Arc<Shared>,
    results: Vec<oneshot::Receiver<Result<Tally, Failure>>>,
}

#[derive(Debug, Default)]
struct Shared {
    calls: AtomicU64,
    should_stop: AtomicBool,
}

impl Load {
    /// Writes each counter once, and hands its caller to `spawn`.
    pub(super) async fn start(
        mut clients: Vec<impl Client>,
        call: Call,
        spawn: impl Fn(Work),
    ) -> Result<Load, Failure> {
        try_join_all(clients.iter_mut().map(|client| client.add(call))).await?;
        let mut load = Load::default();
        for client in clients {
            let ((sender, result), shared) = (oneshot::channel(), load.shared.clone());
            spawn(Box::pin(async move { drop(sender.send(call_until_stop(client, call, &shared).await)) }));
            load.results.push(result);
        }
        Ok(load)
    }

    /// The acknowledged calls so far.
    pub(super) fn calls(&self) -> u64 {
        self.shared.calls.load(Relaxed)
    }

    /// # Errors
    ///
    /// A counter has lost an acknowledged call, or has counted a call twice.
    pub(super) async fn stop(self) -> Result<Tally, Failure> {
        self.shared.should_stop.store(true, Relaxed);
        let mut tally = Tally::default();
        for result in self.results {
            tally.merge(result.await??);
        }
        Ok(tally)
    }
}

impl Tally {
    pub(super) fn merge(&mut self, other: Tally) {
        self.longest_call = self.longest_call.max(other.longest_call);
        self.failed_calls += other.failed_calls;
        self.latencies.extend(other.latencies);
        self.error = self.error.take().or(other.error);
    }

    /// The failed calls, as the end of a line of progress.
    pub(super) fn remark(&self) -> String {
        let remark = |error| format!("; {} calls failed, such as: {error}", self.failed_calls);
        self.error.as_ref().map_or_else(String::new, remark)
    }
}

async fn call_until_stop(mut client: impl Client, call: Call, shared: &Shared) -> Result<Tally, Failure> {
    let (mut tally, mut added) = (Tally::default(), 1);
    let mut planned = Instant::now();
    // The callers are spread evenly over the interval.
    let mut share = client.key() as f64 / CALLERS as f64;
    while !shared.should_stop.load(Relaxed) {
        let mut began = Instant::now();
        if let Call::AddEvery(interval) = call {
            planned += interval.mul_f64(share);
            share = 1.0;
            began = wait_for(planned).await;
        }
        let result = match call {
            Call::Read => client.read().await.and_then(|count| Ok(Counter::verify(client.key(), count, 1)?)),
            _ => client.add(call).await.map(|()| added += 1),
        };
        let error = result.err().map(|error| error.to_string());
        let has_failed = error.is_some();
        tally.merge(Tally {
            longest_call: began.elapsed(),
            failed_calls: has_failed.into(),
            error,
            ..Tally::default()
        });
        if let Call::AddEvery(_) = call {
            tally.latencies.push(began.elapsed().as_secs_f64() * 1e3);
        }
        shared.calls.fetch_add((!has_failed).into(), Relaxed);
        if has_failed || call == Call::AddSlowly {
            sleep(PAUSE).await;
        }
    }
    let count = client.read().await?;
    // Each failed call may have been applied.
    Counter::verify(client.key(), count, count.clamp(added, added + tally.failed_calls))?;
    Ok(tally)
}

/// Returns the time from which a call counts. The delay of the timer itself is no part of the call.
async fn wait_for(planned: Instant) -> Instant {
    let Some(rest) = planned.checked_duration_since(Instant::now()) else { return planned };
    sleep(rest).await;
    Instant::now()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A counter whose second addition changes it by `change`, and has this result.
    struct FaultyCounter {
        count: u64,
        second: Option<(u64, Result<(), Failure>)>,
    }

    impl Client for FaultyCounter {
        fn key(&self) -> usize {
            0
        }

        async fn add(&mut self, _: Call) -> Result<(), Failure> {
            tokio::task::yield_now().await;
            let (change, result) = self.second.take_if(|_| self.count == 1).unwrap_or((1, Ok(())));
            self.count += change;
            result
        }

        async fn read(&mut self) -> Result<u64, Failure> {
            Ok(self.count)
        }
    }

    async fn run(change: u64, result: Result<(), Failure>) -> Result<Tally, Failure> {
        let clients = vec![FaultyCounter { count: 0, second: Some((change, result)) }];
        let load = Load::start(clients, Call::Add, |work| drop(tokio::spawn(work))).await?;
        while load.calls() < 3 {
            tokio::task::yield_now().await;
        }
        load.stop().await
    }

    #[tokio::test]
    async fn a_lost_or_repeated_call_fails_the_measurement() {
        assert_eq!(run(1, Ok(())).await.unwrap().failed_calls, 0);
        assert!(run(0, Ok(())).await.is_err());
        assert!(run(2, Ok(())).await.is_err());
    }

    #[tokio::test]
    async fn a_failed_call_is_counted_and_may_have_been_applied() {
        for change in [0, 1] {
            let tally = run(change, Err("timed out".into())).await.unwrap();
            assert_eq!(tally.remark(), "; 1 calls failed, such as: timed out");
        }
    }
}
