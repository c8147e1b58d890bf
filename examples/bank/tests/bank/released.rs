//! Upgrades from a released bank and rollbacks to it, checked against a ledger.
//!
//! Its store has events, snapshots, idempotency records, shared tables, and the positions of projections.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use futures_util::future::join_all;
use rustix::process::Signal;
use throng_test_support::{Postgres, Rng, released_program, released_version, soon, until};
use tokio::{process::Command, sync::watch, time::sleep};

use crate::{
    ledger::{Ledger, Payment, audit},
    program::{Bank, PROGRAM},
};

/// A multiple of the number of nodes, so that each node takes requests.
const CLIENTS: usize = 9;
/// The payments that are acknowledged between two steps of an upgrade.
const PAYMENTS_PER_STEP: usize = 200;
const STATUS_INTERVAL: Duration = Duration::from_millis(200);

#[tokio::test]
#[ignore = "needs the released programs"]
async fn a_folder_opens_whole_after_an_upgrade_and_a_rollback() {
    replace_all_nodes_at_once(Bank::new(1, None)).await;
}

/// After a kill, the last payments are only in the folder's log.
#[tokio::test]
#[ignore = "needs the released programs"]
async fn u72_a_folder_with_a_log_opens_whole_after_an_upgrade_and_a_rollback() {
    let bank = Bank::new(1, None);
    let clients = Clients::default();
    for program in [released(), current(), released()] {
        bank.start_nodes(&program, 0..1).await;
        clients.audit_and_repeat(&bank).await;
        // Otherwise a store this small would have no log.
        bank.store_command("upgrade").await;
        clients.pay_during(&bank, clients.more_payments()).await;
        kill_nodes(&bank).await;
        assert!(bank.folder.join("bank.data/single/store-log.redb").exists());
    }
}

#[tokio::test]
#[ignore = "needs the released programs"]
async fn the_folders_of_voters_open_whole_after_an_upgrade_and_a_rollback() {
    replace_all_nodes_at_once(Bank::new(3, None)).await;
}

/// After a kill, the last payments are only in the tails of the voters' logs.
#[tokio::test]
#[ignore = "needs the released programs"]
async fn u123_upgraded_voters_are_refused_after_a_kill_and_open_whole_after_a_stop() {
    let bank = Bank::new(3, None);
    let clients = Clients::default();
    bank.start_nodes(&released(), 0..3).await;
    clients.pay_during(&bank, clients.more_payments()).await;
    kill_nodes(&bank).await;

    let folder = bank.folder.join("bank.data/bank-1");
    bank.start_nodes(&current(), 0..3).await;
    bank.store_command("upgrade").await;
    let has_tail = until("the voter has a tail", async || folder.join("log.tail").exists());
    clients.pay_during(&bank, has_tail).await;
    clients.pay_during(&bank, clients.more_payments()).await;
    kill_nodes(&bank).await;

    let before = files_in(&folder);
    let refusal = bank.refused_start(&released(), 0).await;
    assert!(refusal.contains("log.redb") && refusal.contains("version 3"), "{refusal}");
    let mut after = files_in(&folder);
    assert_eq!(Vec::from_iter(after.keys()), Vec::from_iter(before.keys()));
    after.retain(|path, bytes| before[path] != *bytes);
    // The version is in that file, and redb recovers a file from a crash when it opens it.
    assert_eq!(Vec::from_iter(after.into_keys()), [folder.join("log.redb")]);

    bank.start_nodes(&current(), 0..3).await;
    clients.pay_during(&bank, clients.more_payments()).await;
    assert!(!folder.join("set-aside").exists(), "the refused voter has had to copy the data again");
    join_all((0..3).map(|node| bank.end_node(node, Signal::TERM))).await;
    bank.start_nodes(&released(), 0..3).await;
    clients.audit_and_repeat(&bank).await;
}

/// Files get their format when they are created. So only a new folder shows whether the current program keeps
/// the formats of an existing store.
#[tokio::test]
#[ignore = "needs the released programs"]
async fn a_folder_that_a_voter_creates_after_an_upgrade_opens_after_a_rollback() {
    let bank = Bank::new(3, None);
    let clients = Clients::default();
    bank.start_nodes(&released(), 0..3).await;
    clients.pay_during(&bank, clients.more_payments()).await;
    kill_nodes(&bank).await;

    fs::remove_dir_all(bank.folder.join("bank.data/bank-3")).unwrap();
    bank.start_nodes(&current(), 0..3).await;
    soon("the new folder has caught up", until_two_voters_follow(&bank)).await;
    kill_nodes(&bank).await;

    bank.start_nodes(&released(), 0..3).await;
    soon("all voters vote after the rollback", until_two_voters_follow(&bank)).await;
    clients.audit_and_repeat(&bank).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL and the released programs"]
async fn a_store_in_postgres_opens_whole_after_an_upgrade_and_a_rollback() {
    let server = Postgres::start().await;
    replace_all_nodes_at_once(Bank::new(1, Some(&server.url()))).await;
}

#[tokio::test]
#[ignore = "needs the released programs"]
async fn three_voters_are_upgraded_in_turn_and_rolled_back_under_payments() {
    replace_nodes_in_turn(Bank::new(3, None)).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL and the released programs"]
async fn three_nodes_on_postgres_are_upgraded_in_turn_and_rolled_back_under_payments() {
    let server = Postgres::start().await;
    replace_nodes_in_turn(Bank::new(3, Some(&server.url()))).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL and the released programs"]
async fn a_backup_is_restored_whole_into_each_kind_of_store() {
    let original = Bank::new(1, None);
    let clients = Clients::default();
    original.start_nodes(&released(), 0..1).await;
    clients.pay_during(&original, clients.more_payments()).await;
    let backup = original.folder.join("bank.backup");
    run_store_command(&released_program(&released_version(), "throng"), &original, "backup", &backup).await;

    let server = Postgres::start().await;
    let destinations = [
        (Bank::new(1, None), "--folder=bank.data/single".to_owned()),
        (Bank::new(3, None), "--folder=bank.data/bank-1".to_owned()),
        (Bank::new(1, Some(&server.url())), format!("--database={}", server.url())),
    ];
    for (bank, destination) in destinations {
        let nodes = bank.nodes.borrow().len();
        let throng = current().with_file_name("throng");
        run_store_command(&throng, &bank, &format!("restore {destination}"), &backup).await;
        bank.start_nodes(&current(), 0..nodes).await;
        clients.audit_and_repeat(&bank).await;
    }
}

#[tokio::test]
#[ignore = "needs the released programs"]
async fn z16_a_sharded_bank_is_upgraded_in_turn_and_then_grows_by_one_command() {
    let bank = Bank::new(9, None);
    // Nine unoptimised nodes share the machine, and the moves need some of it.
    let clients = Clients { pause: Duration::from_secs(10), ..Clients::default() };
    bank.start_nodes(&released(), 0..6).await;
    let change = async {
        clients.more_payments().await;
        bank.store_command("rebalance").await;
        for node in 0..6 {
            println!("upgrading bank-{}", node + 1);
            let refusal = bank.throng("grow").await;
            assert!(String::from_utf8_lossy(&refusal.stderr).contains("an earlier release"), "{refusal:?}");
            until("a node can stop", async || bank.throng("status --check").await.status.success()).await;
            bank.end_node(node, Signal::TERM).await;
            bank.start_nodes(&current(), node..node + 1).await;
        }
        bank.start_nodes(&current(), 6..9).await;
        assert!(bank.store_command("grow").await.contains("the store has grown"));
        assert!(bank.store_command("shards").await.contains("341 on s2-"));
        bank.store_command("decommission bank-4 bank-5 bank-6").await;
        assert!(!bank.store_command("shards").await.contains("on two"));
        clients.more_payments().await;
    };
    clients.pay_during(&bank, change).await;
    clients.audit_and_repeat(&bank).await;
    println!("{} acknowledged, none lost or doubled", clients.ledger.borrow().len());
}

/// The nodes are killed, so the next program also has to recover their files.
async fn replace_all_nodes_at_once(bank: Bank) {
    let nodes = bank.nodes.borrow().len();
    let clients = Clients::default();
    for program in [released(), current(), released()] {
        bank.start_nodes(&program, 0..nodes).await;
        clients.pay_during(&bank, clients.more_payments()).await;
        clients.audit_and_repeat(&bank).await;
        kill_nodes(&bank).await;
    }
}

async fn kill_nodes(bank: &Bank) {
    let nodes = bank.nodes.borrow().len();
    join_all((0..nodes).map(|node| bank.end_node(node, Signal::KILL))).await;
}

fn files_in(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.filter(|path| path.is_file()).map(|path| (path.clone(), fs::read(path).unwrap())).collect()
}

async fn until_two_voters_follow(bank: &Bank) {
    loop {
        let status = bank.throng("status").await.stdout;
        if String::from_utf8_lossy(&status).matches(" follower ").count() == 2 {
            return;
        }
        sleep(STATUS_INTERVAL).await;
    }
}

/// While the second node is down, each commit of voters needs a node of each version.
async fn replace_nodes_in_turn(bank: Bank) {
    let clients = Clients::default();
    bank.start_nodes(&released(), 0..3).await;
    for (change, program) in [("upgrade", current()), ("rollback", released())] {
        let deploy = async {
            for node in 0..3 {
                clients.more_payments().await;
                bank.end_node(node, Signal::TERM).await;
                clients.more_payments().await;
                bank.start_nodes(&program, node..node + 1).await;
            }
            clients.more_payments().await;
        };
        clients.pay_during(&bank, deploy).await;
        clients.audit_and_repeat(&bank).await;
        println!("after the {change}: {} acknowledged, none lost or doubled", clients.ledger.borrow().len());
    }
}

fn released() -> PathBuf {
    released_program(&released_version(), "bank")
}

fn current() -> PathBuf {
    PathBuf::from(PROGRAM)
}

async fn run_store_command(throng: &Path, bank: &Bank, words: &str, file: &Path) {
    let mut command = Command::new(throng);
    command.arg("store").args(words.split(' ')).arg(file).kill_on_drop(true);
    command.current_dir(&bank.folder).env("XDG_RUNTIME_DIR", &bank.folder);
    let output = soon("the command ends", command.output()).await.unwrap();
    assert!(output.status.success(), "{words}: {}", String::from_utf8_lossy(&output.stderr));
}

#[derive(Default)]
struct Clients {
    /// How long a client waits after each payment.
    pause: Duration,
    payments_begun: Cell<usize>,
    ledger: watch::Sender<Ledger>,
}

impl Clients {
    /// Sends payments until `work` is done, and waits for their answers.
    async fn pay_during(&self, bank: &Bank, work: impl Future<Output = ()>) {
        let is_done = Cell::new(false);
        let rng = RefCell::new(Rng::new("payments"));
        let pay = async |client| {
            sleep(self.pause.mul_f64(client as f64 / CLIENTS as f64)).await;
            while !is_done.get() {
                let payment = Payment::random(self.payments_begun.get(), &mut rng.borrow_mut());
                self.payments_begun.set(payment.number + 1);
                let transfer = payment.send(bank, client).await;
                self.ledger.send_modify(|ledger| assert_eq!(ledger.insert(transfer, payment), None));
                sleep(self.pause).await;
            }
        };
        let work = async {
            work.await;
            is_done.set(true);
        };
        tokio::join!(work, join_all((0..CLIENTS).map(pay)));
    }

    async fn more_payments(&self) {
        let count = if self.pause.is_zero() { PAYMENTS_PER_STEP } else { 2 * CLIENTS };
        let goal = self.ledger.borrow().len() + count;
        soon("payments", self.ledger.subscribe().wait_for(|ledger| ledger.len() >= goal)).await.unwrap();
    }

    /// Audits the bank, and repeats each payment, which has to get its first answer.
    async fn audit_and_repeat(&self, bank: &Bank) {
        let ledger = self.ledger.borrow().clone();
        // Without this audit, the repeats could replace lost payments.
        let books = audit(bank, &ledger).await;
        let repeat = async |client| {
            for (transfer, payment) in ledger.iter().skip(client).step_by(CLIENTS) {
                assert_eq!(payment.send(bank, client).await, *transfer, "{payment:?} was not recognised");
            }
        };
        join_all((0..CLIENTS).map(repeat)).await;
        assert_eq!(bank.books().await, books);
    }
}
