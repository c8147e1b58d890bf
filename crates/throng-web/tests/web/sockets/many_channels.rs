//! The cost of a leave does not depend on the number of the client's channels.

use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};
use serde_json::json;
use throng_runtime::Node;
use throng_test_support::channels::Echo;
use throng_web::{Endpoint, Limits, MemorySocket, PubSub, Quota, SocketRouter, axum::http::Request};

const LEAVES: usize = 500;

/// The processor time of this thread, which runs all processes of a single-threaded test.
fn processor_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap()
}

/// Sends an event on a topic, and reads as many frames as answer it.
async fn ask(socket: &mut MemorySocket, topic: usize, event: &str, frames: usize) {
    socket.send(json!(["1", "1", format!("room:{topic:05}"), event, {}]).to_string()).await.unwrap();
    for _ in 0..frames {
        socket.next().await.unwrap();
    }
}

/// The processor time in which a client with this number of channels leaves the last ones.
async fn cost_of_leaves(channels: usize) -> Duration {
    let limits = Limits::default().with(|limits| {
        limits.channels_per_connection_max = channels;
        limits.join_rate = Quota::new(1_000_000, 1_000_000);
        limits.message_rate = Quota::new(1_000_000, 1_000_000);
    });
    let (node, sockets) = (Node::new("test"), SocketRouter::new(async |_| Ok(())).channel::<Echo>("room:*"));
    let endpoint = Endpoint::builder(&node, &PubSub::new()).limits(limits).socket("/socket", sockets);
    let endpoint = endpoint.build().unwrap();
    let request = Request::get("/socket/websocket?vsn=2.0.0").body(()).unwrap();
    let mut socket = endpoint.connect(request).await.unwrap();
    for topic in 0..channels {
        ask(&mut socket, topic, "phx_join", 1).await;
    }
    let began = processor_time();
    for topic in channels - LEAVES..channels {
        ask(&mut socket, topic, "phx_leave", 2).await;
    }
    processor_time() - began
}

/// Each join and each leave searched all topics of the connection.
#[tokio::test]
async fn a_leave_costs_the_same_with_twenty_times_the_channels() {
    let (few, many) = (cost_of_leaves(LEAVES).await, cost_of_leaves(20 * LEAVES).await);
    println!("{few:?} with few channels, {many:?} with many");
    assert!(many < 4 * few, "{few:?} with few channels, {many:?} with many");
}
