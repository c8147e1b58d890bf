//! Reconnects of phoenix.js before 1.8.2.
//!
//! It takes status 410 for the answer to its first poll, even if it had a session. It then polls the new
//! session without joining its channels again, and gets no messages. An error makes it reconnect and join
//! them.

use std::time::Duration;

use serde_json::json;

use super::support::{Client, PollResponse, Server, request};

/// Headers of its polls: before 1.8, and in 1.8.0 and 1.8.1.
const POLLS: [(&str, &str); 2] = [("Content-Type", "application/json"), ("Accept", "application/json")];

async fn poll(client: &Client, header: (&str, &str)) -> PollResponse {
    request(client.addr, "GET", &client.uri(), &[header], b"").await.answer().await.json().into()
}

/// A server with a short window: a client that mistakes the new session for its first gets 204.
async fn server() -> Server {
    Server::with_window(Duration::from_millis(200)).await
}

/// Polls as these clients do after their session has ended, until an error makes them reconnect.
async fn reconnect(client: &mut Client, header: (&str, &str)) {
    let gone = poll(client, header).await;
    assert_eq!(gone.status, 410);
    client.token = gone.token.unwrap();
    assert_eq!(poll(client, header).await.status, 500, "{header:?}");
    client.token = "null".to_owned();
    client.open().await;
    client.join("room:a").await;
}

#[tokio::test]
async fn c9_8_an_old_client_whose_session_ended_is_made_to_reconnect() {
    let server = server().await;
    for header in POLLS {
        let mut client = server.client("ada").await;
        client.join("room:a").await;
        server.endpoint.disconnect("users_socket:ada").unwrap();
        server.wait_until_empty().await;
        reconnect(&mut client, header).await;
    }
}

#[tokio::test]
async fn c9_10_an_old_client_with_a_session_of_another_server_is_made_to_reconnect() {
    // A token of a Phoenix server that this one replaces, and one of another Throng server.
    const PHOENIX: &str = "SFMyNTY.g2gDaAR3AnYxbQAAAAFhWHcBYQAAAAEAAAAAAAAAAW0AAAABYm4GAABo5c-LAWIAAVGA.AAAA";
    let (here, there) = (server().await, server().await);
    let ours = there.client("ada").await.token;
    for token in [PHOENIX, &ours] {
        for header in POLLS {
            let mut client = Client::new(here.addr, "/socket/longpoll?user=ada&vsn=2.0.0");
            client.token = token.to_owned();
            reconnect(&mut client, header).await;
        }
    }
}

#[tokio::test]
async fn an_old_client_that_posts_before_it_polls_is_made_to_reconnect_as_well() {
    let server = server().await;
    let mut client = server.client("ada").await;
    client.join("room:a").await;
    client.post("garbage").await;
    client.token = poll(&client, POLLS[0]).await.token.unwrap();
    // Before 1.7 it posts before it polls.
    let join = json!(["7", "7", "room:b", "phx_join", {}]).to_string();
    assert_eq!(client.post_as("application/json", join.as_bytes()).await, 200);
    assert_eq!(poll(&client, POLLS[0]).await.status, 500);
}

#[tokio::test]
async fn a_client_that_joins_its_channels_again_keeps_its_new_session() {
    let server = Server::with_long_window().await;
    let mut client = server.client("ada").await;
    client.join("room:a").await;
    client.post("garbage").await;
    client.open().await;
    client.join("room:a").await;
    assert_eq!(client.ask("room:a", "echo", json!(1)).await, ("ok".to_owned(), json!(1)));
}

#[tokio::test]
async fn a_client_that_continues_after_the_error_keeps_its_new_session() {
    let server = Server::with_long_window().await;
    let mut client = server.client("ada").await;
    client.post("garbage").await;
    client.open().await;
    assert_eq!(client.poll().await.status, 500);
    client.join("room:a").await;
}
