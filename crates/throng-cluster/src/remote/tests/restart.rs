//! A node or link that is back before its failure can be detected, on a simulated network.

use std::cell::Cell;

use tokio::time::sleep;

use super::*;
use crate::{SimulatedNetwork, links::IdentityReplaced, remote::GlobalProcessId};

thread_local! {
    /// Leaves out what tells the starts of a node apart, to show that it is needed.
    pub(crate) static ARE_STARTS_EQUAL: Cell<bool> = const { Cell::new(false) };
    /// Leaves out the reports of lost links, to show that they are needed.
    pub(crate) static ARE_LOST_LINKS_IGNORED: Cell<bool> = const { Cell::new(false) };
}

/// What follows from a restart.
#[derive(Debug, PartialEq)]
struct Outcome {
    /// A process that monitors one of the start before is told of its end.
    is_end_reported: bool,
    /// A message to a process of the start before reaches one of the new start.
    is_old_id_valid: bool,
}

async fn start(network: &SimulatedNetwork, authority: &Authority, name: &str) -> (Node, Cluster) {
    let node = Node::new(name);
    let options = ClusterOptions::default().with(|options| {
        options.seeds = vec![network.address("a").to_string(), network.address("b").to_string()]
    });
    let cluster = Cluster::simulated(&node, network, authority, options).unwrap();
    cluster.serve(DOUBLER);
    node.start(&cluster).await.unwrap();
    (node, cluster)
}

async fn restart() -> Outcome {
    let (network, authority) =
        (SimulatedNetwork::new(Duration::from_millis(1), 1), Authority::new(DAY).unwrap());
    let (a, on_a) = start(&network, &authority, "a").await;
    let (b, _) = start(&network, &authority, "b").await;
    b.start(Doubler::child(()).name(DOUBLER)).await.unwrap();
    on_a.wait_for("b").await;
    let doubler = on_a.remote("b", DOUBLER).resolve().await.unwrap();
    let (sender, mut ended) = mpsc::unbounded_channel();
    a.start(Observer::child(sender)).await.unwrap().observe(doubler.clone()).await.unwrap();
    assert_eq!(doubler.double(1).await.unwrap(), 2);

    network.crash("b");
    b.processes().for_each(|process| b.exit(process, Exit::Kill));
    // Before the others can find that nothing listens at its address.
    let (b, _) = start(&network, &authority, "b").await;
    let new = b.start(Doubler::child(()).name(DOUBLER)).await.unwrap();
    let is_end_reported = timeout(Duration::from_secs(60), ended.recv()).await.is_ok();
    while on_a.remote("b", DOUBLER).double(1).await.is_err() {
        sleep(Duration::from_millis(10)).await;
    }
    // The process table of a new program has the same ids again.
    let same_id = GlobalProcessId { id: new.id().to_bits(), ..doubler.process };
    let doubler = RemotePid::<Doubler>::new(on_a.remoting.clone(), "b".into(), same_id);
    Outcome { is_end_reported, is_old_id_valid: doubler.double(1).await.is_ok() }
}

#[tokio::test(start_paused = true)]
async fn k1_a_node_that_is_back_at_once_has_lost_its_processes() {
    assert_eq!(restart().await, Outcome { is_end_reported: true, is_old_id_valid: false });
    ARE_STARTS_EQUAL.set(true);
    assert_eq!(restart().await, Outcome { is_end_reported: true, is_old_id_valid: true });
    // The membership protocol notices nothing, either.
    ARE_LOST_LINKS_IGNORED.set(true);
    assert_eq!(restart().await, Outcome { is_end_reported: false, is_old_id_valid: true });
    ARE_STARTS_EQUAL.set(false);
    ARE_LOST_LINKS_IGNORED.set(false);
}

/// A node saw an orderly end of its link while its last frames were lost, and kept waiting for their replies.
#[tokio::test(start_paused = true)]
async fn k9_a_link_that_fails_at_one_end_only_fails_the_calls_of_the_other() {
    let (network, authority) =
        (SimulatedNetwork::new(Duration::from_millis(1), 1), Authority::new(DAY).unwrap());
    let (_a, on_a) = start(&network, &authority, "a").await;
    let (_b, on_b) = start(&network, &authority, "b").await;
    sleep(Duration::from_secs(3)).await;

    network.cut_one_way("a", "b");
    let call = tokio::spawn(on_a.remote("b", DOUBLER).double(1).into_future());
    on_b.links.process.lock().as_ref().unwrap().cast(IdentityReplaced).unwrap();
    sleep(Duration::from_millis(20)).await;
    assert!(!call.is_finished());
    network.reset("a", "b");
    network.repair();
    let error = call.await.unwrap().unwrap_err();
    assert!(matches!(error, CallError::NoConnection { .. }), "{error}");
}
