//! The program of a new project: its environment, its address and its readiness.

use std::{net::SocketAddr, path::Path, process::Command};

use throng_test_support::{eventually_blocking, program::Program};

use crate::new_project::{
    client,
    project::{Folder, THRONG, succeeds},
};

pub(crate) fn secret() -> String {
    succeeds(Command::new(THRONG).arg("secret")).trim().to_owned()
}

/// The program without variables of this machine. It keeps its console and finds local nodes in the folder.
pub(crate) fn command(program: &Path, folder: &Folder) -> Command {
    let mut command = Command::new(program);
    command.current_dir(&folder.0).env_clear().env("XDG_RUNTIME_DIR", &folder.0).env("TMPDIR", &folder.0);
    command
}

/// For a program that was started by [`Program::start_merged`].
pub(crate) trait ProgramExt {
    /// Waits for the first line with this text, and returns the rest of the line.
    fn printed(&self, text: &str) -> String;

    /// Waits until it has ended with success, and returns its output.
    fn finish(self) -> String;

    /// Stops it in order, and returns its output.
    fn shut_down(self) -> String;

    /// Waits until it listens.
    fn address(&self) -> SocketAddr {
        self.printed("Page:").trim_start_matches("http://").parse().unwrap()
    }

    fn wait_until_ready(&self) -> SocketAddr {
        let address = self.address();
        eventually_blocking("readiness", || {
            client::get(address, "/health/ready").is_some_and(|(status, _)| status == 200)
        });
        address
    }
}

impl ProgramExt for Program {
    fn printed(&self, text: &str) -> String {
        let rest = self.lines().find_blocking(text);
        rest.unwrap_or_else(|| panic!("the program has ended without {text:?}")).trim().to_owned()
    }

    fn finish(mut self) -> String {
        assert!(self.wait_blocking().status.success());
        self.stdout()
    }

    fn shut_down(mut self) -> String {
        self.stop_blocking();
        self.stdout()
    }
}
