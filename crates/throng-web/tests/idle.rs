//! The memory of an idle client with one joined channel.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

use std::{alloc::System, net::Ipv4Addr, thread, time::Duration};

use stats_alloc::{INSTRUMENTED_SYSTEM, StatsAlloc};
use throng_runtime::Node;
use throng_test_support::{channels::Echo, websocket::RawClient};
use throng_web::{Endpoint, PubSub, SocketRouter};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

const CLIENTS: usize = 200;
/// On the heap of the server, without the allocator's overhead.
const BYTES_MAX: usize = 3_500;

fn live_bytes() -> usize {
    let stats = ALLOCATOR.stats();
    stats.bytes_allocated - stats.bytes_deallocated
}

#[test]
fn c8_an_idle_client_with_a_channel_costs_few_bytes_and_owns_no_buffer() {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let endpoint = runtime.block_on(async {
        let (node, pubsub) = (Node::new("test"), PubSub::new());
        let sockets = SocketRouter::new(async |_| Ok(())).channel::<Echo>("room:*");
        let endpoint = Endpoint::builder(&node, &pubsub).socket("/socket", sockets).build().unwrap();
        node.start(endpoint.listen((Ipv4Addr::LOCALHOST, 0))).await.unwrap();
        endpoint
    });
    let addr = endpoint.local_addr().unwrap();
    let mut clients = Vec::with_capacity(2 * CLIENTS);
    let come = |clients: &mut Vec<RawClient>| {
        for _ in 0..CLIENTS {
            let mut client = RawClient::connect(addr);
            client.join(&format!("room:{}", clients.len()));
            clients.push(client);
        }
        // The tasks that opened the connections end a little later.
        let mut bytes = usize::MAX;
        while live_bytes() < bytes {
            bytes = live_bytes();
            thread::sleep(Duration::from_millis(300));
        }
        live_bytes()
    };
    // The first clients also pay for what is allocated once.
    let before = come(&mut clients);
    let each = (come(&mut clients) - before) / CLIENTS;
    println!("{each} bytes each");
    assert!(each < BYTES_MAX, "{each} bytes");
    drop(clients);
}
