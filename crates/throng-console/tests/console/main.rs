//! A node is asked by its console.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod stacks;

use std::{
    env, fs,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
};

use throng_console::{BreakerOrder, Client, ClientError, Console, ConsoleArgs, Reply, Request};
use throng_runtime::{
    Address, Ctx, Exit, GenServer, Handled, Handler, Init, Message, Node, Pid, ProcessId, Supervisor,
    breaker::{Breaker, TripPolicy},
};
use throng_test_support::{current_test, eventually, rerun};
use tokio::{
    sync::Notify,
    task::{spawn_blocking, yield_now},
};

struct Greeter;

struct Greet;
impl Message for Greet {
    type Reply = ();
}

impl GenServer for Greeter {
    type Args = ();
    async fn init((): (), ctx: &mut Ctx<Self>) -> Init<Self> {
        ctx.set_label("greeter");
        Ok(Greeter)
    }
    fn inspect(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("polite")
    }
}

impl Handler<Greet> for Greeter {
    async fn handle(&mut self, _: Greet, _: &mut Ctx<Self>) -> Handled<Greet> {
        Ok(())
    }
}

fn socket(name: &str) -> PathBuf {
    env::temp_dir().join(format!("throng-test-{name}-{}", std::process::id()))
}

/// A node with a console at a socket of its own.
async fn node(name: &str) -> (Node, PathBuf, Pid<Greeter>) {
    let (node, socket) = (Node::new(name), socket(name));
    let console = Console::child(ConsoleArgs::new(&node).socket(&socket));
    node.start(Supervisor::one_for_one("tree").child(console)).await.unwrap();
    let greeter = node.start(Greeter::child(())).await.unwrap();
    (node, socket, greeter)
}

async fn ask(socket: &Path, request: Request) -> Result<Reply, ClientError> {
    let socket = socket.to_path_buf();
    spawn_blocking(move || Client::connect(&socket)?.ask(&request)).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn o24_a_console_describes_its_node_and_processes() {
    let (node, socket, greeter) = node("tells").await;
    let process = greeter.id().to_string();

    let Ok(Reply::Node(seen)) = ask(&socket, Request::Node).await else { panic!("no node") };
    assert!(seen.name == "tells" && seen.processes > 4, "{seen:?}");

    let found = ask(&socket, Request::Search { text: "GREET".into(), max: 9 }).await;
    assert!(matches!(found, Ok(Reply::Processes(found)) if found.len() == 1 && found[0].id == process));

    let state = ask(&socket, Request::State { process: process.clone() }).await;
    assert!(matches!(state, Ok(Reply::State(state)) if state.state == "polite"));

    let Ok(Reply::Tree(tree)) = ask(&socket, Request::Tree).await else { panic!("no tree") };
    assert_eq!(
        (tree.roots[0].called.as_str(), tree.roots[0].children[0].called.as_str()),
        ("tree", "Console")
    );

    let Ok(Reply::Process(console)) =
        ask(&socket, Request::Process { process: tree.roots[0].children[0].id.clone() }).await
    else {
        panic!("no process")
    };
    assert_eq!(console.started_by, [format!("{} \"tree\"", tree.roots[0].id)]);

    assert!(matches!(ask(&socket, Request::Kill { process: process.clone() }).await, Ok(Reply::Done)));
    assert!(matches!(node.wait(greeter).await, Exit::Killed | Exit::NoProcess));
    // For a moment it is known as one that ends.
    let refused = loop {
        if let Err(refused) = ask(&socket, Request::Process { process: process.clone() }).await {
            break refused;
        }
    };
    assert!(refused.to_string().contains("has exited"), "{refused}");
}

#[tokio::test(flavor = "multi_thread")]
async fn o24_a_trace_ends_at_its_limit() {
    let (_node, socket, greeter) = node("followed").await;
    let process = greeter.id().to_string();
    let following = spawn_blocking(move || {
        let mut client = Client::connect(&socket).unwrap();
        let mut reply = client.ask(&Request::Follow { process, events: 3, seconds: 3_600 }).unwrap();
        let mut events = Vec::new();
        while let Reply::Event(event) = reply {
            events.push(event.did);
            reply = client.next_reply().unwrap();
        }
        assert_eq!(reply, Reply::Done);
        events
    });
    while !following.is_finished() {
        greeter.call(Greet).await.unwrap();
    }
    let events = following.await.unwrap();
    assert_eq!(events.len(), 3);
    assert!(events.iter().any(|did| did == "handles call"), "{events:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_disconnect_ends_a_trace() {
    use std::{io::Write, os::unix::net::UnixStream};

    let (_node, socket, greeter) = node("abandoned").await;
    let process = greeter.id().to_string();
    let follow = Request::Follow { process, events: 3, seconds: 86_400 };
    let line = serde_json::to_string(&follow).unwrap() + "\n";
    // As many as may be connected at once.
    for _ in 0..32 {
        UnixStream::connect(&socket).unwrap().write_all(line.as_bytes()).unwrap();
    }
    while ask(&socket, Request::Node).await.is_err() {}
}

#[tokio::test(flavor = "multi_thread")]
async fn o24_breakers_are_seen_and_changed_by_name() {
    let (_node, socket, _) = node("breakers").await;
    let payments = Breaker::builder("payments", TripPolicy::Consecutive(1)).build().unwrap();
    payments.record_failure();
    assert!(payments.ask().is_err());

    let state = async |request| match ask(&socket, request).await {
        Ok(Reply::Breakers(seen)) => {
            seen.iter().map(|seen| format!("{} {}", seen.state, seen.refused)).collect()
        }
        other => vec![format!("{other:?}")],
    };
    let change = |order| Request::ChangeBreaker { name: "payments".into(), order };
    assert_eq!(state(Request::Breakers).await, ["open 1"]);
    assert_eq!(state(change(BreakerOrder::Reset)).await, ["closed 1"]);
    assert_eq!(state(change(BreakerOrder::Disable)).await, ["disabled 1"]);
    assert_eq!(state(change(BreakerOrder::Enable)).await, ["closed 1"]);
    let unknown = Request::ChangeBreaker { name: "mails".into(), order: BreakerOrder::Reset };
    assert!(state(unknown).await[0].contains(r#"breaker \"mails\" not found"#));
}

/// Notes each filter that it is told to apply, and refuses one.
fn filters(node: &Node, socket: &Path) -> (ConsoleArgs, Arc<Mutex<Vec<String>>>) {
    let applied = Arc::new(Mutex::new(Vec::new()));
    let notes = applied.clone();
    let args = ConsoleArgs::new(node).socket(socket).log_filter("info", move |filter| {
        if filter == "nonsense" {
            return Err("what would that be?".into());
        }
        notes.lock().unwrap().push(filter.to_owned());
        Ok(())
    });
    (args, applied)
}

#[tokio::test(flavor = "multi_thread")]
async fn o24_the_log_filter_changes_permanently_or_temporarily() {
    let (node, socket) = (Node::new("logs"), socket("logs"));
    let (args, applied) = filters(&node, &socket);
    let console = node.start(Console::child(args)).await.unwrap();
    let set = async |filter: Option<&str>, seconds| match ask(
        &socket,
        Request::LogFilter { filter: filter.map(str::to_owned), seconds },
    )
    .await
    {
        Ok(Reply::LogFilter(seen)) => (seen.filter, seen.usual, seen.seconds_left.is_some()),
        other => (format!("{other:?}"), String::new(), false),
    };
    let seen = |filter: &str, usual: &str, is_brief| (filter.to_owned(), usual.to_owned(), is_brief);
    assert_eq!(set(None, None).await, seen("info", "info", false));
    assert_eq!(set(Some("warn"), None).await, seen("warn", "warn", false));
    assert_eq!(set(Some("debug"), Some(3_600)).await, seen("debug", "warn", true));
    assert!(set(Some("nonsense"), None).await.0.contains("what would that be?"));
    assert_eq!(set(None, None).await, seen("debug", "warn", true));

    assert_eq!(set(Some("trace"), Some(0)).await.1, "warn");
    while set(None, None).await != seen("warn", "warn", false) {
        yield_now().await;
    }
    assert_eq!(*applied.lock().unwrap(), ["info", "warn", "debug", "trace", "warn"]);
    node.stop(console, Exit::Normal, None).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refusal_says_how_to_enable_a_feature() {
    let (_node, socket, _) = node("gives nothing").await;
    let refusal = async |request| ask(&socket, request).await.unwrap_err().to_string();
    assert!(refusal(Request::LogFilter { filter: None, seconds: None }).await.contains(".log_filter("));
    assert!(refusal(Request::Drain).await.contains("Node::run"));
}

#[tokio::test(flavor = "multi_thread")]
async fn o24_a_running_node_is_drained() {
    /// Ends when it may.
    struct Slow(Arc<Notify>);
    impl GenServer for Slow {
        type Args = Arc<Notify>;
        async fn init(may_end: Arc<Notify>, _: &mut Ctx<Self>) -> Init<Self> {
            Ok(Slow(may_end))
        }
        async fn terminate(&mut self, _: &Exit, _: &mut Ctx<Self>) {
            self.0.notified().await;
        }
    }
    let (node, socket, may_end) = (Node::new("drains"), socket("drains"), Arc::new(Notify::new()));
    let console = Console::child(ConsoleArgs::new(&node).socket(&socket));
    let tree = Supervisor::one_for_one("tree").child(console).child(Slow::child(may_end.clone()));
    let running = tokio::spawn(async move { node.run(tree).await });
    while !fs::exists(&socket).unwrap() {
        yield_now().await;
    }
    let Ok(Reply::Processes(found)) = ask(&socket, Request::Search { text: "tree".into(), max: 9 }).await
    else {
        panic!("no tree")
    };
    // It answers when all its children have started.
    ask(&socket, Request::State { process: found[0].id.clone() }).await.unwrap();

    assert!(matches!(ask(&socket, Request::Drain).await, Ok(Reply::Done)));
    // A second request does not interrupt the shutdown.
    while !matches!(ask(&socket, Request::Drain).await, Err(why) if why.to_string().contains("already")) {}
    may_end.notify_one();
    running.await.unwrap().unwrap();
    assert!(!fs::exists(&socket).unwrap(), "the console has ended with the rest");
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_requests_are_refused_and_the_socket_is_removed_at_the_end() {
    use std::io::{BufRead, BufReader, Write};

    let (node, socket, greeter) = node("ends").await;
    let there = socket.to_path_buf();
    let answers = spawn_blocking(move || {
        let mut stream = BufReader::new(std::os::unix::net::UnixStream::connect(there).unwrap());
        let (mut first, mut second) = (String::new(), String::new());
        stream.get_mut().write_all(b"{\"dance\":{}}\n\"node\"\n").unwrap();
        stream.read_line(&mut first).unwrap();
        stream.read_line(&mut second).unwrap();
        (first, second)
    });
    let (first, second) = answers.await.unwrap();
    assert!(first.contains("refused") && first.contains("dance"), "{first}");
    assert!(second.contains("ends"), "{second}");

    let is_tree = |id: &ProcessId| node.process_info(*id).is_some_and(|info| info.parent.is_none());
    let tree = node.processes().find(|id| *id != greeter.id() && is_tree(id));
    node.stop(tree.unwrap(), Exit::Normal, None).await.unwrap();
    assert!(!fs::exists(&socket).unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_program_runs_without_a_console_if_its_socket_cannot_be_created() {
    const NOWHERE: &str = "/nowhere";
    if env::var_os("XDG_RUNTIME_DIR").is_none_or(|place| place != NOWHERE) {
        // The environment of a program is that which it was started with.
        let mut again = rerun("a_program_runs_without_a_console_if_its_socket_cannot_be_created");
        assert!(again.env("XDG_RUNTIME_DIR", NOWHERE).status().unwrap().success());
        return;
    }
    let node = Node::new("homeless");
    node.start(Supervisor::one_for_one("tree").child(Console::child(&node))).await.unwrap();
    let chosen = Console::child(ConsoleArgs::new(&node).socket("/nowhere/s"));
    assert!(node.start(Supervisor::one_for_one("tree").child(chosen)).await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn two_nodes_of_one_name_have_consoles_in_one_program() {
    let nodes = [Node::new("twin"), Node::new("twin")];
    for node in &nodes {
        node.start(Supervisor::one_for_one("tree").child(Console::child(node))).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_console_that_was_killed_comes_back() {
    let (_node, socket, _) = node("killed").await;
    let Ok(Reply::Tree(tree)) = ask(&socket, Request::Tree).await else { panic!("no tree") };
    let console = &tree.roots[0].children[0].id;
    // It may be gone before it has said so.
    let _ = ask(&socket, Request::Kill { process: console.clone() }).await;
    while ask(&socket, Request::Process { process: console.clone() }).await.is_ok()
        || ask(&socket, Request::Node).await.is_err()
    {
        yield_now().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_endless_state_is_truncated() {
    struct Talker;
    impl GenServer for Talker {
        type Args = ();
        async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
            Ok(Talker)
        }
        fn inspect(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            loop {
                f.write_str("and so on, ")?;
            }
        }
    }
    let (node, socket, _) = node("talks").await;
    let process = node.start(Talker::child(())).await.unwrap().id().to_string();
    let state = ask(&socket, Request::State { process }).await;
    assert!(matches!(state, Ok(Reply::State(state)) if state.state.ends_with('…')));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_program_without_a_store_says_so() {
    let (_node, socket, _) = node("storeless").await;
    let answer =
        ask(&socket, Request::Store { store: None, request: throng_console::StoreRequest::Names }).await;
    let reason = if cfg!(feature = "durable") { "has no store" } else { "without the feature `durable`" };
    assert!(matches!(&answer, Err(ClientError::Refused(why)) if why.contains(reason)), "{answer:?}");
}

/// A cleaner of temporary files removed the socket, and the node could not be reached until its restart.
#[tokio::test(flavor = "multi_thread")]
async fn o24_a_removed_socket_comes_back() {
    let (_node, socket, _) = node("cleaned").await;
    fs::remove_file(&socket).unwrap();
    eventually("the socket exists again", || socket.exists()).await;
    assert!(matches!(ask(&socket, Request::Node).await, Ok(Reply::Node(_))));
}

/// The temporary folder of macOS has 49 bytes, and the path of a socket at most 103.
#[tokio::test(flavor = "multi_thread")]
async fn o24_a_node_with_a_long_name_is_found_in_a_long_temporary_folder() {
    const NAME: &str = "THRONG_TEST_NODE";
    if let Ok(name) = env::var(NAME) {
        let node = Node::new(&name);
        let console = node.start(Console::child(&node)).await.unwrap();
        assert!(throng_console::nodes().unwrap().iter().any(|found| found.is_called(&name)));
        return node.stop(console, Exit::Shutdown, None).await.unwrap();
    }
    for length in [49, 120] {
        let folder = format!("{:-<length$}", format!("/tmp/throng-long-{}", std::process::id()));
        fs::create_dir(&folder).unwrap();
        let mut program = rerun(&current_test());
        program.env_remove("XDG_RUNTIME_DIR").env("TMPDIR", &folder).env(NAME, "long".repeat(10));
        let output = program.output().unwrap();
        fs::remove_dir_all(&folder).unwrap();
        assert!(output.status.success(), "{length} bytes: {output:?}");
    }
}
