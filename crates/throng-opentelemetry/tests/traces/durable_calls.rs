//! The spans and the log of durable calls, on three simulated voters (U64).

use std::time::Duration;

use opentelemetry::trace::Status;
use opentelemetry_sdk::trace::SpanData;
use throng::{
    durable::{DurableOptions, spans},
    prelude::*,
    store::{Store, replicated},
    telemetry::{self, Span},
};
use throng_test::SimulatedCluster;
use throng_test_support::Log;
use tokio::{
    sync::{Mutex, MutexGuard},
    time::sleep,
};

use crate::{Traces, attribute};

const VOTERS: [&str; 3] = ["a", "b", "c"];
const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3_600);

static WORK: Span<0, 0> = Span::new("test.work", &[], &[]);
/// Telemetry handlers belong to the whole program.
static ONE_AT_A_TIME: Mutex<()> = Mutex::const_new(());

struct Worker(u32);

impl GenServer for Worker {
    type Args = u32;

    async fn init(_: u32, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Worker(ctx.load().await?))
    }
}

impl Persist for Worker {
    type State = u32;

    fn state(&self) -> &u32 {
        &self.0
    }
}

#[server(durable = "test.worker")]
impl Worker {
    #[call]
    async fn work(&mut self, time: Duration) {
        let span = WORK.start([]);
        sleep(time).await;
        self.0 += 1;
        span.stop([]);
    }
}

/// A follower hosts all keys, and another calls them.
struct Site {
    cluster: SimulatedCluster,
    leader: String,
    host_name: &'static str,
    host: Durable<Worker>,
    caller: Durable<Worker>,
    traces: Traces,
    _turn: MutexGuard<'static, ()>,
}

impl Site {
    async fn start(name: &str) -> Site {
        let turn = ONE_AT_A_TIME.lock().await;
        let mut cluster = SimulatedCluster::with_seed(1);
        let mut voters = Vec::new();
        for voter in VOTERS {
            let node = cluster.start(voter).await;
            let store = replicated::open(node.cluster(), "/data", VOTERS).await.unwrap();
            node.start(&store).await.unwrap();
            voters.push((voter, node, store));
        }
        voters[0].2.wait_until_available().await;
        let leader = voters[0].2.replication().unwrap().leader.unwrap();
        voters.retain(|(voter, ..)| *voter != leader);
        let mut workers = Vec::new();
        for (weight, (_, node, store)) in (0..).zip(&voters) {
            let options = DurableOptions::default().with(|options| options.weight = weight);
            workers.push(Durable::new(name, store).options(options).distributed(node.cluster()));
            node.start(workers.last().unwrap()).await.unwrap();
        }
        let [caller, host] = <[Durable<Worker>; 2]>::try_from(workers).unwrap();
        caller.via(0).work(Duration::ZERO).timeout(HOUR).await.unwrap();
        let traces = Traces::of("durable", &[&spans::events()[..], &WORK.events()].concat());
        Site { cluster, leader, host_name: voters[1].0, host, caller, traces, _turn: turn }
    }

    /// The names of a span's children, in the order of their export.
    fn children(&self, parent: &str) -> Vec<String> {
        let id = self.traces.id(&format!("throng.durable.{parent}"));
        let children = self.traces.spans().into_iter().filter(|span| span.parent_span_id == id);
        children.map(|span| span.name.trim_start_matches("throng.durable.").to_owned()).collect()
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        telemetry::detach("durable");
    }
}

fn result_and_step(span: &SpanData) -> [String; 2] {
    ["result", "step"].map(|name| attribute(span, name).unwrap().to_string())
}

#[tokio::test(start_paused = true)]
async fn u64_a_call_to_another_node_is_one_trace_with_a_span_and_a_logged_time_for_each_step() {
    let site = Site::start("steps").await;
    let (log, _guard) = Log::capture_of("throng_durable=debug,throng_raft=debug");
    site.caller.via(1).work(SECOND).await.unwrap();

    assert_eq!(site.children("call"), ["attempt", "route", "remote"]);
    assert_eq!(site.children("attempt"), ["handler", "queue", "handover", "load", "queue", "commit"]);
    assert_eq!(site.children("handler"), ["test.work"]);
    let call = site.traces.named("throng.durable.call");
    let trace_id = call.span_context.trace_id();
    assert!(site.traces.spans().iter().all(|span| span.span_context.trace_id() == trace_id));
    assert_eq!(attribute(&site.traces.named("throng.durable.attempt"), "node"), Some(site.host_name.into()));
    let remote = site.traces.named("throng.durable.remote");
    assert!(remote.end_time.duration_since(remote.start_time).unwrap() >= SECOND);
    for part in ["handler 1.0s, commit", "remote 1.0s", "a batch is committed", "the leader has answered"] {
        assert!(log.text().contains(part), "{part}: {}", log.text());
    }
}

#[tokio::test(start_paused = true)]
async fn u64_both_nodes_say_where_a_call_was_waiting_when_it_timed_out() {
    let site = Site::start("timeouts").await;
    let (log, _guard) = Log::capture_of("warn");
    site.caller.via(1).work(HOUR).await.unwrap_err();
    sleep(SECOND).await;

    assert_eq!(result_and_step(&site.traces.named("throng.durable.call")), ["timeout", "remote"]);
    let attempt = site.traces.named("throng.durable.attempt");
    assert_eq!(result_and_step(&attempt), ["timeout", "handler"]);
    assert_eq!(attempt.status, Status::error("timeout while waiting for its handler"));
    for part in [&format!("see the log of node {}", site.host_name), "while waiting for its handler"] {
        assert_eq!(log.lines_with(part).len(), 1, "{part}: {}", log.text());
    }
}

#[tokio::test(start_paused = true)]
async fn u64_an_election_is_a_step_of_its_own() {
    let mut site = Site::start("elections").await;
    site.cluster.crash(&site.leader).await;
    site.host.via(0).work(Duration::ZERO).timeout(HOUR).await.unwrap();
    assert!(site.children("call").contains(&"leader".to_owned()), "{:?}", site.children("call"));
    assert_eq!(result_and_step(&site.traces.named("throng.durable.call")), ["ok", "commit"]);
}

#[tokio::test(start_paused = true)]
async fn u64_a_timeout_is_logged_without_a_telemetry_handler_and_without_a_cluster() {
    let _turn = ONE_AT_A_TIME.lock().await;
    let (log, _guard) = Log::capture_of("warn");
    let node = Node::new("alone");
    let workers = Durable::<Worker>::new("alone", &Store::in_memory(&node));
    node.start(&workers).await.unwrap();
    workers.via(1).work(SECOND).timeout(HOUR).await.unwrap();
    let calls = tokio::join!(workers.via(1).work(HOUR), workers.via(1).work(SECOND).timeout(SECOND));
    assert!(calls.0.is_err() && calls.1.is_err());
    sleep(2 * HOUR).await;

    let [queued, handled] = &log.lines_with("alone[1]")[..] else { panic!("{}", log.text()) };
    assert!(queued.contains("earlier messages in the key's queue"), "{queued}");
    assert!(handled.contains("its handler"), "{handled}");
}
