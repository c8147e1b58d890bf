//! A program that serves the chat on loopback, and logs to a file.

use std::{
    fs::{self, File},
    net::SocketAddr,
    os::unix::process::CommandExt,
    path::Path,
    process::{Command, Stdio},
};

use tempfile::TempDir;
use throng_test_support::{eventually_blocking, free_port, http::Request, program::Program};

use crate::{Result, options::ROOMS};

const SECRET_KEY: &str = "the key of a benchmark on loopback, which is no secret";
const LOG: &str = "log";
const SHOWN_LOG_LINES: usize = 20;

/// Dropping it kills the program, and removes its folder.
pub(crate) struct Node {
    pub(crate) program: Program,
    pub(crate) address: SocketAddr,
    /// It has the log, the socket of the console, and the store.
    pub(crate) folder: TempDir,
}

/// The name of a node of `rooms`, by its index.
pub(crate) fn name(index: usize) -> String {
    format!("rooms-{}", index + 1)
}

/// The command of a node of `rooms`, with the settings of production. `links` has the ports of its cluster.
pub(crate) fn rooms_command(program: &Path, index: usize, links: &[u16]) -> Command {
    let loopback = |port: &u16| format!("127.0.0.1:{port}");
    let rooms = Vec::from_iter((1..=ROOMS).map(|room| room.to_string()));
    let mut command = Command::new(program);
    command.env("THRONG_ENV", "prod");
    command.env("ROOMS__NODE", name(index));
    command.env("ROOMS__APP__ROOMS", rooms.join(","));
    command.env("ROOMS__STORE__FOLDER", "store");
    command.env("ROOMS__WEB__URL", "http://localhost");
    command.env("ROOMS__WEB__SECRET_KEY", SECRET_KEY);
    command.env("ROOMS__WEB__METRICS_ADDRESS", loopback(&free_port()));
    command.env("ROOMS__CLUSTER__LISTEN", loopback(&links[index]));
    if links.len() > 1 {
        command.env("ROOMS__CLUSTER__SEEDS", Vec::from_iter(links.iter().map(loopback)).join(","));
    }
    command
}

impl Node {
    pub(crate) fn start(mut command: Command, folder: TempDir) -> Result<Node> {
        let address = SocketAddr::from(([127, 0, 0, 1], free_port()));
        let log = File::create(folder.path().join(LOG))?;
        command.env("PORT", address.port().to_string()).env("XDG_RUNTIME_DIR", folder.path());
        command.current_dir(folder.path()).process_group(0);
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        Ok(Node { program: Program::spawn(&mut command), address, folder })
    }

    pub(crate) fn wait_until_ready(&mut self) -> Result<()> {
        let request = Request::get(self.address, "/rooms/1/messages");
        eventually_blocking("the server has the history", || {
            let has_ended = self.program.status().is_some();
            has_ended || request.try_send_blocking().is_ok_and(|response| response.status == 200)
        });
        self.check_running()
    }

    /// The error has the end of the log.
    pub(crate) fn check_running(&mut self) -> Result<()> {
        let Some(status) = self.program.status() else { return Ok(()) };
        let log = fs::read_to_string(self.folder.path().join(LOG))?;
        let lines = Vec::from_iter(log.lines());
        let end = lines[lines.len().saturating_sub(SHOWN_LOG_LINES)..].join("\n");
        Err(format!("the server has ended with {status}:\n{end}").into())
    }
}
