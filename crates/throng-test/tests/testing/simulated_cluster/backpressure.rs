//! Sends and casts to full mailboxes on other nodes.

use std::time::Duration;

use throng::prelude::*;
use throng_cluster::{RemoteAddress, RemoteVia};
use throng_runtime::{Bounds, CastError, sys};
use throng_test::{SimulatedCluster, SimulatedNode};
use tokio::{
    task::JoinHandle,
    time::{Instant, sleep, timeout},
};

use crate::simulated_cluster::{RemoteStockClient, STOCK, start_stock};

const SECOND: Duration = Duration::from_secs(1);

struct Log(Vec<String>);

const LOG: Name<Log> = Name::new("log");

impl GenServer for Log {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Log(Vec::new()))
    }
}

#[server(remote = "log")]
impl Log {
    #[cast]
    fn append(&mut self, line: String) {
        self.0.push(line);
    }

    #[call]
    fn lines(&self) -> Vec<String> {
        self.0.clone()
    }
}

fn line(text: impl ToString) -> Append {
    Append { line: text.to_string() }
}

/// A suspended log on the node `b`, whose mailbox is full with the line "0".
struct FullMailbox {
    cluster: SimulatedCluster,
    a: SimulatedNode,
    b: SimulatedNode,
    local: Pid<Log>,
    remote: RemoteVia<Log>,
}

async fn full_mailbox() -> FullMailbox {
    let mut cluster = SimulatedCluster::new();
    let (a, b) = (cluster.start("a").await, cluster.start("b").await);
    b.cluster().serve(LOG);
    let local = b.start(Log::child(()).name(LOG).mailbox(Bounds::messages(1))).await.unwrap();
    sys::suspend(&local).await.unwrap();
    let remote = a.cluster().remote("b", LOG);
    remote.send(line(0)).await.unwrap();
    FullMailbox { cluster, a, b, local, remote }
}

/// Sends the lines "1" to "99", and checks that the sender waits.
async fn blocked_sender(log: RemoteVia<Log>) -> JoinHandle<Result<(), CastError<Append>>> {
    let log = Recipient::<Append>::from(log);
    let sender = tokio::spawn(async move {
        for number in 1..100 {
            log.send(line(number)).await?;
        }
        Ok(())
    });
    sleep(10 * SECOND).await;
    assert!(!sender.is_finished());
    sender
}

#[tokio::test(start_paused = true)]
async fn k5_a_full_mailbox_blocks_sends_refuses_casts_and_delays_no_other_receiver() {
    let test = full_mailbox().await;
    start_stock(&test.b).await;
    let sender = blocked_sender(test.remote.clone()).await;
    test.remote.cast(line("dropped")).unwrap();

    let began = Instant::now();
    assert_eq!(test.a.cluster().remote("b", STOCK).take(1).await.unwrap(), 9);
    assert_eq!(began.elapsed(), Duration::from_millis(2), "one round trip");

    sys::resume(&test.local).await.unwrap();
    sender.await.unwrap().unwrap();
    assert_eq!(test.local.lines().await.unwrap(), Vec::from_iter((0..100).map(|number| number.to_string())));
}

#[tokio::test(start_paused = true)]
async fn k5_a_blocked_send_returns_its_message_when_the_receiver_ends() {
    for is_local in [false, true] {
        let test = full_mailbox().await;
        let from = if is_local { &test.b } else { &test.a };
        let sender = blocked_sender(from.cluster().remote("b", LOG)).await;
        test.b.exit(test.local, Exit::Kill);
        let sent = sender.await.unwrap();
        assert!(
            matches!(&sent, Err(CastError::NoProcess { message, .. }) if message.line == "1"),
            "{sent:?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn k5_a_blocked_send_fails_when_the_connection_is_lost() {
    let test = full_mailbox().await;
    let sender = blocked_sender(test.remote.clone()).await;
    test.cluster.cut("a", "b");
    assert!(matches!(sender.await.unwrap(), Err(CastError::NoConnection { .. })));
}

#[tokio::test(start_paused = true)]
async fn k5_cancelled_sends_take_bounded_memory_on_the_other_node() {
    let test = full_mailbox().await;
    let large = "x".repeat(8 << 20);
    for _ in 0..4 {
        timeout(SECOND, test.remote.send(line(&large))).await.unwrap_err();
    }
    assert!(matches!(test.remote.send(line(1)).await, Err(CastError::Full { .. })));

    sys::resume(&test.local).await.unwrap();
    assert_eq!(test.local.lines().await.unwrap().len(), 5);
    sys::suspend(&test.local).await.unwrap();
    blocked_sender(test.remote.clone()).await.abort();
}

#[tokio::test(start_paused = true)]
async fn k5_only_the_first_send_to_an_unbounded_mailbox_takes_a_round_trip() {
    let mut cluster = SimulatedCluster::new();
    let (a, b) = (cluster.start("a").await, cluster.start("b").await);
    let log = a.cluster().remote("b", LOG);
    let refused = log.send(line(0)).await.unwrap_err().to_string();
    assert!(refused.contains("does not serve log"), "{refused}");

    b.cluster().serve(LOG);
    b.start(Log::child(()).name(LOG)).await.unwrap();
    let began = Instant::now();
    for number in 0..100 {
        log.send(line(number)).await.unwrap();
    }
    assert_eq!(began.elapsed(), Duration::from_millis(2));
    assert_eq!(log.lines().await.unwrap().len(), 100);
}
