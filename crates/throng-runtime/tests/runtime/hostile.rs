//! Panics in user code at the end of a process or during introspection affect only that process (P8, X8).

use std::{
    error::Error,
    fmt,
    future::{pending, poll_fn},
    pin::Pin,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    task::{Context, Poll, Waker},
    thread,
    time::Duration,
};

use throng_runtime::{
    Address, Bounds, CallError, Ctx, Exit, GenServer, Halt, Handled, Handler, Init, Mailbox, Message, Node,
    OnExit, Pid, ProcessId, ReplyTo, Sending, sys,
};
use tokio::{runtime::Runtime, sync::mpsc, time::timeout};

/// Panics when it is dropped.
struct Bomb;

impl Drop for Bomb {
    fn drop(&mut self) {
        panic!("dropped");
    }
}

/// A server controlled by the tests.
struct Host {
    kept: Vec<ReplyTo<u64>>,
    said: mpsc::UnboundedSender<String>,
}

impl GenServer for Host {
    type Args = mpsc::UnboundedSender<String>;

    async fn init(said: Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Self { kept: Vec::new(), said })
    }

    async fn terminate(&mut self, _: &Exit, _: &mut Ctx<Self>) {
        let _ = self.said.send("terminate".into());
    }
}

async fn host(node: &Node) -> (Pid<Host>, mpsc::UnboundedReceiver<String>) {
    let (said, heard) = mpsc::unbounded_channel();
    (node.start(Host::child(said)).await.unwrap(), heard)
}

/// A call whose reply is deferred forever.
struct NeverReply;

impl Message for NeverReply {
    type Reply = u64;
}

impl Handler<NeverReply> for Host {
    async fn handle(&mut self, _: NeverReply, ctx: &mut Ctx<Self>) -> Handled<NeverReply> {
        ctx.reply_later(|to| self.kept.push(to))
    }
}

/// A call whose handler uses the wrong reply type.
struct WrongReplyType;

impl Message for WrongReplyType {
    type Reply = u64;
}

impl Handler<WrongReplyType> for Host {
    async fn handle(&mut self, _: WrongReplyType, ctx: &mut Ctx<Self>) -> Handled<WrongReplyType> {
        let _ = ctx.reply_later(|_: ReplyTo<String>| ());
        Ok(1)
    }
}

/// Runs a piece of code in the server.
struct Run(Box<Code>);

type Code = dyn FnOnce(&mut Ctx<Host>) -> Result<(), Halt> + Send;

impl Message for Run {
    type Reply = ();
}

impl Handler<Run> for Host {
    async fn handle(&mut self, Run(code): Run, ctx: &mut Ctx<Self>) -> Handled<Run> {
        code(ctx)
    }
}

#[tokio::test(start_paused = true)]
async fn x8_a_panic_in_an_exit_hooks_drop_does_not_block_the_exit() {
    struct Hook {
        _bomb: Bomb,
    }
    impl OnExit for Hook {
        fn process_exited(&self, _: ProcessId, _: &Exit) {}
    }

    let node = Node::new("test");
    let (host, _heard) = host(&node).await;
    let hook = |ctx: &mut Ctx<Host>| {
        ctx.on_exit(Arc::new(Hook { _bomb: Bomb }));
        Ok(())
    };
    host.call(Run(Box::new(hook))).await.unwrap();
    let ended = node.wait(host);
    node.exit(host, Exit::other("enough"));
    let ended = timeout(Duration::from_secs(60), ended).await.expect("its end was not reported");
    assert_eq!(ended.to_string(), "enough");
}

#[tokio::test(start_paused = true)]
async fn x8_a_panic_in_a_listeners_drop_does_not_block_the_exit() {
    let node = Node::new("test");
    let (host, _heard) = host(&node).await;
    let bomb = Bomb;
    sys::install(&host, move |_, _| {
        let _ = &bomb;
    })
    .await
    .unwrap();
    let answer = host.call(NeverReply).send();
    host.sync().await.unwrap();
    node.exit(host, Exit::Kill);
    let answer = answer.await;
    assert!(matches!(answer, Err(CallError::Exited { reason: Exit::Killed, .. })), "{answer:?}");
}

#[tokio::test(start_paused = true)]
async fn x8_a_panic_in_an_errors_display_does_not_block_the_exit() {
    #[derive(Debug)]
    struct PanicOnDisplay;
    impl fmt::Display for PanicOnDisplay {
        fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
            panic!("no words")
        }
    }
    impl Error for PanicOnDisplay {}

    let node = Node::new("test");
    let (host, mut heard) = host(&node).await;
    let ended = node.wait(host);
    host.cast(Run(Box::new(|_| Err(Halt::Stop(Exit::from(PanicOnDisplay)))))).unwrap();
    assert!(matches!(ended.await, Exit::Error(_)), "its reason was lost");
    assert_eq!(heard.recv().await.as_deref(), Some("terminate"));

    let raw = node.spawn(async |_| Err::<(), _>(Exit::from(PanicOnDisplay)));
    assert!(matches!(node.wait(raw).await, Exit::Error(_) | Exit::NoProcess), "its reason was lost");
}

/// A message that can panic when it is dropped.
enum BombMessage {
    Work,
    Drops(Arc<Mutex<Option<Sending<BombMessage>>>>),
    Bomb,
}

impl Message for BombMessage {
    type Reply = ();
}

impl Drop for BombMessage {
    fn drop(&mut self) {
        match self {
            Self::Work => {}
            Self::Drops(sending) => drop(sending.lock().unwrap().take()),
            Self::Bomb => panic!("dropped"),
        }
    }
}

impl Handler<BombMessage> for Host {
    async fn handle(&mut self, _: BombMessage, _: &mut Ctx<Self>) -> Handled<BombMessage> {
        pending().await
    }
}

#[tokio::test(start_paused = true)]
async fn x8_a_panic_in_a_queued_messages_drop_does_not_block_the_exit() {
    let node = Node::new("test");
    let (said, _heard) = mpsc::unbounded_channel();
    let host = node.start(Host::child(said).mailbox(Bounds::messages(1))).await.unwrap();
    host.cast(BombMessage::Work).unwrap();
    tokio::task::yield_now().await;
    let line = Arc::new(Mutex::new(None));
    host.cast(BombMessage::Drops(line.clone())).unwrap();
    let mut sending = host.send(BombMessage::Bomb);
    poll_fn(|cx| {
        assert!(Pin::new(&mut sending).poll(cx).is_pending());
        Poll::Ready(())
    })
    .await;
    *line.lock().unwrap() = Some(sending);
    let answer = host.call(BombMessage::Work).send();
    // The message that waits in the mailbox gives up the one that waits in the line, when the end drops it.
    node.exit(host, Exit::Kill);
    let answer = answer.await;
    assert!(matches!(answer, Err(CallError::Exited { reason: Exit::Killed, .. })), "{answer:?}");
}

#[tokio::test(start_paused = true)]
async fn g8_a_wrong_reply_type_crashes_the_server_and_fails_the_call() {
    let node = Node::new("test");
    let (host, _heard) = host(&node).await;
    let answer = host.call(WrongReplyType).await;
    assert!(matches!(answer, Err(CallError::Exited { reason: Exit::Panic(_), .. })), "{answer:?}");
}

const ASKED: usize = 200;

/// Sends each system request from the previous one, so that one is always pending.
/// The tenth request also runs an extra action.
fn flood_with_requests(host: Pid<Host>, asked: Arc<AtomicUsize>, tenth: fn(&Node, Pid<Host>), node: Node) {
    let again = asked.clone();
    // The reply is not awaited; the request is served all the same.
    drop(sys::with_state(&host, move |_| {
        let number = again.fetch_add(1, Ordering::SeqCst);
        if number == 10 {
            tenth(&node, host);
        }
        if number < ASKED {
            thread::spawn(move || flood_with_requests(host, again, tenth, node)).join().unwrap();
        }
    }));
}

#[tokio::test]
async fn y1_a_server_flooded_with_system_requests_can_be_killed() {
    let node = Node::new("test");
    let (host, _heard) = host(&node).await;
    let asked = Arc::new(AtomicUsize::new(0));
    let ended = node.wait(host);
    flood_with_requests(host, asked.clone(), |node, host| node.exit(host, Exit::Kill), node.clone());
    assert!(matches!(ended.await, Exit::Killed));
    let asked = asked.load(Ordering::SeqCst);
    assert!(asked < ASKED, "it was asked {asked} times before it ended");
}

#[tokio::test]
async fn y1_a_server_flooded_with_system_requests_handles_its_messages() {
    let node = Node::new("test");
    let (host, _heard) = host(&node).await;
    let asked = Arc::new(AtomicUsize::new(0));
    let ended = node.wait(host);
    let stop = |_: &Node, host: Pid<Host>| {
        let first = Run(Box::new(|_| Ok(())));
        let second = Run(Box::new(|_| Err(Halt::Stop(Exit::other("enough")))));
        assert!(host.cast(first).is_ok() && host.cast(second).is_ok());
    };
    flood_with_requests(host, asked.clone(), stop, node.clone());
    assert_eq!(ended.await.to_string(), "enough");
    let asked = asked.load(Ordering::SeqCst);
    assert!(asked < ASKED, "it was asked {asked} times before it came to its messages");
}

#[tokio::test]
async fn y2_a_suspended_server_flooded_with_system_requests_can_be_stopped() {
    let node = Node::new("test");
    let (host, mut heard) = host(&node).await;
    sys::suspend(&host).await.unwrap();
    host.cast(Run(Box::new(|_| Ok(())))).unwrap();
    let asked = Arc::new(AtomicUsize::new(0));
    let ended = node.wait(host);
    let stop = |node: &Node, host: Pid<Host>| {
        // Sent from another process at its first poll.
        let ask = || {
            let mut stopping = Box::pin(node.stop(host, Exit::Shutdown, None));
            assert!(stopping.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        };
        thread::scope(|scope| scope.spawn(ask).join().unwrap());
    };
    flood_with_requests(host, asked.clone(), stop, node.clone());
    assert!(matches!(ended.await, Exit::Shutdown));
    assert_eq!(heard.recv().await.as_deref(), Some("terminate"));
    let asked = asked.load(Ordering::SeqCst);
    assert!(asked < ASKED, "it was asked {asked} times before it stopped");
}

struct Note;

impl Message for Note {
    type Reply = ();
}

#[test]
fn p9_a_mailbox_that_outlives_its_process_receives_no_messages_of_the_next_one() {
    let (first, second) = (Runtime::new().unwrap(), Runtime::new().unwrap());
    let (carry, carried) = std::sync::mpsc::channel();
    let _process = {
        let _entered = first.enter();
        Node::new("first").spawn_receiver(move |mailbox: Mailbox<Note>| async move {
            carry.send(mailbox).unwrap();
            pending::<()>().await;
        })
    };
    let mut orphan = carried.recv().unwrap();
    drop(first);
    second.block_on(async {
        let node = Node::new("second");
        // One of them has the place that the first process had.
        let received = (0..64).map(|_| {
            let (tell, told) = tokio::sync::oneshot::channel();
            let process = node.spawn_receiver(|mut mailbox: Mailbox<Note>| async move {
                mailbox.recv().await;
                tell.send(()).unwrap();
            });
            (process, told)
        });
        let received: Vec<_> = received.collect();
        for (process, told) in received {
            process.cast(Note).unwrap();
            assert!(orphan.try_recv().is_none(), "a message of another process");
            told.await.unwrap();
        }
    });
}
