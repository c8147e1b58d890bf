//! One slow consumer, eight producers at full speed: the mailbox stays within its bounds under every policy.
//!
//! By default for a fixed number of messages; with `THRONG_SOAK=60` for sixty seconds in all.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use throng_runtime::{
    Address, Bounds, CallError, CastError, Ctx, GenServer, Handled, Handler, Init, Message, Node, Overflow,
    Pid, census,
};

const PRODUCERS: u64 = 8;
const MESSAGES_MAX: usize = 100;
/// A message's declared payload size, and the approximate size of its envelope.
const WEIGHT: usize = 1_000;
const BYTES_MAX: usize = 50 * (WEIGHT + 128);
const POLICIES: [Overflow; 5] =
    [Overflow::Block, Overflow::Refuse, Overflow::DropNewest, Overflow::DropOldest, Overflow::Kill];

/// The current and peak numbers of live messages, as a measure of memory use.
#[derive(Default)]
struct LiveCount {
    now: AtomicU64,
    most: AtomicU64,
}

/// Counts itself while it exists.
struct CountedMessage {
    sent: u64,
    producer: u64,
    alive: Arc<LiveCount>,
}

impl CountedMessage {
    fn new(producer: u64, sent: u64, alive: &Arc<LiveCount>) -> Self {
        let now = alive.now.fetch_add(1, Ordering::Relaxed) + 1;
        alive.most.fetch_max(now, Ordering::Relaxed);
        Self { sent, producer, alive: alive.clone() }
    }
}

impl Drop for CountedMessage {
    fn drop(&mut self) {
        self.alive.now.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Message for CountedMessage {
    type Reply = ();

    fn weight(&self) -> usize {
        WEIGHT
    }
}

/// Consumes messages and checks each producer's order.
struct SlowConsumer {
    last: [Option<u64>; PRODUCERS as usize],
    handled: Arc<AtomicU64>,
}

impl GenServer for SlowConsumer {
    type Args = Arc<AtomicU64>;

    async fn init(handled: Self::Args, _: &mut Ctx<Self>) -> Init<Self> {
        Ok(SlowConsumer { last: Default::default(), handled })
    }
}

impl Handler<CountedMessage> for SlowConsumer {
    async fn handle(&mut self, message: CountedMessage, _: &mut Ctx<Self>) -> Handled<CountedMessage> {
        let last = self.last[message.producer as usize].replace(message.sent);
        assert!(last < Some(message.sent), "{last:?} came before {}", message.sent);
        self.handled.fetch_add(1, Ordering::Relaxed);
        // Slower than any producer: it gives way again and again.
        for _ in 0..20 {
            tokio::task::yield_now().await;
        }
        Ok(())
    }
}

/// How long a producer goes on.
#[derive(Clone, Copy)]
enum Until {
    Sent(u64),
    Time(Instant),
}

impl Until {
    fn is_over(self, sent: u64) -> bool {
        match self {
            Self::Sent(enough) => sent >= enough,
            Self::Time(end) => sent.is_multiple_of(64) && Instant::now() >= end,
        }
    }
}

/// Sends at full speed with all three send methods. Returns the numbers of sent and refused messages.
async fn produce(to: Pid<SlowConsumer>, producer: u64, until: Until, alive: Arc<LiveCount>) -> (u64, u64) {
    let (mut sent, mut refused) = (0, 0);
    while !until.is_over(sent) {
        let message = CountedMessage::new(producer, sent, &alive);
        refused += match sent % 16 {
            0 => match to.send(message).await {
                Ok(()) => 0,
                Err(CastError::NoProcess { .. }) => break,
                Err(_) => 1,
            },
            8 => match to.call(message).no_timeout().await {
                Ok(()) => 0,
                Err(CallError::Overloaded { .. }) => 1,
                Err(_) => break,
            },
            _ => u64::from(to.cast(message).is_err()),
        };
        sent += 1;
        if sent.is_multiple_of(32) {
            tokio::task::yield_now().await;
        }
    }
    (sent, refused)
}

/// Runs one round and returns a summary.
async fn overload(node: &Node, overflow: Overflow, until: Until) -> String {
    let bounds = Bounds::messages(MESSAGES_MAX).bytes(BYTES_MAX).on_overflow(overflow);
    let (alive, handled) = (Arc::<LiveCount>::default(), Arc::<AtomicU64>::default());
    let slow = node.start(SlowConsumer::child(handled.clone()).mailbox(bounds)).await.unwrap();
    let over = Arc::new(AtomicBool::new(false));
    let observer = std::thread::spawn({
        let over = over.clone();
        move || {
            let (mut most, mut looks) = (0, 0_u64);
            while !over.load(Ordering::Relaxed) {
                most = most.max(census::queue_len(slow.id()));
                looks += 1;
                std::thread::yield_now();
            }
            (most, looks)
        }
    });
    let producers: Vec<_> =
        (0..PRODUCERS).map(|producer| tokio::spawn(produce(slow, producer, until, alive.clone()))).collect();
    let (mut sent, mut refused) = (0, 0);
    for producer in producers {
        let (its_sent, its_refused) = producer.await.unwrap();
        sent += its_sent;
        refused += its_refused;
    }
    over.store(true, Ordering::Relaxed);
    let (most_queued, looks) = observer.join().unwrap();
    let most = alive.most.load(Ordering::Relaxed);
    let handled = handled.load(Ordering::Relaxed);
    let seen = format!(
        "{overflow:?}: {sent} sent, {refused} refused, {handled} handled; at most {most_queued} queued in {looks} looks, \
         {most} alive"
    );
    // The bytes bound it first: about fifty messages.
    assert!(most_queued <= BYTES_MAX / WEIGHT, "{overflow:?}: {most_queued} were queued");
    // And in memory, with what each producer and the consumer have in hand.
    let in_hand = 2 * PRODUCERS + 1;
    assert!(most <= (BYTES_MAX / WEIGHT) as u64 + in_hand, "{overflow:?}: {most} existed at once");
    assert!(refused > 0 || !matches!(overflow, Overflow::Refuse | Overflow::Block), "it never was full");
    assert_eq!(node.is_alive(slow), overflow != Overflow::Kill, "{overflow:?}");
    node.exit(slow, throng_runtime::Exit::Kill);
    node.wait(slow).await;
    // The mailbox goes after its process' observers were told (X8). If a message stays behind, this never
    // ends.
    while alive.now.load(Ordering::Relaxed) > 0 {
        tokio::task::yield_now().await;
    }
    seen
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn p34_a_slow_consumer_with_eight_producers_stays_within_its_bounds_under_every_policy() {
    let node = Node::new("soak");
    let seconds: Option<u64> = std::env::var("THRONG_SOAK").ok().and_then(|seconds| seconds.parse().ok());
    for overflow in POLICIES {
        let each = seconds.map(|seconds| Duration::from_secs(seconds) / POLICIES.len() as u32);
        let began = Instant::now();
        for round in 1_u64.. {
            let until = match each {
                // One that is killed ends its round early, so there are many.
                Some(each) if overflow != Overflow::Kill => Until::Time(began + each),
                _ => Until::Sent(2_000),
            };
            let seen = overload(&node, overflow, until).await;
            if each.is_none_or(|each| began.elapsed() >= each) {
                println!("{seen} (round {round})");
                break;
            }
        }
    }
}
