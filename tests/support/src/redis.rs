//! A Redis server, on a free port of loopback, for one test.

use std::{
    net::TcpStream,
    process::{Child, Command, Stdio},
};

use crate::{eventually_blocking, free_port, signal};

/// A server that stores nothing on disk. Dropping it kills it.
#[derive(Debug)]
pub struct Redis {
    /// The port, which stays the same over restarts.
    pub port: u16,
    password: Option<&'static str>,
    process: Option<Child>,
}

impl Redis {
    /// Starts a server without a password.
    pub fn start() -> Self {
        let mut redis = Self::stopped(None);
        redis.restart();
        redis
    }

    /// A server that does not run before [`restart`](Self::restart).
    pub fn stopped(password: Option<&'static str>) -> Self {
        Self { port: free_port(), password, process: None }
    }

    /// The URL, without the password.
    pub fn url(&self) -> String {
        format!("redis://127.0.0.1:{}", self.port)
    }

    /// Starts the server, and waits until it accepts connections.
    pub fn restart(&mut self) {
        let mut command = Command::new("redis-server");
        command.args(["--port", &self.port.to_string(), "--bind", "127.0.0.1"]);
        command.args(["--save", "", "--appendonly", "no"]);
        command.args(self.password.iter().flat_map(|password| ["--requirepass", password]));
        let process = command.stdout(Stdio::null()).spawn().expect("redis-server is not installed");
        let process = self.process.insert(process);
        eventually_blocking("Redis has started", || {
            assert!(process.try_wait().unwrap().is_none(), "redis-server ended");
            TcpStream::connect(("127.0.0.1", self.port)).is_ok()
        });
    }

    /// Kills the server, if it runs.
    pub fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.kill().unwrap();
            process.wait().unwrap();
        }
    }

    /// Sends a signal. `STOP` freezes the server without closing its connections, and `CONT` thaws it.
    pub fn signal(&self, name: &str) {
        signal(name, self.process.as_ref().unwrap().id());
    }
}

impl Drop for Redis {
    fn drop(&mut self) {
        self.kill();
    }
}
