//! Restarts all nodes in turn, under durable calls on a Raft store, routed broadcasts and presence.
//!
//! `THRONG_NODES` is the number of nodes.

use std::{cell::Cell, collections::BTreeMap, sync::Arc, time::Duration};

use futures_util::future::join_all;
use parking_lot::Mutex;
use serde_json::{Value, json};
use throng_scale::{Deployment, Host, PRESENCE_TOPIC, Part, node_name, wait_until};
use tokio::time::sleep;

const PARTS: &[Part] = &[Part::Topics, Part::Presence, Part::Raft, Part::Durables(1)];
/// Enough durable keys that nearly every node owns a key when it stops.
const KEYS_PER_NODE: usize = 3;
const REQUEST_INTERVAL: Duration = Duration::from_millis(100);

#[tokio::test(start_paused = true)]
async fn k33_no_call_fails_in_a_rolling_restart_and_the_presences_agree_afterwards() {
    let nodes = std::env::var("THRONG_NODES").map_or(8, |nodes| nodes.parse().unwrap());
    let mut deployment = Deployment::start(nodes, PARTS).await;
    let mut counts = vec![0; KEYS_PER_NODE * nodes];
    let mut broadcasts = 0;
    for number in 0..nodes {
        // A load balancer sends nothing to the node that stops. The last of these has just been restarted.
        let others =
            Vec::from_iter((1..nodes).map(|step| deployment.hosts[&((number + step) % nodes)].clone()));
        let is_over = Cell::new(false);
        let restart = async {
            sleep(REQUEST_INTERVAL).await;
            deployment.stop(number).await;
            deployment.join(number, 3).await;
            is_over.set(true);
        };
        let callers = counts.iter_mut().enumerate().zip(others.iter().cycle());
        let calls = join_all(callers.map(|((key, count), host)| call(host, key, count, &is_over)));
        let (first, last) = (&others[0], &others[nodes - 2]);
        let there = broadcast(first, last, &is_over);
        let back = broadcast(last, first, &is_over);
        let ((), _, there, back) = tokio::join!(restart, calls, there, back);
        broadcasts += there + back;
    }

    for (key, count) in counts.iter().enumerate() {
        assert_eq!(deployment.hosts[&(nodes - 1)].add(key, 0).await.unwrap(), *count);
    }
    // Each node has the entry of its second start, and no entry of its first.
    let own_entry =
        |(number, host): (&usize, &Host)| entries(host).remove_entry(&node_name(*number)).unwrap();
    wait_until("the presences agree", || {
        let expected = BTreeMap::from_iter(deployment.hosts.iter().map(own_entry));
        expected.values().all(|references| references.len() == 1)
            && deployment.hosts.values().all(|host| entries(host) == expected)
    })
    .await;
    println!("{nodes} restarts under {} calls and {broadcasts} broadcasts", counts.iter().sum::<u64>());
}

/// Increments a counter until the restart is over. Each call takes effect once.
async fn call(host: &Host, key: usize, count: &mut u64, is_over: &Cell<bool>) {
    // The calls of the keys are spread over the interval.
    sleep(REQUEST_INTERVAL * (key % 20) as u32 / 20).await;
    while !is_over.get() {
        *count += 1;
        let reply = host.add(key, 1).await.map_err(|error| error.to_string());
        assert_eq!(reply, Ok(*count), "the call of key {key} from {}", host.node.name());
        sleep(REQUEST_INTERVAL).await;
    }
}

/// Broadcasts on a new topic until the restart is over. Returns the number of broadcasts, which all arrive.
async fn broadcast(from: &Host, to: &Host, is_over: &Cell<bool>) -> usize {
    let topic = format!("{}:{}", from.node.name(), to.node.name());
    let received = Arc::new(Mutex::new(Vec::new()));
    let _subscription = to.pubsub().subscribe_with(&to.owner, &*topic, {
        let received = received.clone();
        move |broadcast| received.lock().push(broadcast.parse::<Value>().unwrap()["number"].take())
    });
    to.pubsub().confirm_subscriptions(&topic).await.unwrap();
    let mut sent = 0;
    while !is_over.get() {
        from.pubsub().broadcast(&*topic, "said", json!({ "number": sent })).unwrap();
        sent += 1;
        sleep(REQUEST_INTERVAL / 10).await;
    }
    wait_until("all broadcasts have arrived", || received.lock().len() >= sent).await;
    assert_eq!(*received.lock(), Vec::from_iter(0..sent));
    sent
}

/// The references of the entries of each presence key.
fn entries(host: &Host) -> BTreeMap<String, Vec<String>> {
    let mut entries = BTreeMap::new();
    for (key, metas) in host.presence().list(PRESENCE_TOPIC).iter() {
        entries.insert(key.to_owned(), metas.iter().map(|meta| meta.phx_ref()).collect());
    }
    entries
}
