//! A server on a random port, with long-polling.

use std::{
    net::{Ipv4Addr, SocketAddr},
    time::Duration,
};

use throng_runtime::{Exit, Node, Pid};
use throng_test_support::channels::{Note, sockets};
use throng_web::{Endpoint, EndpointBuilder, Limits, Listener, LongPoll, PubSub};
use tokio::sync::mpsc::UnboundedReceiver;

use super::{Client, eventually, soon};

const LONG: Duration = Duration::from_secs(600);

/// A running endpoint with the test socket at `/socket`, and the notes of its channels.
pub(crate) struct Server {
    pub(crate) node: Node,
    pub(crate) endpoint: Endpoint,
    pub(crate) addr: SocketAddr,
    listener: Pid<Listener>,
    notes: UnboundedReceiver<Note>,
}

impl Server {
    /// A server with default options.
    pub(crate) async fn start() -> Server {
        Server::with(|_| (), |builder| builder).await
    }

    /// A server whose window is longer than every test.
    pub(crate) async fn with_long_window() -> Server {
        let limits = Limits::default().with(|limits| limits.request_timeout = 2 * LONG);
        Server::with(|longpoll| longpoll.window = LONG, |builder| builder.limits(limits)).await
    }

    /// A server with a short window.
    pub(crate) async fn with_window(window: Duration) -> Server {
        Server::with(move |longpoll| longpoll.window = window, |builder| builder).await
    }

    pub(crate) async fn with_limits(change: impl FnOnce(&mut Limits)) -> Server {
        Server::with(|_| (), |builder| builder.limits(Limits::default().with(change))).await
    }

    pub(crate) async fn with(
        options: impl FnOnce(&mut LongPoll),
        change: impl FnOnce(EndpointBuilder) -> EndpointBuilder,
    ) -> Server {
        let (sockets, notes) = sockets();
        let sockets = sockets.auth_token().longpoll(LongPoll::default().with(options));
        let node = Node::new("test");
        let builder = change(Endpoint::builder(&node, &PubSub::new()));
        let endpoint = builder.socket("/socket", sockets).build().unwrap();
        let listener = node.start(endpoint.listen((Ipv4Addr::LOCALHOST, 0))).await.unwrap();
        let addr = endpoint.local_addr().unwrap();
        Server { node, endpoint, addr, listener, notes }
    }

    /// A client named `user`, with a session.
    pub(crate) async fn client(&self, user: &str) -> Client {
        let mut client = Client::new(self.addr, &format!("/socket/longpoll?user={user}&vsn=2.0.0"));
        client.open().await;
        client
    }

    /// The next note of a channel.
    pub(crate) async fn note(&mut self) -> Note {
        soon("a note of a channel", self.notes.recv()).await.unwrap()
    }

    /// Waits for this note of a channel.
    pub(crate) async fn wait_for_note(&mut self, what: &str) {
        while self.note().await.what != what {}
    }

    /// Waits until all sessions and channels have ended.
    pub(crate) async fn wait_until_empty(&self) {
        let counts = || (self.endpoint.connection_count(), self.endpoint.channel_count());
        eventually("the last session and channel to end", || counts() == (0, 0)).await;
    }

    /// Checks that a new client can join and gets replies.
    pub(crate) async fn assert_healthy(&self) {
        let mut client = self.client("well").await;
        client.join("room:well").await;
        assert_eq!(client.ask("room:well", "echo", 7.into()).await, ("ok".into(), 7.into()));
    }

    /// Stops the listener as a supervisor does, and waits.
    pub(crate) async fn stop(&self) {
        soon("the listener to stop", self.node.stop(self.listener, Exit::Shutdown, None)).await.unwrap();
    }
}
