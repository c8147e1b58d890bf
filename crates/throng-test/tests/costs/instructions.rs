//! Counts the instructions of calls, requests and saved messages under callgrind, in the unoptimised build of
//! the tests.
//!
//! One thread and a paused clock make the counts independent of the machine's load. They show added work, and
//! are no measure of speed: `cargo xtask soak --only instructions` counts an optimised build.
#![cfg(target_os = "linux")]

use std::{fs, hint::black_box, path::Path, process::Command};

use throng::{
    Defaults,
    durable::Store,
    prelude::*,
    store::replicated,
    web::axum::{body::Body, http::Request},
};
use throng_test::{SimulatedCluster, TestSocket, json};
use throng_test_support::rerun;
use tower::ServiceExt;

use crate::{
    chat,
    counter::{Counter, DurableCounterClient},
};

/// The instructions of each kind of call, for Rust 1.95 on x86-64. Replace them after an intended change.
const RECORDED: [(&str, u64); 5] = [
    ("a call", 18_475),
    ("a durable call in memory", 212_787),
    ("a durable call on one voter", 962_812),
    ("a request", 85_620),
    ("a saved message", 1_567_513),
];
const WARM_UP_CALLS: u64 = 20;
const CALLS: u64 = 200;

struct Parrot;

impl GenServer for Parrot {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Parrot)
    }
}

#[server]
impl Parrot {
    #[call]
    fn echo(&self, number: u64) -> u64 {
        number
    }
}

#[test]
#[ignore = "needs Valgrind"]
fn no_kind_of_call_takes_a_tenth_more_instructions_than_recorded() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("instructions-{}", std::process::id()));
    fs::create_dir_all(&folder).unwrap();
    let child = rerun("instructions::run_as_child");
    let mut valgrind = Command::new("valgrind");
    valgrind.args(["--quiet", "--tool=callgrind", "--callgrind-out-file=profile"]).current_dir(&folder);
    valgrind.arg("--dump-before=*end_period*").arg(child.get_program()).args(child.get_args());
    let output = valgrind.output().unwrap();
    assert!(output.status.success(), "{output:?}");

    let mut grown = Vec::new();
    for (index, (name, recorded)) in RECORDED.into_iter().enumerate() {
        // Each kind has a period that prepares it, and then one with its calls.
        let profile = fs::read_to_string(folder.join(format!("profile.{}", 2 * index + 2))).unwrap();
        let total: u64 =
            profile.lines().find_map(|line| line.strip_prefix("totals: ")?.parse().ok()).unwrap();
        let count = total / CALLS;
        println!("{name}: {count} instructions, {recorded} recorded");
        if count > recorded + recorded / 10 {
            grown.push(name);
        }
        assert!(count > recorded / 2, "{name} has not been counted, or its recorded count is far too high");
    }
    fs::remove_dir_all(folder).unwrap();
    // Other processors have other instructions.
    assert!(grown.is_empty() || !cfg!(target_arch = "x86_64"), "the instructions have grown for {grown:?}");
}

#[tokio::test(start_paused = true)]
#[ignore = "needs another test that starts it as a program"]
async fn run_as_child() {
    let node = Node::new("plain");
    let parrot = node.start(Parrot::child(())).await.unwrap();
    count(async || assert_eq!(parrot.echo(7).await.unwrap(), 7)).await;
    count_durable_calls(&Store::in_memory(&node)).await;

    let mut cluster = SimulatedCluster::new();
    let node = cluster.start("a").await;
    let voter = replicated::open(node.cluster(), "/data", ["a"]).await.unwrap();
    let store = Store::sharded(voter).open().await.unwrap();
    count_durable_calls(&store).await;

    drop(store.node().clone().with_defaults(Defaults::V0_1_5));
    let endpoint = chat::start(&store).await;
    count_requests(&endpoint).await;
    count_saved_messages(&endpoint).await;
}

async fn count_requests(endpoint: &Endpoint) {
    let request = || Request::get("/").body(Body::empty()).unwrap();
    count(async || assert_eq!(endpoint.router().oneshot(request()).await.unwrap().status(), 200)).await;
}

/// It includes the work of both clients.
async fn count_saved_messages(endpoint: &Endpoint) {
    let connect = async || TestSocket::connect(endpoint, "/socket", json!({})).await.unwrap();
    let sockets = [connect().await, connect().await];
    let mut writer = sockets[0].join("room:lobby", json!({})).await.unwrap();
    let mut reader = sockets[1].join("room:lobby", json!({})).await.unwrap();
    let mut id = 0;
    count(async || {
        id += 1;
        let reply = writer.push("say", json!({ "id": id, "text": "Tea at five?" })).await;
        reply.assert_ok(json!({ "number": id }));
        reader.expect_broadcast("said", json!({ "number": id, "text": "Tea at five?" })).await;
    })
    .await;
}

async fn count_durable_calls(store: &Store) {
    let counters = Durable::<Counter>::new("counters", store);
    store.node().start(Supervisor::rest_for_one("counting").child(store).child(&counters)).await.unwrap();
    store.wait_until_available().await;
    count(async || counters.via(0).add().await.unwrap()).await;
}

async fn count(mut call: impl AsyncFnMut()) {
    for calls in [WARM_UP_CALLS, CALLS] {
        for _ in 0..calls {
            call().await;
        }
        end_period();
    }
}

/// Before this function, callgrind writes its counts to the next file, and resets them.
#[inline(never)]
fn end_period() {
    black_box(());
}
