//! The company's machines: programs in production mode, a mail server, and a shell for the manual's recipes.

use std::cell::{Cell, RefCell};
use std::fs::{self, File};
use std::net::SocketAddr;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::{env, thread, time::Duration};

use futures_util::future::join_all;
use tempfile::TempDir;
use throng_test_support::{free_port, http::Request, program::Program, proxy::loopback};
use tokio::time::{sleep, timeout};

pub(super) const RELEASE: &str = "desk";
pub(super) const BAD_RELEASE: &str = "examples/desk-bad-migration";
/// Only a step that hangs takes this long.
const HANG: Duration = Duration::from_mins(30);

pub(super) struct Machines {
    nodes: Vec<Node>,
    _mailpit: Program,
    pub(super) mailbox: SocketAddr,
    folder: TempDir,
    /// As in `/etc/desk/environment`.
    pub(super) environment: Vec<(&'static str, String)>,
    requests: Cell<usize>,
}

struct Node {
    web: SocketAddr,
    cluster: SocketAddr,
    /// `None` while the proxy sends it no requests.
    program: RefCell<Option<Program>>,
}

impl Machines {
    pub(super) async fn set_up(count: usize) -> Machines {
        let folder = TempDir::new().unwrap();
        let [smtp, mailbox] = [free_port(), free_port()].map(loopback);
        let flags = format!(
            "--disable-version-check --smtp-disable-rdns --smtp {smtp} --listen {mailbox} -d mails.db"
        );
        let mut mailpit = Command::new(env::var_os("MAILPIT").unwrap_or("mailpit".into()));
        let node = |_| Node {
            web: loopback(free_port()),
            cluster: loopback(free_port()),
            program: RefCell::default(),
        };
        let mut machines = Machines {
            nodes: (0..count).map(node).collect(),
            _mailpit: Program::start_merged(mailpit.args(flags.split(' ')).current_dir(&folder)),
            mailbox,
            folder,
            environment: Vec::new(),
            requests: Cell::new(0),
        };
        fs::create_dir(machines.path("backups")).unwrap();
        let keygen = machines.run(&recipe("operations/backups.md", "throng store keygen")).await;
        let public_key = keygen[keygen.find("age1").unwrap()..].split_whitespace().next().unwrap();
        machines.environment = vec![
            ("DESK__WEB__URL", "https://desk.example.com".into()),
            ("DESK__WEB__SECRET_KEY", machines.run("throng secret").await.trim().into()),
            ("DESK__MAIL_URL", format!("smtp://localhost:{}?from=desk@example.com", smtp.port())),
            ("DESK__BACKUP__URL", machines.path("backups").display().to_string()),
            ("DESK__BACKUP__PUBLIC_KEY", public_key.into()),
        ];
        machines
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Starts a node, and gives it requests when it is ready. `release` is a built program, or a whole path.
    pub(super) async fn start(&self, index: usize, release: &str) {
        let node = &self.nodes[index];
        let mut command = self.command(index, programs().join(release));
        command.envs(self.environment.clone()).env("THRONG_ENV", "prod");
        if index > 0 || self.next_address().is_some() {
            command.env("DESK__NODE", format!("desk-{}", index + 1));
            command.env(
                "DESK__CLUSTER__SEEDS",
                Vec::from_iter(self.nodes.iter().map(|node| node.cluster.to_string())).join(","),
            );
        }
        // These only keep the test in its folder, and on free ports of loopback.
        command.env("DESK__STORE__FOLDER", "data").env("PORT", node.web.port().to_string());
        command.env("DESK__WEB__METRICS_ADDRESS", "127.0.0.1:0");
        command.env("DESK__CLUSTER__LISTEN", node.cluster.to_string());
        command.stdout(File::options().create(true).append(true).open(self.path("log")).unwrap());
        let mut program = Program::spawn(&mut command);
        until("the node is ready", async || {
            assert_eq!(program.status(), None, "the node has ended at its start");
            Request::get(node.web, "/health/ready").try_send().await.is_ok_and(|answer| answer.status == 200)
        })
        .await;
        node.program.replace(Some(program));
    }

    pub(super) async fn start_all(&self, nodes: Range<usize>, release: &str) {
        join_all(nodes.map(|index| self.start(index, release))).await;
    }

    pub(super) fn kill_all(&self) {
        for mut program in self.nodes.iter().filter_map(|node| node.program.take()) {
            program.kill();
        }
    }

    /// The only machine is lost.
    pub(super) fn lose_disk(&self) {
        self.kill_all();
        fs::remove_dir_all(self.path("data")).unwrap();
    }

    /// Replaces the nodes in turn.
    pub(super) async fn deploy(&self, release: &str) {
        for (index, node) in self.nodes.iter().enumerate() {
            let check = "throng store status --check";
            until("a node can stop", async || self.try_run(index, check).await.status.success()).await;
            let mut program = node.program.take().unwrap();
            program.stop().await;
            self.start(index, release).await;
        }
    }

    /// Where a proxy sends the next request.
    pub(super) fn next_address(&self) -> Option<SocketAddr> {
        let serving = Vec::from_iter(self.nodes.iter().filter(|node| node.program.borrow().is_some()));
        self.requests.update(|count| count + 1);
        Some(serving[self.requests.get().checked_rem(serving.len())?].web)
    }

    /// Runs a line on the first machine, and returns its output.
    pub(super) async fn run(&self, line: &str) -> String {
        let output = self.try_run(0, line).await;
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    pub(super) async fn count(&self, condition: &str) -> u64 {
        let csv =
            self.run(&format!("throng sql \"SELECT count(*) FROM tickets WHERE {condition}\" --csv")).await;
        csv.lines().last().unwrap().parse().unwrap()
    }

    async fn try_run(&self, index: usize, line: &str) -> Output {
        let mut shell = tokio::process::Command::from(self.command(index, "sh"));
        shell.args(["-c", line]).env("URL", self.path("backups"));
        shell.env("PATH", format!("{}:{}", programs().display(), env::var("PATH").unwrap()));
        timeout(HANG, shell.stdin(std::process::Stdio::null()).kill_on_drop(true).output())
            .await
            .expect(line)
            .unwrap()
    }

    fn command(&self, index: usize, program: impl AsRef<Path>) -> Command {
        let mut command = Command::new(program.as_ref());
        command.current_dir(&self.folder).env("HOME", self.folder.path()).env("TZ", "UTC");
        // As on separate machines, the `throng` command finds one node.
        let sockets = self.path(&format!("machine-{index}"));
        fs::create_dir_all(&sockets).unwrap();
        command.env("XDG_RUNTIME_DIR", sockets);
        command
    }
}

impl Drop for Machines {
    fn drop(&mut self) {
        if thread::panicking() {
            let log = fs::read_to_string(self.path("log")).unwrap_or_default();
            for line in log.lines().filter(|line| line.contains("WARN") || line.contains("ERROR")) {
                eprintln!("{line}");
            }
        }
    }
}

/// The command of a page of the manual that begins with these words.
pub(super) fn recipe(page: &str, beginning: &str) -> String {
    let text =
        fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs").join(page)).unwrap();
    let mut lines = text.lines().map(|line| line.trim_start_matches("$ "));
    lines.find(|line| line.starts_with(beginning)).expect(beginning).replace("shop", "desk")
}

pub(super) async fn until(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    let polls = async {
        while !condition().await {
            sleep(Duration::from_millis(500)).await;
        }
    };
    timeout(HANG, polls).await.expect(what);
}

fn programs() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_desk")).parent().unwrap()
}
