//! `find_or_start_child` while the holder of the name starts or stops.

use std::{sync::Arc, time::Duration};

use throng_runtime::{
    Address, ChildError, ChildSpec, Ctx, DynamicSupervisor, DynamicSupervisorClient, Exit, GenServer,
    Handled, Handler, Init, Message, Name, Node, Restart,
};
use tokio::{sync::Notify, task::JoinSet, time::sleep};

const LOBBY: Name<Room> = Name::new("lobby");
const WORK_TIME: Duration = Duration::from_millis(2);

struct Room(Arc<Notify>);

struct Close {
    is_crash: bool,
}

impl Message for Close {
    type Reply = ();
}

impl GenServer for Room {
    /// It notifies when it begins to end, and fails to start if the flag is set.
    type Args = (Arc<Notify>, bool);

    async fn init((ending, fails): Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        if fails {
            ending.notify_one();
            sleep(WORK_TIME).await;
            return Err(Exit::other("no database").into());
        }
        Ok(Room(ending))
    }

    async fn terminate(&mut self, reason: &Exit, _: &mut Ctx<Self>) {
        if !matches!(reason, Exit::Normal) {
            self.0.notify_one();
        }
        sleep(WORK_TIME).await;
    }
}

impl Handler<Close> for Room {
    async fn handle(&mut self, close: Close, ctx: &mut Ctx<Self>) -> Handled<Close> {
        if close.is_crash {
            return Err(Exit::other("no database").into());
        }
        ctx.stop(Exit::Normal);
        self.0.notify_one();
        sleep(WORK_TIME).await;
        Ok(())
    }
}

fn room(ending: &Arc<Notify>, fails: bool) -> ChildSpec<Room> {
    Room::child((ending.clone(), fails)).name(LOBBY).restart(Restart::Transient)
}

/// A room that was still in its `terminate` was returned, and the caller's first message was lost.
#[tokio::test(flavor = "multi_thread")]
async fn all_callers_get_the_successor_of_a_child_that_is_stopping() {
    let node = Node::new("test");
    let ending = Arc::new(Notify::new());
    let rooms =
        node.start(DynamicSupervisor::new("rooms").max_restarts(usize::MAX, WORK_TIME)).await.unwrap();
    for round in 0..200 {
        let old = rooms.find_or_start_child(room(&ending, false)).await.unwrap();
        old.cast(Close { is_crash: round % 2 == 1 }).unwrap();
        ending.notified().await;
        let mut callers = JoinSet::new();
        for child in vec![room(&ending, false); 4] {
            callers.spawn(async move { rooms.find_or_start_child(child).await.unwrap() });
        }
        let found = callers.join_all().await;
        assert!(found.iter().all(|new| *new != old && *new == found[0]), "round {round}: {found:?}");
        found[0].sync().await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn a_child_whose_start_is_going_to_fail_is_not_returned() {
    let node = Node::new("test");
    let ending = Arc::new(Notify::new());
    let rooms = node.start(DynamicSupervisor::new("rooms")).await.unwrap();
    let later = async {
        ending.notified().await;
        rooms.find_or_start_child(room(&ending, false)).await
    };
    let (first, second) = tokio::join!(rooms.find_or_start_child(room(&ending, true)), later);
    assert!(matches!(first, Err(ChildError::Start(_))), "{first:?}");
    second.unwrap().sync().await.unwrap();
}

#[tokio::test]
async fn concurrent_callers_share_the_child_that_takes_the_last_free_place() {
    let node = Node::new("test");
    let rooms = node.start(DynamicSupervisor::new("rooms").max_children(1)).await.unwrap();
    let find = || rooms.find_or_start_child(room(&Arc::default(), false));
    let (first, second) = tokio::join!(find(), find());
    assert_eq!(first.unwrap(), second.unwrap());
}
