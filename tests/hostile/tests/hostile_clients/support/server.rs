//! The server's process, with its memory, file descriptors and log.

use std::{fs, net::SocketAddr, process::Command};

use serde_json::Value;
use throng_test_support::{http::Request, program::Program};

use super::eventually_blocking;

/// A running server, which is killed when this is dropped.
pub(crate) struct Server {
    program: Program,
    pub(crate) addr: SocketAddr,
}

/// The endpoint's counters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Stats {
    pub(crate) connections: u64,
    pub(crate) channels: u64,
    pub(crate) queued_bytes: u64,
    pub(crate) closed_for_being_slow: u64,
}

impl Server {
    /// Starts a server with these settings. Unless they include an idle timeout, it is so long that it closes
    /// no client that only listens.
    pub(crate) fn start(mut settings: Value) -> Server {
        if settings["idle_timeout"].is_null() {
            settings["idle_timeout"] = Value::from(600_000);
        }
        let mut command = Command::new(env!("CARGO_BIN_EXE_throng-hostile"));
        command.env("THRONG_HOSTILE", settings.to_string());
        // The symbols for the place of a warning would count as memory that clients have caused.
        command.env("RUST_LOG", "throng=warn,throng_runtime::place=off");
        let mut program = Program::start(&mut command);
        let addr = program.next_line_blocking().unwrap().trim().parse().unwrap();
        Server { program, addr }
    }

    /// Its current memory in bytes.
    pub(crate) fn memory(&self) -> u64 {
        self.kilobytes("VmRSS:") << 10
    }

    /// Its peak memory in bytes.
    pub(crate) fn memory_peak(&self) -> u64 {
        self.kilobytes("VmHWM:") << 10
    }

    pub(crate) fn descriptors(&self) -> usize {
        fs::read_dir(format!("/proc/{}/fd", self.program.id())).unwrap().count()
    }

    /// Its warnings so far.
    pub(crate) fn log(&self) -> String {
        self.program.stderr()
    }

    pub(crate) fn stats(&self) -> Stats {
        let body = Request::get(self.addr, "/stats").send_blocking().json();
        let count = |name: &str| body[name].as_u64().unwrap();
        Stats {
            connections: count("connections"),
            channels: count("channels"),
            queued_bytes: count("queued_bytes"),
            closed_for_being_slow: count("closed_for_being_slow"),
        }
    }

    /// Waits until only this many connections and channels are left.
    pub(crate) fn wait_until_left(&self, connections: u64, channels: u64) {
        eventually_blocking("the others to be gone", || {
            let stats = self.stats();
            (stats.connections, stats.channels) == (connections, channels)
        });
    }

    fn kilobytes(&self, name: &str) -> u64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.program.id())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix(name)).unwrap();
        line.split_whitespace().next().unwrap().parse().unwrap()
    }
}
