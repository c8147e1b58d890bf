//! Running a program: signals and exit codes (L4, L6).
//!
//! Each test runs this program again as the application.
#![cfg(unix)]

use std::{
    env,
    process::{Command, ExitStatus},
};

use throng_runtime::{Ctx, Exit, GenServer, Init, InitError, Name, Node, RunError, Supervisor, sys};
use throng_test_support::{eventually_blocking, program::Program};
use tokio::signal::unix::{SignalKind, signal};

const ROLE: &str = "THRONG_TEST_ROLE";
const WORKER: Name<Worker> = Name::new("worker");

/// Prints a line when it stops.
struct Worker {
    hangs: bool,
}

impl GenServer for Worker {
    type Args = String;

    async fn init(role: String, _: &mut Ctx<Self>) -> Init<Self> {
        if role == "fails to start" {
            return Err(InitError::Stop(Exit::other("no luck")));
        }
        Ok(Worker { hangs: role.starts_with("hangs in the end") })
    }

    async fn terminate(&mut self, reason: &Exit, _: &mut Ctx<Self>) {
        println!("stopping: {reason}");
        if self.hangs {
            std::future::pending::<()>().await;
        }
    }
}

/// Prints its name when it starts and when it stops.
struct NamedWorker(&'static str);

impl GenServer for NamedWorker {
    type Args = &'static str;

    async fn init(name: &'static str, _: &mut Ctx<Self>) -> Init<Self> {
        println!("\n{name} starts");
        if name == "third" {
            std::future::pending::<()>().await;
        }
        Ok(NamedWorker(name))
    }

    async fn terminate(&mut self, _: &Exit, _: &mut Ctx<Self>) {
        println!("{} stops", self.0);
    }
}

/// A server whose `terminate` simulates a long save.
struct SlowToStop;

impl GenServer for SlowToStop {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        println!("\nup");
        Ok(SlowToStop)
    }

    async fn terminate(&mut self, _: &Exit, _: &mut Ctx<Self>) {
        let mut told = signal(SignalKind::user_defined2()).unwrap();
        println!("saving");
        told.recv().await;
        println!("saved");
    }
}

/// Runs on a paused clock, so that all signals arrive at the same instant.
async fn run_with_paused_clock(role: &str) -> Result<(), RunError> {
    let top = Supervisor::one_for_one("top");
    let tree = match role {
        "starts slowly" => ["first", "second", "third", "fourth"]
            .into_iter()
            .fold(top, |top, name| top.child(NamedWorker::child(name).id(name))),
        _ => top.child(SlowToStop::child(()).shutdown(throng_runtime::Shutdown::Infinity)),
    };
    Node::new("application").run(tree).await
}

/// The application that the tests run.
#[test]
#[ignore = "needs another test that starts it as a program"]
fn run_as_child() {
    let role = env::var(ROLE).expect("a test has started this program");
    if let "starts slowly" | "saves in the end" = &*role {
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        match runtime.block_on(run_with_paused_clock(&role)) {
            Ok(()) => println!("ran well"),
            Err(error) => {
                println!("error: {error}");
                std::process::exit(3);
            }
        }
        return;
    }
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().worker_threads(1).build().unwrap();
    let ran = runtime.block_on(async {
        let node = Node::new("application");
        if role == "gets a signal before it runs" {
            throng_test_support::signal("TERM", std::process::id());
            println!();
        }
        let worker = Worker::child(role.clone()).name(WORKER).shutdown(throng_runtime::Shutdown::Infinity);
        let budget = std::time::Duration::from_secs(5);
        let tree = Supervisor::one_for_one("top").max_restarts(0, budget).child(worker);
        tokio::spawn(watch(node.clone(), role.clone()));
        let ran = node.run(tree).await;
        if role == "ends by itself, and goes on" {
            let mut told = signal(SignalKind::terminate()).unwrap();
            println!("has ended");
            told.recv().await;
            println!("goes on");
            std::future::pending::<()>().await;
        }
        ran
    });
    match ran {
        Ok(()) if role == "hangs afterwards" => {
            println!("ran well");
            std::thread::sleep(std::time::Duration::from_secs(600));
        }
        Ok(()) => println!("ran well"),
        Err(error) => {
            println!("error: {error}");
            std::process::exit(3);
        }
    }
}

/// Reports when startup is complete. An earlier exit or stop request counts as a failed start.
async fn watch(node: Node, role: String) {
    let (worker, supervisor) = loop {
        let worker = node.whereis(WORKER);
        if let Some(supervisor) = worker.and_then(|worker| node.process_info(worker)?.parent) {
            break (worker.unwrap(), supervisor);
        }
        tokio::task::yield_now().await;
    };
    while sys::get_status(supervisor).await.is_err() {
        // A call to a stopped supervisor fails at once, and tokio cannot drop a task that never yields.
        tokio::task::yield_now().await;
    }
    println!("\nup");
    match &*role {
        "gives up" => node.exit(worker, Exit::Kill),
        "hangs in the end, which it wants itself" | "ends by itself, and goes on" => {
            node.shut_down();
        }
        _ => {}
    }
}

struct Application {
    program: Program,
}

impl Application {
    fn start(role: &str) -> Self {
        Self::start_by(Command::new(env::current_exe().unwrap()), role)
    }

    /// Runs as PID 1 of a container, for which the kernel treats signals differently.
    fn start_as_first_process(role: &str) -> Self {
        let mut unshare = Command::new("unshare");
        unshare.args(["--user", "--map-root-user", "--pid", "--fork", "--kill-child"]);
        unshare.arg(env::current_exe().unwrap());
        Self::start_by(unshare, role)
    }

    fn start_by(mut command: Command, role: &str) -> Self {
        command.args(["--exact", "run::run_as_child", "--ignored", "--nocapture"]).env(ROLE, role);
        Self { program: Program::start(&mut command) }
    }

    fn wait_for(&mut self, wanted: &str) {
        while let Some(line) = self.program.next_line_blocking() {
            if line == wanted {
                return;
            }
        }
        panic!("the application has ended without printing {wanted:?}");
    }

    /// Returns the dump path that the application printed.
    fn dump_path(&mut self) -> String {
        self.program.error_lines().find_blocking("throng: wrote a state dump to ").unwrap()
    }

    fn signal(&self, signal: &str) {
        throng_test_support::signal(signal, self.program.id());
    }

    /// Signals the child's own subprocess.
    fn signal_grandchild(&self, signal: &str) {
        let id = self.program.id();
        let children = std::fs::read_to_string(format!("/proc/{id}/task/{id}/children")).unwrap();
        throng_test_support::signal(signal, children.trim().parse().unwrap());
    }

    /// Repeats the signal until the application exits.
    fn signal_until_it_ends(&mut self, signal: &str) {
        eventually_blocking("the application ends", || {
            self.program.signal(signal);
            self.program.status().is_some()
        });
    }

    fn end(mut self) -> ExitStatus {
        self.program.wait_blocking().status
    }
}

#[test]
fn l4_sigterm_and_sigint_stop_the_tree_in_order() {
    for signal in ["TERM", "INT"] {
        let mut application = Application::start("runs");
        application.wait_for("up");
        application.signal(signal);
        application.wait_for("stopping: shutdown");
        application.wait_for("ran well");
        assert!(application.end().success(), "{signal}");
    }
}

#[test]
fn l4_a_second_signal_stops_waiting() {
    let mut application = Application::start("hangs in the end");
    application.wait_for("up");
    application.signal("TERM");
    application.wait_for("stopping: shutdown");
    application.signal_until_it_ends("TERM");
    application
        .wait_for("error: shutdown was interrupted by a second signal before all processes had stopped");
    assert_eq!(application.end().code(), Some(3));
}

/// `timeout`, `npm run` and shell scripts pass signals on that the whole group gets as well.
#[test]
fn l4_signals_that_come_together_are_one_request() {
    for signals in [["TERM", "TERM"], ["TERM", "INT"], ["INT", "TERM"]] {
        let mut application = Application::start("saves in the end");
        application.wait_for("up");
        application.signal(signals[0]);
        application.wait_for("saving");
        application.signal(signals[1]);
        // It has dealt with the second when it answers the next.
        application.signal("USR1");
        std::fs::remove_file(application.dump_path()).unwrap();
        application.signal(signals[1]);
        application.signal("USR2");
        application.wait_for("saved");
        application.wait_for("ran well");
        assert!(application.end().success(), "{signals:?}");
    }
}

#[test]
fn l4_a_signal_while_the_tree_starts_stops_what_runs_in_reverse() {
    let mut application = Application::start("starts slowly");
    application.wait_for("third starts");
    application.signal("TERM");
    application.wait_for("second stops");
    application.wait_for("first stops");
    application.wait_for("ran well");
    assert!(application.end().success());
}

#[test]
fn l4_the_first_signal_does_not_interrupt_a_shutdown_in_progress() {
    let mut application = Application::start("hangs in the end, which it wants itself");
    application.wait_for("stopping: shutdown");
    application.signal("TERM");
    // It goes on to answer the next signal.
    application.signal("USR1");
    std::fs::remove_file(application.dump_path()).unwrap();
    application.signal_until_it_ends("TERM");
    application
        .wait_for("error: shutdown was interrupted by a second signal before all processes had stopped");
    assert_eq!(application.end().code(), Some(3));
}

#[test]
fn l4_a_signal_ends_a_program_that_hangs_after_shutdown() {
    let mut application = Application::start("hangs afterwards");
    application.wait_for("up");
    application.signal("TERM");
    application.wait_for("ran well");
    application.signal("TERM");
    assert_eq!(std::os::unix::process::ExitStatusExt::signal(&application.end()), Some(15));
}

#[test]
#[ignore = "needs user namespaces"]
fn l4_a_signal_ends_a_program_that_hangs_in_a_container() {
    for (signal, code) in [("TERM", 143), ("INT", 130)] {
        let mut application = Application::start_as_first_process("hangs afterwards");
        application.wait_for("up");
        application.signal_grandchild(signal);
        application.wait_for("ran well");
        application.signal_grandchild(signal);
        assert_eq!(application.end().code(), Some(code));
    }
}

#[test]
fn l4_the_first_signal_does_not_end_a_program_that_has_stopped_by_itself() {
    let mut application = Application::start("ends by itself, and goes on");
    application.wait_for("has ended");
    application.signal("TERM");
    application.wait_for("goes on");
    // It may still be at the first one.
    application.signal_until_it_ends("TERM");
    assert_eq!(std::os::unix::process::ExitStatusExt::signal(&application.end()), Some(15));
}

#[test]
fn l4_sigusr1_writes_a_process_dump_and_the_program_continues() {
    let mut application = Application::start("runs");
    application.wait_for("up");
    application.signal("USR1");
    let path = application.dump_path();
    let dump = std::fs::read_to_string(&path).unwrap();
    let mode = std::os::unix::fs::MetadataExt::mode(&std::fs::metadata(&path).unwrap());
    assert_eq!(mode & 0o077, 0, "other users cannot read it");
    std::fs::remove_file(&path).unwrap();
    assert!(dump.contains("node:      application") && dump.contains("processes: 2"), "{dump}");
    let tree: Vec<_> = dump.lines().skip_while(|line| !line.starts_with('<')).collect();
    assert!(
        tree[0].contains("Supervisor, ")
            && tree[0].contains("links: 1, ")
            && tree[0].ends_with("traps exits"),
        "{dump}"
    );
    assert!(tree[1].starts_with("  <") && tree[1].contains("\"worker\", runtime::run::Worker, "), "{dump}");
    application.signal("TERM");
    application.wait_for("stopping: shutdown");
    application.wait_for("ran well");
    assert!(application.end().success());
}

#[test]
fn l6_a_tree_that_gave_up_is_an_error() {
    let mut application = Application::start("gives up");
    application.wait_for("error: application \"application\" exited unexpectedly: shutdown");
    assert_eq!(application.end().code(), Some(3));
}

#[test]
fn s7_a_tree_that_does_not_start_is_an_error_that_names_the_child() {
    let mut application = Application::start("fails to start");
    application.wait_for(
        "error: application \"application\" failed to start: \
        child \"worker\" failed to start: init failed: no luck",
    );
    assert_eq!(application.end().code(), Some(3));
}

/// The kernel dropped a signal that came while the program opened its store, and the program ran on.
#[test]
#[ignore = "needs user namespaces"]
fn l4_a_signal_before_the_run_stops_a_program_in_a_container() {
    let mut application = Application::start_as_first_process("gets a signal before it runs");
    eventually_blocking("the program ends", || application.program.status().is_some());
    application.wait_for("ran well");
    assert!(application.end().success());
}
