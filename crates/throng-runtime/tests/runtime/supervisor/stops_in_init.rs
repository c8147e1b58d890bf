//! Stopping a supervisor while a child is in its `init`, on a paused clock.

use std::time::Duration;

use throng_runtime::{
    Address, ChildError, DynamicSupervisor, Exit, Name, Pid, ProcessId, Shutdown, StartError, Supervisor,
};

use crate::supervisor::world::{Start, World};

const TOP: Name<Supervisor> = Name::new("top");
const ROOMS: Name<DynamicSupervisor> = Name::new("rooms");

/// Only the first start completes.
fn starts_once(nth: usize) -> Start {
    if nth == 1 { Start::Up } else { Start::Sticks }
}

async fn tree_with_rooms(world: &World) -> (Pid<Supervisor>, Pid<DynamicSupervisor>) {
    let tree = Supervisor::one_for_one("top")
        .child(world.worker("database"))
        .child(DynamicSupervisor::new("rooms").name(ROOMS));
    (world.node.start(tree).await.unwrap(), world.node.whereis(ROOMS).unwrap())
}

#[tokio::test(start_paused = true)]
async fn a_dynamic_child_that_hangs_in_init_does_not_keep_the_others_from_stopping() {
    let mut world = World::new();
    let (tree, rooms) = tree_with_rooms(&world).await;
    DynamicSupervisor::start_child(&rooms, world.worker("lobby")).await.unwrap();
    let stuck = world.scripted("stuck", |_| Start::Sticks);
    let start = tokio::spawn(async move { DynamicSupervisor::start_child(&rooms, stuck).await });
    world.wait_for("?stuck").await;
    world.stop_at_once(tree).await;
    assert_eq!(world.log_now(), "-lobby -database");
    let error = start.await.unwrap().unwrap_err();
    assert!(matches!(error, ChildError::Start(StartError::Exited(Exit::Shutdown))), "{error}");
}

#[tokio::test(start_paused = true)]
async fn starts_that_wait_behind_a_hanging_one_are_refused() {
    let mut world = World::new();
    let (tree, rooms) = tree_with_rooms(&world).await;
    let starts = ["a", "b", "c"].map(|name| {
        let child = world.scripted(name, |_| Start::Sticks);
        tokio::spawn(async move { DynamicSupervisor::start_child(&rooms, child).await })
    });
    world.wait_for("?a").await;
    world.stop_at_once(tree).await;
    assert_eq!(world.log_now(), "-database");
    for start in starts {
        assert!(start.await.unwrap().is_err());
    }
}

#[tokio::test(start_paused = true)]
async fn a_restart_that_hangs_in_init_does_not_keep_the_others_from_stopping() {
    for in_group in [false, true] {
        let mut world = World::new();
        let supervisor =
            if in_group { Supervisor::one_for_all("top") } else { Supervisor::one_for_one("top") };
        let tree = supervisor
            .child(world.worker("a"))
            .child(world.scripted("b", starts_once))
            .child(world.worker("c"));
        let tree = world.node.start(tree).await.unwrap();
        world.crash("b").await;
        world.wait_for("?b").await;
        world.stop_at_once(tree).await;
        assert_eq!(world.log_now(), if in_group { "-a" } else { "-c -a" });
    }
}

#[tokio::test(start_paused = true)]
async fn a_dynamic_restart_that_hangs_in_init_does_not_keep_the_others_from_stopping() {
    let mut world = World::new();
    let (tree, rooms) = tree_with_rooms(&world).await;
    DynamicSupervisor::start_child(&rooms, world.scripted("room", starts_once)).await.unwrap();
    world.crash("room").await;
    world.wait_for("?room").await;
    world.stop_at_once(tree).await;
    assert_eq!(world.log_now(), "-database");
}

#[tokio::test(start_paused = true)]
async fn a_child_that_hangs_when_it_is_added_or_started_by_hand_does_not_keep_the_others_from_stopping() {
    for added in [false, true] {
        let mut world = World::new();
        let b = world.scripted("b", starts_once);
        let tree = Supervisor::one_for_one("top").child(world.worker("a")).child(b.clone());
        let tree = world.node.start(tree).await.unwrap();
        Supervisor::terminate_child(&tree, "b").await.unwrap();
        let start = tokio::spawn(async move {
            match added {
                true => Supervisor::start_child(&tree, b.id("another")).await.map(ProcessId::from),
                false => Supervisor::restart_child(&tree, "b").await,
            }
        });
        world.wait_for("?b").await;
        world.stop_at_once(tree).await;
        assert_eq!(world.log_now(), "-a");
        assert!(start.await.unwrap().is_err());
    }
}

/// Subtrees stop their started children in order. A child that is still in `init` is dropped.
#[tokio::test(start_paused = true)]
async fn a_stop_during_startup_stops_the_started_children_in_reverse() {
    for told_by_its_parent in [false, true] {
        let mut world = World::new();
        let inner = Supervisor::one_for_one("inner")
            .child(world.worker("b"))
            .child(world.worker("c"))
            .child(world.scripted("stuck", |_| Start::Sticks))
            .child(world.worker("never"));
        let tree = Supervisor::one_for_one("top")
            .name(TOP)
            .child(world.worker("a"))
            .child(inner)
            .child(world.worker("never, too"));
        let node = world.node.clone();
        let start = match told_by_its_parent {
            false => tokio::spawn(async move { node.start(tree).await.map(ProcessId::from) }),
            true => {
                let parent =
                    node.start(Supervisor::one_for_one("parent").name(Name::new("parent"))).await.unwrap();
                tokio::spawn(async move {
                    Supervisor::start_child(&parent, tree).await.map(ProcessId::from).map_err(|error| {
                        match error {
                            ChildError::Start(error) => error,
                            other => panic!("{other}"),
                        }
                    })
                })
            }
        };
        world.wait_for("?stuck").await;
        let told: Name<Supervisor> = if told_by_its_parent { Name::new("parent") } else { TOP };
        let told = world.node.whereis(told).unwrap();
        let gone = world.node.wait(told);
        // In its `init` it ends as a supervisor does whose start failed.
        let _ = world.node.stop(told, Exit::Shutdown, Some(Duration::from_secs(3_600))).await;
        assert!(matches!(gone.await, Exit::Shutdown));
        assert_eq!(world.log_now(), "-c -b -a");
        let error = start.await.unwrap().unwrap_err();
        let is_named = matches!(&error, StartError::Child { id, .. } if id == "inner");
        assert!(is_named || told_by_its_parent, "{error}");
        assert_eq!(world.node.processes().count(), 0);
    }
}

/// A child's shutdown timeout also applies when it is stopped during startup.
#[tokio::test(start_paused = true)]
async fn a_cancelled_start_ends_within_the_childs_shutdown_timeout() {
    let mut world = World::new();
    let inner = Supervisor::one_for_one("inner")
        .child(world.never_stopping("stubborn").shutdown(Shutdown::Infinity))
        .child(world.scripted("stuck", |_| Start::Sticks))
        .shutdown(Duration::from_secs(7));
    let tree = world.node.start(Supervisor::one_for_one("top").child(world.worker("a"))).await.unwrap();
    let start = tokio::spawn(async move { Supervisor::start_child(&tree, inner).await });
    world.wait_for("?stuck").await;
    let began = tokio::time::Instant::now();
    world.node.stop(tree, Exit::Shutdown, Some(Duration::from_secs(3_600))).await.unwrap();
    assert!((7_000..7_010).contains(&began.elapsed().as_millis()), "{:?}", began.elapsed());
    assert_eq!(world.log_now(), "-a");
    assert!(start.await.unwrap().is_err());
}

#[tokio::test(start_paused = true)]
async fn a_supervisor_whose_parent_ends_does_not_wait_for_an_init() {
    let mut world = World::new();
    let tree =
        world.node.start(Supervisor::one_for_one("top").child(world.worker("a")).name(TOP)).await.unwrap();
    let inner = Supervisor::one_for_one("inner").child(world.worker("b"));
    let inner = Supervisor::start_child(&tree, inner).await.unwrap();
    let stuck = world.scripted("stuck", |_| Start::Sticks);
    let start = tokio::spawn(async move { Supervisor::start_child(&inner, stuck).await });
    world.wait_for("?stuck").await;
    let gone = world.node.wait(inner);
    tree.exit(Exit::Kill);
    assert!(matches!(gone.await, Exit::Killed));
    assert_eq!(world.log_now(), "-b");
    assert!(start.await.unwrap().is_err());
}
