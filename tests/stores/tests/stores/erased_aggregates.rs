//! The erasure of an aggregate (U46).

use std::time::Duration;

use sqlx::{Executor, PgConnection};
use throng::{
    durable::{DurableError, EraseError, Space, Transaction},
    events::{Aggregates, ErasedAggregate, EventError, ProjectionResult, Projector, RecordedEvent},
    prelude::*,
    sql::{self, Database, SqlProjection},
    store::{Store, inspect},
    tables::SharedTable,
};
use throng_test_support::{HANG, Postgres, backend::Link, until};

use crate::{
    account::{Account, Deposit, Event, balance, deposit, history, start},
    carts::old::{self, DurableCartClient},
    erased_keys::{ALICE, NOWHERE, count, spaces_with},
    projections::stop_of,
    site::{Kind, Site, table},
    sql_projections::sum,
};

on_each_back_end!(
    u46_projectors_get_the_marker_and_only_the_id_stays,
    u46_events_stay_until_the_projectors_have_passed_or_the_erasure_is_forced,
    u46_a_feed_continues_after_its_removed_event,
    u46_an_offline_erasure_continues_after_a_crash_at_each_commit,
    u46_a_restore_is_detected_although_the_reused_position_was_erased,
);

async fn sums(store: &Store) -> (Projector, SharedTable<String, u64>) {
    let sums = table::<String, u64>(store, "sums").await;
    let projector = Projector::tables_with_erasure(
        "sums",
        &Aggregates::<Account>::new(store),
        &sums,
        |recorded, sums| {
            let Event::Deposited(cents) = recorded.event else { return Ok(()) };
            sums.update(recorded.id.clone(), |sum| *sum.get_or_insert(0) += cents);
            Ok(())
        },
        |erased, sums| {
            sums.remove(&erased.id);
            Ok(())
        },
    );
    (projector, sums)
}

async fn assert_refuses(accounts: &Aggregates<Account>, id: &str) {
    let error = accounts.dispatch(id, Deposit(vec![1])).timeout(HANG).await.unwrap_err();
    assert_eq!(DurableError::of_call(&error), Some(&DurableError::Erased), "{error}");
}

async fn assert_waits_for(accounts: &Aggregates<Account>, id: &str, projector: &str) {
    match accounts.erase(id).timeout(Duration::from_millis(20)).await {
        Err(EraseError::Timeout { projectors }) => assert_eq!(projectors, [projector]),
        other => panic!("the erasure has not waited: {other:?}"),
    }
}

async fn u46_projectors_get_the_marker_and_only_the_id_stays(kind: Kind) {
    let site = Site::new(kind).await;
    let (node, store) = (&site.nodes[0], &site.stores[0]);
    let (accounts, host) = start::<Account>(node, store).await;
    let (projector, sums) = sums(&site.stores[1]).await;
    let receivers = accounts.clone();
    let handler = Projector::handler_with_erasure(
        "audit",
        &accounts,
        |_, _| Ok(()),
        move |erased, outbox| {
            outbox.dispatch(&receivers, "audit", Deposit(vec![1]));
            outbox.dispatch(&receivers, &erased.id, Deposit(vec![1]));
            Ok(())
        },
    );
    site.nodes[1].start(&projector).await.unwrap();
    node.start(&handler).await.unwrap();
    let command = accounts.dispatch("alice", Deposit(vec![1; 150])).causation_id("secret");
    command.idempotency_key("secret").timeout(HANG).await.unwrap().unwrap();
    deposit(&accounts, "alice2", [7]).await;
    projector.catch_up(HANG).await.unwrap();
    handler.catch_up(HANG).await.unwrap();
    assert_eq!(spaces_with(store, "secret").await, ["events", "expiry", "replies"]);
    assert_eq!(spaces_with(store, "snapshot").await, ["processes"]);

    accounts.erase("alice").timeout(HANG).await.unwrap();
    assert_eq!(spaces_with(store, "secret").await, NOWHERE);
    assert_eq!(spaces_with(store, "snapshot").await, NOWHERE);
    assert_eq!(history(&accounts, "alice").await, []);
    assert_refuses(&accounts, "alice").await;
    inspect::erase(store, "account", ALICE, false).await.unwrap();
    let refused = inspect::erase(store, "sums", ALICE, true).await;
    assert!(matches!(refused, Err(EraseError::IsProjector { .. })), "{refused:?}");

    handler.catch_up(HANG).await.unwrap();
    until("the commands are delivered", async || count(store, "throng.messages").await == 0).await;
    assert_eq!(count(store, "throng.failing").await, 0);
    let events = accounts.events(0).next_page().await.unwrap();
    let events = Vec::from_iter(events.iter().map(|event| (&*event.id, event.causation_id.as_deref())));
    assert_eq!(events, [("alice2", None), ("audit", Some("account[alice]#erased"))]);
    for _ in 0..2 {
        projector.catch_up(HANG).await.unwrap();
        assert_eq!((sums.get("alice"), sums.get("alice2")), (None, Some(7)));
        projector.rebuild().await.unwrap();
    }

    let file = site.folder.join("backup");
    store.backup(&file).await.unwrap();
    let report = store.schema().check_backup(&file).unwrap();
    assert!(report.problems.is_empty(), "{report}");

    // No process starts from this record. Release 0.1.2 refuses it for its version.
    node.stop(host, Exit::Shutdown, None).await.unwrap();
    let others = Durable::<old::Cart>::new("account", store);
    node.start(&others).await.unwrap();
    others.via("alice".into()).add(1).timeout(HANG).await.unwrap_err();
    let stored = inspect::process(store, "account", ALICE).await.unwrap().unwrap();
    assert_eq!(stored.state.unwrap().version, u32::MAX);
}

async fn u46_events_stay_until_the_projectors_have_passed_or_the_erasure_is_forced(kind: Kind) {
    let site = Site::new(kind).await;
    let (node, store) = (&site.nodes[0], &site.stores[0]);
    let (accounts, _) = start::<Account>(node, store).await;
    let (projector, sums) = sums(store).await;
    let other_kind = Projector::handler("other", &Aggregates::<old::Wallet>::new(store), |_, _| Ok(()));
    deposit(&accounts, "alice", [1]).await;
    deposit(&accounts, "bob", [1]).await;
    for projector in [&projector, &other_kind] {
        let tree = node.start(projector).await.unwrap();
        projector.catch_up(HANG).await.unwrap();
        node.stop(tree.id(), Exit::Shutdown, None).await.unwrap();
    }
    let undecodable = [&b"account\0\"bob\"\0"[..], &2_u64.to_be_bytes()].concat();
    store
        .commit(Transaction::new().put(&Space::with_feed("throng.events"), undecodable, "secret"))
        .await
        .unwrap();
    for id in ["alice", "bob"] {
        assert_waits_for(&accounts, id, "sums").await;
        assert_refuses(&accounts, id).await;
    }

    accounts.erase("bob").force().await.unwrap();
    assert_eq!(history(&accounts, "bob").await, []);
    assert_eq!(history(&accounts, "alice").await.len(), 1);
    // The checkpoints of both are at a removed event.
    for projector in [&projector, &other_kind] {
        node.start(projector).await.unwrap();
        projector.catch_up(HANG).await.unwrap();
    }
    assert_eq!(sums.len(), 0);
    until("the cleanup removes the events", async || history(&accounts, "alice").await.is_empty()).await;
}

async fn u46_a_feed_continues_after_its_removed_event(kind: Kind) {
    let site = Site::new(kind).await;
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    let (accounts, _) = start::<Account>(&site.nodes[0], &store).await;
    let mut feed = accounts.events(0);
    let mut erase_last_event = async |id| {
        deposit(&accounts, id, [1]).await;
        feed.next_page().await.unwrap();
        accounts.erase(id).await.unwrap();
        deposit(&accounts, "next", [1]).await;
        let from_saved_position = accounts.events(feed.position()).next_page().await;
        assert_eq!(feed.next_page().await, from_saved_position);
        from_saved_position
    };
    assert_eq!(erase_last_event("alice").await.unwrap()[0].id, "next");

    // The planted fault: the store keeps nothing of a removed event.
    let forget_positions: fn(&mut Transaction) = |transaction| {
        for write in &mut transaction.writes {
            write.value.take_if(|_| write.space.name() == "throng.removed");
        }
    };
    link.set(|faults| faults.rewrite = Some(forget_positions));
    assert_eq!(erase_last_event("bob").await, Err(EventError::PositionLost { position: 5 }));
}

async fn u46_an_offline_erasure_continues_after_a_crash_at_each_commit(kind: Kind) {
    let site = Site::new(kind).await;
    let (node, store) = (&site.nodes[0], &site.stores[0]);
    let (link, crashing) = Link::to(store, &Node::new("tool"));
    let (accounts, mut host) = start::<Account>(node, store).await;
    for commits in 1.. {
        let id = format!("account {commits}");
        deposit(&accounts, &id, [1; 1_001]).await;
        node.stop(host, Exit::Shutdown, None).await.unwrap();
        link.set(|faults| faults.commits_left = Some(commits));
        let erased = inspect::erase(&crashing, "account", &format!("{id:?}"), true).await;
        // What is left begins with the first event.
        assert!([1_001, 1, 0].contains(&history(&accounts, &id).await.len()));
        host = node.start(&accounts).await.unwrap().id();
        assert_refuses(&accounts, &id).await;
        until("the cleanup ends", async || count(store, "throng.cleanup").await == 0).await;
        assert_eq!(history(&accounts, &id).await, []);
        if erased.is_ok() {
            return assert_eq!(commits, 6);
        }
    }
}

async fn u46_a_restore_is_detected_although_the_reused_position_was_erased(kind: Kind) {
    let site = Site::new(kind).await;
    let (node, store) = (&site.nodes[0], &site.stores[0]);
    let events = Space::with_feed("throng.events");
    // Fixed bytes have fixed fingerprints.
    let add_event = |value| Transaction::new().put(&events, *b"wallet\0\"alice\"\0\0\0\0\0\0\0\0\x01", value);
    let reader = |store| Projector::handler("reader", &Aggregates::<Account>::new(store), |_, _| Ok(()));
    let lost_node = Node::new("lost");
    let lost = Store::in_memory(&lost_node);
    lost.commit(add_event("lost")).await.unwrap();
    let projector = reader(&lost);
    lost_node.start(&projector).await.unwrap();
    projector.catch_up(HANG).await.unwrap();

    // The checkpoint outlives its store, as that of an SQL projection does.
    let projections = Space::with_feed("throng.projections");
    let record = lost.get(&projections, b"reader").await.unwrap().unwrap();
    store.commit(add_event("other").put(&projections, record.key, record.value)).await.unwrap();
    // A node that does not run the aggregates cannot know the releases of their hosts.
    assert_eq!(inspect::erase(store, "wallet", ALICE, false).await.is_err(), store.is_shared());
    inspect::erase(store, "wallet", ALICE, true).await.unwrap();
    let projector = reader(store);
    node.start(&projector).await.unwrap();
    assert!(stop_of(&projector).await.reason.contains("may have been restored"));

    // A later backup has the positions of the event, of the marker and of the removal.
    deposit(&start::<Account>(node, store).await.0, "bob", [1]).await;
    let file = site.folder.join("backup");
    store.backup(&file).await.unwrap();
    let restored = Store::in_memory(&lost_node);
    restored.restore(&file).await.unwrap();
    let accounts = Aggregates::<Account>::new(&restored);
    for position in 1..=3 {
        assert_eq!(accounts.events(position).next_page().await.unwrap()[0].id, "bob");
    }
    assert_eq!(accounts.events(5).next_page().await, Err(EventError::PositionLost { position: 5 }));
}

#[tokio::test(start_paused = true)]
async fn u46_a_failing_on_erased_stops_its_projector_and_holds_the_events() {
    let node = Node::new("test");
    let store = Store::in_memory(&node);
    let (accounts, _) = start::<Account>(&node, &store).await;
    let handler = Projector::handler_with_erasure("mail", &accounts, |_, _| Ok(()), |_, _| Err("no".into()));
    node.start(&handler).await.unwrap();
    deposit(&accounts, "alice", [1]).await;
    handler.catch_up(HANG).await.unwrap();
    assert_waits_for(&accounts, "alice", "mail").await;
    let reason = stop_of(&handler).await.reason;
    assert_eq!(reason, "processing the erasure of account[alice], at position 2, failed: no");
    handler.skip(2).await.unwrap();
    accounts.erase("alice").await.unwrap();
}

struct Deposits;

impl SqlProjection for Deposits {
    type Aggregate = Account;

    async fn project(&self, recorded: &RecordedEvent<Event>, db: &mut PgConnection) -> ProjectionResult {
        sqlx::query("INSERT INTO deposits VALUES ($1, 1)").bind(&recorded.id).execute(db).await?;
        Ok(())
    }

    async fn on_erased(&self, erased: &ErasedAggregate, db: &mut PgConnection) -> ProjectionResult {
        sqlx::query("DELETE FROM deposits WHERE id = $1").bind(&erased.id).execute(db).await?;
        Ok(())
    }

    async fn clear(&self, db: &mut PgConnection) -> ProjectionResult {
        Ok(db.execute("TRUNCATE deposits").await.map(drop)?)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn u46_postgres_has_no_rows_of_an_aggregate_when_its_erasure_returns() {
    let node = Node::new("test");
    let server = Postgres::start().await;
    server.execute("CREATE TABLE deposits (id text, cents bigint)").await;
    let (accounts, _) = start::<Account>(&node, &Store::in_memory(&node)).await;
    let database = Database::builder(server.url()).connect_timeout(HANG).open(&node).await.unwrap();
    let projector = sql::projector("deposits", &accounts, &database, Deposits);
    node.start(&projector).await.unwrap();
    deposit(&accounts, "bob", [1]).await;
    projector.catch_up(HANG).await.unwrap();
    deposit(&accounts, "alice", [1, 1]).await;
    accounts.erase("alice").timeout(HANG).await.unwrap();
    assert_eq!(sum(&server).await, 1);
    projector.rebuild().await.unwrap();
    projector.catch_up(HANG).await.unwrap();
    assert_eq!((sum(&server).await, balance(&accounts, "bob").await.0), (1, 1));
}
