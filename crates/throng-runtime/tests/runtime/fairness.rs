//! Fairness on the runtime's own threads: a process that spins or blocks does not stall others (P38).
//!
//! Each test runs this program again, with the variable that selects these threads. The hogs spin until the
//! others have been served, so the test hangs if they stall them.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use throng_runtime::{Address, Ctx, Exit, GenServer, Handled, Handler, Init, Message, Node, blocking};
use throng_test_support::Log;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    task::yield_now,
    time::sleep,
};

const HOGS: usize = 8;
const WAIT_TIMEOUT: Duration = Duration::from_secs(180);

fn on_own_threads(body: impl Future<Output = ()> + Send + 'static) {
    throng_test_support::on_own_threads(WAIT_TIMEOUT, body);
}

struct Echo;

struct Say(u32);

impl Message for Say {
    type Reply = u32;
}

impl GenServer for Echo {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Echo)
    }
}

impl Handler<Say> for Echo {
    async fn handle(&mut self, Say(number): Say, _: &mut Ctx<Self>) -> Handled<Say> {
        Ok(number)
    }
}

/// Processes that keep their threads until they are told to stop.
struct Hogs {
    at_work: Arc<AtomicUsize>,
    is_over: Arc<AtomicBool>,
}

impl Hogs {
    /// Waits until all are at work at once: so each has a thread.
    async fn begin(node: &Node, work: fn()) -> Hogs {
        let hogs = Hogs { at_work: Arc::default(), is_over: Arc::default() };
        for _ in 0..HOGS {
            let (at_work, is_over) = (hogs.at_work.clone(), hogs.is_over.clone());
            node.spawn(async move |_| {
                at_work.fetch_add(1, Ordering::Relaxed);
                while !is_over.load(Ordering::Relaxed) {
                    work();
                }
                at_work.fetch_sub(1, Ordering::Relaxed);
            });
        }
        while hogs.at_work.load(Ordering::Relaxed) < HOGS {
            sleep(Duration::from_millis(1)).await;
        }
        hogs
    }

    fn end(self) {
        assert_eq!(self.at_work.load(Ordering::Relaxed), HOGS, "they are still at it");
        self.is_over.store(true, Ordering::Relaxed);
    }
}

async fn messages_are_answered(node: &Node) {
    let echo = node.start(Echo::child(())).await.unwrap();
    let calls = node.task(async move {
        for number in 0..1_000 {
            assert_eq!(echo.call(Say(number)).await.unwrap(), number);
        }
        echo
    });
    node.exit(calls.await.unwrap(), Exit::Shutdown);
}

/// Messages, timers and sockets, all in processes.
async fn others_are_served(node: &Node) {
    messages_are_answered(node).await;
    let naps = node.task(async {
        for _ in 0..10 {
            sleep(Duration::from_millis(1)).await;
        }
    });
    naps.await.unwrap();
    let listener = node.task(TcpListener::bind("127.0.0.1:0")).await.unwrap().unwrap();
    let addr = listener.local_addr().unwrap();
    node.spawn(async move |_| {
        let (mut client, _) = listener.accept().await.unwrap();
        let mut byte = [0];
        while client.read_exact(&mut byte).await.is_ok() {
            client.write_all(&byte).await.unwrap();
        }
        Exit::Normal
    });
    let bytes = node.task(async move {
        let mut stream = TcpStream::connect(addr).await.unwrap();
        for byte in 0..100 {
            stream.write_all(&[byte]).await.unwrap();
            assert_eq!(stream.read_u8().await.unwrap(), byte);
        }
    });
    bytes.await.unwrap();
}

async fn others_are_served_beside(work: fn()) {
    let node = Node::new("fair");
    let hogs = Hogs::begin(&node, work).await;
    others_are_served(&node).await;
    hogs.end();
}

#[test]
fn p38_spinning_processes_do_not_stall_others() {
    let beside = others_are_served_beside(std::hint::spin_loop);
    on_own_threads(beside);
}

#[test]
fn p38_blocked_processes_do_not_stall_others() {
    let beside = others_are_served_beside(|| thread::sleep(Duration::from_millis(1)));
    on_own_threads(beside);
}

/// A process that blocks within `blocking` does not delay others, and is not reported.
#[test]
fn p38_blocking_sections_do_not_stall_others() {
    let beside = others_are_served_beside(|| blocking(|| thread::sleep(Duration::from_millis(1))));
    on_own_threads(beside);
}

/// A thread was woken for such a message, and waited for a processor while others gave theirs away again and
/// again: for about 90 turns.
#[test]
fn p38_a_process_that_yields_does_so_to_messages_from_outside_as_well() {
    on_own_threads(async {
        let (node, turns) = (Node::new("fair"), Arc::new(AtomicUsize::new(0)));
        for _ in 0..HOGS {
            let turns = turns.clone();
            node.spawn(async move |_| {
                loop {
                    let began = Instant::now();
                    while began.elapsed() < Duration::from_micros(50) {}
                    turns.fetch_add(1, Ordering::Relaxed);
                    yield_now().await;
                }
                #[expect(unreachable_code, reason = "it says what the process would end with")]
                Exit::Normal
            });
        }
        // On a busy machine the system can pause the receiver's thread for most of a round. The fault delayed
        // every round.
        let mut medians = Vec::new();
        for _ in 0..10 {
            let (sender, mut messages) = tokio::sync::mpsc::unbounded_channel();
            let waits = node.task({
                let turns = turns.clone();
                async move {
                    let mut waits = Vec::new();
                    while let Some(sent) = messages.recv().await {
                        waits.push(turns.load(Ordering::Relaxed) - sent);
                    }
                    waits
                }
            });
            let turns = turns.clone();
            thread::spawn(move || {
                for _ in 0..200 {
                    thread::sleep(Duration::from_millis(1));
                    sender.send(turns.load(Ordering::Relaxed)).unwrap();
                }
            });
            let mut waits = waits.await.unwrap();
            waits.sort_unstable();
            let median = waits[waits.len() / 2];
            if median <= 4 * HOGS {
                return;
            }
            medians.push(median);
        }
        panic!("messages waited for {medians:?} turns");
    });
}

/// A process that was just woken runs next on the thread of the one that woke it, and other threads did not
/// take it from there. If all of them slept by then, which takes about 50 ms, both processes waited for each
/// other for ever.
#[test]
fn p38_a_process_can_block_on_a_process_that_it_just_woke() {
    on_own_threads(async {
        let node = Node::new("fair");
        for round in 0..20 {
            let (go, gone) = tokio::sync::oneshot::channel::<()>();
            let (ask, asked) = tokio::sync::oneshot::channel::<()>();
            let (answer, answered) = tokio::sync::oneshot::channel::<()>();
            node.spawn(async move |_| {
                asked.await.unwrap();
                answer.send(()).unwrap();
            });
            let asking = node.task(async move {
                gone.await.unwrap();
                ask.send(()).unwrap();
                blocking(|| answered.blocking_recv()).unwrap();
            });
            thread::sleep(Duration::from_millis(90));
            node.spawn(async |_| ());
            thread::sleep(Duration::from_micros(50_000 + 300 * round));
            go.send(()).unwrap();
            asking.await.unwrap();
        }
    });
}

/// tokio's blocking waits work inside `blocking`, and its cooperative budget still applies.
#[test]
fn p38_a_blocking_section_can_wait_on_tokio() {
    on_own_threads(async {
        let node = Node::new("fair");
        let (sender, mut receiver) = tokio::sync::mpsc::unbounded_channel();
        sender.send(5).unwrap();
        let (started, has_started) = tokio::sync::oneshot::channel();
        let process = node.spawn(async move |_| {
            assert_eq!(blocking(|| receiver.blocking_recv()), Some(5));
            started.send(()).unwrap();
            loop {
                sender.send(1).unwrap();
                receiver.recv().await.unwrap();
            }
            #[expect(unreachable_code, reason = "it says what the process would end with")]
            Exit::Normal
        });
        has_started.await.unwrap();
        let ended = node.wait(process);
        node.exit(process, Exit::Kill);
        assert!(matches!(ended.await, Exit::Killed));
    });
}

/// Regression test: an ended runtime's queue referred to reused slots, so its threads ran foreign processes.
#[test]
fn processes_run_on_the_threads_of_their_own_runtime() {
    on_own_threads(async {
        struct Slow;
        impl Drop for Slow {
            fn drop(&mut self) {
                thread::sleep(Duration::from_millis(2));
            }
        }
        let ended = thread::spawn(|| {
            tokio::runtime::Runtime::new().unwrap().block_on(async {
                let node = Node::new("short");
                // More than have gone when the runtime has no more patience.
                for _ in 0..1_500 {
                    node.spawn(async |_| {
                        let _slow = Slow;
                        std::future::pending::<()>().await
                    });
                }
                sleep(Duration::from_millis(100)).await;
            });
        });
        let node = Node::new("fair");
        let here = async || tokio::runtime::Handle::current().id();
        let home = node.task(here()).await.unwrap();
        while !ended.is_finished() {
            let tasks: Vec<_> = (0..20).map(|_| node.task(here())).collect();
            for task in tasks {
                assert_eq!(task.await.unwrap(), home);
            }
        }
        ended.join().unwrap();
    });
}

/// Hogs that run one after another need no more threads than those that run concurrently.
#[cfg(target_os = "linux")]
#[test]
fn spare_threads_are_reused() {
    on_own_threads(async {
        let node = Node::new("fair");
        let threads = || std::fs::read_dir("/proc/self/task").unwrap().count();
        let mut most = 0;
        for round in 0..20 {
            let hogs = Hogs::begin(&node, std::hint::spin_loop).await;
            others_are_served(&node).await;
            if round == 0 {
                most = threads();
            }
            let at_work = hogs.at_work.clone();
            hogs.end();
            while at_work.load(Ordering::Relaxed) > 0 {
                sleep(Duration::from_millis(1)).await;
            }
        }
        assert!(threads() <= most + HOGS, "{most} threads became {}", threads());
    });
}

/// Regression test: such a task runs in the reactor, and kept it from waking other threads.
#[test]
fn a_spinning_tokio_task_does_not_delay_messages() {
    on_own_threads(async {
        let node = Node::new("fair");
        let (is_at_work, is_over) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicBool::new(false)));
        let (at_work, over) = (is_at_work.clone(), is_over.clone());
        node.spawn(async move |_| {
            tokio::spawn(async move {
                at_work.store(true, Ordering::Relaxed);
                while !over.load(Ordering::Relaxed) {
                    std::hint::spin_loop();
                }
            });
        });
        while !is_at_work.load(Ordering::Relaxed) {
            sleep(Duration::from_millis(1)).await;
        }
        for _ in 0..100 {
            messages_are_answered(&node).await;
        }
        is_over.store(true, Ordering::Relaxed);
        others_are_served(&node).await;
    });
}

/// Nothing can take the reactor away from such a task, so it has to be reported.
#[test]
fn p38_a_tokio_task_that_blocks_the_reactor_is_reported() {
    on_own_threads(async {
        let log = Log::global();
        let reported = move || log.lines().into_iter().find(|line| line.contains("a tokio task has blocked"));
        let node = Node::new("fair");
        let line = node.task(async move {
            let task = tokio::spawn(async move {
                loop {
                    if let Some(line) = reported() {
                        return line;
                    }
                }
            });
            task.await.unwrap()
        });
        let line = line.await.unwrap();
        // A program that is built so hears which.
        assert_eq!(line.contains("fairness.rs"), cfg!(tokio_unstable), "{line}");
    });
}

/// Regression test: tokio's cooperative budget did not apply outside of tokio's tasks.
#[test]
fn p38_an_always_ready_process_can_be_killed() {
    on_own_threads(async {
        let node = Node::new("fair");
        let (sender, mut receiver) = tokio::sync::mpsc::unbounded_channel();
        let (started, has_started) = tokio::sync::oneshot::channel();
        let process = node.spawn(async move |_| {
            started.send(()).unwrap();
            loop {
                sender.send(()).unwrap();
                receiver.recv().await.unwrap();
            }
            #[expect(unreachable_code, reason = "it says what the process would end with")]
            Exit::Normal
        });
        has_started.await.unwrap();
        let ended = node.wait(process);
        node.exit(process, Exit::Kill);
        assert!(matches!(ended.await, Exit::Killed));
    });
}

/// Regression test: replaced worker threads kept polling for work after their runtime had ended.
#[cfg(target_os = "linux")]
#[test]
fn threads_exit_with_their_tokio_runtime() {
    on_own_threads(async {
        let ours = || {
            let tasks = std::fs::read_dir("/proc/self/task").unwrap().flatten();
            let names = tasks.filter_map(|task| std::fs::read_to_string(task.path().join("comm")).ok());
            names.filter(|name| name.starts_with("throng-") && !name.starts_with("throng-watchdog")).count()
        };
        let ended = thread::spawn(move || {
            for _ in 0..10 {
                let runtime = tokio::runtime::Runtime::new().unwrap();
                runtime.block_on(async {
                    let node = Node::new("short");
                    let hogs = Hogs::begin(&node, std::hint::spin_loop).await;
                    others_are_served(&node).await;
                    hogs.end();
                });
            }
            while ours() > 0 {
                thread::sleep(Duration::from_millis(1));
            }
        });
        tokio::task::spawn_blocking(|| ended.join().unwrap()).await.unwrap();
    });
}
