//! Projections into shared tables, and event handlers (U27).

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::SeqCst},
    },
    time::Duration,
};

use futures_util::future::join_all;
use throng::{
    durable::{
        SharedTable, Space, Store, Transaction,
        events::{Aggregates, ProjectionError, ProjectionStop, Projector},
        inspect,
    },
    prelude::*,
    readiness, status,
    telemetry::{self, events},
};
use throng_test_support::{HANG, backend::Link, eventually, until};

use crate::{
    account::{Account, Deposit, Event, Withdraw, balance, deposit, history, start},
    site::{Kind, Site, table},
};

on_each_back_end!(
    u27_each_event_takes_effect_once_through_lost_answers_and_restarts,
    u27_events_whose_writes_exceed_a_commit_are_projected_in_smaller_batches,
    o29_after_a_wait_each_node_reads_its_own_command,
    o30_a_failing_projection_stops_until_it_is_resumed_or_skips_and_others_continue,
    o30_a_rebuild_empties_the_tables_and_fills_them_again,
    o31_each_command_of_an_event_handler_takes_effect_once,
);
on_each_back_end!(
    shared: u27_runners_that_overlap_apply_each_event_once,
    o30_another_node_takes_over_from_a_node_that_is_cut_off,
);

const PROJECTIONS: &str = "throng.projections";

type Sums = SharedTable<String, u64>;

/// Adds up the deposits of each account, in a table of its own name. `check` can fail an amount after its
/// write.
async fn sums(
    name: &str,
    store: &Store,
    check: impl Fn(u64) -> Result<(), String> + Send + Sync + 'static,
) -> (Projector, Sums) {
    let sums: Sums = table(store, name).await;
    let projector =
        Projector::tables(name, &Aggregates::<Account>::new(store), &sums, move |recorded, sums| {
            let Event::Deposited(cents) = recorded.event else { return Ok(()) };
            sums.update(recorded.id.clone(), |sum| *sum.get_or_insert(0) += cents);
            Ok(check(cents)?)
        });
    (projector, sums)
}

pub(crate) async fn stop_of(projector: &Projector) -> ProjectionStop {
    match projector.catch_up(HANG).await {
        Err(ProjectionError::Stopped { stop, .. }) => stop,
        other => panic!("the projector has not stopped: {other:?}"),
    }
}

async fn u27_each_event_takes_effect_once_through_lost_answers_and_restarts(kind: Kind) {
    let site = Site::new(kind).await;
    let node = &site.nodes[0];
    let (link, store) = Link::to(&site.stores[0], node);
    let (accounts, _) = start::<Account>(node, &site.stores[0]).await;
    let (projector, sums) = sums("sums", &store, |_| Ok(())).await;
    for round in 1..=3 {
        deposit(&accounts, "alice", [1; 1_200]).await;
        link.set(|faults| faults.loses_answer_in = (round > 1).then_some(PROJECTIONS));
        let tree = node.start(&projector).await.unwrap();
        projector.catch_up(HANG).await.unwrap();
        assert_eq!(sums.get("alice"), Some(round * 1_200));
        node.stop(tree.id(), Exit::Shutdown, None).await.unwrap();
    }
}

async fn u27_runners_that_overlap_apply_each_event_once(kind: Kind) {
    let site = Site::new(kind).await;
    let (accounts, _) = start::<Account>(&site.nodes[0], &site.stores[0]).await;
    let (runs, mut all) = (Arc::new(AtomicU64::new(0)), Vec::new());
    for (node, store) in site.nodes.iter().zip(&site.stores) {
        let ((link, store), runs) = (Link::to(store, node), runs.clone());
        link.set(|faults| (faults.takes_no_leases, faults.delay) = (true, Duration::from_millis(5)));
        let count = move |_| {
            runs.fetch_add(1, SeqCst);
            Ok(())
        };
        all.push(sums("sums", &store, count).await);
    }
    deposit(&accounts, "alice", [1; 5_000]).await;
    join_all(
        all.iter().zip(&site.nodes).map(async |((projector, _), node)| node.start(projector).await.unwrap()),
    )
    .await;
    for (projector, sums) in &all {
        projector.catch_up(HANG).await.unwrap();
        assert_eq!(sums.get("alice"), Some(5_000));
    }
    println!("the closure ran {} times for 5,000 events", runs.load(SeqCst));
}

async fn u27_events_whose_writes_exceed_a_commit_are_projected_in_smaller_batches(kind: Kind) {
    let site = Site::new(kind).await;
    let (accounts, _) = start::<Account>(&site.nodes[0], &site.stores[0]).await;
    let texts = table::<u64, String>(&site.stores[0], "texts").await;
    let projector = Projector::tables("texts", &accounts, &texts, |recorded, texts| {
        texts.put(recorded.version, "x".repeat(500_000));
        Ok(())
    });
    deposit(&accounts, "alice", [1; 10]).await;
    site.nodes[0].start(&projector).await.unwrap();
    projector.catch_up(HANG).await.unwrap();
    assert_eq!(texts.len(), 10);
}

async fn o29_after_a_wait_each_node_reads_its_own_command(kind: Kind) {
    let site = Site::new(kind).await;
    let (accounts, _) = start::<Account>(&site.nodes[0], &site.stores[0]).await;
    let all = join_all(site.stores.iter().map(|store| sums("sums", store, |_| Ok(())))).await;
    let (first, _) = &all[0];
    let error = first.wait_for(0, Duration::from_millis(1)).await.unwrap_err();
    assert!(matches!(error, ProjectionError::Timeout { .. }), "{error}");
    site.nodes[0].start(first).await.unwrap();
    let client = async |client: usize| {
        let (id, (projector, sums)) = (client.to_string(), &all[client % 3]);
        for round in 1..=5 {
            projector.wait_for_event(&id, deposit(&accounts, &id, [1]).await, HANG).await.unwrap();
            assert_eq!(sums.get(&id), Some(round));
        }
    };
    join_all((0..30).map(client)).await;
    first.wait_for(150, HANG).await.unwrap();
    assert_eq!(
        first.wait_for_event("0", 6, HANG).await.unwrap_err().to_string(),
        "the stream account[0] has no event 6"
    );
}

async fn o30_a_failing_projection_stops_until_it_is_resumed_or_skips_and_others_continue(kind: Kind) {
    let site = Site::new(kind).await;
    let (node, store, name) = (&site.nodes[0], &site.stores[0], format!("failing-{kind:?}"));
    let (accounts, _) = start::<Account>(node, store).await;
    let (is_corrected, stops) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
    let (corrected, counted, own_name) = (is_corrected.clone(), stops.clone(), name.clone());
    let check = move |cents| match cents {
        13 if !corrected.load(SeqCst) => Err("unlucky".to_owned()),
        666 => panic!("on purpose"),
        _ => Ok(()),
    };
    telemetry::attach(&*name, &[&events::PROJECTION_STOPPED], move |event| {
        counted.fetch_add(u64::from(event.text("name", 1_000).is_some_and(|name| name == own_name)), SeqCst);
    })
    .unwrap();
    let ((failing, failing_sums), (other, other_sums)) =
        (sums(&name, store, check).await, sums("other", store, |_| Ok(())).await);
    let failing = failing.required_for_readiness();
    deposit(&accounts, "alice", [[1; 40].as_slice(), &[13, 2, 666, 4]].concat()).await;
    let tree = node.start(Supervisor::one_for_one("bank").child(&failing).child(&other)).await.unwrap();

    let stop = stop_of(&failing).await;
    assert_eq!(
        (stop.position, &*stop.reason),
        (Some(41), "processing event 41 of account[alice], at position 41, failed: unlucky")
    );
    failing.wait_for(40, HANG).await.unwrap();
    other.catch_up(HANG).await.unwrap();
    assert_eq!((failing_sums.get("alice"), other_sums.get("alice")), (Some(40), Some(725)));
    eventually("the status table shows the stop", || warning(&name).starts_with("stopped")).await;
    let is_ready = || !readiness::failing(node).contains(&format!("projector {name}"));
    assert_eq!((is_ready(), stops.load(SeqCst)), (false, 1));

    // A restart does not resume it, and only the failing event can be skipped.
    node.stop(tree.id(), Exit::Shutdown, None).await.unwrap();
    is_corrected.store(true, SeqCst);
    node.start(&failing).await.unwrap();
    assert_eq!(stop_of(&failing).await, stop);
    assert!(matches!(failing.skip(42).await, Err(ProjectionError::NotStoppedAt { .. })));
    assert_eq!(failing.resume().await, Ok(true));
    let stop = stop_of(&failing).await;
    assert!(stop.position == Some(43) && stop.reason.contains("on purpose"), "{stop:?}");
    failing.skip(43).await.unwrap();
    failing.catch_up(HANG).await.unwrap();
    let status = failing.status().await.unwrap();
    assert_eq!(
        (failing_sums.get("alice"), status.position, status.behind, status.skipped),
        (Some(59), 44, 0, 1)
    );
    eventually("the node is ready, without a warning", || is_ready() && warning(&name).is_empty()).await;
}

fn warning(name: &str) -> String {
    let rows =
        status::read().into_iter().filter(|table| table.name == "projection").flat_map(|table| table.rows);
    rows.filter(|row| row.labels[0] == name).filter_map(|row| row.warning).collect()
}

async fn o30_a_rebuild_empties_the_tables_and_fills_them_again(kind: Kind) {
    let site = Site::new(kind).await;
    let (node, store) = (&site.nodes[0], &site.stores[0]);
    let (accounts, _) = start::<Account>(node, store).await;
    let (sums, log) = (table::<String, u64>(store, "sums").await, table::<u64, ()>(store, "log").await);
    let offset = Arc::new(AtomicU64::new(10_000));
    let read_offset = offset.clone();
    let projector = Projector::tables("both", &accounts, (&sums, &log), move |recorded, (sums, log)| {
        sums.update(recorded.id.clone(), |sum| *sum.get_or_insert(0) += 1);
        log.put(recorded.position + read_offset.load(SeqCst), ());
        Ok(())
    });
    assert!(matches!(projector.rebuild().await, Err(ProjectionError::Unknown { .. })));
    deposit(&accounts, "alice", [1; 2_500]).await;
    node.start(&projector).await.unwrap();
    projector.catch_up(HANG).await.unwrap();
    offset.store(0, SeqCst);
    projector.rebuild().await.unwrap();
    deposit(&accounts, "alice", [1]).await;
    projector.catch_up(HANG).await.unwrap();
    assert_eq!(
        (sums.get("alice"), log.len(), log.get(&1), log.get(&10_001)),
        (Some(2_501), 2_501, Some(()), None)
    );
}

async fn o30_another_node_takes_over_from_a_node_that_is_cut_off(kind: Kind) {
    let site = Site::new(kind).await;
    let (accounts, _) = start::<Account>(&site.nodes[2], &site.stores[2]).await;
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    let (first, _) = sums("sums", &store, |_| Ok(())).await;
    site.nodes[0].start(&first).await.unwrap();
    first.wait_for_event("alice", deposit(&accounts, "alice", [1]).await, HANG).await.unwrap();
    let (link_of_second, store) = Link::to(&site.stores[1], &site.nodes[1]);
    let (second, sums) = sums("sums", &store, |_| Ok(())).await;
    site.nodes[1].start(&second).await.unwrap();
    link.set(|faults| faults.is_cut = true);
    second.wait_for_event("alice", deposit(&accounts, "alice", [2]).await, HANG).await.unwrap();
    assert_eq!((sums.get("alice"), second.node().await.unwrap().as_deref()), (Some(3), Some("b")));
    link_of_second.set(|faults| faults.is_cut = true);
    let error = second.catch_up(Duration::from_millis(10)).await.unwrap_err();
    assert!(error.to_string().contains("the link is cut"), "{error}");
}

async fn o31_each_command_of_an_event_handler_takes_effect_once(kind: Kind) {
    let site = Site::new(kind).await;
    let (node, (link, store)) = (&site.nodes[0], Link::to(&site.stores[0], &site.nodes[0]));
    let (accounts, _) = start::<Account>(node, &store).await;
    let receivers = accounts.clone();
    let handler = Projector::handler("transfers", &accounts, move |recorded, outbox| {
        if let Event::Withdrawn(cents) = recorded.event {
            outbox.dispatch(&receivers, "bob", Deposit(vec![cents]));
        }
        Ok(())
    });
    node.start(&handler).await.unwrap();
    deposit(&accounts, "alice", [55]).await;
    for cents in 1..=10 {
        handler.catch_up(HANG).await.unwrap();
        link.set(|faults| faults.loses_answer_in = (cents % 3 == 0).then_some(PROJECTIONS));
        let command = accounts.dispatch("alice", Withdraw(cents)).timeout(HANG);
        (if cents == 1 { command.correlation_id("rent") } else { command }).await.unwrap().unwrap();
    }
    handler.catch_up(HANG).await.unwrap();
    until("all commands are decided", async || {
        inspect::waiting(&store, None).next_page().await.unwrap().is_none()
    })
    .await;
    assert_eq!(balance(&accounts, "bob").await.0, 55);
    let events = history(&accounts, "bob").await;
    let ids = BTreeMap::from_iter(
        events.iter().map(|event| (event.causation_id.as_deref(), event.correlation_id.as_deref())),
    );
    assert_eq!((events.len(), ids.len(), ids[&Some("account[alice]#2")]), (10, 10, Some("rent")));
    assert_eq!(ids[&Some("account[alice]#3")], Some("account[alice]#3"));
    assert!(matches!(handler.rebuild().await, Err(ProjectionError::IsHandler { .. })));
}

#[tokio::test(start_paused = true)]
async fn o31_a_rejected_command_is_reported_and_one_that_cannot_be_stored_stops_the_handler() {
    let node = Node::new("test");
    let (accounts, _) = start::<Account>(&node, &Store::in_memory(&node)).await;
    let (receivers, (sender, mut reasons)) = (accounts.clone(), tokio::sync::mpsc::unbounded_channel());
    telemetry::attach("rejections", &[&events::COMMAND_REJECTED], move |event| {
        sender.send(event.text("reason", 1_000).unwrap()).unwrap();
    })
    .unwrap();
    let handler = Projector::handler("fees", &accounts, move |recorded, outbox| {
        outbox.dispatch(&receivers, &"b".repeat(recorded.version.pow(11) as usize), Withdraw(1));
        Ok(())
    });
    node.start(&handler).await.unwrap();
    deposit(&accounts, "alice", [1, 1]).await;
    assert_eq!(
        reasons.recv().await.unwrap(),
        "account[b] rejected withdraw, caused by account[alice]#1: [0,0]"
    );
    let stop = stop_of(&handler).await;
    assert!(stop.position == Some(2) && stop.reason.contains("withdraw cannot be delivered"), "{stop:?}");
}

#[tokio::test(start_paused = true)]
async fn u27_a_projector_does_not_continue_at_the_position_of_another_one_of_its_name() {
    let node = Node::new("test");
    let store = Store::in_memory(&node);
    let (accounts, _) = start::<Account>(&node, &store).await;
    deposit(&accounts, "alice", [1]).await;
    let handler = Projector::handler("sums", &accounts, |_, _| Ok(()));
    let tree = node.start(&handler).await.unwrap();
    handler.catch_up(HANG).await.unwrap();
    node.stop(tree.id(), Exit::Shutdown, None).await.unwrap();
    let (projector, _) = sums("sums", &store, |_| Ok(())).await;
    node.start(&projector).await.unwrap();
    assert!(stop_of(&projector).await.reason.contains("belong to an event handler"));
}

#[tokio::test(start_paused = true)]
async fn u27_an_undecodable_event_stops_a_projection_and_other_kinds_do_not() {
    let node = Node::new("test");
    let (store, events) = (Store::in_memory(&node), Space::with_feed("throng.events"));
    let key = |kind: &str| [kind.as_bytes(), b"\0\"bob\"\0\0\0\0\0\0\0\0\x01"].concat();
    store
        .commit(Transaction::new().put(&events, key("accounts"), "?").put(&events, key("account"), "\x01?"))
        .await
        .unwrap();
    let (projector, _) = sums("sums", &store, |_| Ok(())).await;
    node.start(&projector).await.unwrap();
    let stop = stop_of(&projector).await;
    assert!(stop.reason.starts_with("event 1 of account[bob], at position 2, cannot be decoded"), "{stop:?}");
    projector.skip(2).await.unwrap();
    projector.catch_up(HANG).await.unwrap();
}

#[tokio::test]
async fn a_projector_with_a_table_of_another_store_does_not_start() {
    let node = Node::new("test");
    let sums: Sums = table(&Store::in_memory(&node), "sums").await;
    let projector = Projector::tables(
        "sums",
        &Aggregates::<Account>::new(&Store::in_memory(&node)),
        &sums,
        |_, _| Ok(()),
    );
    let error = node.start(&projector).await.unwrap_err();
    assert!(error.to_string().contains("opened on its own store"), "{error}");
}

/// A projector in format 1, which has stopped.
const RECORD_OF_VERSION_1: &[u8] = b"\x01\x87\xa4kind\xa7account\xaais_handler\xc2\xaacheckpoint\x82\xa8position\x05\
    \xabfingerprint\x09\xabis_clearing\xc2\xa4stop\x82\xa8position\x06\xa6reason\xa3why\xa4skip\x02\xa7skipped\x01";

#[tokio::test]
async fn projections_of_format_1_are_read() {
    let store = Store::in_memory(&Node::new("test"));
    store
        .commit(Transaction::new().put(&Space::with_feed(PROJECTIONS), "sums", RECORD_OF_VERSION_1))
        .await
        .unwrap();
    let status = inspect::projections(&store).await.unwrap().remove(0);
    assert_eq!((&*status.name, &*status.kind, status.position, status.skipped), ("sums", "account", 5, 1));
    assert_eq!(status.stop.map(|stop| (stop.position, stop.reason)), Some((Some(6), "why".to_owned())));
}
