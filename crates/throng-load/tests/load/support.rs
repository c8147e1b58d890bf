//! Runs the server in a process of its own, so that it does not share its file descriptors with the clients.
//!
//! The process is the test's own program, with an environment variable that makes it the server.

use std::{
    env, hint,
    io::Read,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use serde::Deserialize;
use serde_json::Value;
use throng_runtime::Exit;
use throng_test_support::{program::Program, rerun};
use throng_web::{Channel, Endpoint, JoinError, Payload, Reply, Socket};

/// Set in the server's process.
const SERVES: &str = "THRONG_LOAD_SERVER";
const READY: &str = "listening on ";

/// Whether this process is the server.
pub(crate) fn serves() -> bool {
    env::var_os(SERVES).is_some()
}

/// Serves until standard input ends, which it does when the test's process ends.
pub(crate) async fn serve(endpoint: &Endpoint) {
    println!("\n{READY}{}", endpoint.local_addr().unwrap());
    tokio::task::spawn_blocking(|| std::io::stdin().read_to_end(&mut Vec::new())).await.unwrap().unwrap();
}

/// The server's process; dropping it ends it.
pub(crate) struct Server {
    process: Program,
    addr: String,
}

impl Server {
    /// Runs the test of this name as a server.
    pub(crate) fn start(test: &str) -> Server {
        let mut process = Program::start(rerun(test).env(SERVES, "1"));
        let addr = process.wait_for_blocking(READY);
        Server { process, addr }
    }

    /// Runs the load generator against it, and returns the report and whether the run succeeded.
    pub(crate) fn load(&self, workload: &str, settings: &[&str]) -> (Value, bool) {
        let (url, pid) = (format!("ws://{}/socket/websocket", self.addr), self.process.id().to_string());
        let output = Command::new(env!("CARGO_BIN_EXE_throng-load"))
            .args([workload, "--url", &url, "--pid", &pid])
            .args(settings)
            .stderr(Stdio::inherit())
            .output()
            .unwrap();
        let line = String::from_utf8(output.stdout).unwrap();
        println!("{line}");
        (serde_json::from_str(&line).unwrap(), output.status.success())
    }
}

/// A channel that broadcasts each message after `CHECKS` microseconds of work.
///
/// With `RECOVERS`, clients that rejoin get the messages that they missed.
pub(crate) struct Room<const CHECKS: u64, const RECOVERS: bool>;

#[derive(Deserialize)]
#[serde(tag = "event", content = "payload", rename_all = "snake_case")]
pub(crate) enum RoomIn {
    NewMsg(Payload),
}

impl<const CHECKS: u64, const RECOVERS: bool> Channel for Room<CHECKS, RECOVERS> {
    type Assigns = ();
    type Params = Payload;
    type Event = RoomIn;
    const RECOVERS: bool = RECOVERS;

    async fn join(_: Payload, _: &mut Socket<'_, Self>) -> Result<Self, JoinError> {
        Ok(Room)
    }

    async fn handle_in(&mut self, event: RoomIn, socket: &mut Socket<'_, Self>) -> Result<Reply, Exit> {
        let RoomIn::NewMsg(payload) = event;
        let began = Instant::now();
        while began.elapsed() < Duration::from_micros(CHECKS) {
            hint::spin_loop();
        }
        socket.broadcast("new_msg", payload)?;
        Ok(Reply::ack())
    }
}
