//! Leak tests: finished calls and monitors leave no entries.

#[cfg(feature = "simulation")]
pub(crate) mod large_messages;
#[cfg(feature = "simulation")]
pub(crate) mod restart;

use std::{env, time::Duration};

use rand::{RngExt, SeedableRng, rngs::SmallRng};
use throng::prelude::*;
use throng_runtime::Down;
use tokio::{sync::mpsc, time::timeout};

use crate::{Authority, Cluster, ClusterOptions, Identity, RemotePid};

const DAY: Duration = Duration::from_secs(24 * 3_600);

/// Doubles numbers, some of them late.
struct Doubler;

const DOUBLER: Name<Doubler> = Name::new("doubler");

impl GenServer for Doubler {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Doubler)
    }
}

#[server(remote = "doubler", crate = throng_runtime)]
impl Doubler {
    #[call]
    async fn double(&self, number: u64) -> u64 {
        if number.is_multiple_of(64) {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        2 * number
    }
}

struct Observer(mpsc::UnboundedSender<()>);

impl GenServer for Observer {
    type Args = mpsc::UnboundedSender<()>;

    async fn init(ended: Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Observer(ended))
    }
}

#[server]
impl Observer {
    #[call]
    fn observe(&mut self, process: RemotePid<Doubler>, ctx: &mut Ctx<Self>) {
        process.monitor(ctx);
    }
}

impl Handler<Down> for Observer {
    async fn handle(&mut self, _: Down, _: &mut Ctx<Self>) -> Handled<Down> {
        let _ = self.0.send(());
        Ok(())
    }
}

async fn start(authority: &Authority, name: &str, seeds: Vec<String>) -> (Node, Cluster) {
    let node = Node::new(name);
    let issued = authority.issue(name, DAY).unwrap();
    let identity =
        Identity::from_pem(name, authority.certificate(), &issued.certificate, &issued.key).unwrap();
    let options = ClusterOptions::default().with(|options| options.seeds = seeds);
    let cluster = Cluster::with_identity(&node, identity, options).unwrap();
    node.start(&cluster).await.unwrap();
    (node, cluster)
}

async fn start_two() -> ((Node, Cluster), (Node, Cluster)) {
    let authority = Authority::new(DAY).unwrap();
    let a = start(&authority, "a", Vec::new()).await;
    let b = start(&authority, "b", vec![a.1.address().unwrap().to_string()]).await;
    a.1.wait_for("b").await;
    b.1.wait_for("a").await;
    (a, b)
}

/// `THRONG_CALLS` is the number of calls.
#[tokio::test(flavor = "multi_thread")]
async fn k4_no_reply_reaches_another_call_and_calls_that_are_given_up_leave_nothing() {
    const CALLERS: u64 = 8;
    let calls = env::var("THRONG_CALLS").map_or(8_000, |calls| calls.parse().unwrap());
    let ((_a, cluster), (node, b)) = start_two().await;
    b.serve(DOUBLER);
    node.start(Doubler::child(()).name(DOUBLER)).await.unwrap();
    let doubler = cluster.remote("b", DOUBLER);
    let callers = (0..CALLERS).map(|seed| {
        let doubler = doubler.clone();
        tokio::spawn(async move {
            let (mut rng, mut replies) = (SmallRng::seed_from_u64(seed), 0);
            for _ in 0..calls / CALLERS {
                let number = rng.random_range(0..1_000_000);
                let call_timeout = Duration::from_micros(rng.random_range(0..2_000));
                if let Ok(reply) = timeout(call_timeout, doubler.double(number).into_future()).await {
                    assert_eq!(reply.unwrap(), 2 * number);
                    replies += 1;
                }
            }
            replies
        })
    });
    let mut replies = 0;
    for caller in callers.collect::<Vec<_>>() {
        replies += caller.await.unwrap();
    }
    println!("{replies} of {calls} calls had a reply in time");
    assert!(0 < replies && replies < calls);
    assert_eq!(doubler.double(1).await.unwrap(), 2);
    assert_eq!(cluster.remoting.calls.len(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn k8_ended_processes_leave_no_proxies_or_monitors() {
    let ((observing, cluster), (node, b)) = start_two().await;
    let (sender, mut ended) = mpsc::unbounded_channel();
    let observer = observing.start(Observer::child(sender)).await.unwrap();
    let mut processes = Vec::new();
    for _ in 0..500 {
        let pid = node.start(Doubler::child(())).await.unwrap();
        let remote = b.remote_pid(pid);
        let remote = RemotePid::new(cluster.remoting.clone(), "b".into(), remote.process);
        observer.observe(remote).await.unwrap();
        processes.push(pid);
    }
    assert_eq!(cluster.remoting.proxies.len(), 500);
    for pid in processes.iter() {
        node.exit(*pid, Exit::Kill);
    }
    for _ in &processes {
        ended.recv().await.unwrap();
    }
    assert_eq!((cluster.remoting.proxies.len(), b.remoting.monitoring_nodes.len()), (0, 0));
}
