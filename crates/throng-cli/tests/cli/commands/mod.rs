//! The commands that inspect a running program.

mod cluster;
mod names;
mod stacks;

use std::{path::Path, process::Output, time::SystemTime};

use throng_runtime::{
    Distribution, MergedDuplicate, MovingProcess, NodeProcesses,
    breaker::{Breaker, TripPolicy},
    status::{Column, Row, StatusTable},
};
use tokio::task::spawn_blocking;

use crate::mill::{mill, throng};

async fn say(socket: &Path, words: &str) -> Output {
    let mut command = throng(socket);
    command.args(words.split(' '));
    spawn_blocking(move || command.output()).await.unwrap().unwrap()
}

async fn answer(socket: &Path, words: &str) -> String {
    let output = say(socket, words).await;
    assert!(output.status.success(), "{words}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn o24_a_busy_process_is_found_and_inspected() {
    let (_node, socket) = mill("commands").await;
    let busy = answer(&socket, "ps").await;
    let miller = busy.lines().find(|line| line.contains("miller")).unwrap_or_else(|| panic!("{busy}"));
    let id = miller.split_whitespace().next().unwrap().trim_matches(['<', '>']);

    let first = answer(&socket, "ps < --max 1").await;
    assert!(
        first.lines().count() == 3
            && first.ends_with("more processes were found; raise --max to list them\n"),
        "{first}"
    );
    let unmeasured = answer(&socket, &format!("--json ps {id}")).await;
    assert!(unmeasured.contains("\"busy_percent\":null"), "{unmeasured}");

    let tree = answer(&socket, "tree").await;
    assert!(tree.starts_with("mill <") && tree.contains(&format!("─ miller <{id}>")), "{tree}");
    let info = answer(&socket, &format!("info {id}")).await;
    assert!(info.contains("Started by") && info.contains("\"mill\""), "{info}");
    assert!(
        answer(&socket, "info Miller").await.contains(&format!("<{id}>")),
        "what one alone is called is enough"
    );
    let unknown = say(&socket, "info baker").await;
    assert!(String::from_utf8_lossy(&unknown.stderr).contains("no process is named baker"), "{unknown:?}");
    let trace = answer(&socket, &format!("trace {id} --max 4")).await;
    assert_eq!(trace.lines().filter(|line| line.ends_with("Mill")).count(), 4, "{trace}");
    let flame = answer(&socket, "flame --for 1").await;
    let first = flame.lines().nth(1).unwrap_or_default();
    assert!(first.contains("miller") && first.contains("Mill ") && first.contains('█'), "{flame}");
    assert!(answer(&socket, "flame --for 1 --folded").await.contains(";miller;"));
    let json = answer(&socket, &format!("--json state {id}")).await;
    assert!(json.starts_with("{\"state\":"), "{json}");

    assert_eq!(answer(&socket, &format!("kill {id}")).await, "");
    // For a moment it is known as one that ends.
    let refused = loop {
        let output = say(&socket, &format!("info {id}")).await;
        if !output.status.success() {
            break output;
        }
    };
    assert!(String::from_utf8_lossy(&refused.stderr).contains("has exited"), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn o24_breakers_and_logs_are_seen_and_changed() {
    let (_node, socket) = mill("changes").await;
    assert_eq!(answer(&socket, "breaker").await, "the program has no circuit breakers\n");
    let _water = Breaker::builder("water", TripPolicy::Consecutive(1)).build().unwrap();
    assert_eq!(answer(&socket, "breaker").await, "BREAKER  STATE   REFUSED\nwater    closed        0\n");
    let disabled = answer(&socket, "--json breaker disable water").await;
    assert_eq!(
        disabled,
        "{\"breakers\":[{\"name\":\"water\",\"state\":\"disabled\",\"milliseconds_left\":null,\"refused\":0}]}\n"
    );

    assert_eq!(answer(&socket, "log-level").await, "info\n");
    assert_eq!(answer(&socket, "log-level warn").await, "warn\n");
    let debug = answer(&socket, "log-level debug --for 90m").await;
    assert!(debug.starts_with("debug, for another 1 h; then warn"), "{debug}");
}

#[tokio::test(flavor = "multi_thread")]
async fn o24_drain_says_what_the_program_needs_for_it() {
    let (_node, socket) = mill("drain").await;
    let refused = say(&socket, "drain").await;
    assert_eq!(refused.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&refused.stderr).contains("`Node::run`"), "{refused:?}");
}

#[tokio::test]
async fn a_missing_console_is_an_error() {
    let output = say(Path::new("/nowhere"), "tree").await;
    assert_eq!(output.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&output.stderr).contains("no reply from the node"), "{output:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn distributed_processes_are_listed_by_node_with_moves_and_merges() {
    const KEY: &str = "red\u{1b}[31m";
    let (node, socket) = mill("distributed").await;
    assert_eq!(answer(&socket, "distributed").await, "the node knows no distributed processes\n");
    node.list_distribution_with("rooms", || {
        let mut rooms = Distribution::default();
        (rooms.name, rooms.moving_count, rooms.merged_count) = ("rooms".to_owned(), 1, 7);
        rooms.nodes = vec![NodeProcesses { node: "chat-1".to_owned(), processes: 1_200 }];
        rooms.moving = vec![MovingProcess { key: KEY.to_owned(), from: "chat-1".to_owned() }];
        let [key, from, into] = ["lobby", "chat-2", "chat-1"].map(str::to_owned);
        rooms.merged = vec![MergedDuplicate { key, from, into, at: SystemTime::now() }];
        Some(rooms)
    });
    let shown = answer(&socket, "distributed").await;
    for line in [
        "rooms: 1,200 running, 1 moving, 0 to be relocated, 7 merged\n",
        "chat-1      1,200\n",
        "[31m  chat-1\n",
        "lobby   chat-2  chat-1",
    ] {
        assert!(shown.contains(line) && !shown.contains('\u{1b}'), "{shown}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn status_shows_the_tables_of_any_crate() {
    static REPLICAS: StatusTable<(), 1, 2> = StatusTable::new(
        "replica",
        "Replicas",
        ["host"],
        [Column::seconds("lag", "Its lag."), Column::counter("reads", "Reads so far.")],
        |()| {
            vec![
                Row::new([&"db-1"], [0.04, 1_200.0]),
                Row::new([&"\u{1b}[31m"], [f64::NAN, 0.0]).warn("down"),
            ]
        },
    );
    let source = std::sync::Arc::new(());
    REPLICAS.register(&source);
    let (_node, socket) = mill("status").await;
    let shown = answer(&socket, "status").await;
    let table = "\
Replicas
HOST   WARNING    LAG  READS
db-1            40 ms  1,200
·[31m  down         –      0
";
    assert!(shown.contains(table), "{shown}");
    let json = answer(&socket, "status --json").await;
    assert!(json.contains(r#""values":[0.04,1200.0]"#), "{json}");
}
