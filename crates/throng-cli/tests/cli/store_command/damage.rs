//! Three programs, whose leader's disk flips a bit in each of 200 states while it runs (U59).
//!
//! Release 0.1.2 served more than half of such states, wrote them to backups, and copied them to new voters.

use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    fs::{self, File},
    io,
    os::unix::fs::FileExt,
    path::Path,
    time::Duration,
};

use serde_json::Value;
use throng::prelude::*;
use throng_cluster::{Cluster, ClusterOptions};
use throng_console::{Client, ClientError, Console, ConsoleArgs, Reply, Request, StoreRequest};
use throng_raft::RaftOptions;
use throng_test_support::{HANG, current_test, program::Program, rerun, until};
use tokio::{
    task::{block_in_place, spawn_blocking},
    time::sleep,
};

use crate::store_command::{cart::*, nodes::warns, support::Place};

const STATES: usize = 200;
const VOTERS: [&str; 3] = ["a", "b", "c"];
/// The variable that makes the test's program a voter of this name.
const VOTER: &str = "THRONG_TEST_VOTER";
/// The two differ in one bit.
const SOUND: &str = "sound state ";
const DAMAGED: &str = "round state ";
/// Each look at the status starts a program, which must not starve the voters.
const PAUSE: Duration = Duration::from_millis(200);

/// The voters. Each has the folder `NAME` and the socket `NAME.sock`, and is killed when this is dropped.
struct Programs {
    running: BTreeMap<&'static str, Program>,
    place: Place,
}

impl Programs {
    /// Starts three voters with the states, or runs the voter that this program is.
    async fn with_states(test: &str) -> Option<Programs> {
        if let Ok(name) = env::var(VOTER) {
            run_voter(&name).await;
            return None;
        }
        let mut programs = Programs { running: BTreeMap::new(), place: Place::new(test) };
        write_states(&programs.place, "a").await;
        for name in VOTERS {
            programs.start(name);
        }
        programs.wait_until_sound().await;
        Some(programs)
    }

    fn start(&mut self, name: &'static str) {
        let mut command = rerun(&current_test());
        command.current_dir(&self.place.0).env("XDG_RUNTIME_DIR", &self.place.0).env(VOTER, name);
        self.running.insert(name, Program::start(&mut command));
    }

    fn kill(&mut self, name: &str) {
        self.running.remove(name).unwrap().kill();
    }

    async fn wait_for_status(&self, name: &str, is_wanted: impl Fn(&Value) -> bool) -> Value {
        let mut status = Value::Null;
        until("the status is as wanted", async || {
            sleep(PAUSE).await;
            let output = self.place.output(&format!("status --json --socket {name}.sock")).await;
            let Ok(mut answer) = serde_json::from_slice::<Value>(&output.stdout) else { return false };
            if answer["store_status"]["warning"] != status["warning"] {
                println!("{name} warns: {}", answer["store_status"]["warning"]);
            }
            status = answer["store_status"].take();
            is_wanted(&status)
        })
        .await;
        status
    }

    /// Waits until each voter votes, and its file has all states and no damaged one.
    async fn wait_until_sound(&self) {
        for name in VOTERS {
            self.wait_for_status(name, |status| {
                let is_file_sound = self.count(name, SOUND) == STATES && self.count(name, DAMAGED) == 0;
                status["serves"] == true && status["warning"].is_null() && is_file_sound
            })
            .await;
        }
    }

    /// The leader, and then the followers.
    async fn ranks(&self) -> [&'static str; 3] {
        let status = self.wait_for_status("a", |status| status["replication"]["leader"].is_string()).await;
        let mut ranks = VOTERS;
        ranks.sort_by_key(|name| status["replication"]["leader"] != *name);
        ranks
    }

    /// Flips a bit in each copy of each state.
    fn damage(&self, name: &str) {
        let path = self.place.0.join(name).join("replica.redb");
        let file = File::options().write(true).open(&path).unwrap();
        let copies = find(&fs::read(&path).unwrap(), SOUND);
        for (offset, _) in &copies {
            file.write_all_at(&DAMAGED.as_bytes()[..1], *offset as u64).unwrap();
        }
        assert_eq!(count_states(copies), STATES);
    }

    /// The number of states that have a copy with this mark in a voter's replica.
    fn count(&self, name: &str, mark: &str) -> usize {
        count_states(find(&fs::read(self.place.0.join(name).join("replica.redb")).unwrap_or_default(), mark))
    }

    /// Reads each state through a node, and returns the number of errors. All other answers have to be right.
    fn read_states(&self, node: &str) -> usize {
        let (socket, mut errors) = (self.place.0.join(format!("{node}.sock")), 0);
        for number in 0..STATES {
            let request = StoreRequest::Show { name: "carts".into(), key: format!("customer-{number}") };
            let request = Request::Store { store: None, request };
            match block_in_place(|| ask(&socket, &request)) {
                Ok(reply) => assert!(format!("{reply:?}").contains(&state(number)), "{number}: {reply:?}"),
                Err(ClientError::Refused(why)) if why.contains("unavailable") => errors += 1,
                Err(error) => panic!("{error}"),
            }
        }
        errors
    }

    async fn assert_restores_all_states(&self, backup: &str) {
        let bytes = fs::read(self.place.0.join(backup)).unwrap();
        assert_eq!([SOUND, DAMAGED].map(|mark| find(&bytes, mark).len()), [STATES, 0]);
        self.place.answer(&format!("restore {backup} --folder restored/{backup}")).await;
        let store = self.place.open(&Node::new("copy"), &format!("restored/{backup}")).await;
        for number in 0..STATES {
            let key = format!("\"customer-{number}\"");
            let process = throng_durable::inspect::process(&store, "carts", &key).await.unwrap();
            assert!(format!("{process:?}").contains(&state(number)), "state {number}: {process:?}");
        }
        store.close().await.unwrap();
    }
}

/// It caches no page, and keeps no log from which a new voter could get the states.
async fn run_voter(name: &str) {
    let node = Node::new(name);
    // The two timeouts are longer than the defaults, so that a busy machine causes no outage.
    let options = ClusterOptions::default().with(|options| options.suspicion_timeout = HANG);
    let cluster = Cluster::new(&node, options).unwrap();
    let options = RaftOptions::default().with(|options| {
        options.election_timeout = Duration::from_millis(600);
        options.cache_bytes_max = 0;
        options.log_bytes_max = 0;
    });
    let store = throng_raft::open_with(&cluster, name, VOTERS, options).await.unwrap();
    let socket = env::current_dir().unwrap().join(format!("{name}.sock"));
    let console = Console::child(ConsoleArgs::new(&node).socket(socket));
    node.start(Supervisor::rest_for_one("shop").child(console).child(&cluster).child(&store)).await.unwrap();
    // The input ends with the test.
    spawn_blocking(|| io::copy(&mut io::stdin(), &mut io::sink())).await.unwrap().unwrap();
}

/// Writes a one-node store, which the voter of that folder imports.
async fn write_states(place: &Place, folder: &str) {
    let node = Node::new("origin");
    let store = place.open(&node, folder).await;
    let carts = Durable::<Cart>::new("carts", &store);
    let tree = node.start(Supervisor::rest_for_one("shop").child(&store).child(&carts)).await.unwrap();
    for number in 0..STATES {
        carts.via(format!("customer-{number}")).add(state(number)).timeout(HANG).await.unwrap();
    }
    node.stop(tree, Exit::Shutdown, Some(HANG)).await.unwrap();
    store.close().await.unwrap();
}

fn ask(socket: &Path, request: &Request) -> Result<Reply, ClientError> {
    let mut client = Client::connect(socket)?;
    let mut reply = client.ask(request)?;
    while matches!(reply, Reply::Progress(_)) {
        reply = client.next_reply()?;
    }
    Ok(reply)
}

fn state(number: usize) -> String {
    format!("{SOUND}{number:03} {}", "x".repeat(500))
}

/// The offset and the number of each copy of a state that begins with this mark.
fn find(bytes: &[u8], mark: &str) -> Vec<(usize, String)> {
    // ASCII keeps the offsets, and the search of a string is fast in a debug build too.
    let text = String::from_utf8(bytes.iter().map(|byte| byte & 0x7f).collect()).unwrap();
    text.match_indices(mark).map(|(at, _)| (at, text[at + mark.len()..][..3].to_owned())).collect()
}

fn count_states(copies: Vec<(usize, String)>) -> usize {
    copies.into_iter().map(|(_, number)| number).collect::<BTreeSet<_>>().len()
}

#[tokio::test(flavor = "multi_thread")]
async fn u59_no_damaged_state_of_the_leader_is_served_and_the_leader_becomes_sound_by_itself() {
    let Some(programs) = Programs::with_states("served").await else { return };
    let [leader, follower, _] = programs.ranks().await;
    programs.damage(leader);
    let errors = programs.read_states(follower);
    println!("{STATES} damaged states: {} reads were right, and {errors} failed", STATES - errors);

    programs.wait_until_sound().await;
    assert_eq!(programs.count(&format!("{leader}/set-aside"), DAMAGED), STATES);
    assert_eq!(programs.read_states(leader), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn u59_no_damaged_state_of_the_leader_is_backed_up() {
    let Some(programs) = Programs::with_states("backed-up").await else { return };
    let ([leader, follower, _], place) = (programs.ranks().await, &programs.place);
    programs.damage(leader);
    let output = place.output(&format!("backup during --socket {follower}.sock")).await;
    println!("the backup of {STATES} damaged states: {output:?}");
    if output.status.success() {
        programs.assert_restores_all_states("during").await;
    } else {
        assert!(String::from_utf8_lossy(&output.stderr).contains("cannot back up the store"));
        assert!(!place.names(".").iter().any(|name| name == "during" || name.ends_with(".partial")));
    }

    programs.wait_until_sound().await;
    place.expect_refusal(&format!("recover damaged --folder {leader}/set-aside"), "is corrupt").await;
    place.answer(&format!("backup after --socket {leader}.sock")).await;
    programs.assert_restores_all_states("after").await;
}

/// One sound copy of three is no majority, so here the store waits for the operator.
#[tokio::test(flavor = "multi_thread")]
async fn u59_a_wiped_voter_copies_no_damaged_state_of_the_leader() {
    let Some(mut programs) = Programs::with_states("copied").await else { return };
    let [leader, wiped, sound] = programs.ranks().await;
    programs.kill(wiped);
    fs::remove_dir_all(programs.place.0.join(wiped)).unwrap();
    programs.damage(leader);
    programs.start(wiped);
    let has_copied = || programs.count(wiped, SOUND) + programs.count(wiped, DAMAGED) > 0;
    programs.wait_for_status(sound, |status| warns(status, "is corrupt") || has_copied()).await;

    for name in VOTERS {
        programs.kill(name);
    }
    for file in programs.place.names(wiped) {
        let copied = find(&fs::read(programs.place.0.join(wiped).join(&file)).unwrap(), DAMAGED).len();
        println!("{file} of the wiped voter has {copied} of {STATES} damaged states");
        assert_eq!(copied, 0);
    }
    programs.place.answer(&format!("recover rescued --folder {sound}")).await;
    programs.assert_restores_all_states("rescued").await;
}
