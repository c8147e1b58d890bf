//! Idle timeouts of zero (G13, P38).

use std::time::Duration;

use throng_runtime::{Address, Ctx, GenServer, Handled, Handler, IdleTimeout, Init, Message, Node, Pid};
use tokio::{sync::mpsc, time::Instant};

use crate::gen_server::actor::{EventLog, next_event, start, sync};

const SECOND: Duration = Duration::from_secs(1);

/// A server that reports messages and idle timeouts, and requests a number of further idle timeouts.
struct Idler {
    said: mpsc::UnboundedSender<String>,
    again: u64,
}

impl GenServer for Idler {
    type Args = (mpsc::UnboundedSender<String>, u64);

    async fn init((said, again): Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Idler { said, again })
    }
}

struct Ask(Duration);

impl Message for Ask {
    type Reply = ();
}

impl Handler<Ask> for Idler {
    async fn handle(&mut self, Ask(after): Ask, ctx: &mut Ctx<Self>) -> Handled<Ask> {
        ctx.idle_timeout(after);
        Ok(self.said.send("asked".into())?)
    }
}

impl Handler<IdleTimeout> for Idler {
    async fn handle(&mut self, _: IdleTimeout, ctx: &mut Ctx<Self>) -> Handled<IdleTimeout> {
        if self.again > 0 {
            self.again -= 1;
            ctx.idle_timeout(Duration::ZERO);
        }
        Ok(self.said.send("idle".into())?)
    }
}

async fn idler(node: &Node, again: u64) -> (Pid<Idler>, EventLog) {
    let (said, events) = mpsc::unbounded_channel();
    (node.start(Idler::child((said, again))).await.unwrap(), events)
}

#[tokio::test]
async fn g13_a_server_is_not_idle_while_messages_wait_however_many() {
    // More than it handles before it gives way: at that moment nothing is in hand, and the mailbox is not
    // empty.
    let node = Node::new("test");
    let (idler, mut events) = idler(&node, 0).await;
    (0..1_000).for_each(|_| idler.cast(Ask(Duration::ZERO)).unwrap());
    for n in 0..1_000 {
        assert_eq!(next_event(&mut events).await, "asked", "after {n} messages");
    }
    assert_eq!(next_event(&mut events).await, "idle");
}

#[tokio::test]
async fn p38_repeated_zero_idle_timeouts_do_not_starve_others() {
    let node = Node::new("test");
    let (idler, mut events) = idler(&node, 100_000).await;
    let (other, _other_events) = start(&node).await;
    idler.cast(Ask(Duration::ZERO)).unwrap();
    assert_eq!(next_event(&mut events).await, "asked");
    // On this one-threaded runtime the other gets its turn only if the idler gives way.
    sync(other).await;
    assert!(events.len() < 100_000, "it did not give way until it was done");
    for _ in 0..=100_000 {
        assert_eq!(next_event(&mut events).await, "idle");
    }
}

#[tokio::test(start_paused = true)]
async fn g13_setting_the_idle_timeout_again_resets_it() {
    let node = Node::new("test");
    let (idler, mut events) = idler(&node, 0).await;
    idler.cast(Ask(SECOND)).unwrap();
    tokio::time::sleep(SECOND * 3 / 4).await;
    let asked_again = Instant::now();
    idler.cast(Ask(SECOND)).unwrap();
    for words in ["asked", "asked", "idle"] {
        assert_eq!(next_event(&mut events).await, words);
    }
    assert!(asked_again.elapsed() >= SECOND);
}
