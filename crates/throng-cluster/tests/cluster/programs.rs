//! Nodes in programs of their own, which are paused by signals or starved of CPU time.

use std::{
    env, fs,
    io::{Write, stdin, stdout},
    path::PathBuf,
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use throng_cluster::{Authority, Cluster, ClusterOptions, NodeEvent};
use throng_runtime::{Node, Pid, Raw};
use throng_test_support::{HANG, Rng, free_port, program::Program, rerun, signal, variable};

use crate::node::DAY;

/// The program of a node.
#[test]
#[ignore = "needs another test that starts it as a program"]
fn run_as_child() {
    let name = env::var("THRONG_MEMBER").expect("a test has started this program");
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let _node = runtime.block_on(async {
        let node = Node::new(name);
        let options = ClusterOptions::default().with(|options| {
            options.certificates = env::var_os("CERTIFICATES").map(PathBuf::from);
            options.listen = env::var("LISTEN").unwrap().parse().unwrap();
            options.seeds = vec![env::var("SEED").unwrap()];
        });
        let cluster = Cluster::new(&node, options).unwrap();
        let events: Pid<Raw<NodeEvent>> =
            node.spawn_receiver(
                async |mut mailbox| {
                    while writeln!(stdout(), "event: {:?}", mailbox.recv().await).is_ok() {}
                },
            );
        cluster.subscribe(events);
        node.start(&cluster).await.unwrap();
        node
    });
    // The pipe is closed when the test ends, however it ends.
    stdin().lines().for_each(drop);
}

struct Programs {
    children: Vec<Program>,
    events: mpsc::Receiver<String>,
    folder: PathBuf,
}

impl Programs {
    /// Starts all at once, and waits until each has reported all others as up, and none as down.
    fn form(count: usize) -> Programs {
        let seed = format!("127.0.0.1:{}", free_port());
        let folder = env::temp_dir().join(format!("throng-members-{}-{count}", std::process::id()));
        let authority = Authority::open(&folder, DAY).unwrap();
        let names: Vec<_> = (0..count).map(|number| format!("node-{number}")).collect();
        for name in names.iter() {
            authority.write(&folder, name, DAY).unwrap();
        }
        let (sender, events) = mpsc::channel();
        let mut programs = Programs { children: Vec::new(), events, folder };
        for (number, name) in names.into_iter().enumerate() {
            let mut command = rerun("programs::run_as_child");
            command.env("THRONG_MEMBER", &name).env("CERTIFICATES", &programs.folder).env("SEED", &seed);
            command.env("LISTEN", if number == 0 { &seed } else { "127.0.0.1:0" });
            let child = Program::start(&mut command);
            let lines = child.lines();
            let sender = sender.clone();
            thread::spawn(move || {
                let mut events = lines.into_blocking_iter().filter(|line| line.contains("event: "));
                events.try_for_each(|event| sender.send(format!("{name}: {event}")))
            });
            programs.children.push(child);
        }
        for _ in 0..count * (count - 1) {
            let event = programs.events.recv_timeout(HANG).expect("the nodes do not find each other");
            assert!(event.contains("event: Up"), "{event}");
        }
        programs
    }

    #[track_caller]
    fn assert_no_events_for(&self, time: Duration) {
        assert_eq!(self.events.recv_timeout(time), Err(mpsc::RecvTimeoutError::Timeout));
    }
}

impl Drop for Programs {
    fn drop(&mut self) {
        self.children.clear();
        let _ = fs::remove_dir_all(&self.folder);
    }
}

/// `THRONG_PAUSES` is the number of pauses.
#[test]
fn k9_short_pauses_of_programs_expel_no_node() {
    let mut rng = Rng::new("k9_short_pauses_of_programs_expel_no_node");
    let programs = Programs::form(3);
    for _ in 0..variable("THRONG_PAUSES").unwrap_or(5) {
        let paused = rng.pick(&programs.children).unwrap().id();
        signal("STOP", paused);
        thread::sleep(Duration::from_millis(700));
        signal("CONT", paused);
        programs.assert_no_events_for(Duration::from_millis(rng.between(200, 700)));
    }
    programs.assert_no_events_for(Duration::from_secs(2));
}

#[test]
#[ignore = "needs all cores for half a minute"]
fn twenty_programs_that_start_beside_busy_loops_form_one_stable_cluster() {
    thread::scope(|scope| {
        // Each loop ends when its sender is dropped, also by a panic.
        let busy_loop = |_| {
            let (sender, stop) = mpsc::channel::<()>();
            scope.spawn(move || while stop.try_recv() == Err(mpsc::TryRecvError::Empty) {});
            sender
        };
        let _loops: Vec<_> = (0..8).map(busy_loop).collect();
        let began = Instant::now();
        let programs = Programs::form(20);
        println!("20 programs beside 8 busy loops formed a cluster in {:?}", began.elapsed());
        programs.assert_no_events_for(Duration::from_secs(30));
    });
}
