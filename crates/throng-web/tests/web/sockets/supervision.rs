//! An endpoint in a supervision tree: shutdown order and restarts.

use std::net::{Ipv4Addr, SocketAddr};

use serde_json::json;
use throng_runtime::{Ctx, Exit, GenServer, Init, Node, Supervisor};
use throng_web::{Endpoint, PubSub};
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};

use crate::sockets::support::{Client, Note, eventually, sockets, soon};

const PATH: &str = "/socket/websocket?user=ada&vsn=2.0.0";

fn endpoint(node: &Node) -> (Endpoint, UnboundedReceiver<Note>) {
    let (sockets, notes) = sockets();
    (Endpoint::builder(node, &PubSub::new()).socket("/socket", sockets).build().unwrap(), notes)
}

/// A dependency of the channels, started before the endpoint. It reports how many connections and
/// channels there are when it stops, and whether the endpoint still listens.
struct Dependency(Endpoint, UnboundedSender<(usize, usize, bool)>);

impl GenServer for Dependency {
    type Args = (Endpoint, UnboundedSender<(usize, usize, bool)>);

    async fn init((endpoint, tell): Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Dependency(endpoint, tell))
    }

    async fn terminate(&mut self, _: &Exit, _: &mut Ctx<Self>) {
        let Dependency(endpoint, tell) = self;
        let listens = endpoint.local_addr().is_some();
        tell.send((endpoint.connection_count(), endpoint.channel_count(), listens)).unwrap();
    }
}

#[tokio::test]
async fn the_tree_stops_after_the_last_client_has_gone() {
    // §16.2
    let node = Node::new("test");
    let (endpoint, mut notes) = endpoint(&node);
    let listen = endpoint.listen((Ipv4Addr::LOCALHOST, 0));
    let (tell, mut told) = mpsc::unbounded_channel();
    let dependency = Dependency::child((endpoint.clone(), tell));
    let tree = Supervisor::one_for_one("app").child(dependency).child(listen);
    let tree = node.start(tree).await.unwrap();
    let mut client = Client::connect(endpoint.local_addr().unwrap(), PATH).await;
    client.join("room:1").await;
    notes.recv().await.unwrap();
    let stop = node.stop(tree, Exit::Shutdown, None);
    let (stopped, close) =
        soon("the tree to stop", futures_util::future::join(stop, client.close_code())).await;
    stopped.unwrap();
    assert_eq!(close, Some(1012));
    assert_eq!(told.recv().await, Some((0, 0, false)));
    assert_eq!(notes.recv().await.unwrap().what, "terminate shutdown (closed)");
}

#[tokio::test]
async fn a_listener_that_crashes_is_restarted_and_open_sockets_live_on() {
    let node = Node::new("test");
    let (endpoint, _notes) = endpoint(&node);
    // A port that the second incarnation finds free again.
    let free = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let addr: SocketAddr = free.local_addr().unwrap();
    drop(free);
    let name = throng_runtime::Name::new("listener");
    let tree = Supervisor::one_for_one("app").child(endpoint.listen(addr).name(name));
    let tree = node.start(tree).await.unwrap();
    let mut client = Client::connect(addr, PATH).await;
    client.join("room:1").await;
    for _ in 0..3 {
        let listener = node.whereis(name).unwrap();
        node.exit(listener, Exit::Kill);
        eventually("the next listener", || node.whereis(name).is_some_and(|next| next != listener)).await;
        assert_eq!(client.ask("room:1", "echo", json!(1)).await.1, json!(1));
    }
    soon("a new client", async {
        while tokio::net::TcpStream::connect(addr).await.is_err() {
            tokio::task::yield_now().await;
        }
    })
    .await;
    Client::connect(addr, PATH).await.hang_up().await;
    client.hang_up().await;
    soon("the tree to stop", node.stop(tree, Exit::Shutdown, None)).await.unwrap();
}

/// A second endpoint, such as one for metrics, failed with "two children have the id".
#[tokio::test]
async fn listeners_on_different_addresses_need_no_ids() {
    let node = Node::new("test");
    let endpoints = [(); 7].map(|()| endpoint(&node).0);
    let port = throng_test_support::free_port();
    let listen = |index: usize, port| endpoints[index].listen((Ipv4Addr::LOCALHOST, port));
    let tree = Supervisor::one_for_one("app")
        .child(listen(0, 0))
        .child(listen(1, port))
        .child(listen(2, 0))
        .child(listen(3, 0))
        .child(listen(4, 0).name(throng_runtime::Name::new("named")))
        .child(listen(5, 0).id("own"));
    let tree = node.start(tree).await.unwrap();
    Supervisor::start_child(&tree, listen(6, 0)).await.unwrap();
    for index in [0, 6] {
        assert!(Supervisor::start_child(&tree, listen(index, 0)).await.is_err(), "it runs already");
    }
    for endpoint in &endpoints {
        Client::connect(endpoint.local_addr().unwrap(), PATH).await.hang_up().await;
    }
    let children = Supervisor::which_children(&tree).await.unwrap();
    // Released programs find a listener by its type, its name or its own id.
    let by_address = format!("listener 127.0.0.1:{port}");
    for id in ["throng_web::endpoint::listener::Listener", &by_address, "named", "own"] {
        assert!(children.iter().any(|child| child.id == id), "{id} is not in {children:?}");
    }
}
