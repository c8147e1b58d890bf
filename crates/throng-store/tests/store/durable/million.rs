//! A million passivated keys with a timer each. One program makes them, and the next lets all their timers
//! fire.
//!
//! `THRONG_KEYS` sets the number of keys.
#![cfg(target_os = "linux")]

use std::{
    env, fs,
    ops::Range,
    path::Path,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    time::{Duration, Instant, SystemTime},
};

use futures_util::{StreamExt, stream};
use serde::{Deserialize, Serialize};
use throng_durable::{Durable, DurableAddress, DurableCtx, Persist, Store};
use throng_runtime::{Ctx, GenServer, Init, Node, Supervisor};
use throng_store::StoreOptions;
use throng_test_support::{HANG, eventually, rerun, variable};
use tokio::runtime::{Builder, Runtime};

use crate::durable::{Folder, durable_server, has_no_messages, node_at};

const TEST: &str = "durable::million::u17_u20_passivated_keys_with_timers_need_no_memory";
/// Far less than the file at the first measurement, so redb's cache is full at both, and is no part of the
/// difference.
const CACHE_BYTES: u64 = 4 << 20;
/// Less than a key and the time of its timer. It leaves room for the noise of the allocator.
const BYTES_PER_KEY_MAX: f64 = 12.0;
const CALLERS: usize = 1_024;
const DELAY: Duration = Duration::from_secs(30 * 86_400);

/// The keys whose timers have changed their state for the first time.
static FIRED: AtomicU64 = AtomicU64::new(0);
static FIRED_AGAIN: AtomicU64 = AtomicU64::new(0);

/// Whether its timer is set.
struct Alarm(bool);

#[derive(Serialize, Deserialize)]
struct Set;

#[derive(Serialize, Deserialize)]
struct Ring;

impl GenServer for Alarm {
    type Args = u64;

    async fn init(_key: u64, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Alarm(ctx.load().await?))
    }
}

impl Persist for Alarm {
    type State = bool;

    fn state(&self) -> &bool {
        &self.0
    }
}

durable_server!(Alarm = "test.alarm" {
    set(Set) -> ();
    ring(Ring) -> ();
});

impl Alarm {
    fn set(&mut self, _: Set, ctx: &mut Ctx<Self>) {
        self.0 = true;
        ctx.schedule("ring", DELAY, Ring);
    }

    fn ring(&mut self, _: Ring, ctx: &mut Ctx<Self>) {
        let counter = if std::mem::take(&mut self.0) { &FIRED } else { &FIRED_AGAIN };
        ctx.after_commit(|| _ = counter.fetch_add(1, Relaxed));
    }
}

#[test]
#[ignore = "needs minutes"]
fn u17_u20_passivated_keys_with_timers_need_no_memory() {
    let keys = variable("THRONG_KEYS").unwrap_or(1_000_000);
    if let Some(folder) = env::var_os("FILLS") {
        return Runtime::new().unwrap().block_on(fill(folder.as_ref(), keys));
    }
    if let Some(folder) = env::var_os("FIRES") {
        // Only the clock of a runtime with one thread can be set forward.
        return Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap()
            .block_on(fire(folder.as_ref(), keys));
    }
    let folder = Folder::new();
    for phase in ["FILLS", "FIRES"] {
        // With more arenas, each thread keeps the memory that it has freed.
        let output = rerun(TEST).env(phase, &folder.0).env("MALLOC_ARENA_MAX", "1").output().unwrap();
        // The lines of the test harness would be counted as tests of this run.
        let text = String::from_utf8_lossy(&output.stdout);
        text.lines().filter_map(|line| line.split_once("> ")).for_each(|(_, line)| println!("{line}"));
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }
}

async fn fill(folder: &Path, keys: u64) {
    let (node, began) = (Node::new("test"), Instant::now());
    let store = open(&node, folder).await;
    let alarms = Durable::<Alarm>::new("alarms", &store).passivate_after(Duration::from_millis(10));
    node.start(Supervisor::rest_for_one("alarms").child(&store).child(&alarms)).await.unwrap();
    let measure_after = async |keys: Range<u64>| {
        let calls = stream::iter(keys.clone()).map(|key| alarms.via(key).call(Set).timeout(HANG).send());
        calls.for_each_concurrent(CALLERS, async |reply| reply.await.unwrap()).await;
        eventually("all keys are passivated", || alarms.count() == 0).await;
        let (resident, file) = (memory("VmRSS:"), folder.join("store.redb").metadata().unwrap().len());
        let [shown, file_shown, cache] = [resident, file, CACHE_BYTES].map(mebibytes);
        let (count, time) = (keys.end, began.elapsed());
        println!("> {count} keys after {time:.1?}: resident {shown}, file {file_shown}, cache {cache}");
        assert!(file > 4 * CACHE_BYTES, "the cache may not be full; use more keys");
        resident as f64
    };
    let (tenth, all) = (measure_after(0..keys / 10).await, measure_after(keys / 10..keys).await);
    let bytes_per_key = (all - tenth) / (keys - keys / 10) as f64;
    println!("> {bytes_per_key:.2} bytes of memory for each further key");
    assert!(bytes_per_key < BYTES_PER_KEY_MAX);
    assert_eq!(FIRED.load(Relaxed), 0);
    // The store is not closed, so the next program opens it as after a crash.
}

async fn fire(folder: &Path, keys: u64) {
    let (node, began) = (node_at(SystemTime::now() + DELAY).await, Instant::now());
    let store = open(&node, folder).await;
    println!(
        "> restart: the store opened in {:.1?}, resident {}",
        began.elapsed(),
        mebibytes(memory("VmRSS:"))
    );
    let (alarms, began) = (Durable::<Alarm>::new("alarms", &store), Instant::now());
    node.start(Supervisor::rest_for_one("alarms").child(&store).child(&alarms)).await.unwrap();
    let mut processes_max = 0;
    while let fired = FIRED.load(Relaxed)
        && fired < keys
    {
        eventually("another timer fires", || FIRED.load(Relaxed) > fired).await;
        processes_max = processes_max.max(alarms.count());
    }
    let (time, peak) = (began.elapsed(), mebibytes(memory("VmHWM:")));
    println!(
        "> {keys} overdue timers fired in {time:.1?}: at most {processes_max} processes, peak resident {peak}"
    );
    eventually("all keys are passivated", || alarms.count() == 0).await;
    assert!(has_no_messages(&store).await);
    assert_eq!((FIRED.load(Relaxed), FIRED_AGAIN.load(Relaxed)), (keys, 0));
}

async fn open(node: &Node, folder: &Path) -> Store {
    let options = StoreOptions::default().with(|options| options.cache_bytes_max = CACHE_BYTES as usize);
    throng_store::open_with(node, folder, options).await.unwrap()
}

/// A size of this program in bytes, such as `VmRSS:`.
fn memory(name: &str) -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    1_024 * status.split_once(name).unwrap().1.split_whitespace().next().unwrap().parse::<u64>().unwrap()
}

fn mebibytes(bytes: u64) -> String {
    format!("{:.1} MiB", bytes as f64 / f64::from(1 << 20))
}
