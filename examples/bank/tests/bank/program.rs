//! Starts the program in a folder of its own, and sends requests to its nodes.

use std::{
    collections::BTreeMap,
    env, fs,
    ops::Range,
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    process::{self, Command, Output},
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use rustix::process::Signal;
use serde::Deserialize;
use throng_test_support::{
    http::Request,
    program::{self, Lines, Program},
    soon,
};
use tokio::{sync::watch, time::sleep};

pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_bank");
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
pub(crate) const TOTAL_CENTS: u64 = 10_000_000;

/// What a node has printed at its latest start.
#[derive(Clone, Default)]
pub(crate) struct Announcement {
    address: String,
    starts: usize,
    /// The program that printed it has ended, and no launcher starts it again.
    has_ended: bool,
}

#[derive(Debug, PartialEq, Deserialize)]
pub(crate) struct Books {
    pub(crate) balances: BTreeMap<String, u64>,
    pub(crate) in_transit: i64,
    pub(crate) turnover: BTreeMap<String, u64>,
}

impl Books {
    pub(crate) fn total(&self) -> u64 {
        self.balances.values().sum::<u64>().checked_add_signed(self.in_transit).unwrap()
    }
}

pub(crate) struct Bank {
    pub(crate) folder: PathBuf,
    database_url: Option<String>,
    programs: Mutex<BTreeMap<Role, Program>>,
    pub(crate) nodes: watch::Sender<Vec<Announcement>>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    /// Starts all nodes, and restarts those that are killed.
    Launcher,
    /// The launcher of the three further nodes, which get no requests.
    SecondShard,
    Node(usize),
}

impl Bank {
    /// A bank without tellers, none of whose nodes runs.
    pub(crate) fn new(nodes: usize, database_url: Option<&str>) -> Bank {
        static COUNT: AtomicUsize = AtomicUsize::new(0);
        let folder = env::temp_dir().join(format!("bank-{}-{}", process::id(), COUNT.fetch_add(1, Relaxed)));
        drop(fs::remove_dir_all(&folder));
        fs::create_dir(&folder).unwrap();
        Bank {
            folder,
            database_url: database_url.map(str::to_owned),
            programs: Mutex::default(),
            nodes: watch::Sender::new(vec![Announcement::default(); nodes]),
        }
    }

    /// Starts a bank without shards, and waits until all nodes serve.
    pub(crate) async fn start(nodes: usize, database_url: Option<&str>) -> Bank {
        let bank = Bank::new(nodes, database_url);
        if nodes > 1 && database_url.is_none() {
            // A bank whose folder exists keeps its one feed of events.
            fs::create_dir_all(bank.folder.join("bank.data/bank-1")).unwrap();
        }
        bank.launch(nodes).await
    }

    /// Starts a new bank of three nodes, whose accounts are sharded.
    pub(crate) async fn start_sharded() -> Bank {
        Bank::new(3, None).launch(3).await
    }

    async fn launch(self, nodes: usize) -> Bank {
        self.spawn(Path::new(PROGRAM), Role::Launcher);
        self.wait_for_start(0..nodes).await;
        self
    }

    /// Runs a program as these nodes, without a launcher, and waits until they serve.
    pub(crate) async fn start_nodes(&self, program: &Path, nodes: Range<usize>) {
        for node in nodes.clone() {
            self.nodes.send_modify(|nodes| nodes[node] = Announcement::default());
            self.spawn(program, Role::Node(node));
        }
        self.wait_for_start(nodes).await;
    }

    /// Starts the nodes of the shard `two`, and waits until they serve.
    pub(crate) async fn start_second_shard(&self) {
        let mut lines = self.run(Path::new(PROGRAM), Role::SecondShard);
        for _ in 0..3 {
            soon("a further node starts", lines.next()).await.expect("its error is above");
        }
    }

    pub(crate) async fn stop_second_shard(&self) {
        self.end(Role::SecondShard, Signal::TERM).await;
    }

    fn spawn(&self, program: &Path, role: Role) {
        tokio::spawn(read_announcements(self.run(program, role), role, self.nodes.clone()));
    }

    /// Runs a program as a node that must not start, and returns its error.
    pub(crate) async fn refused_start(&self, program: &Path, node: usize) -> String {
        let output = program::run(&mut self.command(program, Role::Node(node))).await;
        assert!(!output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stderr).into_owned()
    }

    fn run(&self, program: &Path, role: Role) -> Lines {
        let child = Program::start(self.command(program, role).process_group(0));
        let output = child.lines();
        assert!(self.programs.lock().unwrap().insert(role, child).is_none(), "the program runs already");
        output
    }

    fn command(&self, program: &Path, role: Role) -> Command {
        let count = self.nodes.borrow().len();
        let mut command = Command::new(program);
        command.args(["--port", "0", "--rate", "0"]);
        match role {
            Role::SecondShard => command.arg("--second-shard"),
            _ => command.args((count > 1).then(|| format!("--cluster={count}"))),
        };
        if let Role::Node(node) = role {
            command.arg(format!("--node={}", node + 1));
        }
        command.env_remove("DATABASE_URL").envs(self.database_url.iter().map(|url| ("DATABASE_URL", url)));
        command.current_dir(&self.folder).env("XDG_RUNTIME_DIR", &self.folder);
        command
    }

    async fn wait_for_start(&self, nodes: Range<usize>) {
        let mut announcements = self.nodes.subscribe();
        for node in nodes {
            let started = announcements.wait_for(|nodes| nodes[node].starts > 0 || nodes[node].has_ended);
            let has_ended = soon("the nodes start", started).await.unwrap()[node].has_ended;
            assert!(!has_ended, "bank-{} has ended at its start; its error is above", node + 1);
        }
    }

    /// Returns the status and the body, or `None` if the node did not answer.
    pub(crate) async fn request(&self, node: usize, target: &str, header: &str) -> Option<(u16, String)> {
        let address = self.nodes.borrow()[node].address.parse().ok()?;
        let request = Request::new(address, target).header("host", "bank").headers(header);
        let response = request.try_send().await.ok()?;
        Some((response.status, response.body))
    }

    /// Repeats a request, on one node after the other, while the bank is unavailable.
    pub(crate) async fn answer(&self, first_node: usize, target: &str, key: &str) -> (u16, String) {
        let (header, nodes) = (format!("idempotency-key: {key}"), self.nodes.borrow().len());
        let attempts = async {
            for node in (0..nodes).cycle().skip(first_node) {
                match self.request(node, target, &header).await {
                    None | Some((503, _)) => sleep(RETRY_INTERVAL).await,
                    Some(answer) => return answer,
                }
            }
            unreachable!("a bank has nodes")
        };
        soon(target, attempts).await
    }

    pub(crate) async fn get(&self, path: &str) -> String {
        let (status, body) = self.answer(0, &format!("GET {path}"), "").await;
        assert_eq!(status, 200, "{path}: {body}");
        body
    }

    pub(crate) async fn press(&self, node: usize, path: &str) {
        assert_eq!(self.answer(node, &format!("POST {path}"), "").await, (303, String::new()), "{path}");
    }

    pub(crate) async fn books(&self) -> Books {
        serde_json::from_str(&self.get("/books").await).unwrap()
    }

    /// Has a node send SIGKILL to itself, and waits until it serves again.
    pub(crate) async fn kill(&self, node: usize) {
        let mut nodes = self.nodes.subscribe();
        let starts = nodes.borrow()[node].starts;
        assert_eq!(self.request(node, "POST /kill/node", "sec-fetch-site: same-origin").await, None);
        soon("the node starts again", nodes.wait_for(|nodes| nodes[node].starts > starts)).await.unwrap();
    }

    /// Runs `throng store` with these words.
    pub(crate) async fn throng(&self, words: &str) -> Output {
        let program = Path::new(PROGRAM).with_file_name("throng");
        assert!(program.exists(), "build the `throng` command first, as `cargo test --workspace` does");
        let mut command = Command::new(program);
        if !words.contains("--folder") {
            command.args(["--node", "bank-1"]);
        }
        command
            .current_dir(&self.folder)
            .arg("store")
            .args(words.split(' '))
            .env("XDG_RUNTIME_DIR", &self.folder);
        program::run(&mut command).await
    }

    /// The output of a `throng store` that succeeds.
    pub(crate) async fn store_command(&self, words: &str) -> String {
        let output = self.throng(words).await;
        assert!(output.status.success(), "{words}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Sends SIGTERM to the launcher, which ends after its nodes.
    pub(crate) async fn stop(self) {
        self.end(Role::Launcher, Signal::TERM).await;
    }

    /// Signals a node of [`start_nodes`](Self::start_nodes), and waits for its end.
    pub(crate) async fn end_node(&self, node: usize, signal: Signal) {
        self.end(Role::Node(node), signal).await;
        soon("its output ends", self.nodes.subscribe().wait_for(|nodes| nodes[node].has_ended))
            .await
            .unwrap();
    }

    async fn end(&self, role: Role, signal: Signal) {
        let mut program = self.programs.lock().unwrap().remove(&role).unwrap();
        match signal {
            Signal::TERM => program.stop().await,
            Signal::KILL => assert!(!program.kill().success()),
            other => panic!("{other:?} does not end a bank"),
        }
    }
}

impl Drop for Bank {
    fn drop(&mut self) {
        self.programs.get_mut().unwrap_or_else(PoisonError::into_inner).clear();
        drop(fs::remove_dir_all(&self.folder));
    }
}

async fn read_announcements(mut lines: Lines, role: Role, nodes: watch::Sender<Vec<Announcement>>) {
    while let Some(line) = lines.next().await {
        let words: Vec<_> = line.split(' ').collect();
        let node = words[0].strip_prefix("bank-").unwrap().parse::<usize>().unwrap() - 1;
        nodes.send_modify(|nodes| {
            nodes[node].address = words[3].replace("http://", "");
            nodes[node].starts += 1;
        });
    }
    // The address is forgotten, because another program may get its port.
    let ended = Announcement { has_ended: true, ..Announcement::default() };
    nodes.send_modify(|nodes| match role {
        Role::Launcher => nodes.fill(ended),
        Role::SecondShard => {}
        Role::Node(node) => nodes[node] = ended,
    });
}
