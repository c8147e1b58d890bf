//! Starts by key, and the choice of nodes.

use std::time::Duration;

use futures_util::future::join_all;
use throng::{CastError, prelude::*};
use throng_cluster::{Distributed, Placement, RemoteAddress};
use throng_test::SimulatedCluster;
use tokio::time::{Instant, sleep};

use super::{
    NotebookCluster, Notebooks, eventually,
    notebook::{CastNote, FAILS_TO_START, RemoteNotebookClient, STARTS_SLOWLY, Write},
};
use crate::simulated_cluster::faults::variable;

const NODES: [&str; 3] = ["a", "b", "c"];

/// `cargo xtask soak` sets 10,000.
fn starts() -> u32 {
    variable("THRONG_STARTS").map_or(600, |starts| starts as u32)
}

fn assert_within_a_tenth_of_the_share(fixture: &NotebookCluster) {
    let loads = fixture.journal.loads();
    println!("{loads:?}");
    assert_eq!(
        (loads.iter().sum::<usize>(), fixture.journal.lock().starts),
        (starts() as usize, starts() as usize)
    );
    assert!(loads.iter().all(|load| *load as f64 <= 1.1 * f64::from(starts()) / 3.0), "{loads:?}");
}

#[tokio::test(start_paused = true)]
async fn k21_many_starts_in_a_row_by_one_node_are_spread_evenly() {
    let fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
    for key in 0..starts() {
        fixture.on("a").via(key).resolve().await.unwrap();
    }
    assert_within_a_tenth_of_the_share(&fixture);
}

/// No report of a load can arrive in between.
#[tokio::test(start_paused = true)]
async fn k21_many_starts_by_three_nodes_at_once_are_spread_evenly() {
    for configure in
        [|notebooks| notebooks, |notebooks: Notebooks| notebooks.placement(Placement::Rendezvous)]
    {
        let fixture = NotebookCluster::of(&NODES, configure).await;
        for key in 0..starts() {
            fixture.on(NODES[key as usize % 3]).via(key).cast_note(1).unwrap();
        }
        eventually(|| fixture.journal.lock().starts >= starts() as usize).await.unwrap();
        assert_within_a_tenth_of_the_share(&fixture);
    }
}

/// Swarm #4: concurrent registrations of a name deadlocked.
#[tokio::test(start_paused = true)]
async fn k21_nodes_that_use_a_new_key_at_the_same_time_start_one_process() {
    let fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
    let writes = (0..100).flat_map(|key| NODES.map(|node| fixture.on(node).via(key).write(1).into_future()));
    let counts: Vec<_> = join_all(writes).await.into_iter().map(Result::unwrap).collect();
    assert!(counts.chunks(3).all(|counts| counts.iter().sum::<usize>() == 1 + 2 + 3));
    assert_eq!(fixture.journal.lock().starts, 100);
}

#[tokio::test(start_paused = true)]
async fn k21_a_placement_of_the_user_chooses_the_node_or_refuses() {
    let by_key = |notebooks: Notebooks| {
        notebooks.placement(Placement::custom(|key, nodes| nodes.get(key.parse::<usize>().ok()?)))
    };
    let fixture = NotebookCluster::of(&NODES, by_key).await;
    for (key, node) in (0..).zip(NODES) {
        assert_eq!(fixture.on("b").via(key).resolve().await.unwrap().node(), node);
    }
    let error = fixture.on("b").via(3).read().await.unwrap_err();
    assert!(error.to_string().contains("the placement chose no node for the process"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn k21_nodes_without_weight_or_without_the_processes_get_none() {
    let mut fixture = NotebookCluster::of(&["a"], |notebooks| notebooks).await;
    fixture.cluster.start("other").await;
    fixture.configure = |notebooks| notebooks.weight(0);
    fixture.start("web").await;
    fixture.start_permanent("web", 10).await;
    assert!(fixture.journal.running().values().all(|nodes| nodes == &["a"]));
}

#[tokio::test(start_paused = true)]
async fn k2_a_later_process_has_a_greater_epoch() {
    let mut fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
    fixture.start_permanent("a", 3).await;
    let epochs = |fixture: &NotebookCluster| [0, 1, 2].map(|key| fixture.on("a").via(key).epoch().unwrap());
    let before = epochs(&fixture);
    assert!(before[0] < before[1] && before[1] < before[2], "{before:?}");
    fixture.crash("c").await;
    fixture.settled(3).await;
    assert!(epochs(&fixture).into_iter().max() > Some(before[2]));
}

#[tokio::test(start_paused = true)]
async fn k3_messages_that_wait_for_a_start_keep_their_order() {
    let fixture = NotebookCluster::of(&NODES, |notebooks| notebooks).await;
    let notebook = fixture.on("a").via(STARTS_SLOWLY);
    notebook.cast_note(1).unwrap();
    let written = Recipient::<Write>::from(notebook.clone()).call(Write { note: 2 });
    notebook.cast_note(3).unwrap();
    let began = Instant::now();
    fixture.start_permanent("a", 10).await;
    assert!(began.elapsed() < Duration::from_secs(1), "a slow `init` delays no other start");
    notebook.send(CastNote { note: 4 }).await.unwrap();
    assert_eq!((written.await.unwrap(), notebook.read().await.unwrap()), (2, vec![1, 2, 3, 4]));
}

#[tokio::test(start_paused = true)]
async fn a_start_that_fails_says_why_and_leaves_nothing() {
    let fixture = NotebookCluster::of(&NODES, |notebooks| notebooks.max_children(1)).await;
    for node in NODES {
        let error = fixture.on(node).start_permanent(FAILS_TO_START).await.unwrap_err();
        assert_eq!(
            error.to_string(),
            "notebooks[1000001] rejected the call: the process failed to start: init failed: there is no paper"
        );
    }
    fixture.start_permanent("a", 3).await;
    assert!(matches!(fixture.on("a").via(3).read().await, Err(CallError::Overloaded { .. })));
    sleep(Duration::from_secs(3)).await;
    assert_eq!(NODES.map(|node| fixture.on(node).keys()), [[0, 1, 2]; 3]);
}

struct Room;

impl GenServer for Room {
    type Args = String;

    async fn init(_: String, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Room)
    }
}

#[server(remote = "room")]
impl Room {
    #[cast]
    fn knock(&self) {}
}

#[tokio::test(start_paused = true)]
async fn mistakes_are_named_and_waiting_messages_are_limited() {
    let mut cluster = SimulatedCluster::new();
    let node = cluster.start("a").await;
    let rooms = Distributed::<Room>::available("rooms", node.cluster());
    let error = async |key: String| rooms.via(key).resolve().await.unwrap_err().to_string();
    assert!(
        error("lobby".to_owned())
            .await
            .ends_with("`rooms` is not running on this node: add it to your supervisor")
    );
    node.start(&rooms).await.unwrap();
    assert!(
        error("x".repeat(2_000)).await.ends_with("the key has 2002 bytes as JSON, and the limit is 1024")
    );
    let twice = node.start(Distributed::<Room>::available("rooms", node.cluster())).await.unwrap_err();
    assert!(twice.to_string().ends_with("`rooms` is already running on this node"), "{twice}");

    let lobby = rooms.via("lobby".to_owned());
    assert_eq!((0..200_000).take_while(|_| lobby.knock().is_ok()).count(), 100_000);
    assert!(matches!(lobby.knock(), Err(CastError::Full { .. })));
    lobby.resolve().await.unwrap_err();
    eventually(|| lobby.knock().is_ok()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn k21_a_full_node_is_passed_over_and_a_burst_does_not_exceed_its_limit() {
    let mut fixture = NotebookCluster::of(&["a"], |notebooks| notebooks.max_children(2)).await;
    fixture.configure = |notebooks| notebooks.max_children(10);
    fixture.start("b").await;
    fixture.start_permanent("a", 8).await;
    join_all((8..50).map(|key| fixture.on("a").via(key).read().into_future())).await;
    assert_eq!(fixture.journal.loads(), [2, 10]);
}

#[tokio::test(start_paused = true)]
async fn k5_messages_that_wait_for_a_start_are_limited_in_bytes() {
    let fixture = NotebookCluster::of(&["a"], |notebooks| notebooks).await;
    let notebook = fixture.on("a").via(STARTS_SLOWLY);
    let paste = || notebook.paste(" ".repeat(1_000_000));
    assert_eq!((0..100).take_while(|_| paste().is_ok()).count(), 33);
    assert!(matches!(paste(), Err(CastError::Full { .. })));
    assert_eq!(notebook.read().await.unwrap().len(), 33);
    fixture.on("a").via(0).paste(" ".repeat(1_000_000)).unwrap();
}
