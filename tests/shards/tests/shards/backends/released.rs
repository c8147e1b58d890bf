//! The bank of release 0.1.2 on a store whose slots this release has moved.

use std::{
    env, fs,
    hash::{DefaultHasher, Hash, Hasher},
    path::{Path, PathBuf},
    process::Command,
};

use throng::{
    cluster::{Cluster, ClusterOptions},
    prelude::*,
    store::{folder, replicated},
};
use throng_durable::{Change, KeyRange, MemoryBackend, Space, Store, shards::RebalanceOptions};
use throng_test_support::{
    current_test, eventually,
    program::{self, Program},
    released_program, rerun, soon,
    store::Storage,
    until,
};

use super::{
    accepting, assert_fails,
    contract::open,
    places::{Folder, Server, patient},
};

const UNSUPPORTED: &str = "unsupported format version 2; upgrade Throng";
const SERVES: &str = "is on http://";
const VOTERS: [&str; 3] = ["bank-1", "bank-2", "bank-3"];
/// The folder of a test that runs in a program of its own.
const ROOT: &str = "THRONG_TEST_ROOT";

struct Counter(u64);

impl GenServer for Counter {
    type Args = u8;

    async fn init(_: u8, ctx: &mut Ctx<Self>) -> Init<Self> {
        Ok(Counter(ctx.load().await?))
    }
}

impl Persist for Counter {
    type State = u64;

    fn state(&self) -> &u64 {
        &self.0
    }
}

#[server(durable = "counter")]
impl Counter {
    #[call]
    fn add(&mut self) {
        self.0 += 1;
    }
}

/// A node of the released bank, which sends transfers. It is killed when this is dropped.
struct Bank(Program);

impl Bank {
    fn start(root: &Path, number: u8, arguments: &[&str]) -> Bank {
        let mut command = released("bank", root);
        command.args(["--port=0", &format!("--node={number}"), "--folder"]).arg(root).args(arguments);
        Bank(Program::start_merged(&mut command))
    }

    async fn prints(&self, text: &str) {
        eventually(text, || self.0.stdout().contains(text)).await;
    }

    async fn expect_refusal(mut self) {
        self.prints(UNSUPPORTED).await;
        assert!(!self.0.wait().await.status.success());
    }
}

fn released(name: &str, root: &Path) -> Command {
    let mut command = Command::new(released_program("0.1.2", name));
    command.current_dir(root).env("XDG_RUNTIME_DIR", root).env_remove("DATABASE_URL");
    command
}

/// Asks the running node of the bank for a backup.
async fn backup_error(root: &Path) -> String {
    let backup = program::run(released("throng", root).args(["store", "backup", "part"])).await;
    String::from_utf8(backup.stderr).unwrap()
}

/// Runs sharded counters on a home and a second shard.
async fn count(home: Store) -> Store {
    let node = home.node().clone();
    let store =
        Store::sharded(home).shard("two", Store::new(&node, MemoryBackend::new())).open().await.unwrap();
    let counters = Durable::<Counter>::new("counters", &store).sharded();
    node.start(Supervisor::rest_for_one("counting").child(&store).child(&counters)).await.unwrap();
    for key in 0..16 {
        counters.via(key).add().await.unwrap();
    }
    store
}

async fn move_slots(store: &Store) {
    let sharding = store.sharding().unwrap();
    soon("the slots move", sharding.rebalance(&RebalanceOptions::default())).await.unwrap();
    let two = sharding.shard("two").unwrap();
    assert_eq!(two.count(&Space::new("throng.processes"), KeyRange::prefix(""), 1).await, Ok(1));
}

/// All that the home has, but the records of this release's coordinator.
async fn contents(home: &Store) -> Vec<Change> {
    let mut snapshot = home.own_backend().export().await.unwrap();
    let mut changes = Vec::new();
    while let Some(page) = snapshot.next_page().await.unwrap() {
        if page.space.name() != "throng.moves" {
            changes.extend(page.changes);
        }
    }
    changes
}

#[tokio::test]
#[ignore = "needs the released programs"]
async fn z4_a_folder_is_rolled_back_before_a_move_and_refused_after_it() {
    let Folder(root) = &Folder::create().await;
    let open = async || folder::open(&Node::new("new"), root.join("single")).await.unwrap();
    count(open().await).await.close().await.unwrap();
    Bank::start(root, 1, &[]).prints(SERVES).await;

    let store = count(open().await).await;
    move_slots(&store).await;
    let before = contents(&store).await;
    store.close().await.unwrap();
    Bank::start(root, 1, &[]).expect_refusal().await;
    assert!(contents(&accepting(open().await)).await == before);
}

#[tokio::test]
#[ignore = "needs PostgreSQL and the released programs"]
async fn z4_programs_on_postgres_are_refused_after_a_move_also_if_they_still_run() {
    let Folder(root) = &Folder::create().await;
    let server = Server::create().await;
    let arguments = ["--database-url", &server.0.url()];
    let store = count(open(&server).await).await;
    let running = Bank::start(root, 1, &arguments);
    running.prints(SERVES).await;

    move_slots(&store).await;
    let before = contents(&store).await;
    running.prints(UNSUPPORTED).await;
    let error = backup_error(root).await;
    assert!(error.contains(UNSUPPORTED), "{error}");
    Bank::start(root, 2, &arguments).expect_refusal().await;
    assert!(contents(&store).await == before);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released programs"]
async fn z4_voters_and_clients_hold_a_move_back_and_are_refused_after_it() {
    // The nodes find each other in a folder that the environment names.
    let Some(root) = &env::var_os(ROOT).map(PathBuf::from) else {
        let Folder(root) = &Folder::create().await;
        let status = rerun(&current_test()).env(ROOT, root).env("XDG_RUNTIME_DIR", root).status();
        return assert!(status.unwrap().success());
    };
    let bank = |number| Bank::start(root, number, &["--cluster=4"]);
    let (cluster, home, _) = start_voter(root, "bank-1").await;
    let _second = start_voter(root, "bank-2").await;
    let banks = [bank(3), bank(4)];
    for bank in &banks {
        bank.prints(SERVES).await;
    }
    soon("the store is created", home.wait_until_available()).await;
    eventually("all are connected", || cluster.nodes().len() == 3).await;
    let store = count(home).await;
    let refused = store.sharding().unwrap().start(&RebalanceOptions::default()).await;
    assert_fails(refused, "would lock out bank-3 and bank-4");
    drop(banks);

    let is_alone = || cluster.nodes().len() == 1;
    eventually("the banks are gone", is_alone).await;
    let (_, third, links) = start_voter(root, "bank-3").await;
    eventually("all vote", || third.replication().unwrap().spare_voters == 1).await;
    move_slots(&store).await;
    let before = contents(&store).await;
    until("the third voter is current", async || third.replication().unwrap().voters[2].lag == Some(0)).await;
    third.close().await.unwrap();
    third.node().stop(links, Exit::Shutdown, None).await.unwrap();
    eventually("the third voter is gone", is_alone).await;
    // The stopped node keeps its name reserved, because its program goes on.
    fs::remove_file(root.join("throng-clusters").join(cluster_name(root)).join("bank-3.address")).unwrap();

    bank(3).expect_refusal().await;
    fs::remove_dir_all(root.join("bank-3")).unwrap();
    bank(3).prints("unsupported message format").await;
    // A client logs nothing while it waits for its tables.
    let _client = bank(4);
    until("the client is refused", async || backup_error(root).await.contains("`Store::sharded`")).await;
    assert!(contents(&store).await == before);
}

/// Starts a voter of this release in the bank's cluster. Also returns the process of its cluster.
async fn start_voter(root: &Path, name: &'static str) -> (Cluster, Store, ProcessId) {
    let options = ClusterOptions::default().with(|options| options.name = cluster_name(root));
    let node = Node::new(name);
    let cluster = Cluster::new(&node, options).unwrap();
    let process = node.start(&cluster).await.unwrap().into();
    let store = replicated::open_with(&cluster, root.join(name), VOTERS, patient()).await.unwrap();
    (cluster, store, process)
}

/// The bank names its cluster after its folder.
fn cluster_name(root: &Path) -> String {
    let mut hasher = DefaultHasher::new();
    root.hash(&mut hasher);
    format!("bank-{:016x}", hasher.finish())
}
