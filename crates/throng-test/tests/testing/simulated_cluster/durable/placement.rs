//! Which node runs a key, and what callers on other nodes see.

use throng::durable::DurableError;
use throng_test_support::Log;

use super::{journal::Step::*, *};

#[tokio::test(start_paused = true)]
async fn u19_every_node_reaches_every_key_and_each_runs_on_its_owner() {
    let fixture = JournalCluster::start().await;
    for key in keys(30) {
        for (count, from) in (1..).zip(NODES) {
            assert_eq!(fixture.via(from, &key).run(vec![Add(1)]).await.unwrap(), count);
        }
        let running = Vec::from_iter(
            NODES.into_iter().filter(|name| fixture.hosts[*name].journals.whereis(&key).is_some()),
        );
        assert_eq!(running, [fixture.hosts["a"].journals.node_of(&key).unwrap()]);
    }
    assert!(NODES.iter().all(|name| fixture.count(name) > 0));
    assert_eq!(fixture.conflicts(), 0);
}

#[tokio::test(start_paused = true)]
async fn u19_nodes_get_the_shares_of_their_weights() {
    let mut fixture = JournalCluster::empty(Setup::default());
    for (name, weight) in [("a", 0), ("b", 1), ("c", 3)] {
        fixture.setup.options.weight = weight;
        fixture.start_node(name).await;
    }
    fixture.wait_for_same_owners().await;
    assert_eq!(NODES.map(|name| (fixture.keys_of(name).count() + 250) / 500), [0, 5, 15]);
    assert_eq!(fixture.via("a", "x").run(vec![Add(1)]).await.unwrap(), 1);
}

#[tokio::test(start_paused = true)]
async fn u19_a_starting_node_takes_no_foreign_key_and_its_first_calls_wait() {
    let mut fixture = JournalCluster::start().await;
    fixture.stop("c").await;
    let node = fixture.cluster.start_with_seeds("c", &["a"]).await;
    fixture.start_host(node, Access::new(&fixture.data, None)).await;
    assert_eq!(fixture.hosts["c"].journals.node_of(&"x".to_owned()), None);
    for call in Vec::from_iter(keys(60).map(|key| fixture.via("c", &key).run(vec![Note]).send())) {
        call.await.unwrap();
    }
    let ran_on_c = fixture.runs.nodes().iter().filter(|node| *node == "c").count();
    let owned = keys(60).filter(|key| fixture.hosts["a"].journals.node_of(key).unwrap() == "c").count();
    assert_eq!(ran_on_c, owned);
}

#[tokio::test(start_paused = true)]
async fn u19_the_error_says_when_no_node_hosts_the_durable() {
    let options = DurableOptions::default().with(|options| options.weight = 0);
    let mut fixture = JournalCluster::empty(Setup { options, ..Setup::default() });
    fixture.start_node("a").await;
    let error = fixture.via("a", "x").entries().await.unwrap_err();
    assert!(matches!(error, CallError::NoProcess { .. }), "{error}");
    assert!(error.to_string().contains("no node hosts the Durable \"journals\""), "{error}");

    let waiting = fixture.via("a", "x").run(vec![Add(1)]).send();
    fixture.setup.options.weight = 1;
    fixture.start_node("b").await;
    assert_eq!(waiting.await.unwrap(), 1);
}

#[tokio::test(start_paused = true)]
async fn u19_errors_of_another_node_keep_their_variants_and_types() {
    let fixture = JournalCluster::start().await;
    let key = fixture.key_of("b");
    let journal = fixture.via("a", &key);
    let error = journal.run(vec![Panic]).await.unwrap_err();
    assert!(
        matches!(&error, CallError::Exited { reason: Exit::Panic(panic), .. } if panic.message() == "on purpose")
    );
    let what = "the length of a timer's name in bytes";
    let error = journal.run(vec![TooLongTimerName]).await.unwrap_err();
    assert_eq!(cause::<DurableError>(error), DurableError::TooLarge { what, size: 200, limit: 128 });
    journal.run(vec![Add(1)]).idempotency_key("k").await.unwrap();
    let error = journal.run(vec![Add(2)]).idempotency_key("k").await.unwrap_err();
    assert!(matches!(error, CallError::NotAccepted { .. }), "{error}");
    let error = journal.run(vec![Call(key.clone(), vec![])]).await.unwrap_err();
    assert!(error.to_string().contains("called itself"), "{error}");
    let error = journal.run(vec![Sleep(2 * SECOND)]).timeout(SECOND).await.unwrap_err();
    assert!(matches!(error, CallError::Timeout { after: SECOND, .. }), "{error}");
}

#[tokio::test(start_paused = true)]
async fn u19_calls_and_casts_of_one_sender_keep_their_order() {
    let fixture = JournalCluster::start().await;
    for key in [fixture.key_of("a"), fixture.key_of("b")] {
        let journal = fixture.via("a", &key);
        for number in (0..600).step_by(2) {
            journal.perform(vec![Add(number)]).unwrap();
            drop(journal.run(vec![Add(number + 1)]).send());
        }
        journal.sync().await.unwrap();
        assert_eq!(fixture.entries("c", &key).await, Vec::from_iter(0..600));
    }
}

/// Without a relay, "b" and "d" would both run the key, and the commits of the first would starve the second.
#[tokio::test(start_paused = true)]
async fn u19_two_nodes_without_a_link_both_make_progress_on_one_busy_key() {
    for has_had_link in [true, false] {
        let mut fixture = JournalCluster::start().await;
        if !has_had_link {
            fixture.cluster.cut("b", "d");
        }
        fixture.start_node("d").await;
        fixture.cluster.cut("b", "d");
        sleep(10 * SECOND).await;
        let key = fixture.key_of("d");
        let add_many = async |from| {
            for _ in 0..50 {
                fixture.via(from, &key).run(vec![Add(1)]).await.unwrap();
            }
        };
        tokio::join!(add_many("b"), add_many("d"), add_many("d"));
        assert_eq!((fixture.entries("a", &key).await.len(), fixture.conflicts()), (150, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn u19_a_host_that_sees_another_owner_serves_the_call_after_a_few_refusals() {
    let mut fixture = JournalCluster::start().await;
    fixture.cluster.cut("b", "d");
    fixture.start_node("d").await;
    let owner = |from: &str, key: &String| fixture.hosts[from].journals.node_of(key).unwrap();
    let disputed = || keys(100).find(|key| owner("a", key) == "d" && owner("b", key) == "a");
    until("a sees d, and b does not", || disputed().is_some()).await;
    let key = &disputed().unwrap();
    let journal = fixture.via("b", key);
    (0..20).for_each(|number| journal.perform(vec![Add(number)]).unwrap());
    assert_eq!(journal.run(vec![Note]).await.unwrap(), 20);
    assert_eq!(fixture.runs.nodes(), ["a"]);
    assert_eq!(fixture.entries("c", key).await, Vec::from_iter(0..20));
}

async fn write_on_both_sides(violation: Option<Violation>) -> Verdict {
    let fixture = JournalCluster::with(Setup { violation, ..Setup::default() }).await;
    let key = fixture.key_of("c");
    fixture.cluster.partition(&["c"]);
    until("c is down", || fixture.hosts["a"].journals.node_of(&key).unwrap() != "c").await;
    for (number, from) in (0..).zip(["c", "a", "c", "a"]) {
        fixture.via(from, &key).run(vec![Add(number)]).await.unwrap();
    }
    fixture.cluster.repair().await;
    until("one process is left", || NODES.map(|name| fixture.count(name)) == [0, 0, 1]).await;
    expect("the journal", fixture.entries("b", &key).await, vec![0, 1, 2, 3])
}

#[tokio::test(start_paused = true)]
async fn u19_duplicates_on_both_sides_of_a_partition_lose_no_write() {
    write_on_both_sides(None).await.unwrap();
    write_on_both_sides(Some(Violation::NoCondition)).await.unwrap_err();
}

async fn read_on_a_resumed_node(violation: Option<Violation>) -> Verdict {
    let mut fixture = JournalCluster::with(Setup { violation, ..Setup::default() }).await;
    let key = fixture.key_of("c");
    fixture.via("c", &key).run(vec![Add(1)]).await.unwrap();
    fixture.cluster.pause("c");
    until("c is down", || fixture.hosts["a"].journals.node_of(&key).unwrap() != "c").await;
    fixture.via("a", &key).run(vec![Add(2)]).await.unwrap();
    fixture.cluster.partition(&["c"]);
    fixture.cluster.resume("c");
    expect("the journal", fixture.entries("c", &key).await, vec![1, 2])
}

#[tokio::test(start_paused = true)]
async fn u11_a_node_that_was_paused_answers_no_stale_read() {
    read_on_a_resumed_node(None).await.unwrap();
    read_on_a_resumed_node(Some(Violation::NoCheck)).await.unwrap_err();
}

#[tokio::test(start_paused = true)]
async fn u19_nodes_with_different_stores_are_reported() {
    let (log, _guard) = Log::capture();
    let mut fixture = JournalCluster::empty(Setup { name: Some("mixed"), ..Setup::default() });
    fixture.start_node("a").await;
    let (node, other) = (fixture.cluster.start("b").await, Access::new(&MemoryBackend::new(), None));
    other.state().hides_id = true;
    fixture.start_host(node, other.clone()).await;
    fixture.wait_for_same_owners().await;
    assert!(!log.text().contains("different stores"));
    other.state().hides_id = false;
    until("the warning is logged", || log.text().contains("different stores")).await;
}

#[tokio::test(start_paused = true)]
async fn u19_a_second_durable_of_a_name_does_not_start_on_the_same_cluster() {
    let fixture = JournalCluster::start().await;
    let node = &fixture.hosts["a"].node;
    let second =
        Durable::<Journal, String>::with_args("journals", &Store::in_memory(node), |_| Runs::default());
    let error = node.start(&second.distributed(node.cluster())).await.unwrap_err();
    assert!(error.to_string().contains("already uses this cluster"), "{error}");
    assert_eq!(fixture.via("b", &fixture.key_of("a")).run(vec![Add(1)]).await.unwrap(), 1);
}
