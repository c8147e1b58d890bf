//! A server that runs out of file descriptors.

use std::{io::Write, net::TcpStream};

use serde_json::json;

use crate::support::{HealthyClients, RawClient, Server, eventually_blocking, tcp};

#[test]
#[ignore = "needs `--test-threads 1`, because it measures memory and delays"]
fn a_server_without_file_descriptors_logs_it_and_recovers() {
    let server = Server::start(json!({ "descriptors": 120 }));
    eventually_blocking("a warning", || {
        server.log().contains("the file descriptor limit is below the connection limit")
    });
    let healthy_clients = HealthyClients::start(server.addr);
    let before = server.descriptors();
    // More connections than the server can accept. It closes the excess ones instead of letting them wait.
    let mut held: Vec<TcpStream> = (0..300).map(|_| tcp(server.addr)).collect();
    for stream in held.iter_mut() {
        drop(stream.write_all(b"GET /health/live HTTP/1.1\r\n"));
    }
    eventually_blocking("a warning", || server.log().contains("failed to accept a connection; retrying"));
    drop(held);
    healthy_clients.assert_served("too many connections");
    eventually_blocking("the descriptors to come back", || server.descriptors() <= before);
    let warnings = server.log().matches("failed to accept a connection; retrying").count();
    println!("{warnings} warnings");
    assert!(warnings <= 20, "the log is flooded: {warnings} warnings");
    RawClient::connect(server.addr).join("room:after");
}
