//! Keys move at a join, a drain and a stop (U20).

use std::sync::{Arc, Mutex};

use throng::{
    CastError,
    telemetry::{self, events},
};

use super::{journal::Step::*, *};

#[tokio::test(start_paused = true)]
async fn u20_a_joining_node_takes_its_keys_and_their_old_processes_end() {
    let moved = Arc::new(Mutex::new(0));
    let counter = moved.clone();
    telemetry::attach("joined", &[&events::DURABLE_CHANGED], move |event| {
        let tags = ["name", "change"].map(|tag| event.text(tag, 20).unwrap());
        *counter.lock().unwrap() += usize::from(tags == ["joined", "moved"]);
    })
    .unwrap();
    let mut fixture = JournalCluster::with(Setup { name: Some("joined"), ..Setup::default() }).await;
    for call in Vec::from_iter(keys(900).map(|key| fixture.via("a", &key).run(vec![Add(1)]).send())) {
        call.await.unwrap();
    }
    fixture.start_node("d").await;
    fixture.wait_for_same_owners().await;
    let taken =
        Vec::from_iter(keys(900).filter(|key| fixture.hosts["a"].journals.node_of(key).unwrap() == "d"));
    until("they have ended", || {
        NODES.map(|name| fixture.count(name)).iter().sum::<usize>() == 900 - taken.len()
    })
    .await;
    assert_eq!((*moved.lock().unwrap(), fixture.count("d")), (taken.len(), 0));
    assert_eq!((fixture.entries("b", &taken[0]).await, fixture.count("d")), (vec![1], 1));
}

#[tokio::test(start_paused = true)]
async fn u20_a_drain_finishes_the_queue_before_the_next_owner_loads() {
    let fixture = JournalCluster::start().await;
    let key = fixture.key_of("c");
    (0..5).for_each(|number| {
        fixture.via("a", &key).perform(vec![Note, Sleep(50 * MILLISECOND), Add(number)]).unwrap()
    });
    until("the first cast runs", || !fixture.runs.nodes().is_empty()).await;
    let later = async {
        until("b knows", || fixture.hosts["b"].journals.node_of(&key).unwrap() != "c").await;
        fixture.via("b", &key).run(vec![Add(5)]).await.unwrap()
    };
    let ((), length) = tokio::join!(fixture.hosts["c"].journals.drain(), later);
    assert_eq!((length, fixture.count("c"), fixture.conflicts()), (6, 0, 0));
    assert_eq!(fixture.entries("c", &key).await, [0, 1, 2, 3, 4, 5]);
    assert_eq!(fixture.count("c"), 0);
}

#[tokio::test(start_paused = true)]
async fn u20_a_rolling_restart_loses_no_cast_and_keeps_their_order() {
    let mut fixture = JournalCluster::start().await;
    let journals = Vec::from_iter(keys(12).map(|key| fixture.via("a", &key)));
    let send = async {
        for number in 0..300 {
            for journal in journals.iter() {
                journal.perform(vec![Add(number)]).unwrap();
            }
            sleep(MILLISECOND).await;
        }
    };
    let restart = async {
        for name in ["b", "c"] {
            sleep(30 * MILLISECOND).await;
            fixture.stop(name).await;
            fixture.start_node(name).await;
        }
    };
    tokio::join!(send, restart);
    for journal in journals {
        assert_eq!(journal.entries().await.unwrap(), Vec::from_iter(0..300));
    }
}

#[tokio::test(start_paused = true)]
async fn u20_a_stopping_node_finishes_its_handlers_whose_calls_go_to_the_others() {
    let mut fixture = JournalCluster::start().await;
    let [first, second] = Vec::from_iter(fixture.keys_of("c").take(2)).try_into().unwrap();
    let steps = vec![Note, Sleep(200 * MILLISECOND), Call(second.clone(), vec![Note, Add(2)]), Add(1)];
    let call = fixture.via("a", &first).run(steps).send();
    until("the call runs", || !fixture.runs.nodes().is_empty()).await;
    fixture.stop("c").await;
    assert_eq!((call.await.unwrap(), fixture.entries("a", &second).await), (1, vec![2]));
    assert_eq!(fixture.runs.nodes(), ["c".to_owned(), fixture.hosts["a"].journals.node_of(&second).unwrap()]);
}

#[tokio::test(start_paused = true)]
async fn u20_a_deferred_call_without_changes_moves_with_its_key() {
    let mut fixture = JournalCluster::start().await;
    let key = fixture.key_of("c");
    let call = fixture.via("a", &key).defer(vec![Note]).send();
    until("the call runs", || fixture.runs.nodes().len() == 1).await;
    fixture.stop("c").await;
    until("it runs again", || fixture.runs.nodes().len() == 2).await;
    fixture.via("b", &key).run(vec![Add(1), AnswerWaiting]).await.unwrap();
    assert_eq!(call.await.unwrap(), 1);
}

#[tokio::test(start_paused = true)]
async fn u20_messages_wait_at_their_sender_in_bounded_memory() {
    let options = DurableOptions::default().with(|options| {
        (options.weight, options.queue_max, options.processes_max) = (0, 3, 2);
    });
    let mut fixture = JournalCluster::empty(Setup { options, ..Setup::default() });
    fixture.start_node("a").await;
    let journal = fixture.via("a", "x");
    (0..3).for_each(|number| journal.perform(vec![Add(number)]).unwrap());
    assert!(matches!(journal.perform(vec![]), Err(CastError::Full { .. })));
    assert!(matches!(journal.entries().await, Err(CallError::Overloaded { .. })));
    fixture.via("a", "y").perform(vec![]).unwrap();
    assert!(matches!(fixture.via("a", "z").entries().await, Err(CallError::Overloaded { .. })));

    fixture.setup.options.weight = 1;
    fixture.start_node("b").await;
    until("they are committed", || fixture.access("b").state().applied > 0).await;
    sleep(SECOND).await;
    assert_eq!(journal.entries().await.unwrap(), [0, 1, 2]);
}

#[tokio::test(start_paused = true)]
async fn u20_a_host_that_was_killed_or_drained_takes_keys_again_after_its_restart() {
    let fixture = JournalCluster::start().await;
    let (key, host) = (fixture.key_of("c"), &fixture.hosts["c"]);
    host.journals.drain().await;
    host.node.exit(host.process, Exit::Kill);
    host.node.wait(host.process).await;
    assert!(matches!(fixture.via("c", &key).entries().await, Err(CallError::NoProcess { .. })));
    fixture.via("a", &key).run(vec![Add(1)]).await.unwrap();
    host.node.start(&host.journals).await.unwrap();
    fixture.wait_for_same_owners().await;
    assert_eq!((fixture.entries("a", &key).await, fixture.count("c")), (vec![1], 1));
}

/// Restate #5033: after two of three nodes had restarted close together, some keys hung for good.
#[tokio::test(start_paused = true)]
async fn u19_no_key_hangs_after_two_nodes_restart_close_together() {
    for gap in [0, 3, 40, 500] {
        let mut fixture = JournalCluster::start().await;
        let add = |fixture: &JournalCluster| {
            Vec::from_iter(keys(30).map(|key| fixture.via("a", &key).run(vec![Add(1)]).send()))
        };
        let mut calls = add(&fixture);
        fixture.crash("b").await;
        sleep(gap * MILLISECOND).await;
        calls.extend(add(&fixture));
        fixture.crash("c").await;
        for name in ["b", "c"] {
            let node = fixture.cluster.start_with_seeds(name, &["a"]).await;
            fixture.start_host(node, Access::new(&fixture.data, None)).await;
            calls.extend(add(&fixture));
            sleep(gap * MILLISECOND).await;
        }
        for call in calls {
            call.await.unwrap();
        }
        for (key, from) in keys(30).zip(NODES.into_iter().cycle()) {
            assert_eq!(fixture.entries(from, &key).await.len(), 4, "{key} after a gap of {gap} ms");
        }
    }
}
