//! Compatibility between releases: the bytes of version 1, and the owners of keys.

use throng_cluster::__private::{Lane, Port, PortError};

use super::{journal::Step::*, *};

pub(super) const ANNOUNCE: &[u8] =
    b"\x01\x81\xa8Announce\x89\xabincarnation\x07\xa8sequence\x01\xa6weight\x01\xa7version\x01\
    \xa9is_moving\xc2\xa5store\xc0\xa6outage\xc0\xa5links\x90\xa5clock\x00";
const RELEASE: &[u8] = b"\x01\x81\xa7Release\x81\xa3key\xa3\"x\"";

/// The call `run` with one step, to the key `x`.
fn attempt(number: u8, step: &[u8]) -> Vec<u8> {
    let parts: [&[u8]; 7] = [
        b"\x01\x81\xa7Attempt\x88\xa3key\xa3\"x\"\xa4name\xabjournal.run\xa4body\xc4",
        &[8 + step.len() as u8],
        b"\x81\xa5steps\x91",
        step,
        b"\xa6caller\x07\xa5round\x01\xabversion_min\x00\xa9is_forced\xc2\xa4call\x88\xa6number",
        &[number],
        b"\xa7attempt\x01\xa6lowest\x01\xa9confirmed\x90\xa8is_retry\xc2\xb0remaining_micros\xce\x00\x4c\x4b\x40\
          \xa8deadline\xc0\xabidempotency\xc0",
    ];
    parts.concat()
}

/// A host, and a port of its name on another node.
async fn start() -> (JournalCluster, Port) {
    let mut fixture = JournalCluster::empty(Setup::default());
    fixture.start_node("a").await;
    let port = Port::new(fixture.cluster.start("other").await.cluster(), "durable journals");
    fixture.wait_for_same_owners().await;
    (fixture, port)
}

async fn ask(port: &Port, message: &[u8]) -> Result<String, PortError> {
    port.request("a", Lane::Stream(0), message).await.map(|answer| text(&answer))
}

fn text(bytes: &[u8]) -> String {
    bytes.escape_ascii().to_string()
}

#[tokio::test(start_paused = true)]
async fn u19_the_format_of_version_1_is_stable() {
    let (fixture, port) = start().await;
    for _ in 0..2 {
        assert_eq!(
            ask(&port, &attempt(1, b"\x81\xa3Add\x09")).await,
            Ok(text(b"\x01\x81\xa4Done\xc4\x01\x01"))
        );
    }
    let failed = b"\x01\x81\xa6Failed\x92\xabjournals[x]\x81\xa6Exited\x81\xa7Durable\x81\xa8TooLarge\x83\
        \xa4what\xd9\x25the length of a timer's name in bytes\xa4size\xcc\xc8\xa5limit\xcc\x80";
    assert_eq!(ask(&port, &attempt(2, b"\xb0TooLongTimerName")).await, Ok(text(failed)));
    assert_eq!(ask(&port, RELEASE).await, Ok(text(b"\x01\x81\xa4Done\xc4\x00")));
    assert_eq!(fixture.entries("a", "x").await, [9]);

    let announced = ask(&port, ANNOUNCE).await.unwrap();
    assert!(announced.starts_with(&text(b"\x01\x81\xa9Announced\x8c\xabincarnation")), "{announced}");
    assert!(keys(20).any(|key| fixture.hosts["a"].journals.node_of(&key).unwrap() == "other"));
}

#[tokio::test(start_paused = true)]
async fn u19_a_message_of_a_later_version_or_a_damaged_one_is_dropped() {
    let (fixture, port) = start().await;
    for message in [&b""[..], &[&[2], &RELEASE[1..]].concat(), &RELEASE[..9]] {
        assert_eq!(ask(&port, message).await, Err(PortError::Lost));
    }
    assert_eq!(fixture.via("a", "x").run(vec![Add(1)]).await.unwrap(), 1);
}

#[tokio::test(start_paused = true)]
async fn u19_the_owners_of_keys_are_stable() {
    let fixture = JournalCluster::start().await;
    let owners = String::from_iter(keys(16).map(|key| fixture.hosts["a"].journals.node_of(&key).unwrap()));
    assert_eq!(owners, "bcaacbbababcacac");
}

#[tokio::test(start_paused = true)]
async fn z4_a_rebalance_is_refused_while_a_host_of_a_release_without_shards_runs() {
    let (fixture, port) = start().await;
    let Host { node, store, .. } = &fixture.hosts["a"];
    let shard = Store::new(node, MemoryBackend::new());
    let store = Store::sharded(store.clone()).shard("two", shard).open().await.unwrap();
    let announce = async {
        loop {
            ask(&port, ANNOUNCE).await.unwrap();
        }
    };
    let sharding = store.sharding().unwrap();
    let is_refused = async || {
        let error = sharding.start(&Default::default()).await.unwrap_err();
        error.to_string().contains("knows no shards: other; finish the deploy")
    };
    tokio::select! {
        () = announce => {}
        () = throng_test_support::until("the refusal names the node", is_refused) => {}
    }
}
