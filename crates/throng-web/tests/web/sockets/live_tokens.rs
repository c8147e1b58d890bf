//! §18.9: expiry, renewal and revocation of tokens while a socket is open.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, SystemTime},
};

use axum::{http::StatusCode, response::IntoResponse};
use serde_json::{Value, json};
use throng_web::{
    ConnectInfo, EndpointBuilder, Limits, Refusal, SocketRouter, Term, TokenGate, Tokens, Validity,
};

use crate::sockets::support::{Client, Refused, Server};

const SALT: &str = "user socket";
const PATH: &str = "/live/websocket?vsn=2.0.0";
const HOUR: Duration = Duration::from_secs(3600);

/// The assigns of a client whose token has its lifetime in it.
#[derive(Clone)]
struct Guest {
    name: String,
    until: SystemTime,
}

/// The token is a name and its lifetime in milliseconds.
fn guest(token: &str) -> Result<Guest, Refusal> {
    let (name, millis) = token.split_once(' ').ok_or(Refusal::because("no such token"))?;
    let left = Duration::from_millis(millis.parse().map_err(|_| Refusal::because("no such token"))?);
    Ok(Guest { name: name.to_owned(), until: SystemTime::now() + left })
}

fn guests() -> SocketRouter<Guest> {
    SocketRouter::new(async |info: ConnectInfo| guest(info.params.text("guest").unwrap_or_default()))
        .id(|guest: &Guest| Some(guest.name.clone()))
        .expires_at(|guest| Some(guest.until))
        .refresh(async |_, token: String| match token.as_str() {
            "panic" => panic!("told to"),
            "hang" => std::future::pending().await,
            token => guest(token),
        })
}

async fn guest_client(server: &Server, token: &str) -> Client {
    Client::connect(server.addr, &format!("{PATH}&guest={}", token.replace(' ', "+"))).await
}

/// Sends a new token, and returns the reply.
async fn renew(client: &mut Client, token: Value) -> Value {
    let reference = client.push(Value::Null, "phoenix", "access_token", json!({ "token": token })).await;
    client.reply_to(&reference.into()).await
}

async fn serve<A: Clone + Send + Sync + 'static>(sockets: SocketRouter<A>) -> Server {
    Server::with(|builder| builder.socket("/live", sockets)).await
}

#[tokio::test]
async fn c18_9_a_client_is_warned_before_token_expiry_then_closed_with_4001() {
    let server = serve(guests()).await;
    let mut client = guest_client(&server, "ada 100").await;
    let notice = client.receive().await;
    assert_eq!(
        (&notice[0], &notice[1], &notice[2], &notice[3]),
        (&Value::Null, &Value::Null, &json!("phoenix"), &json!("token_expiring"))
    );
    assert!(notice[4]["expires_in_ms"].as_u64().is_some_and(|left| left <= 100), "{notice}");
    assert_eq!(client.close().await, Some((4001, "token expired".to_owned())));
    server.wait_until_empty().await;
}

#[tokio::test]
async fn c18_9_a_renewed_token_extends_the_expiry() {
    let server = serve(guests()).await;
    let mut renewed = guest_client(&server, "ada 2000").await;
    let reply = renew(&mut renewed, json!("ada 3600000")).await;
    assert_eq!(reply["status"], "ok", "{reply}");
    assert!(reply["response"]["expires_in_ms"].as_u64().is_some_and(|left| left > 3_000_000), "{reply}");
    // It came later, for as long: when its time is over, so is what the other's would have been.
    let mut later = guest_client(&server, "bob 2000").await;
    assert_eq!(later.close_code().await, Some(4001));
    renewed.expect_nothing().await;
    // A shorter time counts as well.
    assert_eq!(renew(&mut renewed, json!("ada 1")).await["status"], "ok");
    assert_eq!(renewed.close_code().await, Some(4001));
}

#[tokio::test]
async fn c18_9_a_token_that_is_refused_changes_nothing() {
    let limits = Limits::default().with(|limits| limits.upgrade_timeout = Duration::from_millis(50));
    let server = Server::with(|builder| builder.limits(limits).socket("/live", guests())).await;
    let mut client = guest_client(&server, "ada 3600000").await;
    // The notice is due in an hour less half a minute.
    for (token, reason) in [
        (json!("nonsense"), "no such token"),
        (json!("eve 3600000"), "the token is another client's"),
        (json!("ada 0"), "token expired"),
        (json!("panic"), "refresh failed"),
        (json!("hang"), "refresh took too long"),
        (json!(7), "token missing"),
    ] {
        let expected = json!({"status": "error", "response": {"reason": reason}});
        assert_eq!(renew(&mut client, token).await, expected);
    }
    client.hang_up().await;
    server.wait_until_empty().await;
}

#[tokio::test]
async fn c18_9_without_a_token_gate_access_token_is_an_ordinary_event() {
    let server = Server::start().await;
    let mut client = server.client("ada").await;
    let reply = renew(&mut client, json!("ada 1")).await;
    assert_eq!(reply, json!({"status": "error", "response": {"reason": "unmatched topic"}}));
    client.hang_up().await;
}

#[tokio::test]
async fn c18_9_one_token_is_verified_at_a_time_while_the_connection_is_read() {
    let server = serve(guests()).await;
    let mut client = guest_client(&server, "ada 3600000").await;
    client.push(Value::Null, "phoenix", "access_token", json!({"token": "hang"})).await;
    let second = renew(&mut client, json!("ada 3600000")).await;
    assert_eq!(second["response"]["reason"], "another token is in hand");
    client.expect_nothing().await;
    client.hang_up().await;
    server.wait_until_empty().await;
}

/// A socket router with a `TokenGate`, and a counter of `connect` calls.
fn gated(tokens: &Arc<Tokens>) -> (SocketRouter<String>, TokenGate, Arc<AtomicUsize>) {
    let asked = Arc::new(AtomicUsize::new(0));
    let gate = TokenGate::new(tokens.clone(), SALT).param("user_token");
    let count = asked.clone();
    let sockets = SocketRouter::new(move |info: ConnectInfo| {
        count.fetch_add(1, Ordering::SeqCst);
        let name = info.token.and_then(|token| token.data.as_str().map(str::to_owned));
        async { name.ok_or(Refusal::FORBIDDEN) }
    });
    (sockets.id(|name: &String| Some(name.clone())).gate(gate.clone()), gate, asked)
}

fn limit_to_one_socket(builder: EndpointBuilder) -> EndpointBuilder {
    builder.limits(Limits::default().with(|limits| limits.sockets_max = 1)).error_handler(|refusal| {
        let reason = refusal.reason().unwrap_or_default().to_owned();
        (StatusCode::UNAUTHORIZED, reason).into_response()
    })
}

fn token(tokens: &Tokens, name: &str, signed_at: SystemTime) -> String {
    tokens.sign_for(SALT, name, Validity::lasting(HOUR).from_time(signed_at)).unwrap()
}

#[tokio::test]
async fn c18_9_expired_tokens_are_refused_before_the_connect_function_runs() {
    let tokens = Arc::new(Tokens::new([b'k'; 64]).unwrap());
    let (sockets, gate, asked) = gated(&tokens);
    let server = Server::with(|builder| limit_to_one_socket(builder).socket("/live", sockets)).await;
    let now = SystemTime::now();
    let alive = token(&tokens, "ada", now);
    let with = |token: &str| format!("{PATH}&user_token={token}");
    let client = Client::connect(server.addr, &with(&alive)).await;
    assert_eq!(asked.load(Ordering::SeqCst), 1);
    gate.revocations().revoke_before("eve", now);
    let dead = [
        (PATH.to_owned(), "token missing"),
        (with("nonsense"), "token invalid"),
        (with(&format!("{alive}x")), "token invalid"),
        (with(&token(&tokens, "ada", now - 2 * HOUR)), "token expired"),
        (with(&token(&tokens, "eve", now - HOUR / 2)), "token revoked"),
    ];
    for (path, reason) in dead {
        let refused = Client::try_connect(server.addr, &path, &[]).await.err().unwrap();
        assert_eq!(refused, Refused { status: 401, body: reason.to_owned() }, "the only place is taken");
    }
    let full = Client::try_connect(server.addr, &with(&alive), &[]).await.err().unwrap();
    assert_eq!(full.status, 503);
    assert_eq!(asked.load(Ordering::SeqCst), 1);
    client.hang_up().await;
}

#[tokio::test]
async fn c18_9_a_token_revoked_during_connect_is_refused() {
    let tokens = Arc::new(Tokens::new([b'k'; 64]).unwrap());
    let gate = TokenGate::new(tokens.clone(), SALT).param("user_token");
    let revocations = gate.revocations();
    let sockets = SocketRouter::with_state(revocations, async |revocations, _| {
        // The connection is not yet subscribed to `disconnect`.
        revocations.revoke("ada");
        Ok(())
    });
    let server = serve(sockets.gate(gate)).await;
    let token = token(&tokens, "ada", SystemTime::now() - HOUR / 2);
    let mut client = Client::connect(server.addr, &format!("{PATH}&user_token={token}")).await;
    assert_eq!(client.close().await, Some((1001, "disconnected".to_owned())));
}

#[tokio::test]
async fn c18_9_a_gate_takes_the_auth_token_and_renews_for_the_same_client_alone() {
    use base64::Engine as _;
    let tokens = Arc::new(Tokens::new([b'k'; 64]).unwrap());
    let (sockets, gate, _) = gated(&tokens);
    let server = serve(sockets).await;
    let now = SystemTime::now();
    let bearer = base64::prelude::BASE64_STANDARD_NO_PAD.encode(token(&tokens, "ada", now));
    let offer = format!("phoenix, base64url.bearer.phx.{bearer}");
    let mut client =
        Client::try_connect(server.addr, PATH, &[("sec-websocket-protocol", &offer)]).await.unwrap();
    let good = renew(&mut client, json!(token(&tokens, "ada", now))).await;
    assert_eq!(good["status"], "ok", "{good}");
    assert!(good["response"]["expires_in_ms"].as_u64().is_some_and(|left| left <= 3_600_000), "{good}");
    gate.revocations().revoke_before("ada", now - HOUR / 2);
    for (name, signed_at, reason) in [
        ("bob", now, "the token is another client's"),
        ("ada", now - 2 * HOUR, "token expired"),
        ("ada", now - HOUR * 3 / 4, "token revoked"),
    ] {
        let refused = renew(&mut client, json!(token(&tokens, name, signed_at))).await;
        assert_eq!(refused["response"]["reason"], reason);
    }
    client.hang_up().await;
}

/// Connects with a token; the error is the refusal reason.
async fn opens(server: &Server, token: &str) -> Result<(), String> {
    let client = Client::try_connect(server.addr, &format!("{PATH}&user_token={token}"), &[]).await;
    client.map(drop).map_err(|refused| refused.body)
}

/// A server that accepts any valid token.
async fn with_any_data(tokens: &Arc<Tokens>) -> (Server, TokenGate) {
    let gate = TokenGate::new(tokens.clone(), SALT).param("user_token");
    let sockets = SocketRouter::new(async |_| Ok(())).gate(gate.clone());
    let server = Server::with(|builder| {
        builder.socket("/live", sockets).error_handler(|refusal| {
            let reason = refusal.reason().unwrap_or_default().to_owned();
            (StatusCode::UNAUTHORIZED, reason).into_response()
        })
    });
    (server.await, gate)
}

#[tokio::test]
async fn c18_9_revocation_matches_numeric_and_nested_token_data() {
    let tokens = Arc::new(Tokens::new([b'k'; 64]).unwrap());
    let (server, gate) = with_any_data(&tokens).await;
    let data: [Term; 4] =
        [7.into(), "7".into(), [("id", 7)].into(), Term::Tuple(vec!["user".into(), 7.into()])];
    let tokens_of = |data: &Term| tokens.sign_at(SALT, data.clone(), SystemTime::now() - HOUR / 2).unwrap();
    for data in &data {
        assert_eq!(opens(&server, &tokens_of(data)).await, Ok(()), "{data:?}");
    }
    gate.revocations().revoke("7");
    for data in &data {
        assert_eq!(opens(&server, &tokens_of(data)).await, Err("token revoked".to_owned()), "{data:?}");
    }
    assert_eq!(opens(&server, &tokens_of(&8.into())).await, Ok(()));
}

#[tokio::test]
async fn c11_2_erlang_token_encodings_are_accepted_and_future_dated_tokens_refused() {
    // `{compressed, 9}`, and a maximum age of 1.0e10 seconds; signed in November 2023.
    const COMPRESSED: &str = "SFMyNTY.g1AAAADjeNrLYM5lYGA4kZiSqDAccB4bA0PG0_PdjCkMHJl5aZl5mSWVALzYSD8.OAc4l8BenvO4wBFfWzUeia3igHbi2GyrGfdNCFFGL4Y";
    const FRACTION: &str = "SFMyNTY.g2gDbQAAAMhhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIGFkYSBhZGEgYWRhIG4GAABo5c-LAUZCAqBfIAAAAA.sdc8m_uOZNt8RQ-5VVU3BPLYjfMWHVU56irUvdKB7iQ";
    let tokens = Arc::new(Tokens::new([b'k'; 64]).unwrap());
    let (server, _) = with_any_data(&tokens).await;
    assert_eq!(opens(&server, COMPRESSED).await, Ok(()));
    assert_eq!(opens(&server, FRACTION).await, Ok(()));
    let signed = |ahead| tokens.sign_at(SALT, "ada", SystemTime::now() + ahead).unwrap();
    assert_eq!(opens(&server, &signed(Duration::from_secs(20))).await, Ok(()), "clocks differ");
    assert_eq!(opens(&server, &signed(HOUR)).await, Err("token invalid".to_owned()));
}
