//! §1.1: a socket is found with extra slashes and escapes in its path, and a path without a socket is logged.

use std::net::{Ipv4Addr, SocketAddr};

use axum::{
    Router,
    http::Request,
    routing::{any, get},
};
use throng_runtime::Node;
use throng_test_support::http;
use throng_web::{Endpoint, LongPoll, Mount, PubSub, SocketFrame, SocketRouter};
use tokio::net::TcpListener;

use crate::sockets::support::{Client, Log, Raw, Server, sockets};

const QUERY: &str = "?user=ada&vsn=2.0.0";

/// The test socket at `/socket`, with long-polling, and another whose path has a parameter.
async fn server() -> Server {
    Server::with(|builder| {
        let (people, _) = sockets();
        builder.socket(Mount::at("/of/{tenant}/chat").longpoll(LongPoll::default()), people)
    })
    .await
}

/// The status of a handshake at a path; 101 is a socket.
async fn handshake(addr: SocketAddr, path: &str) -> u16 {
    match Client::try_connect(addr, &format!("{path}{QUERY}"), &[]).await {
        Ok(client) => {
            client.hang_up().await;
            101
        }
        Err(refused) => refused.status,
    }
}

/// Whether a poll at a path opens a session.
async fn polls(addr: SocketAddr, path: &str) -> bool {
    let answer = http::Request::get(addr, &format!("{path}{QUERY}")).send().await;
    answer.status == 200 && answer.body.contains(r#""status":410"#)
}

/// Serves a router as an application of axum's would.
async fn serve(router: Router) -> SocketAddr {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let addr = listener.local_addr().unwrap();
    tokio::spawn(async move { axum::serve(listener, router).await });
    addr
}

#[tokio::test]
async fn c1_1_a_websocket_is_found_with_extra_slashes_in_its_path() {
    let server = server().await;
    for path in [
        "/socket/websocket",
        "/socket//websocket",
        "/socket/websocket/",
        "//socket/websocket",
        "//socket//websocket/",
        "///socket////websocket//",
        "/of/acme/chat//websocket",
        "/of//acme/chat/websocket",
        "//of/acme/chat/websocket/",
        "/%73ocket/%77ebsocket",
        "/of/J%C3%BCrgen%20%2F/chat//websocket",
    ] {
        assert_eq!(handshake(server.addr, path).await, 101, "{path}");
    }
    for path in ["/", "//", "/socket", "/socket//", "/socket/websocket/more", "/socket%2Fwebsocket"] {
        assert_eq!(handshake(server.addr, path).await, 404, "{path}");
    }
}

#[tokio::test]
async fn c1_1_long_polling_is_found_with_extra_slashes_in_its_path() {
    let server = server().await;
    for path in [
        "/of/acme/chat/longpoll",
        "/of/acme/chat//longpoll",
        "/of/acme/chat/longpoll/",
        "//of/acme/chat/longpoll",
        "///of//acme//chat//longpoll//",
        "/of/acme/ch%61t/longpoll",
    ] {
        assert!(polls(server.addr, path).await, "{path}");
    }
}

#[tokio::test]
async fn c1_1_slash_normalization_preserves_path_parameters() {
    let (seen, mut infos) = tokio::sync::mpsc::unbounded_channel();
    let people = SocketRouter::new(move |info: throng_web::ConnectInfo| {
        seen.send(info).unwrap();
        async { Ok(()) }
    });
    let server = Server::with(|builder| builder.socket("/of/{tenant}/chat", people)).await;
    for (tenant, expected) in
        [("acme", "acme"), ("J%C3%BCrgen", "Jürgen"), ("a%2Fb", "a/b"), ("100%2525", "100%25")]
    {
        for path in [format!("/of//{tenant}/chat/websocket/"), format!("///of/{tenant}/chat/websocket")] {
            assert_eq!(handshake(server.addr, &path).await, 101, "{path}");
            let info = infos.recv().await.unwrap();
            assert_eq!((info.params.text("tenant"), info.params.text("user")), (Some(expected), Some("ada")));
        }
    }
}

#[tokio::test]
async fn c1_1_a_socket_in_the_router_of_an_application_is_found_as_well() {
    let node = Node::new("test");
    let endpoint = || {
        let people = sockets().0.longpoll(LongPoll::default());
        Endpoint::builder(&node, &PubSub::new()).socket("/socket", people).build().unwrap()
    };
    let page = || Router::new().route("/", get(async || "home")).fallback(async || "a page for every path");
    let nested = Router::new().nest("/live", endpoint().router());
    let as_service = Router::new().nest_service("/live", endpoint().router());
    let beside_pages = page().nest("/live", endpoint().router());
    for (what, router) in [("nested", nested), ("as a service", as_service), ("beside pages", beside_pages)] {
        let addr = serve(router).await;
        for path in ["/live/socket//websocket", "/live//socket/websocket", "/live/socket/websocket/"] {
            assert_eq!(handshake(addr, path).await, 101, "{path}, {what}");
            let path = path.replace("websocket", "longpoll");
            assert!(polls(addr, &path).await, "{path}, {what}");
        }
    }
    let addr = serve(Router::new().nest("/live/", endpoint().router())).await;
    for path in ["/live/socket/websocket", "/live/socket//websocket", "/live/socket/websocket/"] {
        assert_eq!(handshake(addr, path).await, 101, "{path}, nested at a path with a slash at its end");
    }
    for (what, router) in [
        ("merged", Router::new().merge(endpoint().router())),
        ("merged with pages", page().merge(endpoint().router())),
    ] {
        let addr = serve(router).await;
        for path in ["//socket/websocket", "/socket//websocket", "/socket/websocket/"] {
            assert_eq!(handshake(addr, path).await, 101, "{path}, {what}");
        }
    }
}

#[tokio::test]
async fn slash_normalization_does_not_affect_application_routes() {
    let pages = Router::new()
        .route("/socket/websocket/", get(async || "a page"))
        .route("//socket/websocket", any(async || "a page"))
        .route("/of/{tenant}/chat/websocket/", get(async || "a page"))
        .route("/{*page}", get(async || "a page for every path"));
    let server = Server::with(|builder| builder.socket("/of/{tenant}/chat", sockets().0).routes(pages)).await;
    for (path, status) in [
        ("/socket/websocket/", 200),
        ("//socket/websocket", 200),
        ("/of/acme/chat/websocket/", 200),
        ("/socket/websocket", 101),
        ("/socket//websocket", 101),
        ("/of/acme/chat//websocket", 101),
        ("//of/acme/chat/websocket", 101),
    ] {
        assert_eq!(handshake(server.addr, path).await, status, "{path}");
    }
}

#[tokio::test]
async fn c1_1_a_socket_below_a_service_of_the_application_is_found_with_extra_slashes() {
    let pages = Router::new().nest_service("/socket", get(async || "a page for every path"));
    let server = Server::with(|builder| builder.routes(pages)).await;
    assert_eq!(handshake(server.addr, "/socket/elsewhere").await, 200);
    for path in ["/socket/websocket", "/socket//websocket", "/socket/websocket/"] {
        assert_eq!(handshake(server.addr, path).await, 101, "{path}");
    }
}

#[tokio::test]
async fn c1_1_a_mount_whose_path_is_not_ascii_is_found_as_clients_write_it() {
    let server = Server::with(|builder| builder.socket("/räume/am see", sockets().0)).await;
    for path in ["/r%C3%A4ume/am%20see/websocket", "/r%c3%a4ume/am%20see//websocket"] {
        assert_eq!(handshake(server.addr, path).await, 101, "{path}");
    }
}

#[tokio::test]
async fn an_in_process_client_may_use_extra_slashes() {
    let server = Server::start().await;
    let request = Request::get(format!("//socket//websocket/{QUERY}")).body(()).unwrap();
    let mut socket = server.endpoint.connect(request).await.unwrap();
    socket.send(r#"[null,"1","phoenix","heartbeat",{}]"#).await.unwrap();
    assert!(matches!(socket.next().await, Some(SocketFrame::Text(_))));
}

#[tokio::test]
async fn a_path_without_a_socket_is_logged_once_with_a_hint() {
    let (log, _listening) = Log::capture();
    let server = server().await;
    for path in ["/chat/socket/websocket", "/chat/socket/websocket", "/websocket", "/socket"] {
        assert_eq!(handshake(server.addr, path).await, 404, "{path}");
    }
    assert!(!polls(server.addr, "/chat/of/acme/chat/longpoll").await);
    let warnings = log.lines_with("no socket");
    let paths = ["/chat/socket/websocket", "/websocket", "/socket", "/chat/of/acme/chat/longpoll"];
    assert_eq!(warnings.len(), paths.len(), "{warnings:?}");
    for (warning, path) in warnings.iter().zip(paths) {
        for part in
            [&*format!("path=\"{path}\""), "/socket/websocket", "/of/{tenant}/chat/longpoll", "prefix"]
        {
            assert!(warning.contains(part), "{part} in {warning}");
        }
    }
    // A missing page is not logged.
    let mut raw = Raw::connect(server.addr).await;
    raw.write(b"GET /favicon.ico HTTP/1.1\r\nHost: x\r\n\r\n").await;
    assert!(raw.head().await.starts_with("HTTP/1.1 404 "));
    assert!(log.lines_with("favicon").is_empty());
}

#[tokio::test]
async fn a_path_without_a_socket_is_logged_despite_a_fallback_route() {
    let (log, _listening) = Log::capture();
    let pages = Router::new().fallback(async || "a page for every path");
    let server = Server::with(|builder| builder.routes(pages)).await;
    assert_eq!(handshake(server.addr, "/chat/socket/websocket").await, 200);
    let warnings = log.lines_with("no socket");
    assert!(warnings.len() == 1 && warnings[0].contains("/chat/socket/websocket"), "{warnings:?}");
}

#[tokio::test]
async fn unknown_paths_cannot_flood_the_log() {
    let (log, _listening) = Log::capture();
    let server = Server::start().await;
    for n in 0..300 {
        assert_eq!(handshake(server.addr, &format!("/{n}/websocket")).await, 404);
    }
    let warnings = log.lines_with("no socket").len();
    assert!((1..100).contains(&warnings), "{warnings}");
}

/// The dashboard prints an address with its key in the path. An extra slash or escape keeps it from the route
/// that checks the key.
#[tokio::test]
async fn a_path_without_a_socket_is_logged_without_the_keys_in_it() {
    let (log, _listening) = Log::capture();
    let server = Server::start().await;
    let key = "0123456789abcdef0123456789abcdef";
    for path in
        [format!("//key/{key}/live/websocket"), format!("/%6bey/{key}"), format!("/key//{key}/socket")]
    {
        assert_eq!(handshake(server.addr, &path).await, 404, "{path}");
    }
    let warnings = log.lines_with("no socket");
    assert_eq!(warnings.len(), 3, "{warnings:?}");
    assert!(warnings[0].contains("//key/…/live/websocket"), "{warnings:?}");
    assert!(!log.text().contains(key), "the key is in the log");
}
