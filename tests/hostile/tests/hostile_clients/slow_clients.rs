//! Clients that send a byte now and then, or nothing.

use std::{
    io::{self, Read, Write},
    net::{SocketAddr, TcpStream},
    thread,
    time::{Duration, Instant},
};

use serde_json::json;
use throng_test_support::http::Request;

use crate::support::{
    BINARY, HealthyClients, PATH, RawClient, Server, eventually_blocking, masked, sized, tcp_from, upgrade,
};

/// What a slow client sends.
#[derive(Clone, Copy, Debug)]
enum SlowBehavior {
    /// Nothing at all.
    Silent,
    /// A request header that never ends.
    Head,
    /// A complete request, and then another one a byte at a time.
    SecondHead,
    /// A WebSocket upgrade, and then nothing.
    SilentSocket,
    /// A WebSocket message that never ends.
    Message,
    /// A WebSocket message in fragments of one byte.
    Fragments,
    /// A request body that never ends.
    Body,
}

const BEHAVIORS: [SlowBehavior; 7] = [
    SlowBehavior::Silent,
    SlowBehavior::Head,
    SlowBehavior::SecondHead,
    SlowBehavior::SilentSocket,
    SlowBehavior::Message,
    SlowBehavior::Fragments,
    SlowBehavior::Body,
];

struct SlowClient {
    behavior: SlowBehavior,
    stream: TcpStream,
    sent: usize,
}

impl SlowClient {
    fn begin(behavior: SlowBehavior, addr: SocketAddr, source: [u8; 4]) -> SlowClient {
        let mut stream = tcp_from(source, addr).unwrap();
        match behavior {
            SlowBehavior::Silent => {}
            SlowBehavior::Head => {
                stream.write_all(b"GET /socket/websocket?vsn=2.0.0 HTTP/1.1\r\nX: ").unwrap()
            }
            SlowBehavior::SecondHead => {
                stream.write_all(b"GET /health/live HTTP/1.1\r\nHost: x\r\n\r\nGET ").unwrap();
            }
            SlowBehavior::SilentSocket => stream.write_all(upgrade("x", PATH, "").as_bytes()).unwrap(),
            SlowBehavior::Message => {
                stream.write_all(upgrade("x", PATH, "").as_bytes()).unwrap();
                stream.write_all(&masked(BINARY, &[b' '; 60_000])[..100]).unwrap();
            }
            SlowBehavior::Fragments => {
                stream.write_all(upgrade("x", PATH, "").as_bytes()).unwrap();
                stream.write_all(&masked(0x01, b"[")).unwrap();
            }
            SlowBehavior::Body => write!(
                stream,
                "POST /socket/longpoll?vsn=2.0.0&token={} HTTP/1.1\r\nHost: x\r\n\
                 Content-Type: application/x-ndjson\r\nContent-Length: 60000\r\n\r\n[",
                session(addr)
            )
            .unwrap(),
        }
        stream.set_nonblocking(true).unwrap();
        SlowClient { behavior, stream, sent: 0 }
    }

    /// Sends the next byte, and returns whether the connection is still open.
    fn send_more(&mut self) -> bool {
        self.sent += 1;
        let more: &[u8] = match self.behavior {
            SlowBehavior::Silent | SlowBehavior::SilentSocket => b"",
            SlowBehavior::Fragments => &masked(0x00, b" "),
            _ => b"a",
        };
        self.stream.write_all(more).is_ok() && self.is_open()
    }

    fn is_open(&mut self) -> bool {
        let mut scratch = [0; 4_096];
        loop {
            match self.stream.read(&mut scratch) {
                Ok(0) => return false,
                Ok(_) => {}
                Err(error) => return error.kind() == io::ErrorKind::WouldBlock,
            }
        }
    }
}

/// Opens a long-poll session, and returns its token.
fn session(addr: SocketAddr) -> String {
    let body = Request::get(addr, "/socket/longpoll?vsn=2.0.0").send_blocking().json();
    body["token"].as_str().unwrap().to_owned()
}

/// Connects slow clients from several addresses, because the connections of one address are limited.
fn slow_clients(addr: SocketAddr, count: usize, behaviors: &[SlowBehavior]) -> Vec<SlowClient> {
    let source = |n: usize| [127, 0, 1, 1 + (n % 4) as u8];
    let begin = |n| SlowClient::begin(behaviors[n % behaviors.len()], addr, source(n));
    (0..count).map(begin).collect()
}

/// Lets each client send a byte a second, until the server has closed all connections.
fn wait_until_closed(mut slow_clients: Vec<SlowClient>) {
    let began = Instant::now();
    eventually_blocking("all to be reaped", || {
        thread::sleep(Duration::from_secs(1));
        slow_clients.retain_mut(SlowClient::send_more);
        slow_clients.is_empty()
    });
    println!("all reaped after {:.0} s", began.elapsed().as_secs_f64());
}

/// The requirement: 5,000 clients with a byte a second are closed within 15 s, and other clients are served.
/// Run as required, with the default timeout of 10 s for a request's header.
#[test]
#[ignore = "needs `--test-threads 1`, because it measures memory and delays"]
fn slow_request_headers_time_out() {
    let server = Server::start(json!({}));
    let healthy_clients = HealthyClients::start(server.addr);
    wait_until_closed(slow_clients(
        server.addr,
        sized(5_000) as usize,
        &[SlowBehavior::Silent, SlowBehavior::Head, SlowBehavior::SecondHead],
    ));
    healthy_clients.assert_served("heads of a byte a second");
    server.wait_until_left(0, 0);
}

/// All kinds of slow clients, with timeouts of 3 s, as some of the defaults are 60 s.
#[test]
#[ignore = "needs `--test-threads 1`, because it measures memory and delays"]
fn slow_clients_of_every_kind_time_out() {
    let server = Server::start(json!({
        "header_timeout": 3_000, "request_timeout": 3_000, "idle_timeout": 3_000, "longpoll_window": 2_000,
    }));
    let healthy_clients = HealthyClients::start(server.addr);
    let descriptors = server.descriptors();
    for round in 0..sized(1) {
        let slow_clients = slow_clients(server.addr, sized(5_040) as usize, &BEHAVIORS);
        println!("round {round}: {} descriptors", server.descriptors());
        wait_until_closed(slow_clients);
    }
    healthy_clients.assert_served("slow clients of seven kinds");
    server.wait_until_left(0, 0);
    eventually_blocking("the descriptors to come back", || server.descriptors() <= descriptors);
    RawClient::connect(server.addr).join("room:after");
}
