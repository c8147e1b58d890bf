//! Mixed load on the runtime's own threads, for `THRONG_SOAK_MINUTES` or a moment: processes that spin or
//! block, calls, timers, sockets, short-lived processes, and a supervised server that is killed repeatedly.
//!
//! Detects lost wake-ups: one kind of work then makes no progress, and the test says which.

use std::{
    array, env, hint,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use throng_runtime::{
    Address, CallError, Ctx, Exit, GenServer, Handled, Handler, Init, Message, Name, Node, Supervisor,
};
use throng_test_support::Rng;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    time::sleep,
};

/// Of each kind; more hogs than any machine that runs tests has processors would leave the others little.
const CROWD: usize = 20;
const HOGS: usize = 6;
/// What a short run waits for, of each kind of work.
const ENOUGH: u64 = 300;
/// A process without progress for this time hangs.
const STALLED: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug)]
enum Kind {
    Spins,
    Blocks,
    Calls,
    Timers,
    Echoes,
    Lives,
    Kills,
}

const KINDS: [Kind; 7] =
    [Kind::Spins, Kind::Blocks, Kind::Calls, Kind::Timers, Kind::Echoes, Kind::Lives, Kind::Kills];

struct World {
    node: Node,
    done: [AtomicU64; KINDS.len()],
    is_over: AtomicBool,
    seed: AtomicU64,
}

impl World {
    fn did(&self, kind: Kind) {
        self.done[kind as usize].fetch_add(1, Ordering::Relaxed);
    }

    fn goes_on(&self) -> bool {
        !self.is_over.load(Ordering::Relaxed)
    }

    /// Each process has its own.
    fn rng(&self) -> Rng {
        Rng::from(self.seed.fetch_add(0x9e37_79b9_7f4a_7c15, Ordering::Relaxed) | 1)
    }

    /// Runs a step again and again, in as many processes.
    fn repeat<F: Future<Output = ()> + Send>(
        self: &Arc<Self>,
        kind: Kind,
        processes: usize,
        step: impl Fn(Arc<World>, u64) -> F + Copy + Send + Sync + 'static,
    ) {
        for _ in 0..processes {
            let (world, mut rng) = (self.clone(), self.rng());
            self.node.spawn(async move |_| {
                while world.goes_on() {
                    step(world.clone(), rng.below(1_000)).await;
                    world.did(kind);
                }
            });
        }
    }
}

struct Counter(u64);

struct Add(u64);

impl Message for Add {
    type Reply = u64;
}

impl GenServer for Counter {
    type Args = ();

    async fn init((): (), _: &mut Ctx<Self>) -> Init<Self> {
        Ok(Self(0))
    }
}

impl Handler<Add> for Counter {
    async fn handle(&mut self, Add(number): Add, _: &mut Ctx<Self>) -> Handled<Add> {
        self.0 += number;
        Ok(self.0)
    }
}

const VICTIM: Name<Counter> = Name::new("victim");

async fn spin(_: Arc<World>, random: u64) {
    let until = Instant::now() + Duration::from_micros(30 * random);
    while Instant::now() < until {
        hint::spin_loop();
    }
    // The same mean length again, so that others see it come and go.
    sleep(Duration::from_millis(random % 20)).await;
}

async fn block(_: Arc<World>, random: u64) {
    thread::sleep(Duration::from_micros(20 * random));
    tokio::task::yield_now().await;
}

async fn call(world: Arc<World>, random: u64) {
    match world.node.via(VICTIM).call(Add(random)).timeout(STALLED).await {
        Ok(_) => {}
        // It is between two lives.
        Err(CallError::NoProcess { .. } | CallError::Exited { .. }) => sleep(Duration::from_millis(1)).await,
        Err(error) => panic!("{error}"),
    }
}

async fn sleep_briefly(_: Arc<World>, random: u64) {
    sleep(Duration::from_millis(random % 20)).await;
}

async fn start_and_stop(world: Arc<World>, random: u64) {
    let server = world.node.start(Counter::child(())).await.unwrap();
    assert_eq!(server.call(Add(random)).timeout(STALLED).await.unwrap(), random);
    world.node.exit(server, Exit::Shutdown);
    world.node.wait(server).await;
}

async fn kill(world: Arc<World>, random: u64) {
    if let Some(victim) = world.node.whereis(VICTIM) {
        world.node.exit(victim, Exit::Kill);
        world.node.wait(victim).await;
    }
    sleep(Duration::from_millis(random % 10)).await;
}

async fn echo(world: &Arc<World>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let addr = listener.local_addr().unwrap();
    for _ in 0..CROWD {
        let client_world = world.clone();
        world.node.spawn(async move |_| {
            let mut client = TcpStream::connect(addr).await.unwrap();
            while client_world.goes_on() {
                client.write_all(&[7]).await.unwrap();
                assert_eq!(client.read_u8().await.unwrap(), 7);
                client_world.did(Kind::Echoes);
            }
        });
        let (mut server, _) = listener.accept().await.unwrap();
        world.node.spawn(async move |_| {
            let mut byte = [0];
            while server.read_exact(&mut byte).await.is_ok() {
                server.write_all(&byte).await.unwrap();
            }
        });
    }
}

/// Monitors all workloads until they are done. Ends the program if one stalls.
fn detect_stalls(world: &World, length: Option<Duration>) {
    let began = Instant::now();
    let mut seen: [(u64, Instant); KINDS.len()] = array::from_fn(|_| (0, began));
    let is_enough = |seen: &[(u64, Instant)]| match length {
        Some(length) => began.elapsed() >= length,
        None => seen.iter().all(|(done, _)| *done >= ENOUGH),
    };
    while !is_enough(&seen) {
        thread::sleep(Duration::from_millis(20));
        for (kind, seen) in KINDS.iter().zip(&mut seen) {
            let done = world.done[*kind as usize].load(Ordering::Relaxed);
            if done != seen.0 {
                *seen = (done, Instant::now());
            } else if seen.1.elapsed() > STALLED {
                eprintln!("{kind:?} stand still after {done} in {:?}", began.elapsed());
                std::process::exit(101);
            }
        }
    }
    let counts = KINDS.iter().zip(&seen).map(|(kind, (done, _))| format!("{done} {kind:?}").to_lowercase());
    println!("{}, none stood still", counts.collect::<Vec<_>>().join(", "));
}

#[test]
#[ignore = "needs minutes of an otherwise idle machine"]
fn p38_no_workload_stalls_under_cpu_hogs_and_kills() {
    let length = env::var("THRONG_SOAK_MINUTES").ok().map(|minutes| 60 * minutes.parse::<u64>().unwrap());
    let length = length.map(Duration::from_secs);
    let patience = length.unwrap_or_default() + 10 * STALLED;
    throng_test_support::on_own_threads(patience, async move {
        let seed = Rng::new("fairness soak").below(u64::MAX);
        let world = Arc::new(World {
            node: Node::new("soak"),
            done: Default::default(),
            is_over: AtomicBool::new(false),
            seed: AtomicU64::new(seed),
        });
        let tree = Supervisor::one_for_one("tree").max_restarts(usize::MAX, Duration::from_secs(1));
        let tree = world.node.start(tree.child(Counter::child(()).name(VICTIM))).await.unwrap();
        world.repeat(Kind::Spins, HOGS, spin);
        world.repeat(Kind::Blocks, HOGS, block);
        world.repeat(Kind::Calls, CROWD, call);
        world.repeat(Kind::Timers, CROWD, sleep_briefly);
        world.repeat(Kind::Lives, CROWD, start_and_stop);
        world.repeat(Kind::Kills, 1, kill);
        echo(&world).await;
        let watched = world.clone();
        tokio::task::spawn_blocking(move || detect_stalls(&watched, length)).await.unwrap();
        world.is_over.store(true, Ordering::Relaxed);
        world.node.stop(tree, Exit::Shutdown, None).await.unwrap();
        // Who is about to end may have begun another.
        while let Some(process) = world.node.processes().next() {
            world.node.wait(process).await;
        }
    });
}
