//! Untrusted names of processes, on an operator's terminal.

use std::{
    env,
    io::{BufRead, BufReader, Write},
    os::unix::net::UnixListener,
    path::PathBuf,
    thread,
};

use throng_runtime::{Node, ProcessId};
use tokio::sync::oneshot;

use super::{answer, say};
use crate::mill::mill;

/// A process that calls itself so.
async fn labelled(node: &Node, label: String) -> ProcessId {
    let (tell, told) = oneshot::channel();
    let process = node.spawn(async move |ctx| {
        ctx.set_label(&*label);
        let _ = tell.send(());
        std::future::pending::<()>().await
    });
    told.await.unwrap();
    process
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_label_is_shortened_except_in_json() {
    let (node, socket) = mill("long-labels").await;
    for (word, letter, times) in
        [("plain", "x", 70_000), ("tens", "x", 10_000), ("wide", "店", 70_000), ("marks", "\u{301}", 70_000)]
    {
        let label = format!("{word} {}", letter.repeat(times));
        let process = labelled(&node, label.clone()).await;
        for command in [format!("ps {word}"), "tree".to_owned(), format!("info {process}")] {
            let shown = answer(&socket, &command).await;
            assert!(shown.contains(word), "{command}: {shown:.2000}");
            let longest = shown.lines().map(|line| line.chars().count()).max().unwrap();
            assert!(longest < 1_500, "{command} has a line of {longest} letters for {word}");
        }
        let json = answer(&socket, &format!("--json ps {word}")).await;
        assert!(json.contains(&label), "{word}: {json:.200}");
    }
    // The columns of the others are as narrow as before.
    let all = answer(&socket, "ps <").await;
    assert!(all.lines().all(|line| line.chars().count() < 250), "{all}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_right_to_left_label_does_not_reorder_the_text_beside_it() {
    let (node, socket) = mill("right-to-left").await;
    for (label, shown) in [
        ("find שלום", "\u{2068}find שלום\u{2069}"),
        ("find \u{202e}12", "find ·12"),
        ("find \u{2069}\u{2067}12", "find ··12"),
        ("find سلام 7", "\u{2068}find سلام 7\u{2069}"),
        ("find\u{200b} \u{200f}me", "find· ·me"),
    ] {
        let process = labelled(&node, label.to_owned()).await;
        for command in ["ps find".to_owned(), "tree".to_owned(), format!("info {process}")] {
            let answer = answer(&socket, &command).await;
            assert!(answer.contains(shown), "{label:?} is not {shown:?} in {command}: {answer:?}");
        }
        node.exit(process, throng_runtime::Exit::Kill);
        node.wait(process).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_empty_label_is_ignored() {
    let (node, socket) = mill("empty-labels").await;
    for label in ["", " ", "\t\n", "\u{200b}", "\u{202e}\u{3000}"] {
        let process = labelled(&node, label.to_owned()).await;
        let shown = answer(&socket, &format!("ps {process}")).await;
        let cells: Vec<_> = shown.lines().nth(1).unwrap().split_whitespace().collect();
        assert_eq!(cells[..2], [&*process.to_string(), "labelled"], "{label:?}: {shown:?}");
        let shown = answer(&socket, "tree").await;
        assert!(shown.contains(&format!("labelled {process}")), "{label:?}: {shown:?}");
        assert!(!answer(&socket, &format!("info {process}")).await.contains("Label"), "{label:?}");
    }
}

/// The console of a stranger's program, which answers each question with the next of these lines.
fn stranger(name: &str, replies: &[&'static str]) -> PathBuf {
    let socket = env::temp_dir().join(format!("throng-cli-{name}-{}", std::process::id()));
    let _ = std::fs::remove_file(&socket);
    let (listener, replies) = (UnixListener::bind(&socket).unwrap(), replies.to_vec());
    thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = BufReader::new(stream.unwrap());
            let mut question = String::new();
            stream.read_line(&mut question).unwrap();
            for reply in &replies {
                writeln!(stream.get_mut(), "{reply}").unwrap();
            }
        }
    });
    socket
}

/// In JSON: clears the screen by a code of one letter and of two, begins a line of its own, and turns the
/// direction.
const HOSTILE: &str = r"\u009b2J\u001b]0;mine\u0007\r\n\u2028\u202ex";

fn is_harmless(answer: &str) -> bool {
    let harms = |letter: char| {
        (letter.is_control() && letter != '\n') || matches!(letter, '\u{2028}' | '\u{202a}'..='\u{202e}')
    };
    !answer.contains(harms)
}

#[tokio::test(flavor = "multi_thread")]
async fn every_field_of_a_reply_is_sanitized() {
    let seen =
        r#"{"id":"X","called":"X","runs":"X","status":"X","queue":1,"growth_per_second":1,"busy_percent":1}"#;
    let branch = r#"{"id":"X","called":"X","status":"X","children":[],"others":0}"#;
    let peers = r#"{"first":["X","X"],"total":2}"#;
    for (number, (command, lines, reply)) in [
        ("tree", 1, format!(r#"{{"tree":{{"roots":[{branch}],"others":0,"is_cut":false}}}}"#)),
        ("ps", 2, format!(r#"{{"processes":[{seen}]}}"#)),
        ("trace 1.1 --max 1", 2, r#"{"event":{"at":7,"did":"X","message":"X"}}"#.to_owned()),
        ("breaker", 2, r#"{"breakers":[{"name":"X","state":"X","milliseconds_left":null,"refused":0}]}"#.to_owned()),
        ("log-level", 2, r#"{"log_filter":{"filter":"X","seconds_left":null,"usual":"X"}}"#.to_owned()),
        ("flame", 2, r#"{"profile":{"work":[{"runs":"X","label":"X","message":"X","samples":9}],"samples":9,"folded":"X"}}"#.to_owned()),
        ("info 1.1", 13, format!(
            r#"{{"process":{{"seen":{seen},"label":"X","started_by":["X"],"restarts":1,"works_for":["X"],"dropped":1,"memory_bytes":1,"traps_exits":false,"links":{peers},"monitors":{peers},"monitored_by":{peers}}}}}"#
        )),
        ("flame X", 4, r#"{"functions":{"functions":[{"frame":{"function":"X","place":"X"},"own_samples":1,"samples":1}],"samples_per_core":9,"folded":"X","notes":["X"]}}"#.to_owned()),
        ("stack 1.1", 10, r#"{"stack":{"processes":[{"process":{"id":"X","called":"X"},"activity":"X","message":"X","stacks":[[{"function":"X","place":"X"}]],"note":"X","callees":["X"],"queue":1,"messages":[["X",1]]}],"cycle":[{"id":"X","called":"X"}],"notes":["X"]}}"#.to_owned()),
        ("memory", 7, r#"{"memory":{"heap":null,"caches":[{"kind":"X","name":"X","bytes":1,"bytes_max":null}],"mailboxes":[{"process":{"id":"X","called":"X"},"messages":1}],"notes":["X"]}}"#.to_owned()),
        ("kill 1.1", 1, r#"{"refused":"X"}"#.to_owned()),
    ]
    .into_iter()
    .enumerate()
    {
        let reply: &'static str = reply.replace('X', HOSTILE).leak();
        let socket = stranger(&format!("stranger-{number}"), &[reply, "\"done\""]);
        let output = say(&socket, command).await;
        let shown = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(is_harmless(&shown) && shown.contains("2J"), "{command}: {shown:?}");
        assert_eq!(shown.lines().count(), lines, "{command}: {shown:?}");

        let socket = stranger(&format!("stranger-json-{number}"), &[reply, "\"done\""]);
        let output = say(&socket, &format!("--json {command}")).await;
        let json = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(is_harmless(&json), "{command}: {json:?}");
        if !command.starts_with("kill") {
            let first: serde_json::Value = serde_json::from_str(json.lines().next().unwrap()).unwrap();
            assert_eq!(first, serde_json::from_str::<serde_json::Value>(reply).unwrap(), "{command}");
        }
    }
}

/// The advice was to add a console, which the program had.
#[test]
fn o24_the_error_for_a_node_that_is_not_found_names_the_variables_and_the_option() {
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_throng"));
    let output = command.args(["--node", "elsewhere", "ps"]).output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(["XDG_RUNTIME_DIR", "TMPDIR", "--socket"].iter().all(|part| error.contains(part)), "{error}");
}
