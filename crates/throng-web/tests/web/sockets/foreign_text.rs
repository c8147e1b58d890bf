//! §15: client text is escaped in the log, so that it cannot forge lines or send control codes to a terminal.

use serde::Deserialize;
use serde_json::{Value, json};
use throng_runtime::Exit;
use throng_web::{Channel, JoinError, Refusal, Reply, Socket, SocketRouter};

use crate::sockets::support::{Client, Log, Server, eventually, soon};

/// A line end with a line that looks like one of the log, a terminal code, the end of a quotation, and a mark
/// that turns the order of letters.
const FORGED: &str = "x\n2026-01-01T00:00:00Z ERROR throng: forged\r\u{1b}[2J\u{9b}31m\"\u{202e}\u{7f}\u{0}y";

/// A channel that puts client text into refusals, exit reasons and panics.
struct FailingChannel;

#[derive(Deserialize)]
struct IncomingEvent {
    event: String,
    payload: Value,
}

impl Channel for FailingChannel {
    type Assigns = String;
    type Params = Value;
    type Event = IncomingEvent;

    async fn join(params: Value, _: &mut Socket<'_, Self>) -> Result<FailingChannel, JoinError> {
        match (params["refuse"].as_str(), params["crash"].as_str(), params["panic"].as_str()) {
            (Some(why), ..) => Err(JoinError::refused(why)),
            (_, Some(why), _) => Err(JoinError::Crashed(Exit::other(why.to_owned()))),
            (.., Some(why)) => panic!("{why}"),
            _ => Ok(FailingChannel),
        }
    }

    async fn handle_in(&mut self, said: IncomingEvent, _: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        let text = said.payload["text"].as_str().unwrap_or_default().to_owned();
        match &*said.event {
            "stop" => Err(Exit::shutdown_with(text)),
            "panic" => panic!("{text}"),
            "crash" => Err(Exit::other(text)),
            unknown => Err(Exit::other(format!("no handler for {unknown}"))),
        }
    }
}

/// A socket router whose clients choose their socket id and refusal reason.
fn sockets() -> SocketRouter<String> {
    SocketRouter::new(async |info: throng_web::ConnectInfo| match info.params.text("refuse") {
        Some(why) => Err(Refusal::because(why.to_owned())),
        None => Ok(info.params.text("user").unwrap_or_default().to_owned()),
    })
    .id(|user: &String| Some(user.clone()))
    .channel::<FailingChannel>("room:*")
}

/// Asserts that the log has no forged lines and no terminal control codes.
fn check(log: &Log, parts: &[&str]) {
    let text = log.text();
    for line in text.split_terminator('\n') {
        let codes: String = line.chars().filter(|c| c.is_control() || *c == '\u{202e}').collect();
        assert!(codes.is_empty() && line.contains(" throng::web: "), "{line:?}");
    }
    for part in parts {
        assert!(text.contains(part), "{part} in {text}");
    }
}

#[tokio::test]
async fn c15_client_text_is_escaped_in_every_log_field() {
    let (log, _listening) = Log::capture_of("throng::web=debug");
    let server = Server::with(|builder| builder.socket("/parrots", sockets())).await;
    let encoded: String = FORGED.bytes().map(|byte| format!("%{byte:02x}")).collect();
    let path = format!("/parrots/websocket?vsn=2.0.0&user={encoded}");
    let refused = Client::try_connect(server.addr, &format!("{path}&refuse={encoded}"), &[]).await;
    assert_eq!(refused.err().unwrap().status, 403);
    let topic = format!("room:{FORGED}");
    for how in ["refuse", "crash", "panic"] {
        let mut client = Client::connect(server.addr, &path).await;
        let (_, reply) = client.try_join(&topic, json!({ how: FORGED })).await;
        assert_eq!(reply["status"], "error");
        client.hang_up().await;
    }
    for event in ["stop", "panic", "crash", FORGED] {
        let mut client = Client::connect(server.addr, &path).await;
        client.join(&topic).await;
        client.push(Value::Null, &topic, event, json!({ "text": FORGED })).await;
        let end = client.receive().await;
        assert!(["phx_close", "phx_error"].contains(&end[3].as_str().unwrap()), "{end}");
        client.hang_up().await;
    }
    let mut client = Client::connect(server.addr, &path).await;
    assert_eq!(client.ask(&format!("nowhere:{FORGED}"), "echo", json!({})).await.0, "error");
    client.send("no message").await;
    client.close_code().await;
    eventually("the last channel to end", || log.lines_with("channel crashed").len() >= 5).await;
    soon("the end", server.wait_until_empty()).await;
    let parts = [
        "socket connected",
        "socket refused",
        "join refused",
        "channel joined",
        "channel ended",
        "channel crashed",
        "no handler for",
        "unmatched topic",
        "malformed message",
    ];
    check(&log, &parts);
}
