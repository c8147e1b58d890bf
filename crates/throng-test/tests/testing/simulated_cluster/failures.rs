//! Nodes and the processes of a cluster that stop, pause or crash: what calls, monitors and senders see.

use std::time::Duration;

use throng::prelude::*;
use throng_cluster::{ClusterProcess, RemoteAddress, RemotePid};
use throng_runtime::{CastError, Down, sys};
use throng_test::{SimulatedCluster, SimulatedNode};
use tokio::{
    sync::mpsc,
    time::{sleep, timeout},
};

/// Waits before it replies, and remembers what it was told.
struct Recorder(Vec<u64>);

const RECORDER: Name<Recorder> = Name::new("recorder");

impl GenServer for Recorder {
    type Args = u64;

    async fn init(_: u64, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Recorder(Vec::new()))
    }
}

#[server(remote = "recorder")]
impl Recorder {
    #[call]
    async fn reply_after(&mut self, seconds: u64, reply: u64) -> u64 {
        sleep(Duration::from_secs(seconds)).await;
        reply
    }

    #[call]
    fn add(&mut self, number: u64) {
        self.0.push(number);
    }

    #[cast]
    fn note(&mut self, number: u64) {
        self.0.push(number);
    }

    #[cast]
    fn read(&mut self, text: String) {
        self.0.push(text.len() as u64);
    }

    #[call]
    fn all(&self) -> Vec<u64> {
        self.0.clone()
    }

    /// Sends a large message and many small ones, and ends.
    #[cast]
    fn report(&mut self, to: RemotePid<Monitor>) -> Result<(), Halt> {
        to.tell("a".repeat(100_000)).map_err(|error| Exit::other(error.to_string()))?;
        for _ in 0..1_000 {
            to.tell(String::new()).map_err(|error| Exit::other(error.to_string()))?;
        }
        Err(Exit::other("done").into())
    }
}

/// Reports messages and ends of processes to the test.
struct Monitor(mpsc::UnboundedSender<String>);

impl GenServer for Monitor {
    type Args = mpsc::UnboundedSender<String>;

    async fn init(heard: Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Monitor(heard))
    }
}

#[server(remote = "monitor")]
impl Monitor {
    #[call]
    fn start(&mut self, process: RemotePid<Recorder>, ctx: &mut Ctx<Self>) {
        process.monitor(ctx);
    }

    #[cast]
    fn tell(&mut self, text: String) {
        let _ = self.0.send(text);
    }
}

impl Handler<Down> for Monitor {
    async fn handle(&mut self, down: Down, _: &mut Ctx<Self>) -> Handled<Down> {
        let _ = self.0.send(down.reason.to_string());
        Ok(())
    }
}

async fn start_recorder(node: &SimulatedNode) -> Pid<Recorder> {
    node.cluster().serve(RECORDER);
    node.start(Recorder::child(0).name(RECORDER)).await.unwrap()
}

/// Two nodes, and a recorder on `b`.
async fn start() -> (SimulatedCluster, SimulatedNode, SimulatedNode, Pid<Recorder>) {
    let mut cluster = SimulatedCluster::new();
    let (a, b) = (cluster.start("a").await, cluster.start("b").await);
    let recorder = start_recorder(&b).await;
    (cluster, a, b, recorder)
}

type Reports = mpsc::UnboundedReceiver<String>;

async fn start_monitor(node: &SimulatedNode) -> (Pid<Monitor>, Reports) {
    let (sender, heard) = mpsc::unbounded_channel();
    (node.start(Monitor::child(sender)).await.unwrap(), heard)
}

async fn next(heard: &mut Reports) -> String {
    timeout(Duration::from_secs(60), heard.recv()).await.expect("nothing was reported").unwrap()
}

fn cluster_process(node: &SimulatedNode) -> Pid<ClusterProcess> {
    node.processes().find_map(|process| node.pid_of(process)).unwrap()
}

#[tokio::test(start_paused = true)]
async fn k1_a_restarted_node_gets_no_reply_to_an_earlier_call() {
    let (mut cluster, a, ..) = start().await;
    let recorder = a.cluster().remote("b", RECORDER);
    a.spawn(async move |_| drop(recorder.reply_after(3, 1).await));
    sleep(Duration::from_millis(100)).await;
    cluster.crash("a").await;
    let a = cluster.start("a").await;
    assert_eq!(a.cluster().remote("b", RECORDER).reply_after(1, 2).await.unwrap(), 2);
}

#[tokio::test(start_paused = true)]
async fn k9_monitors_are_told_when_either_node_leaves_and_work_after_it_is_back() {
    for leaving in ["a", "b"] {
        let (_cluster, a, b, recorder) = start().await;
        let (monitor, mut heard) = start_monitor(&a).await;
        let remote = a.cluster().remote("b", RECORDER).resolve().await.unwrap();
        monitor.start(remote.clone()).await.unwrap();
        let node = if leaving == "a" { &a } else { &b };
        node.stop(cluster_process(node), Exit::Shutdown, None).await.unwrap();
        assert_eq!(next(&mut heard).await, "no connection to its node");
        node.start(node.cluster()).await.unwrap();
        sleep(Duration::from_secs(10)).await;
        monitor.start(remote).await.unwrap();
        sleep(Duration::from_secs(1)).await;
        b.exit(recorder, Exit::other("told to"));
        assert_eq!(next(&mut heard).await, "told to", "after {leaving} had left");
    }
}

#[tokio::test(start_paused = true)]
async fn k9_a_node_that_was_declared_down_by_mistake_tells_its_monitors() {
    for pause in [2_100, 3_000, 6_000] {
        let (_cluster, a, ..) = start().await;
        let (monitor, mut heard) = start_monitor(&a).await;
        monitor.start(a.cluster().remote("b", RECORDER).resolve().await.unwrap()).await.unwrap();
        let process = cluster_process(&a);
        sys::suspend(&process).await.unwrap();
        sleep(Duration::from_millis(pause)).await;
        sys::resume(&process).await.unwrap();
        assert_eq!(next(&mut heard).await, "no connection to its node", "after {pause} ms");
    }
}

/// The node that was cut off told the others which nodes it had taken for failed, and each of them joined
/// again.
#[tokio::test(start_paused = true)]
async fn k10_when_a_node_returns_the_others_have_kept_their_monitors_and_calls_work() {
    for seconds in [2, 3, 4, 6, 30] {
        let (mut cluster, a, b, recorder) = start().await;
        cluster.start("c").await;
        let d = cluster.start("d").await;
        let (monitor, mut heard) = start_monitor(&a).await;
        monitor.start(a.cluster().remote("b", RECORDER).resolve().await.unwrap()).await.unwrap();
        cluster.partition(&["d"]);
        sleep(Duration::from_secs(seconds)).await;
        cluster.repair().await;
        d.cluster().remote("b", RECORDER).add(1).await.unwrap();
        sleep(Duration::from_secs(10)).await;
        b.exit(recorder, Exit::other("told to"));
        assert_eq!(next(&mut heard).await, "told to", "after {seconds} s");
    }
}

#[tokio::test(start_paused = true)]
async fn k8_a_node_that_leaves_delivers_the_last_messages_of_its_processes_first() {
    let (_cluster, a, b, recorder) = start().await;
    let (monitor, mut heard) = start_monitor(&a).await;
    let remote = a.cluster().remote("b", RECORDER).resolve().await.unwrap();
    monitor.start(remote.clone()).await.unwrap();
    let ended = b.wait(recorder);
    remote.report(a.cluster().remote_pid(monitor)).unwrap();
    ended.await;
    b.stop(cluster_process(&b), Exit::Shutdown, None).await.unwrap();
    for _ in 0..1_001 {
        assert_ne!(next(&mut heard).await, "done");
    }
    assert_eq!(next(&mut heard).await, "done");
}

#[tokio::test(start_paused = true)]
async fn k5_a_send_that_waits_for_room_ends_when_the_node_leaves() {
    let (cluster, a, b, _) = start().await;
    let recorder = a.cluster().remote("b", RECORDER);
    cluster.cut_one_way("a", "b");
    let text = "a".repeat(1 << 20);
    while recorder.read(text.clone()).is_ok() {}
    let waiting = tokio::spawn(async move { recorder.send(Read { text }).await });
    sleep(Duration::from_millis(10)).await;
    let process = cluster_process(&b);
    tokio::spawn(async move { b.stop(process, Exit::Shutdown, None).await });
    let sent = timeout(Duration::from_secs(60), waiting).await.expect("it still waits").unwrap();
    assert!(matches!(sent, Err(CastError::NoConnection { .. })));
}

#[tokio::test(start_paused = true)]
async fn a_panic_in_a_child_specification_is_an_error_of_the_start_alone() {
    let (_cluster, a, b, _) = start().await;
    let supervisor = b.start(DynamicSupervisor::new("recorders")).await.unwrap();
    b.cluster().allow_start(supervisor, |number: u64| {
        assert!(number < 5, "too large");
        Recorder::child(number)
    });
    let recorder = a.cluster().remote("b", RECORDER);
    let other = tokio::spawn(recorder.reply_after(2, 1).into_future());
    let refused = a.cluster().start::<Recorder>("b", 7).await.unwrap_err();
    assert!(refused.to_string().contains("panicked"), "{refused}");
    assert_eq!(other.await.unwrap().unwrap(), 1);
}

#[tokio::test(start_paused = true)]
async fn k3_a_recipient_sends_calls_and_casts_in_order_and_applies_the_timeout() {
    let (_cluster, a, ..) = start().await;
    let recorder = a.cluster().remote("b", RECORDER);
    let (calls, casts) =
        (Recipient::<Add>::from(recorder.clone()), Recipient::<Note>::from(recorder.clone()));
    let first = calls.call(Add { number: 1 });
    casts.cast(Note { number: 2 }).unwrap();
    first.await.unwrap();
    assert_eq!(recorder.all().await.unwrap(), [1, 2]);
    let late = Recipient::<ReplyAfter>::from(recorder).call(ReplyAfter { seconds: 8, reply: 3 });
    assert_eq!(late.timeout(Duration::from_secs(30)).await.unwrap(), 3);
}

/// A node that was back after more than a second was reported as up while it still counted as unreachable.
#[tokio::test(start_paused = true)]
async fn k10_a_node_can_be_called_as_soon_as_it_is_up_again() {
    let (mut cluster, a, ..) = start().await;
    cluster.crash("b").await;
    sleep(Duration::from_secs(3)).await;
    let sent = tokio::spawn(async move {
        a.cluster().wait_for("b").await;
        a.cluster().remote("b", RECORDER).note(1)
    });
    cluster.start("b").await;
    sent.await.unwrap().unwrap();
}
