//! Three voters on loopback, and for each of them a client that uses all recipes.

use std::{
    cell::{Cell, RefCell, RefMut},
    collections::BTreeMap,
    fmt, fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::{self, Command},
    time::Duration,
};

use futures_util::future::join_all;
use serde_json::json;
use throng_chaos::upgrades::{ListKey, Recipe, Release, UpgradeRequest};
use throng_cluster::Authority;
use throng_test_support::{eventually, free_port, soon, until};
use tokio::{sync::RwLock, time::sleep};

use super::{ledger::Ledger, program::Program, schema_of};
use crate::{
    programs::VALIDITY,
    schedule::{NodeId, name},
};

pub(super) const NODES: [NodeId; 3] = [0, 1, 2];
/// With this number of rounds each, the clients write all hot keys.
pub(super) const ROUNDS_FOR_ALL_KEYS: usize = 7;
/// Limits the load, and the rate of health checks.
const PAUSE: Duration = Duration::from_millis(50);

pub(super) struct Fleet {
    folder: PathBuf,
    addresses: [SocketAddr; 3],
    /// The nodes that get requests. A request holds the lock, so a stop waits for it as a load balancer does.
    programs: [RwLock<Option<Program>>; 3],
    ledgers: BTreeMap<Recipe, RefCell<Ledger>>,
    /// The finished rounds of each node's client. A round writes and reads each recipe.
    rounds: [Cell<usize>; 3],
    is_under_load: Cell<bool>,
    starts: Cell<usize>,
}

impl Fleet {
    /// Starts all nodes with release 0.
    pub(super) async fn start(test: &str) -> Fleet {
        let folder =
            Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("upgrades-{test}-{}", process::id()));
        println!("After a failure, the logs are in {}.", folder.display());
        // A failed run may have had the same process id.
        drop(fs::remove_dir_all(&folder));
        let authority = Authority::open(&folder, VALIDITY).unwrap();
        for node in NODES {
            authority.write(&folder, &name(node), VALIDITY).unwrap();
        }
        let fleet = Fleet {
            folder,
            addresses: NODES.map(|_| ([127, 0, 0, 1], free_port()).into()),
            programs: Default::default(),
            ledgers: Recipe::ALL.map(|recipe| (recipe, RefCell::default())).into(),
            rounds: Default::default(),
            is_under_load: Cell::new(false),
            starts: Cell::new(0),
        };
        join_all(NODES.map(|node| fleet.start_node(node, 0))).await;
        fleet
    }

    /// Stops the nodes, and removes their files.
    pub(super) async fn remove(self) {
        let programs = self.programs.into_iter().filter_map(RwLock::into_inner);
        join_all(programs.map(Program::stop)).await;
        fs::remove_dir_all(self.folder).unwrap();
    }

    /// Runs the clients during a scenario, and waits for their last replies.
    pub(super) async fn under_load(&self, scenario: impl Future<Output = ()>) {
        self.is_under_load.set(true);
        let load = join_all(NODES.map(|node| self.run_client(node)));
        tokio::join!(load, async {
            self.wait_for_rounds(ROUNDS_FOR_ALL_KEYS).await;
            scenario.await;
            self.is_under_load.set(false);
        });
    }

    /// Restarts a node with a release, and waits until each client has used the new mix of releases.
    pub(super) async fn replace(&self, node: NodeId, release: Release) {
        self.stop_node(node).await;
        self.start_node(node, release).await;
        // The first round may have begun before the start.
        self.wait_for_rounds(2).await;
    }

    pub(super) async fn stop_node(&self, node: NodeId) {
        for program in &self.programs {
            wait_for_health(program.read().await.as_ref().unwrap()).await;
        }
        let program = self.programs[node].write().await.take().unwrap();
        program.stop().await;
    }

    /// Waits until each client has finished `count` further rounds.
    pub(super) async fn wait_for_rounds(&self, count: usize) {
        let goals = NODES.map(|node| self.rounds[node].get() + count);
        for node in NODES {
            eventually("a client finishes its rounds", || self.rounds[node].get() >= goals[node]).await;
        }
    }

    /// Waits until `check-data` of a release passes. Only stored messages may delay that.
    pub(super) async fn wait_for_readable_data(&self, release: Release) {
        let schema = schema_of(&Recipe::ALL, release);
        let file = self.folder.join("check.backup");
        let program = self.programs[0].read().await;
        until("check-data passes", async || {
            program.as_ref().unwrap().ask(UpgradeRequest::Backup(file.clone())).await.unwrap();
            let report = schema.check_backup(&file).unwrap();
            fs::remove_file(&file).unwrap();
            assert!(report.problems.iter().all(|problem| problem.name == "method"), "{report}");
            report.is_ok()
        })
        .await;
    }

    /// Reads all keys through each running node. Returns the number of stored messages that the reads missed.
    pub(super) async fn audit(&self) -> usize {
        let pairs = NODES.into_iter().flat_map(|node| Recipe::ALL.map(|recipe| (node, recipe)));
        let audits = pairs.map(async |(node, recipe)| {
            let Some(program) = &*self.programs[node].read().await else { return 0 };
            let keys = self.ledger(recipe).keys();
            let reads = keys.into_iter().map(|key| self.read(program, recipe, key));
            join_all(reads).await.into_iter().sum()
        });
        join_all(audits).await.into_iter().sum()
    }

    pub(super) fn ledger(&self, recipe: Recipe) -> RefMut<'_, Ledger> {
        self.ledgers[&recipe].borrow_mut()
    }

    pub(super) fn has_faults(&self) -> bool {
        self.ledgers.values().any(|ledger| ledger.borrow().has_faults())
    }

    async fn start_node(&self, node: NodeId, release: Release) {
        let listen = self.addresses[node];
        let seeds = Vec::from_iter(self.addresses.into_iter().filter(|seed| *seed != listen));
        let options =
            json!({ "certificates": self.folder, "listen": listen, "advertise": listen, "seeds": seeds });
        let mut command = Command::new(env!("CARGO_BIN_EXE_upgrade-node"));
        command.args([name(node), release.to_string()]);
        command.arg(self.folder.join(format!("data-{}", name(node))));
        command.arg(options.to_string());
        command.args(NODES.map(name));

        self.starts.update(|starts| starts + 1);
        let log = format!("run-{:02}-{}-release-{release}.log", self.starts.get(), name(node));
        let program = Program::spawn(&mut command, &self.folder.join(log));
        wait_for_health(&program).await;
        *self.programs[node].write().await = Some(program);
    }

    async fn run_client(&self, node: NodeId) {
        while self.is_under_load.get() {
            if let Some(program) = &*self.programs[node].read().await {
                join_all(Recipe::ALL.map(|recipe| self.write_and_read(program, recipe))).await;
                self.rounds[node].update(|rounds| rounds + 1);
            }
            sleep(PAUSE).await;
        }
    }

    async fn write_and_read(&self, program: &Program, recipe: Recipe) {
        let (key, id) = self.ledger(recipe).next_write();
        match program.ask(UpgradeRequest::Write(recipe, key, id)).await {
            Ok(_) => self.ledger(recipe).acknowledge(id),
            Err(error) => self.ledger(recipe).failed_calls.push(format!("write to key {key}: {error}")),
        }
        self.read(program, recipe, key).await;
    }

    async fn read(&self, program: &Program, recipe: Recipe, key: ListKey) -> usize {
        let expected = self.ledger(recipe).acknowledged(key);
        match program.ask(UpgradeRequest::Read(recipe, key)).await {
            Ok(lists) => self.ledger(recipe).check(key, &expected, lists),
            Err(error) => {
                self.ledger(recipe).failed_calls.push(format!("read of key {key}: {error}"));
                0
            }
        }
    }
}

impl fmt::Display for Fleet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{} restart(s)", self.starts.get() - NODES.len())?;
        for (recipe, ledger) in &self.ledgers {
            writeln!(f, "  {recipe:?}: {}", ledger.borrow())?;
        }
        Ok(())
    }
}

async fn wait_for_health(program: &Program) {
    soon("the node is ready, and the store has a spare voter", async {
        while program.ask(UpgradeRequest::CheckHealth).await.is_err() {
            sleep(PAUSE).await;
        }
    })
    .await;
}
