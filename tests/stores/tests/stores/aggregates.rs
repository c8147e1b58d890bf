//! Aggregates and their events (U26).

use std::{collections::BTreeMap, panic::catch_unwind, time::Duration};

use futures_util::future::{join, join_all};
use serde::{Deserialize, Serialize};
use throng::{
    CallError,
    durable::{
        DurableOptions, MigrateError, Space, Store, Stored, Transaction,
        events::{Aggregate, Aggregates, Commands, Decide, EventError, Projector, given},
    },
    prelude::*,
};
use throng_test_support::{HANG, backend::Link, until};
use tokio::time::sleep;

use crate::{
    account::{Account, Deposit, Event, Withdraw, balance, deposit, history, start},
    site::{Kind, Site},
};

on_each_back_end!(
    o27_a_command_stores_all_its_events_with_their_ids_or_none,
    u26_a_command_whose_answer_is_lost_stores_its_events_once,
    u26_an_aggregate_with_100_000_events_starts_with_one_snapshot_interval,
    o28_an_idle_aggregate_ends_and_its_next_command_starts_it,
    o32_a_start_reads_only_the_events_after_the_snapshot,
    o32_old_events_are_upcast_and_an_undecodable_event_stops_its_readers,
    o33_four_feeds_see_each_event_of_fifty_writers_once_and_in_order,
);
on_each_back_end!(shared: o26_duplicates_of_an_aggregate_never_overdraw_it);

const EVENTS: &str = "throng.events";

async fn o27_a_command_stores_all_its_events_with_their_ids_or_none(kind: Kind) {
    let site = Site::new(kind).await;
    let (accounts, _) = start::<Account>(&site.nodes[0], &site.stores[0]).await;
    let first = || {
        let command = accounts.dispatch("alice", Deposit(vec![5, 2])).timeout(HANG);
        command.causation_id("click").correlation_id("visit").idempotency_key("first")
    };
    assert_eq!((first().await.unwrap(), first().await.unwrap()), (Ok(2), Ok(2)));
    assert_eq!(deposit(&accounts, "alice2", [1]).await, 1);
    assert_eq!(balance(&accounts, "alice").await.0, 7);
    for (amounts, cause) in
        [(vec![1, u64::MAX], "overflow"), (vec![1; 20_000], "exceeds the limit of 524288")]
    {
        let error = accounts.dispatch("alice", Deposit(amounts)).timeout(HANG).await.unwrap_err();
        assert!(error.to_string().contains(cause), "{error}");
    }
    assert_eq!(accounts.dispatch("alice", Withdraw(7)).timeout(HANG).await.unwrap(), Ok(3));

    let events = history(&accounts, "alice").await;
    let found = Vec::from_iter(events.iter().map(|event| (event.version, event.position, event.event)));
    assert_eq!(
        found,
        [(1, 1, Event::Deposited(5)), (2, 2, Event::Deposited(2)), (3, 4, Event::Withdrawn(7))]
    );
    let ids = (&*events[1].id, events[1].causation_id.as_deref(), events[1].correlation_id.as_deref());
    assert_eq!(ids, ("alice", Some("click"), Some("visit")));
    assert_eq!(history(&accounts, "nobody").await, []);
}

async fn u26_a_command_whose_answer_is_lost_stores_its_events_once(kind: Kind) {
    let site = Site::new(kind).await;
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    let (accounts, _) = start::<Account>(&site.nodes[0], &store).await;
    link.set(|faults| faults.loses_answer_in = Some(EVENTS));
    assert_eq!(deposit(&accounts, "alice", [1, 2]).await, 2);
    assert_eq!((history(&accounts, "alice").await.len(), balance(&accounts, "alice").await.0), (2, 3));
}

async fn o26_duplicates_of_an_aggregate_never_overdraw_it(kind: Kind) {
    let site = Site::new(kind).await;
    let hosts = join_all((0..3).map(|node| start::<Account>(&site.nodes[node], &site.stores[node]))).await;
    deposit(&hosts[0].0, "alice", [20]).await;
    let withdraw = |number: usize| hosts[number % 3].0.dispatch("alice", Withdraw(1)).timeout(HANG);
    let results = join_all((0..60).map(|number| withdraw(number).into_future())).await;
    let mut versions = Vec::from_iter(results.into_iter().filter_map(|result| result.unwrap().ok()));
    versions.sort_unstable();
    assert_eq!(versions, Vec::from_iter(2..=21));
    assert_eq!(history(&hosts[1].0, "alice").await.len(), 21);
}

async fn o32_a_start_reads_only_the_events_after_the_snapshot(kind: Kind) {
    let site = Site::new(kind).await;
    let (node, store) = (&site.nodes[0], &site.stores[0]);
    let (accounts, host) = start::<Account>(node, store).await;
    for count in [1_150, 1_000, 49] {
        deposit(&accounts, "alice", vec![1; count]).await;
    }
    node.stop(host, Exit::Shutdown, None).await.unwrap();
    assert_eq!(balance_after_start::<1>(node, store).await, (2_199, 49));
    // Another schema makes the snapshot invalid, and the start that reads all events takes a new snapshot.
    assert_eq!(balance_after_start::<2>(node, store).await, (2_199, 2_199));
    assert_eq!(balance_after_start::<2>(node, store).await, (2_199, 0));
}

async fn u26_an_aggregate_with_100_000_events_starts_with_one_snapshot_interval(kind: Kind) {
    let site = Site::new(kind).await;
    let (node, store) = (&site.nodes[0], &site.stores[0]);
    let (accounts, host) = start::<Account>(node, store).await;
    for count in [5_000; 20].into_iter().chain([99]) {
        deposit(&accounts, "alice", vec![1; count]).await;
    }
    node.stop(host, Exit::Shutdown, None).await.unwrap();
    assert_eq!(balance_after_start::<1>(node, store).await, (100_099, 99));
}

async fn o28_an_idle_aggregate_ends_and_its_next_command_starts_it(kind: Kind) {
    let site = Site::new(kind).await;
    let idle = Duration::from_millis(20);
    let options = DurableOptions::default().with(|options| options.passivate_after = idle);
    let accounts = Aggregates::<Account>::new(&site.stores[0]).options(options);
    site.nodes[0].start(&accounts).await.unwrap();
    deposit(&accounts, "alice", [1; 100]).await;
    until("a process starts from the snapshot", async || {
        sleep(2 * idle).await;
        balance(&accounts, "alice").await == (100, 0)
    })
    .await;
}

async fn balance_after_start<const SNAPSHOT: u32>(node: &Node, store: &Store) -> (u64, u64) {
    let (accounts, host) = start::<Account<SNAPSHOT>>(node, store).await;
    let found = balance(&accounts, "alice").await;
    node.stop(host, Exit::Shutdown, None).await.unwrap();
    found
}

/// A later version of the account, which has forgotten to convert withdrawals.
#[derive(Default, Serialize, Deserialize)]
struct Ledger {
    #[serde(skip)]
    unsaved: u64,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Booked {
    cents: u64,
}

impl Aggregate for Ledger {
    const KIND: &'static str = "account";
    const EVENT_SCHEMA: u32 = 2;
    type Event = Booked;

    fn apply(&mut self, Booked { cents }: &Booked) {
        self.unsaved += cents;
    }

    fn commands(commands: &mut Commands<'_, Self>) {
        commands.add::<Deposit>();
    }

    fn upcast(_: u32, stored: Stored<'_>) -> Result<Booked, MigrateError> {
        match stored.decode()? {
            Event::Deposited(cents) => Ok(Booked { cents }),
            Event::Withdrawn(_) => Err("a withdrawal".into()),
        }
    }
}

impl Decide<Deposit> for Ledger {
    const NAME: &'static str = "deposit";
    type Rejection = ();

    fn decide(&self, Deposit(amounts): Deposit) -> Result<Vec<Booked>, ()> {
        Ok(amounts.into_iter().map(|cents| Booked { cents }).collect())
    }
}

async fn o32_old_events_are_upcast_and_an_undecodable_event_stops_its_readers(kind: Kind) {
    let site = Site::new(kind).await;
    let (node, store) = (&site.nodes[0], &site.stores[0]);
    let (accounts, host) = start::<Account>(node, store).await;
    deposit(&accounts, "alice", [5]).await;
    deposit(&accounts, "bob", [6]).await;
    accounts.dispatch("bob", Withdraw(1)).timeout(HANG).await.unwrap().unwrap();
    node.stop(host, Exit::Shutdown, None).await.unwrap();

    let (ledgers, _) = start::<Ledger>(node, store).await;
    assert_eq!(deposit(&ledgers, "alice", [7]).await, 2);
    let events = Vec::from_iter(history(&ledgers, "alice").await.into_iter().map(|event| event.event.cents));
    assert_eq!(events, [5, 7]);
    let (mut feed, mut of_bob) = (ledgers.events(0), ledgers.history("bob"));
    assert_eq!(feed.next_page().await.unwrap().len(), 2);
    assert_eq!(of_bob.next_page().await.unwrap().unwrap().len(), 1);
    for error in [
        feed.next_page().await.unwrap_err().to_string(),
        feed.next_page().await.unwrap_err().to_string(),
        of_bob.next_page().await.unwrap_err().to_string(),
        ledgers.dispatch("bob", Deposit(vec![1])).timeout(HANG).await.unwrap_err().to_string(),
    ] {
        assert!(error.contains("event 2 of account[bob], at position 3, cannot be decoded"), "{error}");
    }
    let error = accounts.history("alice").after(1).next_page().await.unwrap_err();
    assert!(error.to_string().contains("run a newer version of the program"), "{error}");
}

async fn o33_four_feeds_see_each_event_of_fifty_writers_once_and_in_order(kind: Kind) {
    let site = Site::new(kind).await;
    let nodes = if kind == Kind::Folder { 1 } else { 3 };
    let hosts =
        join_all((0..nodes).map(|node| start::<Account>(&site.nodes[node], &site.stores[node]))).await;
    // A feed that stays behind the oldest transaction of the server would never pass this transaction.
    let mut elsewhere = None;
    if let Some(server) = &site.server {
        let connection = elsewhere.insert(server.connect().await);
        sqlx::raw_sql("BEGIN; CREATE TABLE left_open AS SELECT 1").execute(connection).await.unwrap();
    }
    let scale = u64::from(crate::scale());
    let write = async |writer: usize| {
        for _ in 0..20 * scale {
            deposit(&hosts[writer % nodes].0, &writer.to_string(), [1; 20]).await;
        }
    };
    let follow = async |reader: usize| {
        let (mut feed, mut versions, mut count) = (hosts[reader % nodes].0.events(0), BTreeMap::new(), 0);
        while count < 20_000 * scale {
            for event in feed.next_page().await.unwrap() {
                count += 1;
                let before = versions.insert(event.id, event.version).unwrap_or(0);
                assert_eq!((event.position, event.version), (count, before + 1));
            }
        }
        assert_eq!(Vec::from_iter(versions.into_values()), [400 * scale; 50]);
        println!("{kind:?}: feed {reader} has seen {count} events once and in order");
    };
    join(join_all((0..50).map(write)), join_all((0..4).map(follow))).await;
}

/// An event in format 1: the first of `account[alice]`.
const KEY_OF_VERSION_1: &[u8] = b"account\0\"alice\"\0\0\0\0\0\0\0\0\x01";
const EVENT_OF_VERSION_1: &[u8] =
    b"\x01\x85\xa6schema\x01\xa4body\xc4\x0c\x81\xa9Deposited\x05\xa4time\x07\xa9causation\xa1a\xabcorrelation\xa1b";

#[tokio::test]
async fn events_of_format_1_are_read() {
    let store = Store::in_memory(&Node::new("test"));
    let transaction = Transaction::new().put(&Space::with_feed(EVENTS), KEY_OF_VERSION_1, EVENT_OF_VERSION_1);
    store.commit(transaction).await.unwrap();
    let event = history(&Aggregates::<Account>::new(&store), "alice").await.remove(0);
    let ids = (event.causation_id.as_deref(), event.correlation_id.as_deref());
    assert_eq!((event.event, ids), (Event::Deposited(5), (Some("a"), Some("b"))));
    assert_eq!(event.time.duration_since(std::time::UNIX_EPOCH).unwrap().as_micros(), 7);
}

/// The record of `account[alice]` in format 1, with a snapshot of 500 cents at version 100.
const RECORD_OF_VERSION_1: &[u8] =
    b"\x01\x81\xa5state\x82\xa7version\x01\xa5bytes\xc4\x37\x82\xa7version\x64\
    \xa8snapshot\x83\xa7version\x64\xa6schema\x01\xa5state\xc4\x0a\x81\xa5cents\xcd\x01\xf4";

#[tokio::test]
async fn snapshots_of_format_1_are_read() {
    let node = Node::new("test");
    let (store, processes) = (Store::in_memory(&node), Space::new("throng.processes"));
    store
        .commit(Transaction::new().put(&processes, "account\0\"alice\"", RECORD_OF_VERSION_1))
        .await
        .unwrap();
    assert_eq!(balance_after_start::<1>(&node, &store).await, (500, 0));
}

#[tokio::test]
async fn o32_a_snapshot_from_before_an_upcast_is_not_used() {
    let node = Node::new("test");
    let store = Store::in_memory(&node);
    let (accounts, host) = start::<Account>(&node, &store).await;
    deposit(&accounts, "alice", [1; 99]).await;
    accounts.dispatch("alice", Withdraw(1)).timeout(HANG).await.unwrap().unwrap();
    node.stop(host, Exit::Shutdown, None).await.unwrap();
    // Only a start that reads the events meets the withdrawal.
    let ledgers = Aggregates::<Ledger>::new(&store);
    node.start(&ledgers).await.unwrap();
    let error = ledgers.dispatch("alice", Deposit(vec![1])).timeout(HANG).await.unwrap_err();
    assert!(error.to_string().contains("a withdrawal"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn o32_a_projector_that_a_later_event_has_stopped_continues_in_the_later_program() {
    let node = Node::new("test");
    let store = Store::in_memory(&node);
    let ledgers = Aggregates::<Ledger>::new(&store);
    node.start(&ledgers).await.unwrap();
    ledgers.dispatch("alice", Deposit(vec![1])).await.unwrap().unwrap();
    let earlier = Projector::handler("mail", &Aggregates::<Account>::new(&store), |_, _| Ok(()));
    let tree = node.start(&earlier).await.unwrap();
    assert_eq!(crate::projections::stop_of(&earlier).await.position, Some(1));
    node.stop(tree.id(), Exit::Shutdown, None).await.unwrap();
    let later = Projector::handler("mail", &ledgers, |_, _| Ok(()));
    node.start(&later).await.unwrap();
    until("it continues", async || later.catch_up(HANG).await.is_ok()).await;
    assert_eq!(later.status().await.unwrap().skipped, 0);
}

#[test]
fn o33_a_test_loses_the_fields_that_a_snapshot_would_lose() {
    let state = given::<Ledger>([Booked { cents: 1 }]).when(Deposit(vec![])).then([]);
    assert_eq!(state.unsaved, 0);
}

#[tokio::test]
async fn u26_a_feed_passes_other_kinds_and_reports_a_position_that_the_store_lacks() {
    let node = Node::new("test");
    let store = Store::in_memory(&node);
    let key = [b"accounts", &KEY_OF_VERSION_1[7..]].concat();
    store.commit(Transaction::new().put(&Space::with_feed(EVENTS), key, "of another kind")).await.unwrap();
    let (accounts, _) = start::<Account>(&node, &store).await;
    deposit(&accounts, "alice", [1]).await;
    assert_eq!(accounts.events(0).next_page().await.unwrap()[0].position, 2);
    assert_eq!(accounts.events(3).next_page().await, Err(EventError::PositionLost { position: 3 }));
}

#[tokio::test]
async fn u26_a_missing_event_fails_the_start() {
    let node = Node::new("test");
    let store = Store::in_memory(&node);
    let (accounts, host) = start::<Account>(&node, &store).await;
    deposit(&accounts, "alice", [1, 2]).await;
    node.stop(host, Exit::Shutdown, None).await.unwrap();
    store.commit(Transaction::new().remove(&Space::with_feed(EVENTS), KEY_OF_VERSION_1)).await.unwrap();
    node.start(&accounts).await.unwrap();
    let error = accounts.dispatch("alice", Withdraw(1)).timeout(HANG).await.unwrap_err();
    assert!(matches!(error, CallError::Exited { .. }), "{error}");
    assert!(error.to_string().contains("event 1 of account[alice] is missing"), "{error}");
}

#[test]
fn o33_an_aggregate_is_tested_without_a_store() {
    let withdraw = |cents| given::<Account>([Event::Deposited(5)]).when(Withdraw(cents));
    assert_eq!(withdraw(2).then([Event::Withdrawn(2)]).cents, 3);
    withdraw(6).then_rejected((5, 0));
    assert!(catch_unwind(|| withdraw(2).then([Event::Withdrawn(3)])).is_err());
    assert!(catch_unwind(|| withdraw(2).then_rejected((5, 0))).is_err());
}
