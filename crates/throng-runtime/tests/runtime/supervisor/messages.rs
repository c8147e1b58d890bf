//! Error messages and log lines name the process and the cause.

use std::{future::pending, time::Duration};

use throng_runtime::{
    Address, CallError, Ctx, DynamicSupervisor, Exit, GenServer, Handled, Handler, Init, Machine, Message,
    Name, Naming, Node, Pid, ProcessId, Registry, Restart, StateMachine, Supervisor, Via,
};
use throng_test_support::{Log, in_own_program};
use tokio::{
    io::AsyncReadExt,
    net::{TcpListener, TcpStream},
};

struct Room;

impl GenServer for Room {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Room)
    }
}

struct Checkout;

impl StateMachine for Checkout {
    type Args = ();
    type State = ();

    async fn init((): (), _: &mut Ctx<Machine<Self>>) -> Init<((), Self)> {
        Ok(((), Checkout))
    }
}

/// Waits for a real socket that is silent.
struct Listen;

impl Message for Listen {
    type Reply = ();
}

impl Handler<Listen> for Room {
    async fn handle(&mut self, _: Listen, _: &mut Ctx<Self>) -> Handled<Listen> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let mut client = TcpStream::connect(listener.local_addr()?).await?;
        let (_silent, _) = listener.accept().await?;
        client.read_u8().await?;
        Ok(())
    }
}

#[tokio::test]
async fn a_child_with_a_key_is_labelled_with_its_type_and_the_key() {
    let node = Node::new("test");
    let rooms = node.start(DynamicSupervisor::new("rooms")).await.unwrap();
    let (texts, numbers) = (Registry::<&str>::new(), Registry::<(u8, char)>::new());
    let label = |process: ProcessId| node.process_info(process).unwrap().label;

    let lobby =
        DynamicSupervisor::start_child(&rooms, Room::child(()).via(texts.via("lobby"))).await.unwrap();
    assert_eq!(label(lobby.id()).as_deref(), Some("Room[lobby]"));
    let pair =
        DynamicSupervisor::start_child(&rooms, Room::child(()).via(numbers.via((3, 'b')))).await.unwrap();
    assert_eq!(label(pair.id()).as_deref(), Some("Room[(3, 'b')]"));
    let cart = Checkout::child(()).via(texts.via("cart"));
    let cart = DynamicSupervisor::start_child(&rooms, cart).await.unwrap();
    assert_eq!(label(cart.id()).as_deref(), Some("Checkout[cart]"));
    // What was said explicitly stays.
    let own = Room::child(()).via(texts.via("tea")).id("the tea room");
    let own = DynamicSupervisor::start_child(&rooms, own).await.unwrap();
    assert_eq!(label(own.id()).as_deref(), Some("the tea room"));
}

#[tokio::test]
async fn a_state_machine_is_reported_by_its_own_type() {
    let node = Node::new("test");
    let checkout = node.start(Checkout::child(())).await.unwrap();
    let runs = node.process_info(checkout).unwrap().initial_call;
    assert_eq!(runs, std::any::type_name::<Checkout>());
    let room = node.start(Room::child(())).await.unwrap();
    assert_eq!(node.process_info(room).unwrap().initial_call, std::any::type_name::<Room>());
}

#[tokio::test]
async fn a_supervisor_logs_its_name_and_the_childs_type_and_key() {
    if !in_own_program() {
        return;
    }
    const ROOMS: Name<DynamicSupervisor> = Name::new("all rooms");
    for (name, expected) in
        [(None, "supervisor_name=\"rooms\""), (Some(ROOMS), "supervisor_name=\"all rooms\"")]
    {
        let (log, _guard) = Log::capture();
        let (node, keys) = (Node::new("test"), Registry::<u32>::new());
        let rooms = DynamicSupervisor::new("rooms");
        let rooms = node.start(name.map_or(rooms.clone(), |name| rooms.name(name))).await.unwrap();
        let child = Checkout::child(()).via(keys.via(3));
        let child = DynamicSupervisor::start_child(&rooms, child).await.unwrap();
        child.exit(Exit::Kill);
        node.wait(child).await;
        DynamicSupervisor::count_children(&rooms).await.unwrap();
        let lines = log.lines();
        let restart = lines.iter().find(|line| line.contains("due for a restart")).unwrap();
        for part in [expected, &format!("supervisor={rooms}"), "child=\"3\"", "Checkout"] {
            assert!(restart.contains(part), "{part} is not in {restart}");
        }
        assert!(!restart.contains("Machine"), "{restart}");
    }
}

#[tokio::test]
async fn a_supervisor_that_gives_up_logs_its_name() {
    if !in_own_program() {
        return;
    }
    let (log, _guard) = Log::capture();
    let node = Node::new("test");
    let tree = Supervisor::one_for_one("shop").max_restarts(0, Duration::from_secs(1));
    let tree = node.start(tree.child(Room::child(()).restart(Restart::Permanent).id("till"))).await.unwrap();
    let child = node.processes().find(|process| *process != tree.id()).unwrap();
    let gone = node.wait(tree);
    node.exit(child, Exit::Kill);
    gone.await;
    let lines = log.lines();
    let gave_up = lines.iter().find(|line| line.contains("giving up")).unwrap();
    for part in ["supervisor_name=\"shop\"", "child=\"till\"", "Room"] {
        assert!(gave_up.contains(part), "{part} is not in {gave_up}");
    }
}

#[tokio::test]
async fn the_error_says_when_a_name_has_another_server_type() {
    const CACHE: Name<Room> = Name::new("cache");
    const WRONG: Name<DynamicSupervisor> = Name::new("cache");
    let (node, keys) = (Node::new("test"), Registry::<&str>::new());
    let absent = DynamicSupervisor::count_children(&node.via(WRONG)).await.unwrap_err().to_string();
    assert_eq!(absent, "cache is not running");
    let room = node.start(Room::child(()).name(CACHE)).await.unwrap();
    let keyed = node.start(Room::child(()).via(keys.via("cache"))).await.unwrap();
    let vias: [(Via<DynamicSupervisor>, _); 2] = [(node.via(WRONG), room), (keys.via("cache"), keyed)];
    for (via, holder) in vias {
        let errors = [
            DynamicSupervisor::count_children(&via).await.unwrap_err().to_string(),
            via.sync().await.unwrap_err().to_string(),
        ];
        for error in errors {
            for part in ["cache", &holder.to_string(), "Room", "DynamicSupervisor"] {
                assert!(error.contains(part), "{part} is not in {error}");
            }
        }
    }
}

/// The server starts between the failed name lookup and the diagnosis of that failure.
#[tokio::test]
async fn a_just_registered_name_is_not_reported_as_a_type_mismatch() {
    struct JustTaken(ProcessId);
    impl Naming<Room> for JustTaken {
        fn whereis(&self) -> Option<Pid<Room>> {
            None
        }

        fn claim(&self, _: Pid<Room>) -> Result<(), ProcessId> {
            Err(self.0)
        }

        fn describe(&self) -> String {
            "cache".into()
        }

        fn any_holder(&self) -> Option<ProcessId> {
            Some(self.0)
        }
    }

    let room = Node::new("test").start(Room::child(())).await.unwrap();
    let error = Via::new(JustTaken(room.id())).sync().await.unwrap_err();
    assert_eq!(error.to_string(), "cache is not running");
}

#[tokio::test(start_paused = true)]
async fn a_timeout_on_a_paused_clock_mentions_the_clock() {
    let node = Node::new("test");
    let room = node.start(Room::child(())).await.unwrap();
    let error = room.call(Listen).await.unwrap_err();
    assert!(matches!(error, CallError::Timeout { .. }));
    assert!(error.to_string().contains("paused clock"), "{error}");
    let slow = crate::supervisor::world::World::new();
    let slow = slow
        .scripted("slow", |_| crate::supervisor::world::Start::Hangs)
        .start_timeout(Duration::from_secs(5));
    let error = node.start(slow).await.unwrap_err();
    assert!(error.to_string().contains("paused clock"), "{error}");
}

#[tokio::test]
async fn a_timeout_on_a_running_clock_does_not_mention_the_clock() {
    let node = Node::new("test");
    let room = node.start(Room::child(())).await.unwrap();
    let error = room.call(Listen).timeout(Duration::from_millis(1)).await.unwrap_err();
    assert_eq!(error.to_string(), format!("call to process {room} timed out after 1ms"));
}

/// A resumed clock stays ahead of real time.
#[tokio::test(start_paused = true)]
async fn a_resumed_clock_is_not_reported_as_paused() {
    let node = Node::new("test");
    let room = node.start(Room::child(())).await.unwrap();
    tokio::time::sleep(Duration::from_secs(3_600)).await;
    tokio::time::resume();
    let error = room.call(Listen).timeout(Duration::from_millis(1)).await.unwrap_err();
    assert_eq!(error.to_string(), format!("call to process {room} timed out after 1ms"));
}

/// As a `static` node is in a second `#[tokio::test]`.
#[test]
fn the_error_says_when_a_node_outlived_its_runtime() {
    use tokio::runtime::Builder;
    for mut builder in [Builder::new_current_thread(), Builder::new_multi_thread()] {
        let mut runtime = || builder.enable_all().build().unwrap();
        let first = runtime();
        let (node, unused) = first.block_on(async { (Node::new("shared"), Node::new("unused")) });
        first.block_on(async { node.start(Room::child(())).await.unwrap() });
        drop(first);
        runtime().block_on(async {
            let tree = Supervisor::one_for_one("tree").child(Room::child(()));
            let errors = [
                node.start(Room::child(())).await.unwrap_err(),
                node.start(tree).await.unwrap_err(),
                node.start_monitor(Room::child(())).await.map(drop).unwrap_err(),
            ];
            for error in errors {
                let words = error.to_string();
                assert!(words.contains("runtime") && words.contains("\"shared\" has shut down"), "{words}");
            }
            drop(node);
            // A process that was killed on a running node ends with `Killed`.
            let alive = Node::new("alive");
            let start = tokio::spawn({
                let alive = alive.clone();
                async move { alive.start(HangsInInit::child(())).await.map(drop) }
            });
            let process = loop {
                if let Some(process) = alive.processes().next() {
                    break process;
                }
                tokio::task::yield_now().await;
            };
            alive.exit(process, Exit::Kill);
            let error = start.await.unwrap().unwrap_err();
            assert_eq!(error.to_string(), "init failed: killed");
        });
        drop(unused);
    }
}

struct HangsInInit;

impl GenServer for HangsInInit {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        pending().await
    }
}
