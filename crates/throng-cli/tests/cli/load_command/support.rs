//! A server, and a folder with a scenario for it.

use std::{
    env, fs,
    path::PathBuf,
    process::{self, Command, Output, Stdio},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use serde_json::Value;
use throng_test_support::HANG;
use tokio::runtime::Runtime;

use crate::load_command::server::{self, Seen};

pub(crate) const THRONG: &str = env!("CARGO_BIN_EXE_throng");

pub(crate) struct Site {
    pub(crate) folder: PathBuf,
    pub(crate) seen: Arc<Seen>,
    url: String,
    _runtime: Runtime,
}

impl Site {
    pub(crate) fn new(scenario: &str) -> Site {
        Site::with_idle_timeout(scenario, HANG)
    }

    /// Its URL is that of the socket of live views.
    pub(crate) fn live(scenario: &str) -> Site {
        let mut site = Site::new(scenario);
        site.url = site.url.replace("/socket/", "/live/");
        site.write(scenario);
        site
    }

    pub(crate) fn with_idle_timeout(scenario: &str, idle_timeout: Duration) -> Site {
        static COUNT: AtomicUsize = AtomicUsize::new(0);
        let folder =
            env::temp_dir().join(format!("throng-load-{}-{}", process::id(), COUNT.fetch_add(1, Relaxed)));
        fs::create_dir_all(folder.join("load")).unwrap();
        let runtime = Runtime::new().unwrap();
        let (address, seen) = runtime.block_on(server::start(idle_timeout));
        let site = Site {
            folder,
            seen,
            url: format!("ws://{address}/socket/websocket?key=secret-of-the-url"),
            _runtime: runtime,
        };
        site.write(scenario);
        site
    }

    /// Adds two lines at the top. A busy machine must not make a run invalid.
    pub(crate) fn write(&self, scenario: &str) {
        let delay =
            if scenario.contains("generator_delay_max") { "" } else { "generator_delay_max = \"1m\"" };
        fs::write(self.folder.join("load/test.toml"), format!("url = \"{}\"\n{delay}\n{scenario}", self.url))
            .unwrap();
    }

    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(THRONG);
        command.args(["load", "load/test.toml"]).args(arguments).current_dir(&self.folder);
        command.env("KEY", "secret-of-the-environment").stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Returns the figures, after a check of the exit code.
    pub(crate) fn run(&self, exit_code: i32) -> Value {
        let (figures, _) =
            texts(&self.command(&["--json", "--report", "report.html"]).output().unwrap(), exit_code);
        serde_json::from_str(&figures).unwrap()
    }

    pub(crate) fn report(&self) -> String {
        fs::read_to_string(self.folder.join("report.html")).unwrap()
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        drop(fs::remove_dir_all(&self.folder));
    }
}

/// Returns standard output and standard error, after a check of the exit code.
pub(crate) fn texts(output: &Output, exit_code: i32) -> (String, String) {
    let texts = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8(bytes.clone()).unwrap());
    assert_eq!(output.status.code(), Some(exit_code), "{}{}", texts[0], texts[1]);
    texts.into()
}
