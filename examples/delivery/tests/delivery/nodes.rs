//! Three real programs, and a load balancer that lets only requests to a killed node fail.

use std::cell::{Cell, RefCell};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::{thread, time::Duration};

use tempfile::TempDir;
use throng_test_support::http::{Request, Response};
use throng_test_support::program::{self, Program};
use throng_test_support::{free_port, until};
use tokio::time::sleep;

pub(crate) const CURRENT: &str = env!("CARGO_BIN_EXE_delivery");
pub(crate) const PREVIOUS: &str = env!("CARGO_BIN_EXE_delivery-previous");
pub(crate) const POLL_PERIOD: Duration = Duration::from_millis(100);
const NAMES: [&str; 3] = ["a", "b", "c"];

pub(crate) struct Nodes {
    nodes: [Node; 3],
    folder: TempDir,
    /// Whether the nodes that start from now on have the shard `two` in their settings.
    pub(crate) has_second_shard: Cell<bool>,
    pub(crate) requests: Cell<usize>,
    pub(crate) failed_requests: Cell<usize>,
}

#[derive(Default)]
struct Node {
    port: u16,
    program: RefCell<Option<Program>>,
    /// A killed node still gets requests, because no balancer notices a kill at once.
    gets_requests: Cell<bool>,
    is_killed: Cell<bool>,
}

#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) status: u16,
    pub(crate) head: String,
    pub(crate) body: String,
    /// An earlier attempt went to a killed node, and may have taken effect.
    pub(crate) is_repeat: bool,
}

impl Nodes {
    pub(crate) fn new() -> Nodes {
        Nodes {
            nodes: NAMES.map(|_| Node { port: free_port(), ..Node::default() }),
            folder: TempDir::new().unwrap(),
            has_second_shard: Cell::new(false),
            requests: Cell::new(0),
            failed_requests: Cell::new(0),
        }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// What all programs have printed, which includes their mails.
    pub(crate) fn output(&self) -> String {
        String::from_utf8_lossy(&fs::read(self.path("output")).unwrap_or_default()).into_owned()
    }

    pub(crate) fn command(&self, program: impl AsRef<Path>) -> Command {
        let mut command = Command::new(program.as_ref());
        // The variable keeps these nodes apart from other clusters on this machine.
        command.current_dir(&self.folder).env("XDG_RUNTIME_DIR", self.folder.path());
        command.env("THRONG_ENV", "dev");
        command
    }

    pub(crate) async fn start_all(&self, program: &str) {
        tokio::join!(self.start(0, program), self.start(1, program), self.start(2, program));
    }

    /// Starts a node, and gives it requests when it is ready.
    pub(crate) async fn start(&self, index: usize, program: &str) {
        let node = &self.nodes[index];
        node.gets_requests.set(false);
        let mut command = self.command(program);
        command.env("DELIVERY__NODE", NAMES[index]);
        command.env("PORT", node.port.to_string());
        let is_released = ![CURRENT, PREVIOUS].contains(&program);
        if is_released {
            command.env("DELIVERY__WEB__ADDRESS", format!("127.0.0.1:{}", node.port));
        }
        command.env("DELIVERY__WEB__DRAIN__NOTICE", "200ms");
        command.env("DELIVERY__STORE__VOTERS", NAMES.join(","));
        if self.has_second_shard.get() {
            command.env("DELIVERY__SHARDS__TWO__VOTERS", NAMES.join(","));
        }
        command.stdout(File::options().create(true).append(true).open(self.path("output")).unwrap());
        let mut program = Program::spawn(&mut command);
        until("the node is ready", async || {
            sleep(POLL_PERIOD).await;
            assert_eq!(program.status(), None, "the node has ended at its start");
            exchange(node.port, "GET /health/ready", "", "").await.is_some_and(|it| it.status == 200)
        })
        .await;
        node.program.replace(Some(program));
        node.is_killed.set(false);
        node.gets_requests.set(true);
    }

    pub(crate) fn kill(&self, index: usize) {
        let node = &self.nodes[index];
        node.is_killed.set(true);
        node.program.take().unwrap().kill();
    }

    /// Sends SIGTERM. The node gets no further requests, and has to answer those that it has.
    pub(crate) async fn stop(&self, index: usize) {
        let node = &self.nodes[index];
        let mut program = node.program.take().unwrap();
        node.gets_requests.set(false);
        program.stop().await;
    }

    pub(crate) fn wipe(&self, index: usize) {
        fs::remove_dir_all(self.path("delivery.data").join(NAMES[index])).unwrap();
    }

    /// Waits until the store can do without this node, as the guide says.
    pub(crate) async fn wait_until_dispensable(&self, index: usize) {
        let check = format!("--node {} store status --check", NAMES[index]);
        until("the store has all its voters", async || {
            sleep(POLL_PERIOD).await;
            self.try_throng(&check).await.status.success()
        })
        .await;
    }

    pub(crate) async fn throng(&self, words: &str) -> String {
        let output = self.try_throng(words).await;
        assert!(output.status.success(), "{words}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    async fn try_throng(&self, words: &str) -> Output {
        let program = Path::new(CURRENT).with_file_name("throng");
        assert!(program.exists(), "build the `throng` command first, as `cargo test --workspace` does");
        program::run(self.command(program).args(words.split(' '))).await
    }

    /// Sends a request to the next node. It is repeated only if that node was killed.
    pub(crate) async fn request(&self, target: &str, headers: &str, body: &str) -> Answer {
        let mut is_repeat = false;
        loop {
            self.requests.update(|count| count + 1);
            let serving = Vec::from_iter(self.nodes.iter().filter(|node| node.gets_requests.get()));
            let node = serving[self.requests.get() % serving.len()];
            if let Some(Response { status, head, body }) = exchange(node.port, target, headers, body).await {
                let answer = Answer { status, head, body, is_repeat };
                assert!(answer.status < 500, "{target}: {answer:?}");
                return answer;
            }
            assert!(node.is_killed.get(), "{target}: a node that was not killed gave no answer");
            self.failed_requests.update(|count| count + 1);
            is_repeat = true;
        }
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!("The nodes have printed:\n{}", self.output());
        }
    }
}

async fn exchange(port: u16, target: &str, headers: &str, body: &str) -> Option<Response> {
    let request = Request::new(([127, 0, 0, 1], port).into(), target).header("host", "localhost");
    request.headers(headers).body(body).try_send().await.ok()
}
