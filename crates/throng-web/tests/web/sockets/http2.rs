//! RFC 8441: HTTP/2 in an axum server of the application's own. A request's host is its `:authority`, and a
//! WebSocket is a stream of its own.

use std::net::{Ipv4Addr, SocketAddr};

use axum::{
    Router,
    body::Body,
    http::{Method, Request, Version, header},
};
use futures_util::{SinkExt, StreamExt};
use hyper::{body::Incoming, client::conn::http2::SendRequest, ext::Protocol};
use hyper_util::rt::{TokioExecutor, TokioIo};
use serde_json::{Value, json};
use throng_runtime::Node;
use throng_web::{Endpoint, LongPoll, PubSub};
use tokio::net::{TcpListener, TcpStream};
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{Message, protocol::Role},
};

use crate::sockets::support::{Client, sockets, soon};

/// An application that serves an endpoint under `/live`, without TLS.
async fn application() -> (Endpoint, SocketAddr) {
    let people = sockets().0.longpoll(LongPoll::default());
    let endpoint =
        Endpoint::builder(&Node::new("test"), &PubSub::new()).socket("/socket", people).build().unwrap();
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let addr = listener.local_addr().unwrap();
    let router = Router::new().nest("/live", endpoint.router());
    tokio::spawn(async move { axum::serve(listener, router).await });
    (endpoint, addr)
}

struct Http2 {
    addr: SocketAddr,
    requests: SendRequest<Body>,
}

impl Http2 {
    /// Connects and waits for the server's settings.
    async fn connect(addr: SocketAddr) -> Http2 {
        let stream = TokioIo::new(TcpStream::connect(addr).await.unwrap());
        let (requests, connection) =
            hyper::client::conn::http2::handshake(TokioExecutor::new(), stream).await.unwrap();
        tokio::spawn(connection);
        let mut http2 = Http2 { addr, requests };
        assert_eq!(http2.send(http2.request(Method::GET, "/live/health/live")).await.status(), 200);
        http2
    }

    fn request(&self, method: Method, path: &str) -> Request<Body> {
        let uri = format!("http://{}{path}", self.addr);
        Request::builder().method(method).uri(uri).version(Version::HTTP_2).body(Body::empty()).unwrap()
    }

    async fn send(&mut self, request: Request<Body>) -> axum::http::Response<Incoming> {
        soon("an answer", self.requests.send_request(request)).await.unwrap()
    }

    /// The request that opens a WebSocket.
    fn handshake(&self, path: &str) -> Request<Body> {
        let mut request = self.request(Method::CONNECT, path);
        request.extensions_mut().insert(Protocol::from_static("websocket"));
        request.headers_mut().insert(header::SEC_WEBSOCKET_VERSION, "13".parse().unwrap());
        request
    }
}

async fn json_of(response: axum::http::Response<Incoming>) -> Value {
    let body = axum::body::to_bytes(Body::new(response.into_body()), usize::MAX).await.unwrap();
    serde_json::from_slice(&body).unwrap()
}

#[tokio::test]
async fn a_page_of_the_same_origin_polls_over_http_2() {
    let (_endpoint, addr) = application().await;
    let mut http2 = Http2::connect(addr).await;
    for (origin, expected) in [
        (format!("http://{addr}"), 410),
        ("http://elsewhere.test".to_owned(), 403),
        (format!("https://{addr}"), 403),
    ] {
        let mut poll = http2.request(Method::GET, "/live/socket/longpoll?user=ada&vsn=2.0.0");
        poll.headers_mut().insert(header::ORIGIN, origin.parse().unwrap());
        let answer = json_of(http2.send(poll).await).await;
        assert_eq!(answer["status"], expected, "{origin}");
        let Some(token) = answer["token"].as_str() else { continue };
        let path = format!("/live/socket/longpoll?user=ada&vsn=2.0.0&token={token}");
        let mut post = http2.request(Method::POST, &path);
        post.headers_mut().insert(header::ORIGIN, origin.parse().unwrap());
        *post.body_mut() = Body::from(r#"["1","1","room:1","phx_join",{}]"#);
        assert_eq!(json_of(http2.send(post).await).await["status"], 200);
    }
}

#[tokio::test]
async fn a_websocket_opens_over_http_2() {
    let (endpoint, addr) = application().await;
    let mut http2 = Http2::connect(addr).await;
    let mut clients = Vec::new();
    for user in ["ada", "bob"] {
        let mut handshake = http2.handshake(&format!("/live/socket/websocket?user={user}&vsn=2.0.0"));
        handshake.headers_mut().insert(header::ORIGIN, format!("http://{addr}").parse().unwrap());
        let mut response = http2.send(handshake).await;
        assert_eq!(response.status(), 200);
        for name in ["connection", "upgrade", "sec-websocket-accept"] {
            assert!(!response.headers().contains_key(name), "{name}");
        }
        let upgraded = soon("the stream", hyper::upgrade::on(&mut response)).await.unwrap();
        let mut client = WebSocketStream::from_raw_socket(TokioIo::new(upgraded), Role::Client, None).await;
        client.send(Message::text(r#"["1","1","room:1","phx_join",{}]"#)).await.unwrap();
        let reply = soon("a reply", client.next()).await.unwrap().unwrap();
        assert_eq!(
            reply.to_text().unwrap(),
            r#"["1","1","room:1","phx_reply",{"status":"ok","response":{}}]"#
        );
        clients.push(client);
    }
    // Larger than what a stream may send at once.
    let long = "x".repeat(200_000);
    endpoint.broadcast("room:1", "news", json!({ "long": long })).unwrap();
    for client in &mut clients {
        let news = soon("news", client.next()).await.unwrap().unwrap();
        assert!(news.to_text().unwrap().contains(&long));
    }
    endpoint.disconnect("users_socket:ada").unwrap();
    match soon("the close", clients[0].next()).await {
        Some(Ok(Message::Close(Some(frame)))) => assert_eq!(u16::from(frame.code), 1001),
        other => panic!("unexpected {other:?}"),
    }
    clients[1].close(None).await.unwrap();
    crate::sockets::support::eventually("both to be gone", || endpoint.connection_count() == 0).await;
}

#[tokio::test]
async fn an_http_2_handshake_passes_the_same_checks() {
    let (_endpoint, addr) = application().await;
    let mut http2 = Http2::connect(addr).await;
    let path = "/live/socket/websocket?user=ada&vsn=2.0.0";
    let mut foreign = http2.handshake(path);
    foreign.headers_mut().insert(header::ORIGIN, "http://elsewhere.test".parse().unwrap());
    assert_eq!(http2.send(foreign).await.status(), 403);
    let mut old = http2.handshake(path);
    old.headers_mut().insert(header::SEC_WEBSOCKET_VERSION, "8".parse().unwrap());
    assert_eq!(http2.send(old).await.status(), 400);
    let refused = http2.handshake("/live/socket/websocket?vsn=2.0.0");
    assert_eq!(http2.send(refused).await.status(), 403);
    let plain = http2.request(Method::GET, path);
    assert_eq!(http2.send(plain).await.status(), 400);
    // The same server speaks HTTP/1.1 as well.
    Client::connect(addr, path).await.hang_up().await;
}

/// RFC 8441 §4 opens streams of any protocol by CONNECT, and `:protocol` names it.
#[tokio::test]
async fn an_extended_connect_for_another_protocol_is_refused() {
    let (endpoint, addr) = application().await;
    let mut http2 = Http2::connect(addr).await;
    let path = "/live/socket/websocket?user=ada&vsn=2.0.0";
    let mut connect = http2.handshake(path);
    connect.extensions_mut().insert(Protocol::from_static("connect-udp"));
    assert_eq!(http2.send(connect).await.status(), 501);
    assert_eq!(endpoint.connection_count(), 0);
    let handshake = http2.handshake(path);
    assert_eq!(http2.send(handshake).await.status(), 200);
}
