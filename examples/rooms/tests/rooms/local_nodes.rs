//! `rooms --cluster 3`, as real programs. These are also the tests of that flag of `App`.

use std::{
    net::{SocketAddr, TcpListener},
    os::unix::process::CommandExt,
    path::Path,
    process::Command,
};

use serde_json::{Value, json};
use tempfile::tempdir;
use throng_test_support::program::{self, Program};
use throng_test_support::{consecutive_free_ports, free_port, http::Request, signal, until, websocket::Raw};

/// The program, with its data and its sockets in this folder.
fn rooms(folder: &Path, port: u16, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_rooms"));
    command.args(arguments).current_dir(folder).env_clear().process_group(0);
    command.env("XDG_RUNTIME_DIR", folder).env("THRONG_ENV", "dev").env("PORT", port.to_string());
    command
}

fn three_addresses() -> [SocketAddr; 3] {
    consecutive_free_ports().map(|port| ([127, 0, 0, 1], port).into())
}

async fn history(address: SocketAddr) -> Value {
    let mut history = None;
    until("a node has the history", async || {
        let response = Request::get(address, "/rooms/lobby/messages").try_send().await;
        history = response.ok().filter(|response| response.status == 200);
        history.is_some()
    })
    .await;
    history.unwrap().json()
}

/// Repeats a push until it is saved, as the page does, and returns the number of the message.
async fn say(address: SocketAddr, id: u64, text: &str) -> Value {
    let mut message = None;
    until("a message is saved", async || {
        let mut socket = Raw::upgraded(address).await;
        socket.text(r#"["1", "join", "room:lobby", "phx_join", {"name": "Ada"}]"#).await;
        socket.text(&json!(["1", "say", "room:lobby", "say", { "id": id, "text": text }]).to_string()).await;
        let reply = loop {
            let frame: Value = serde_json::from_slice(&socket.read_frame().await.unwrap().1).unwrap();
            if frame[1] == "say" {
                break frame[4].clone();
            }
        };
        message = (reply["status"] == "ok").then(|| reply["response"].clone());
        message.is_some()
    })
    .await;
    message.unwrap()["number"].clone()
}

async fn error_of(command: &mut Command) -> String {
    let output = program::run(command).await;
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    String::from_utf8(output.stderr).unwrap()
}

#[tokio::test]
async fn a_room_loses_and_doubles_no_message_when_its_node_is_killed() {
    let (folder, addresses) = (tempdir().unwrap(), three_addresses());
    let mut launcher =
        Program::start_merged(&mut rooms(folder.path(), addresses[0].port(), &["--cluster", "3"]));
    let mut pids = Vec::new();
    for (number, address) in (1..).zip(addresses) {
        pids.push(launcher.wait_for(&format!("rooms-{number}  http://{address}  pid ")).await);
    }
    for address in addresses {
        history(address).await;
    }
    assert_eq!(say(addresses[0], 1, "before").await, 1);

    let host = history(addresses[0]).await["node"].as_str().unwrap().to_owned();
    let index = ["rooms-1", "rooms-2", "rooms-3"].iter().position(|name| *name == host).unwrap();
    signal("KILL", pids[index].parse().unwrap());
    let survivor = addresses[(index + 1) % 3];
    assert_eq!(say(survivor, 1, "before").await, 1);
    assert_eq!(say(survivor, 2, "after").await, 2);

    launcher.wait_for(&format!("{host} has started again")).await;
    let history = history(addresses[index]).await;
    let texts = history["messages"].as_array().unwrap().iter().map(|message| &message["text"]);
    assert_eq!(Vec::from_iter(texts), ["before", "after"]);

    launcher.stop().await;
    assert!(addresses.iter().all(|address| TcpListener::bind(address).is_ok()), "a node still listens");
    assert!(folder.path().join("rooms.data/cluster-3/rooms-3").exists());
}

#[tokio::test]
async fn each_request_of_a_burst_is_logged_while_the_node_runs() {
    let (folder, port) = (tempdir().unwrap(), free_port());
    let mut node = Program::start_merged(rooms(folder.path(), port, &[]).env("ROOMS__LOG", "info"));
    node.wait_for("Page: ").await;
    for _ in 0..50 {
        assert_eq!(Request::get(([127, 0, 0, 1], port).into(), "/settings").send().await.status, 200);
    }
    for _ in 0..50 {
        node.wait_for(r#""}: throng::http: request ended method="GET" route="/settings" status=200 "#).await;
    }
    // Without a route, the log has the client's path.
    Request::get(([127, 0, 0, 1], port).into(), r#"/a"b\c"#).send().await;
    node.wait_for(r#" route="unmatched" path="/a\"b\\c" status=404 duration_ms="#).await;
    node.stop().await;
}

#[tokio::test]
async fn a_node_that_fails_stops_the_others() {
    let (folder, addresses) = (tempdir().unwrap(), three_addresses());
    // Only the second node has this port for its metrics.
    let _taken = TcpListener::bind(addresses[1]).unwrap();
    let mut command = rooms(folder.path(), 0, &["--cluster=3"]);
    let error = error_of(command.env("ROOMS__WEB__METRICS_ADDRESS", addresses[0].to_string())).await;
    assert!(error.contains("rooms-2 | Error: ") && error.contains("rooms-2 has failed"), "{error}");
    assert!(TcpListener::bind(addresses[0]).is_ok(), "the first node still listens");
}

#[tokio::test]
async fn a_cluster_that_cannot_run_is_refused_before_a_node_starts() {
    let (folder, addresses) = (tempdir().unwrap(), three_addresses());
    let _taken = TcpListener::bind(addresses[2]).unwrap();
    let cases = [
        ("0", ("THRONG_ENV", "dev"), "takes 1 to 20 nodes"),
        ("three", ("THRONG_ENV", "dev"), "as in `--cluster 3`"),
        ("3", ("THRONG_ENV", "prod"), "set THRONG_ENV=dev"),
        ("3", ("THRONG_ENV", "dev"), "rooms-3 cannot listen on"),
        ("3", ("ROOMS__APP__PAGE_SIZE", "0"), "expected 1 to 1,000 messages"),
        ("3", ("ROOMS__CLUSTER__ADVERTISE", "127.0.0.1:7400"), "only in production"),
    ];
    for (count, (variable, value), expected) in cases {
        let mut command = rooms(folder.path(), addresses[0].port(), &["--cluster", count]);
        let error = error_of(command.env(variable, value)).await;
        assert!(error.contains(expected), "{error}");
    }
    assert!(!folder.path().join("rooms.data").exists());
}
