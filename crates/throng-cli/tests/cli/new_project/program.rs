//! The program of a new project, with its output in a file.

use std::{
    fs::{self, File},
    net::SocketAddr,
    path::{Path, PathBuf},
    process::{Child, Command},
    sync::atomic::{AtomicU32, Ordering},
};

use throng_test_support::{eventually_blocking, signal};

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

/// It is killed when it is dropped.
pub(crate) struct Program {
    child: Child,
    log: PathBuf,
}

impl Program {
    pub(crate) fn start(command: &mut Command, folder: &Folder) -> Program {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let log = folder.0.join(format!("{}.log", NEXT.fetch_add(1, Ordering::Relaxed)));
        let file = File::create(&log).unwrap();
        Program { child: command.stdout(file.try_clone().unwrap()).stderr(file).spawn().unwrap(), log }
    }

    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    pub(crate) fn output(&self) -> String {
        fs::read_to_string(&self.log).unwrap()
    }

    /// Waits for a line with this text, and returns the rest of the line.
    pub(crate) fn wait_for(&mut self, text: &str) -> String {
        let rest = |output: &str| Some(output.split_once(text)?.1.split_once('\n')?.0.trim().to_owned());
        eventually_blocking(text, || {
            self.child.try_wait().unwrap().is_some() || rest(&self.output()).is_some()
        });
        rest(&self.output()).unwrap_or_else(|| panic!("the program has ended without {text:?}"))
    }

    /// Waits until it listens.
    pub(crate) fn address(&mut self) -> SocketAddr {
        self.wait_for("Page:").trim_start_matches("http://").parse().unwrap()
    }

    pub(crate) fn wait_until_ready(&mut self) -> SocketAddr {
        let address = self.address();
        eventually_blocking("readiness", || {
            client::get(address, "/health/ready").is_some_and(|(status, _)| status == 200)
        });
        address
    }

    /// Kills it, and returns its output.
    pub(crate) fn kill(mut self) -> String {
        self.child.kill().unwrap();
        self.output()
    }

    /// Stops it in order, and returns its output.
    pub(crate) fn stop(self) -> String {
        signal("TERM", self.id());
        self.finish()
    }

    pub(crate) fn has_ended(&mut self) -> bool {
        self.child.try_wait().unwrap().is_some()
    }

    /// Waits until it has ended with success, and returns its output.
    pub(crate) fn finish(mut self) -> String {
        eventually_blocking("the end of the program", || self.has_ended());
        assert!(self.child.wait().unwrap().success());
        self.output()
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            eprintln!("{}:\n{}", self.log.display(), fs::read_to_string(&self.log).unwrap_or_default());
        }
    }
}
