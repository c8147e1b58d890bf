//! A store that is overloaded, on slow disks, grows out of it.

use std::{convert::Infallible, time::Duration};

use futures_util::{StreamExt, future::join_all, stream::FuturesUnordered};
use throng_test::SimulatedDisk;
use throng_test_support::Rng;
use tokio::time::{Instant, interval, sleep};

use super::{
    ledger::Bank,
    nodes::{GROW, Nodes, names},
};

const DISK_BYTES_PER_SECOND: f64 = 2e6;
const DISK_TICK: Duration = Duration::from_millis(5);
const NOTE_BYTES: usize = 12_000;
const ACCOUNTS: u64 = 400;
const FIRST_RATE: f64 = 45.0;
const RATE_STEP: f64 = 5.0;
const WINDOW: Duration = Duration::from_secs(15);

#[derive(Debug, Default)]
struct Calls {
    answered: u32,
    refused: u32,
}

#[tokio::test(start_paused = true)]
#[ignore = "needs minutes without optimisation"]
async fn z13_a_store_with_half_as_many_calls_again_as_it_can_take_grows_and_then_refuses_nothing() {
    let mut nodes = Nodes::grown("abc").await;
    nodes.history.lock().is_idle = true;
    let disks = Vec::from_iter(names("abcdef").iter().map(|name| nodes.cluster.disk(name)));
    let banks = nodes.banks();
    let scenario = async {
        let rate = 1.5 * capacity(&banks).await;
        let before = offer(&banks, rate, sleep(WINDOW)).await;
        assert!(before.refused > 0, "{before:?}");
        let began = Instant::now();
        let grow = async {
            nodes.start("def").await;
            nodes.change(&GROW).await;
        };
        let during = offer(&banks, rate, grow).await;
        let time = began.elapsed();
        let after = offer(&banks, rate, sleep(2 * WINDOW)).await;
        println!("{rate:.0} calls a second: before {before:?}; for {time:.0?} {during:?}; after {after:?}");
        assert_eq!(after.refused, 0);
    };
    tokio::select! {
        biased;
        _ = join_all(disks.iter().map(throttle)) => {}
        () = scenario => {}
    }
    nodes.audit().await;
}

/// The highest rate of which nothing is refused. A flood would understate it.
async fn capacity(banks: &[Bank]) -> f64 {
    let mut rate = FIRST_RATE;
    while offer(banks, rate + RATE_STEP, sleep(2 * WINDOW)).await.refused == 0 {
        rate += RATE_STEP;
    }
    assert!(rate > FIRST_RATE, "the search has to begin below the capacity");
    rate
}

/// Makes each sync wait for the bytes that were written before it.
async fn throttle(disk: &SimulatedDisk) -> Infallible {
    let mut backlog = Duration::ZERO;
    loop {
        let before = disk.bytes_written();
        sleep(DISK_TICK).await;
        backlog += Duration::from_secs_f64((disk.bytes_written() - before) as f64 / DISK_BYTES_PER_SECOND);
        backlog = backlog.saturating_sub(DISK_TICK);
        disk.set_sync_time(DISK_TICK + backlog);
    }
}

/// Begins calls at a fixed rate until `end`, and waits for their answers.
async fn offer(banks: &[Bank], rate: f64, end: impl Future<Output = ()>) -> Calls {
    let mut end = Box::pin(end);
    let mut rng = Rng::from(0);
    let mut ticks = interval(Duration::from_secs_f64(1.0 / rate));
    let mut running = FuturesUnordered::new();
    let mut calls = Calls::default();
    let mut has_ended = false;
    loop {
        tokio::select! {
            biased;
            () = &mut end, if !has_ended => has_ended = true,
            Some(result) = running.next() => match result {
                Ok(()) => calls.answered += 1,
                Err(_) => calls.refused += 1,
            },
            now = ticks.tick(), if !has_ended => {
                let note = format!("{now:?}{}", "x".repeat(NOTE_BYTES));
                running.push(rng.pick(banks).unwrap().annotate(rng.below(ACCOUNTS), note));
            }
            else => return calls,
        }
    }
}
