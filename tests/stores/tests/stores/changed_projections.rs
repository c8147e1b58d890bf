//! Projections into shared tables whose tables, names or events change in a deploy (U27, O30).

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::SeqCst},
    },
    time::Duration,
};

use serde::{Deserialize, Serialize};
use throng::{
    durable::{
        SharedTable, Space, Store, Transaction,
        events::{Aggregate, Aggregates, Commands, ProjectionError, Projector},
    },
    prelude::*,
    readiness,
};
use throng_test_support::{HANG, Log, eventually};

use crate::{
    account::{Account, Event, Withdraw, deposit, start},
    projections::stop_of,
    site::{Kind, Site, open_database, table},
};

on_each_back_end!(
    u27_a_renamed_table_gets_all_events_and_so_does_its_former_name,
    u27_a_table_that_is_added_gets_all_events_and_a_removal_rebuilds_nothing,
    u27_a_renamed_projector_does_not_apply_events_to_its_table_again,
);

type Sums = SharedTable<String, u64>;

/// One node with accounts, on which one version of a projector runs after the other.
struct Bank {
    node: Node,
    store: Store,
    accounts: Aggregates<Account>,
    /// How often a projector has got an event.
    runs: Arc<AtomicU64>,
}

impl Bank {
    /// Alice has deposited 500 cents.
    async fn start(site: &Site) -> Bank {
        let (node, store) = (site.nodes[0].clone(), site.stores[0].clone());
        let (accounts, _) = start::<Account>(&node, &store).await;
        deposit(&accounts, "alice", [500]).await;
        Bank { node, store, accounts, runs: Arc::default() }
    }

    async fn sums(&self, name: &str, table_name: &str) -> (Projector, Sums) {
        let (sums, runs): (Sums, _) = (table(&self.store, table_name).await, self.runs.clone());
        let projector = Projector::tables(name, &self.accounts, &sums, move |recorded, sums| {
            runs.fetch_add(1, SeqCst);
            if let Event::Deposited(cents) = recorded.event {
                sums.update(recorded.id.clone(), |sum| *sum.get_or_insert(0) += cents);
            }
            Ok(())
        });
        (projector, sums)
    }

    /// Runs the projector `balances` with one table. Returns Alice's sum.
    async fn run_with(&self, table_name: &str) -> Option<u64> {
        let (projector, sums) = self.sums("balances", table_name).await;
        self.run(&projector).await;
        sums.get("alice")
    }

    /// Runs the projector `balances` with the table `sums`, and a table that counts the deposits of at least
    /// `cents_min`. Returns Alice's entries.
    async fn run_with_counts(&self, table_name: &str, cents_min: u64) -> (Option<u64>, Option<u64>) {
        let (sums, counts): (Sums, Sums) =
            (table(&self.store, "sums").await, table(&self.store, table_name).await);
        let (tables, runs) = ((&sums, &counts), self.runs.clone());
        let projector =
            Projector::tables("balances", &self.accounts, tables, move |recorded, (sums, counts)| {
                runs.fetch_add(1, SeqCst);
                let Event::Deposited(cents) = recorded.event else { return Ok(()) };
                sums.update(recorded.id.clone(), |sum| *sum.get_or_insert(0) += cents);
                if cents >= cents_min {
                    counts.update(recorded.id.clone(), |count| *count.get_or_insert(0) += 1);
                }
                Ok(())
            });
        self.run(&projector).await;
        (sums.get("alice"), counts.get("alice"))
    }

    async fn run(&self, projector: &Projector) {
        let tree = self.node.start(projector).await.unwrap();
        projector.catch_up(HANG).await.unwrap();
        self.node.stop(tree.id(), Exit::Shutdown, None).await.unwrap();
    }

    /// Leaves the record of `balances` as release 0.1.2 writes it: without the last fields, which name
    /// tables.
    async fn forget_table_names(&self) {
        let projections = Space::with_feed("throng.projections");
        let mut record = self.store.get(&projections, b"balances").await.unwrap().unwrap().value;
        if let Some(field) = record.windows(7).position(|bytes| bytes == b"\xa6tables") {
            record.truncate(field);
            // A map of seven fields.
            record[1] = 0x87;
        }
        self.store.commit(Transaction::new().put(&projections, "balances", record)).await.unwrap();
    }
}

/// The projector once continued at its position, so a balance of 507 read 7.
async fn u27_a_renamed_table_gets_all_events_and_so_does_its_former_name(kind: Kind) {
    let site = Site::new(kind).await;
    let bank = Bank::start(&site).await;
    assert_eq!(bank.run_with("sums").await, Some(500));
    deposit(&bank.accounts, "alice", [7]).await;
    assert_eq!(bank.run_with("sums 2").await, Some(507));
    // Without a new event, the stored position is already that of the wait.
    assert_eq!(bank.run_with("sums").await, Some(507));
}

async fn u27_a_table_that_is_added_gets_all_events_and_a_removal_rebuilds_nothing(kind: Kind) {
    let site = Site::new(kind).await;
    let bank = Bank::start(&site).await;
    bank.run_with("sums").await;
    deposit(&bank.accounts, "alice", [7]).await;
    assert_eq!(bank.run_with_counts("counts", 0).await, (Some(507), Some(2)));
    assert_eq!(bank.run_with_counts("counts 2", 0).await, (Some(507), Some(2)));

    bank.runs.store(0, SeqCst);
    assert_eq!((bank.run_with("sums").await, bank.runs.load(SeqCst)), (Some(507), 0));
    deposit(&bank.accounts, "alice", [1]).await;
    bank.run_with("sums").await;
    assert_eq!(bank.run_with_counts("counts 2", 0).await, (Some(508), Some(3)));
}

async fn u27_a_renamed_projector_does_not_apply_events_to_its_table_again(kind: Kind) {
    let site = Site::new(kind).await;
    let bank = Bank::start(&site).await;
    bank.run_with("sums").await;
    let (renamed, sums) = bank.sums("totals", "sums").await;
    bank.node.start(&renamed).await.unwrap();
    let stop = stop_of(&renamed).await;
    assert!(stop.reason.contains("\"balances\"") && stop.advice("totals").contains("rebuild"), "{stop:?}");
    assert_eq!(sums.get("alice"), Some(500));
    renamed.rebuild().await.unwrap();
    renamed.wait_for(deposit(&bank.accounts, "alice", [7]).await, HANG).await.unwrap();
    assert_eq!(sums.get("alice"), Some(507));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u27_a_table_that_was_deleted_from_postgres_gets_all_events_again() {
    let site = Site::new(Kind::Postgres).await;
    let bank = Bank::start(&site).await;
    bank.run_with_counts("counts", 0).await;
    deposit(&bank.accounts, "alice", [7]).await;
    bank.run_with_counts("counts", 0).await;
    let server = site.server.as_ref().unwrap();
    server.execute("DELETE FROM throng_tables WHERE name = 'counts'").await;

    let node = Node::new("restarted");
    let store = open_database(&node, server.url()).await;
    let next = Bank { node, accounts: Aggregates::new(&store), store, runs: Arc::default() };
    assert_eq!(next.run_with_counts("counts", 0).await, (Some(507), Some(2)));
}

#[tokio::test(start_paused = true)]
async fn u27_a_table_that_is_renamed_in_the_upgrade_of_a_release_gets_all_events() {
    let bank = Bank::start(&Site::new(Kind::Memory).await).await;
    bank.run_with("sums").await;
    bank.forget_table_names().await;
    assert_eq!(bank.run_with("sums 2").await, Some(500));
}

#[tokio::test(start_paused = true)]
async fn u27_the_upgrade_of_a_release_rebuilds_nothing_and_names_a_table_that_may_be_new() {
    let (log, _guard) = Log::capture();
    let bank = Bank::start(&Site::new(Kind::Memory).await).await;
    bank.run_with_counts("large deposits", 1_000).await;
    bank.forget_table_names().await;
    bank.runs.store(0, SeqCst);
    deposit(&bank.accounts, "alice", [7]).await;
    assert_eq!(bank.run_with_counts("large deposits", 1_000).await, (Some(507), None));
    assert_eq!(bank.runs.load(SeqCst), 1);
    assert_eq!(log.lines_with("large deposits").len(), 1, "{}", log.text());
}

#[tokio::test(start_paused = true)]
async fn u27_a_node_with_a_new_table_is_not_ready_while_an_old_node_runs_the_projector() {
    let site = Site::new(Kind::Memory).await;
    let bank = Bank::start(&site).await;
    let (old, _) = bank.sums("balances", "sums").await;
    let old_tree = bank.node.start(&old).await.unwrap();
    old.catch_up(HANG).await.unwrap();

    let (node, store) = (site.nodes[1].clone(), site.stores[1].clone());
    let next = Bank { node, accounts: Aggregates::new(&store), store, runs: Arc::default() };
    let (new, sums) = next.sums("balances", "sums 2").await;
    let new = new.required_for_readiness();
    next.node.start(&new).await.unwrap();
    let is_ready = || !readiness::failing(&next.node).contains(&"projector balances".to_owned());
    let waited = new.catch_up(Duration::from_secs(5)).await;
    assert!(matches!(waited, Err(ProjectionError::Timeout { .. })) && !is_ready(), "{waited:?}");

    bank.node.stop(old_tree.id(), Exit::Shutdown, None).await.unwrap();
    eventually("the node is ready", is_ready).await;
    assert_eq!(sums.get_latest("alice").await, Ok(Some(500)));
}

/// The account of a program that does not know withdrawals yet.
#[derive(Default, Serialize, Deserialize)]
struct OldAccount;

#[derive(Serialize, Deserialize)]
enum OldEvent {
    Deposited(u64),
}

impl Aggregate for OldAccount {
    const KIND: &'static str = "account";
    type Event = OldEvent;

    fn apply(&mut self, _: &OldEvent) {}

    fn commands(_: &mut Commands<'_, Self>) {}
}

#[tokio::test(start_paused = true)]
async fn o30_a_new_variant_during_a_deploy_is_not_offered_for_skipping_and_the_new_program_continues() {
    let site = Site::new(Kind::Memory).await;
    let bank = Bank::start(&site).await;
    let (old_node, old_store) = (&site.nodes[1], &site.stores[1]);
    let old_sums: Sums = table(old_store, "sums").await;
    let old =
        Projector::tables("balances", &Aggregates::<OldAccount>::new(old_store), &old_sums, |_, _| Ok(()));
    let old_tree = old_node.start(&old).await.unwrap();
    old.catch_up(HANG).await.unwrap();
    let (new, _) = bank.sums("balances", "sums").await;
    bank.node.start(&new).await.unwrap();

    bank.accounts.dispatch("alice", Withdraw(1)).await.unwrap().unwrap();
    let error = new.catch_up(HANG).await.unwrap_err().to_string();
    assert!(error.contains("Withdrawn") && error.contains("deploy") && !error.contains("skip"), "{error}");
    old_node.stop(old_tree.id(), Exit::Shutdown, None).await.unwrap();
    eventually("the new program gets the event", || bank.runs.load(SeqCst) == 1).await;
    new.catch_up(HANG).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn o30_skip_is_offered_for_a_failing_event_and_not_for_a_full_table() {
    let bank = Bank::start(&Site::new(Kind::Memory).await).await;
    deposit(&bank.accounts, "alice", [13, 1]).await;
    let log = SharedTable::<u64, ()>::builder("log").entries_max(1).open(&bank.store).await.unwrap();
    let projector = Projector::tables("log", &bank.accounts, &log, |recorded, log| {
        if recorded.event == Event::Deposited(13) {
            return Err("unlucky".into());
        }
        log.put(recorded.position, ());
        Ok(())
    });
    bank.node.start(&projector).await.unwrap();
    assert!(stop_of(&projector).await.advice("log").contains("`throng store skip log 2`"));
    projector.skip(2).await.unwrap();
    let stop = stop_of(&projector).await;
    assert!(stop.reason.contains("entries_max") && !stop.advice("log").contains("skip"), "{stop:?}");
}
