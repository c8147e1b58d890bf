//! §18.6: no message is lost or duplicated while clients reconnect and rejoin.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU64, Ordering},
};

use serde_json::{Value, json};

use throng_pubsub::HistoryOptions;
use throng_test_support::Rng;

use crate::sockets::support::{Client, RecoveryServer, history_builder, history_of, rounds};

/// The number of concurrent clients.
const CLIENTS: u64 = 6;
/// The number of joins per client.
fn joins() -> usize {
    rounds(200)
}

/// The number of concurrent broadcasters.
const SPEAKERS: u64 = 3;

/// One client's progress through the broadcasts, across all its joins.
#[derive(Default)]
struct Progress {
    since: Option<String>,
    offset: u64,
    /// The last number of each speaker.
    last: [u64; SPEAKERS as usize],
    count: u64,
}

impl Progress {
    /// Records a live or replayed message, and asserts that it is its sender's next.
    fn take(&mut self, offset: u64, payload: &Value, shown: impl Fn(u64) -> bool) {
        let (by, n) = (payload["by"].as_u64().unwrap(), payload["n"].as_u64().unwrap());
        assert!(offset > self.offset, "{offset} after {}: it came twice, or out of its order", self.offset);
        let last = &mut self.last[by as usize];
        let expected = (*last + 1..).find(|n| shown(*n)).unwrap();
        assert_eq!(n, expected, "of speaker {by}, after {last}");
        *last = n;
        self.offset = offset;
        self.since = Some(payload["_since"].as_str().unwrap().to_owned());
        self.count += 1;
    }

    fn take_page(&mut self, page: &Value, shown: impl Fn(u64) -> bool + Copy) {
        assert_eq!(page["gap"], false, "{}", page["epoch"]);
        for message in page["messages"].as_array().unwrap() {
            self.take(message["offset"].as_u64().unwrap(), &message["payload"], shown);
        }
        self.offset = page["offset"].as_u64().unwrap();
        self.since = Some(page["since"].as_str().unwrap().to_owned());
    }
}

async fn rejoin_repeatedly(
    fixture: Arc<RecoveryServer>,
    topic: &'static str,
    mut rng: Rng,
    shown: fn(u64) -> bool,
) -> Progress {
    let mut progress = Progress::default();
    let mut joined = 0;
    while joined <= joins() {
        let mut client = fixture.client("ada").await;
        // Some join again on the same connection, others lose it, and what was on its way with it; one that
        // does not read fast enough is sent away.
        while joined <= joins()
            && join_and_receive(&mut client, topic, &mut progress, rng.below(12), shown).await.is_some()
        {
            joined += 1;
            if rng.below(3) > 0 {
                break;
            }
        }
    }
    progress
}

/// Joins and receives some messages; `None` if the server closed the connection.
async fn join_and_receive(
    client: &mut Client,
    topic: &str,
    progress: &mut Progress,
    messages: u64,
    shown: fn(u64) -> bool,
) -> Option<()> {
    let since = progress.since.clone().map_or(json!(0), Value::from);
    let join_ref: Value =
        client.push("join".into(), topic, "phx_join", json!({ "since": since })).await.into();
    // What the join before is still sent counts not as heard, as in the clients: it is in the reply.
    let reply = loop {
        let message = receive(client).await?;
        if message[1] == join_ref && message[3] == "phx_reply" {
            break message;
        }
    };
    progress.take_page(history_of(&reply[4]), shown);
    for _ in 0..messages {
        let message = receive(client).await?;
        match message[3].as_str().unwrap() {
            "said" | "whispered" => {
                let since = message[4]["_since"].as_str().unwrap();
                progress.take(since.split_once(':').unwrap().1.parse().unwrap(), &message[4], shown);
            }
            "history" => progress.take_page(&message[4], shown),
            "phx_close" => {}
            other => panic!("{other}"),
        }
    }
    Some(())
}

async fn receive(client: &mut Client) -> Option<Value> {
    Some(serde_json::from_str(&client.next().await.ok()?).unwrap())
}

async fn race(topic: &'static str, shown: fn(u64) -> bool) {
    let mut rng = Rng::new("recovery races");
    let options = HistoryOptions::default().with(|options| {
        options.messages_max = usize::MAX;
        options.bytes_max = usize::MAX;
    });
    let fixture = Arc::new(
        RecoveryServer::with_history(history_builder(options).bytes_max(usize::MAX), |builder| builder).await,
    );
    let (over, said) =
        (Arc::new(AtomicBool::new(false)), Arc::new([const { AtomicU64::new(0) }; SPEAKERS as usize]));
    let speakers: Vec<_> = (0..SPEAKERS)
        .map(|by| {
            let (pubsub, over, said) = (fixture.pubsub.clone(), over.clone(), said.clone());
            std::thread::spawn(move || {
                while !over.load(Ordering::Relaxed) {
                    let n = said[by as usize].fetch_add(1, Ordering::Relaxed) + 1;
                    let event = if n % 2 == 0 { "whispered" } else { "said" };
                    pubsub.broadcast(topic, event, json!({ "n": n, "by": by })).unwrap();
                    std::thread::sleep(std::time::Duration::from_millis(2));
                }
            })
        })
        .collect();
    let clients: Vec<_> = (0..CLIENTS)
        .map(|_| {
            tokio::spawn(rejoin_repeatedly(fixture.clone(), topic, Rng::from(rng.below(u64::MAX)), shown))
        })
        .collect();
    let mut all = Vec::new();
    for client in clients {
        all.push(client.await);
    }
    over.store(true, Ordering::Relaxed);
    for speaker in speakers {
        speaker.join().unwrap();
    }
    for progress in all {
        assert!(progress.unwrap().count > joins() as u64);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn c18_6_broadcasts_arrive_once_and_in_order_across_rejoins() {
    race("hall:1", |_| true).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn c18_6_intercepted_broadcasts_arrive_once_and_in_order_across_rejoins() {
    race("gallery:1", |n| n % 4 != 0).await;
}
