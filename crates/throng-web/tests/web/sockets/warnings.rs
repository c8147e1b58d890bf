//! §15: warnings about missing configuration are logged once.

use throng_pubsub::{History, HistoryOptions};
use throng_web::{LongPoll, Mount, SocketRouter, axum::Router};

use crate::sockets::support::{Client, Log, RecoveryServer, Server};

#[tokio::test]
async fn recovery_without_a_topic_history_logs_a_warning() {
    let (log, _listening) = Log::capture();
    let history = History::builder().topics("gallery:*", HistoryOptions::default());
    let fixture = RecoveryServer::with_history(history, |builder| builder).await;
    for topic in ["cellar:1", "gallery:1", "hall:1", "hall:2"] {
        for user in ["ada", "bob"] {
            fixture.client(user).await.join(topic).await;
        }
    }
    let warnings = log.lines_with("has no history");
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert!(warnings[0].contains("hall:1") && warnings[0].contains("with_history"), "{warnings:?}");
}

#[tokio::test]
async fn a_poll_with_long_polling_disabled_logs_a_warning() {
    let (log, _listening) = Log::capture();
    let sockets = SocketRouter::new(async |_| Ok(()));
    let polled = Mount::at("/polled").longpoll(LongPoll::default());
    let server = Server::with(|builder| {
        // Routes of others, which find nothing there either, do not silence it.
        let builder = builder.routes(Router::new());
        builder.socket("/of/{tenant}", sockets.clone()).socket(polled, sockets)
    });
    let server = server.await;
    for path in
        ["/socket/longpoll", "/of/acme/longpoll", "/of/other/longpoll", "/polled/longpoll", "/nowhere"]
    {
        for _ in 0..2 {
            let refused =
                Client::try_connect(server.addr, &format!("{path}?vsn=2.0.0"), &[]).await.err().unwrap();
            assert_eq!(refused.status, if path.starts_with("/polled") { 200 } else { 404 }, "{path}");
        }
    }
    let warnings = log.lines_with("long-polling");
    assert_eq!(warnings.len(), 2, "{warnings:?}");
    assert!(
        warnings[0].contains("/socket/longpoll") && warnings[1].contains("/of/acme/longpoll"),
        "{warnings:?}"
    );
}
