//! A cluster of real programs on loopback.
//!
//! A node listens on 127.0.0.2, and the others reach it through a proxy on the same port of 127.0.0.1. It
//! announces that address: by the option `advertise`, or, in commit 24a3488c, because its connections come
//! from there. So the delay of a node applies to the links that others have opened to it.

use std::{
    collections::BTreeMap,
    env, fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    process,
    sync::atomic::Ordering,
    time::Duration,
};

use rustix::process::Signal;
use serde_json::json;
use throng_chaos::{Event, RunId};
use throng_cluster::Authority;
use throng_test_support::{
    free_port,
    proxy::{DELAYED_CHUNKS, Proxy},
};
use tokio::sync::watch;

use crate::{
    command::{Command, Commands, Events},
    driver,
    node_program::NodeProgram,
    schedule::{Answer, NodeId, Seeds, name},
    seed_range::seeds,
    workload::Workload,
};

pub(crate) const VALIDITY: Duration = Duration::from_secs(24 * 3_600);
/// Less than the states of one node, so that a drain has to wait for room.
const QUEUE_BYTES_MAX: usize = 8 << 20;

/// Each seed has a new cluster, so that a failure is replayed in a minute. `THRONG_CHAOS_NODE` is the path of
/// another build of the node.
#[tokio::test]
#[ignore = "needs a minute and the address 127.0.0.2"]
async fn programs_lose_no_acknowledged_write_and_no_join_replaces_a_process() {
    for seed in seeds(1) {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("chaos-{seed}-{}", process::id()));
        let cluster = async |commands, events| Programs::new(&folder, events).serve(commands).await;
        let faults = driver::run(seed, Workload::new(seed, 5), cluster).await;
        assert!(
            faults.is_empty(),
            "{}\nThe logs are in {}. Replay with\n\
             THRONG_SEED={seed} cargo test-workspace --test chaos -- --ignored --nocapture programs",
            faults.join("\n"),
            folder.display()
        );
        assert!(DELAYED_CHUNKS.swap(0, Ordering::Relaxed) > 0, "the links did not pass through the proxies");
        fs::remove_dir_all(folder).unwrap();
    }
}

/// Kills its programs when it is dropped.
struct Programs {
    folder: PathBuf,
    authority: Authority,
    events: Events,
    ports: BTreeMap<NodeId, u16>,
    runs: Vec<Program>,
}

struct Program {
    node: NodeId,
    child: NodeProgram,
    delay: watch::Sender<Duration>,
}

impl Programs {
    fn new(folder: &Path, events: Events) -> Programs {
        // A failed run may have had the same seed and process id.
        drop(fs::remove_dir_all(folder));
        let (authority, folder) = (Authority::open(folder, VALIDITY).unwrap(), folder.to_owned());
        Programs { folder, authority, events, ports: BTreeMap::new(), runs: Vec::new() }
    }

    async fn serve(mut self, mut commands: Commands) {
        while let Some((run, command)) = commands.recv().await {
            let signal = |signal| self.runs[run].child.signal(signal);
            match command {
                Command::Start(node, seeds) => self.start(run, node, &seeds),
                Command::Ask(request) => self.runs[run].child.ask(request),
                Command::Stop => signal(Signal::TERM),
                Command::Kill => signal(Signal::KILL),
                Command::Pause => signal(Signal::STOP),
                Command::Resume => signal(Signal::CONT),
                Command::Delay(delay) => self.runs[run].delay.send_modify(|current| *current = delay),
            }
        }
    }

    fn start(&mut self, run: RunId, node: NodeId, seeds: &Seeds) {
        self.ports.entry(node).or_insert_with(free_port);
        let (advertise, listen) = (self.address(node, 1), self.address(node, 2));
        let seeds: Vec<SocketAddr> = seeds.nodes.iter().map(|seed| self.seed(*seed, seeds.answer)).collect();
        self.authority.write(&self.folder, &name(node), VALIDITY).unwrap();
        let options = json!({
            "certificates": self.folder,
            "listen": listen,
            "advertise": advertise,
            "seeds": seeds,
            "queue_bytes_max": QUEUE_BYTES_MAX,
        });
        let program = env::var_os("THRONG_CHAOS_NODE").unwrap_or(env!("CARGO_BIN_EXE_chaos-node").into());
        let mut command = process::Command::new(program);
        command.args([name(node), run.to_string(), options.to_string()]);
        let (log, events) = (self.folder.join(format!("run-{run}-{}.log", name(node))), self.events.clone());
        let child = NodeProgram::spawn(
            &mut command,
            &log,
            move |event| drop(events.send((run, event))),
            Event::Exited,
        );
        let delay = watch::Sender::new(Duration::ZERO);
        child.add_proxy(Proxy::builder(listen).listen(advertise).delay(delay.subscribe()).start());
        self.runs.push(Program { node, child, delay });
    }

    /// The address of a seed for one node, which leads through a proxy of its own unless the seed is prompt.
    fn seed(&self, seed: NodeId, answer: Answer) -> SocketAddr {
        let proxy = Proxy::builder(self.address(seed, 2));
        let proxy = match answer {
            Answer::Prompt => return self.address(seed, 1),
            Answer::Late(time) => proxy.listen_after(time),
            Answer::Slow(time) => proxy.accept_after(time),
        };
        let program = self.runs.iter().rfind(|program| program.node == seed).unwrap();
        let address = ([127, 0, 0, 1], free_port()).into();
        program.child.add_proxy(proxy.listen(address).delay(program.delay.subscribe()).start());
        address
    }

    fn address(&self, node: NodeId, host: u8) -> SocketAddr {
        ([127, 0, 0, host], self.ports[&node]).into()
    }
}
