//! An overloaded chat sheds load: it refuses messages, but loses none that it has accepted, and no
//! connection.
//!
//! `THRONG_SECONDS` sets the length of the overload; only figures of a minute, from a release build, are
//! meaningful. With `THRONG_SHEDS=0`, the server refuses nothing, for comparison.
//!
//! The server spends some time on each message. Without that it would have no fixed capacity: the clients
//! would need as much time as the server, and writes get cheaper the more messages are queued.
#![cfg(target_os = "linux")]

use std::env;

use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};
use throng_runtime::{Node, overload::LoadShedder};
use throng_web::{Endpoint, PubSub, SocketRouter};

use crate::support::{Room, Server};

#[tokio::main]
async fn serve() {
    let (node, pubsub) = (Node::new("overload"), PubSub::new());
    let sockets = SocketRouter::new(async |_| Ok(())).channel::<Room<200, false>>("room:*");
    let mut builder = Endpoint::builder(&node, &pubsub).socket("/socket", sockets);
    if env::var("THRONG_SHEDS").as_deref() != Ok("0") {
        builder = builder.load_shedder(LoadShedder::new(&node, "sockets"));
    }
    let endpoint = builder.build().unwrap();
    node.start(endpoint.listen(([127, 0, 0, 1], 0))).await.unwrap();
    crate::support::serve(&endpoint).await;
}

#[test]
#[ignore = "needs half a minute of an otherwise idle machine"]
fn an_overloaded_chat_delivers_all_accepted_messages() {
    if crate::support::serves() {
        return serve();
    }
    let seconds = env::var("THRONG_SECONDS").unwrap_or_else(|_| "3".to_owned());
    let (server, clients) = halves(&sched_getaffinity(None).unwrap());
    sched_setaffinity(None, &server).unwrap();
    let server = Server::start("overload::an_overloaded_chat_delivers_all_accepted_messages");
    sched_setaffinity(None, &clients).unwrap();
    let (report, is_success) = server.load("overload", &["--seconds", &seconds]);
    assert!(report["accepted_ms"]["p50"].is_number(), "nothing was passed on");
    if env::var_os("THRONG_SHEDS").is_none() {
        assert_eq!((&report["lost"], &report["disconnected"]), (&0.into(), &0.into()));
        assert!(is_success);
    }
}

/// Splits the processors between the server and its clients, as if they were two machines.
///
/// A process inherits the processors of the thread that starts it.
fn halves(all: &CpuSet) -> (CpuSet, CpuSet) {
    let processors: Vec<_> = (0..CpuSet::MAX_CPU).filter(|cpu| all.is_set(*cpu)).collect();
    let (server, clients) = processors.split_at(processors.len().div_ceil(2));
    let set = |processors: &[usize]| {
        let mut set = CpuSet::new();
        for cpu in processors.iter() {
            set.set(*cpu);
        }
        set
    };
    (set(server), set(if clients.is_empty() { server } else { clients }))
}
