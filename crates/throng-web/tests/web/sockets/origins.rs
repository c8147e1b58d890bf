//! §1.7: origin checks in every mode, over real requests.

use std::sync::Arc;

use throng_web::{CheckOrigin, EndpointBuilder, Mount};

use crate::sockets::support::{Client, Log, Server, sockets};

/// Asserts whether each origin is allowed; `HOST` and `PORT` stand for the server's own.
async fn check(configure: impl FnOnce(EndpointBuilder) -> EndpointBuilder, cases: &[(&str, bool)]) {
    let server = Server::with(configure).await;
    for (origin, expected) in cases {
        let host = server.addr.ip().to_string();
        let origin = origin.replace("HOST", &host).replace("PORT", &server.addr.port().to_string());
        let headers = [("origin", origin.as_str())];
        let path = "/socket/websocket?user=ada&vsn=2.0.0";
        match Client::try_connect(server.addr, path, &headers).await {
            Ok(client) => {
                client.hang_up().await;
                assert!(expected, "{origin:?} was let in");
            }
            Err(refused) => {
                assert!(!expected, "{origin:?} was refused");
                assert_eq!((refused.status, refused.body.as_str()), (403, ""), "{origin:?}");
            }
        }
    }
    // No page stands behind a request without the header.
    server.client("ada").await.hang_up().await;
}

#[tokio::test]
async fn c1_7_the_same_origin_is_allowed_by_default() {
    let cases = [
        ("http://HOST:PORT", true),
        ("https://HOST:PORT", false),
        ("http://HOST", false),
        ("http://HOST:1", false),
        ("http://localhost:PORT", false),
        ("//HOST:PORT", false),
        ("null", false),
        ("file://", false),
        ("", false),
    ];
    check(|builder| builder, &cases).await;
}

#[tokio::test]
async fn c1_7_websocket_schemes_match_their_http_schemes() {
    // Native clients name the URL of the socket in the place of a page.
    let cases = [
        ("ws://HOST:PORT", true),
        ("WS://HOST:PORT/socket", true),
        ("wss://HOST:PORT", false),
        ("ws://HOST", false),
        ("ws://localhost:PORT", false),
        ("wsx://HOST:PORT", false),
    ];
    check(|builder| builder, &cases).await;
    let cases = [("wss://HOST:PORT", true), ("https://HOST:PORT", true), ("ws://HOST:PORT", false)];
    check(EndpointBuilder::behind_tls, &cases).await;
    let list =
        || CheckOrigin::list(["https://example.com", "ws://example.org", "wss://*.wild.test"]).unwrap();
    let cases = [
        ("wss://example.com", true),
        ("wss://example.com:443", true),
        ("ws://example.com", false),
        ("http://example.org", true),
        ("ws://example.org", true),
        ("wss://example.org", false),
        ("https://a.wild.test", true),
        ("http://a.wild.test", false),
    ];
    check(|builder| builder.check_origin(list()), &cases).await;
    let cases = [("wss://chat.example.com", true), ("ws://example.com", false)];
    check(|builder| builder.url("wss://chat.example.com"), &cases).await;
}

#[tokio::test]
async fn a_refused_origin_is_logged_with_configuration_hints() {
    let (log, _listening) = Log::capture();
    let server = Server::start().await;
    let origin = format!("https://{}", server.addr);
    let path = "/socket/websocket?user=ada&vsn=2.0.0";
    assert!(Client::try_connect(server.addr, path, &[("origin", &origin)]).await.is_err());
    let warnings = log.lines_with("origin refused");
    assert_eq!(warnings.len(), 1);
    for part in [&*origin, "behind_tls", "check_origin"] {
        assert!(warnings[0].contains(part), "{part} in {warnings:?}");
    }
}

#[tokio::test]
async fn c1_7_with_a_url_pages_of_its_host_are_allowed_on_any_scheme_and_port() {
    let cases = [
        ("https://chat.example.com", true),
        ("http://chat.example.com:8080", true),
        ("https://CHAT.example.com", true),
        ("https://example.com", false),
        ("https://a.chat.example.com", false),
        ("https://chat.example.com.evil.test", false),
        ("https://chat.example.com@evil.test", false),
        ("http://HOST:PORT", false),
        ("null", false),
        ("file:///etc/passwd", false),
    ];
    check(|builder| builder.url("https://chat.example.com/app"), &cases).await;
}

#[tokio::test]
async fn c1_7_an_allowlist_accepts_only_listed_origins() {
    let list = ["//localhost", "https://example.com", "//*.wild.test", "//host.test:888", "//[::1]"];
    let cases = [
        ("http://localhost:3000", true),
        ("https://example.com", true),
        ("https://example.com:443", true),
        ("http://example.com", false),
        ("https://example.com:444", false),
        ("https://wild.test", true),
        ("https://a.b.wild.test:1", true),
        ("https://evilwild.test", false),
        ("https://wild.test.evil.test", false),
        ("http://host.test:888", true),
        ("http://host.test", false),
        ("http://[::1]:4000", true),
        ("http://[::2]", false),
        ("null", false),
        ("http://HOST:PORT", false),
    ];
    check(|builder| builder.check_origin(CheckOrigin::list(list).unwrap()), &cases).await;
}

#[tokio::test]
async fn c1_7_an_origin_function_replaces_the_default_check() {
    let no_host = CheckOrigin::Function(Arc::new(|origin| match origin.host.as_str() {
        "panic.test" => panic!("told to"),
        host => host.is_empty(),
    }));
    let cases =
        [("null", true), ("file://", true), ("https://example.com", false), ("https://panic.test", false)];
    check(|builder| builder.check_origin(no_host), &cases).await;
}

#[tokio::test]
async fn c1_7_any_origin_is_allowed_when_the_check_is_disabled() {
    let cases = [("null", true), ("file://", true), ("https://evil.test", true), ("\u{fc}", true)];
    check(|builder| builder.check_origin(CheckOrigin::Any), &cases).await;
}

#[tokio::test]
async fn c1_7_origin_check_precedence_is_mount_then_socket_then_endpoint() {
    let evil = |name: &str| CheckOrigin::list([name]).unwrap();
    let (one, _notes) = sockets();
    let one = one.check_origin(evil("//one.test"));
    let server = Server::with(|builder| {
        builder
            .check_origin(evil("//three.test"))
            .socket("/of_type", one.clone())
            .socket(Mount::at("/of_mount").check_origin(evil("//two.test")), one)
    })
    .await;
    for (path, allowed) in [("/of_type", "one"), ("/of_mount", "two"), ("/socket", "three")] {
        for name in ["one", "two", "three"] {
            let path = format!("{path}/websocket?user=ada&vsn=2.0.0");
            let origin = format!("https://{name}.test");
            let client = Client::try_connect(server.addr, &path, &[("origin", &origin)]).await;
            assert_eq!(client.is_ok(), name == allowed, "{origin} at {path}");
        }
    }
}
