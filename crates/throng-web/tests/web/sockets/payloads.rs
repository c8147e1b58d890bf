//! §2.5, §4.2: payloads that clients send, and why one is refused.

use serde::Deserialize;
use serde_json::{Value, json};
use throng_runtime::Exit;
use throng_web::{Channel, JoinError, Payload, Reply, Socket, SocketRouter};

use crate::sockets::support::{Client, Log, Server};

/// A channel that replies with the event it deserialized.
struct Form;

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Entries {
    name: Option<String>,
    #[serde(default)]
    age: u8,
    address: Option<Address>,
    refuse: Option<Value>,
}

#[derive(Debug, Deserialize)]
struct Address {
    street: String,
    #[serde(default)]
    floors: Vec<u8>,
}

#[derive(Debug, Deserialize)]
#[serde(tag = "event", content = "payload", rename_all = "snake_case")]
enum FormIn {
    Fill {
        name: Option<String>,
        #[serde(default)]
        age: u8,
    },
    Entries(Entries),
    Maybe(Option<Entries>),
    Nothing,
    Text(String),
    Address(Address),
    Any(Payload),
}

impl Channel for Form {
    type Assigns = ();
    type Params = Entries;
    type Event = FormIn;

    async fn join(entries: Entries, socket: &mut Socket<'_, Self>) -> Result<Form, JoinError> {
        match &entries.refuse {
            Some(Value::String(why)) => return Err(JoinError::refused(why)),
            Some(other) => return Err(JoinError::with(other)),
            None => {}
        }
        let street = entries.address.as_ref().map(|address| &*address.street).unwrap_or_default();
        socket.reply_to_join(json!({ "read": format!("{:?} {}{street}", entries.name, entries.age) }))?;
        Ok(Form)
    }

    async fn handle_in(&mut self, event: FormIn, _: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        Ok(match event {
            FormIn::Text(text) => Reply::ok(text),
            FormIn::Any(payload) => Reply::ok(payload),
            FormIn::Fill { name, age } => Reply::ok(format!("{name:?} {age}")),
            FormIn::Entries(Entries { name, age, .. }) => Reply::ok(format!("{name:?} {age}")),
            FormIn::Address(Address { street, floors }) => Reply::ok(format!("{street} {floors:?}")),
            FormIn::Maybe(entries) => Reply::ok(entries.is_some()),
            FormIn::Nothing => Reply::ack(),
        })
    }
}

async fn server() -> Server {
    let sockets = SocketRouter::new(async |_| Ok(())).channel::<Form>("form:*");
    Server::with(|builder| builder.socket("/forms", sockets)).await
}

async fn client(server: &Server, vsn: &str) -> Client {
    Client::connect(server.addr, &format!("/forms/websocket?vsn={vsn}")).await
}

#[tokio::test]
async fn c4_2_null_params_are_equivalent_to_an_empty_object() {
    let server = server().await;
    let mut client = client(&server, "2.0.0").await;
    for params in [json!(null), json!({})] {
        let (_, reply) = client.try_join("form:1", params.clone()).await;
        assert_eq!(reply, json!({"status": "ok", "response": {"read": "None 0"}}), "{params}");
        for event in ["fill", "entries"] {
            assert_eq!(
                client.ask("form:1", event, params.clone()).await,
                ("ok".into(), json!("None 0")),
                "{event}"
            );
        }
        assert_eq!(client.ask("form:1", "nothing", params.clone()).await, ("ok".into(), json!({})));
        assert_eq!(client.ask("form:1", "address", params.clone()).await.0, "error");
    }
    assert_eq!(client.ask("form:1", "maybe", json!(null)).await, ("ok".into(), json!(false)));
    assert_eq!(client.ask("form:1", "maybe", json!({})).await, ("ok".into(), json!(true)));
    assert_eq!(client.ask("form:1", "any", json!(null)).await, ("ok".into(), json!(null)));
}

#[tokio::test]
async fn an_unpaired_surrogate_is_read_as_the_replacement_character() {
    let server = server().await;
    let mut client = client(&server, "2.0.0").await;
    client.join("form:1").await;
    // As JavaScript's `JSON.stringify` writes "👋🌍".slice(0, 3), and worse.
    for (sent, read) in [
        (r"\ud83d\udc4b\ud83c", "👋\u{fffd}"),
        (r"\uD83D", "\u{fffd}"),
        (r"\udc4b!", "\u{fffd}!"),
        (r"\ud83d\ud83d\udc4b", "\u{fffd}👋"),
        (r"\ud83d\n", "\u{fffd}\n"),
        (r"\ud83dx\udc4b", "\u{fffd}x\u{fffd}"),
        (r"\ud83d\\udc4b", "\u{fffd}\\udc4b"),
        (r"\\ud83d", "\\ud83d"),
        (r"\\\ud83d", "\\\u{fffd}"),
        (r"\ud83d\udc4b", "👋"),
    ] {
        client.send(format!(r#"["1","t","form:1","text","{sent}"]"#)).await;
        assert_eq!(client.reply_to(&json!("t")).await["response"], read, "{sent}");
        client.send(format!(r#"["1","a","form:1","any",{{"{sent}":["{sent}"]}}]"#)).await;
        assert_eq!(client.reply_to(&json!("a")).await["response"], json!({ read: [read] }), "{sent}");
    }
    // In a topic and an event too; and in the parameters of a join.
    client.send(r#"["2","2","form:\ud83d","phx_join",{"name":"\ud83c"}]"#).await;
    assert_eq!(client.reply_to(&json!("2")).await["response"]["read"], "Some(\"\u{fffd}\") 0");
    assert_eq!(client.ask("form:\u{fffd}", "text", json!("x")).await.1, "x");
    client.send(r#"["1","3","form:1","te\ud83dxt","x"]"#).await;
    assert_eq!(client.reply_to(&json!("3")).await["response"]["reason"], "unknown event");
}

#[tokio::test]
async fn an_unpaired_surrogate_is_replaced_in_version_1_too() {
    let server = server().await;
    let mut client = client(&server, "1.0.0").await;
    client.send(r#"{"topic":"form:1","event":"phx_join","ref":"1","payload":{"name":"\ud83d"}}"#).await;
    assert_eq!(client.receive().await["payload"]["response"]["read"], "Some(\"\u{fffd}\") 0");
}

#[tokio::test]
async fn a_refused_join_logs_its_reason_without_values() {
    let (log, _listening) = Log::capture();
    let server = server().await;
    let mut client = client(&server, "2.0.0").await;
    for (params, parts) in [
        (json!({"address": {}}), ["address", "missing field `street`"]),
        (json!({"address": {"street": "hunter2", "floors": [1, "hunter2"]}}), ["address.floors[1]", "u8"]),
        (json!({"age": "hunter2"}), ["age", "u8"]),
        (json!({"age": 12345}), ["age", "u8"]),
        (json!({"name": ["hunter2"]}), ["name", "string"]),
        (json!({"nickname": "hunter2"}), ["nickname", "unknown field"]),
        (json!("hunter2"), ["invalid params", "Entries"]),
    ] {
        let before = log.lines_with("join refused").len();
        let (_, reply) = client.try_join("form:1", params.clone()).await;
        assert_eq!(reply, json!({"status": "error", "response": {"reason": "invalid params"}}), "{params}");
        let refused = log.lines_with("join refused");
        assert_eq!(refused.len(), before + 1);
        for part in parts {
            assert!(refused[before].contains(part), "{part} in {}", refused[before]);
        }
    }
    client.try_join("form:1", json!({"refuse": "members only"})).await;
    client.try_join("form:1", json!({"refuse": {"reason": "closed", "note": "hunter2"}})).await;
    assert_eq!((log.lines_with("members only").len(), log.lines_with("closed\"").len()), (1, 1));
    assert!(!log.text().contains("hunter2") && !log.text().contains("12345"), "{}", log.text());
}

#[tokio::test]
async fn a_refused_event_logs_its_reason_at_debug_level() {
    let (log, _listening) = Log::capture_of("throng::web=debug");
    let server = server().await;
    let mut client = client(&server, "2.0.0").await;
    client.join("form:1").await;
    for (event, payload, part) in [
        ("fill", json!({"name": "hunter2", "age": "hunter2"}), "age"),
        ("address", json!({"floors": []}), "missing field `street`"),
        ("text", json!({}), "string"),
        ("no_such", json!({}), "unknown event"),
    ] {
        assert_eq!(client.ask("form:1", event, payload).await.0, "error");
        let refused = log.lines_with("event refused");
        let last = refused.last().unwrap();
        assert!(last.contains(event) && last.contains(part), "{part} in {last}");
    }
    assert!(!log.text().contains("hunter2"), "{}", log.text());
}
