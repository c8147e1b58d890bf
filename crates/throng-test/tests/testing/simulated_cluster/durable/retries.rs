//! Calls are retried on other nodes, and take effect once (U13).

use throng::durable::{Space, StoreError};

use super::{journal::Step::*, *};

async fn crash_after_the_commit(fault: Option<PlantedFault>) -> Verdict {
    let mut fixture = JournalCluster::with(Setup { fault, ..Setup::default() }).await;
    let key = fixture.key_of("c");
    fixture.access("c").state().holds_answers = true;
    let call = fixture.via("a", &key).run(vec![Add(1)]).send();
    until("the commit is applied", || fixture.access("c").state().applied == 1).await;
    fixture.crash("c").await;
    expect("the reply", call.await.unwrap(), 1)?;
    expect("the journal", fixture.entries("b", &key).await, vec![1])
}

#[tokio::test(start_paused = true)]
async fn u13_a_retry_on_another_node_gets_the_reply_of_the_committed_attempt() {
    crash_after_the_commit(None).await.unwrap();
    crash_after_the_commit(Some(PlantedFault::NoStoredReplies)).await.unwrap_err();
}

async fn commit_after_the_retry(fault: Option<PlantedFault>) -> Verdict {
    let mut fixture = JournalCluster::with(Setup { fault, ..Setup::default() }).await;
    let key = fixture.key_of("c");
    fixture.access("c").state().holds_writes = true;
    let call = fixture.via("a", &key).run(vec![AddOn("c".into(), 1)]).send();
    until("the commit is in flight", || !fixture.access("c").state().held.is_empty()).await;
    let crashed = fixture.crash("c").await;
    expect("the reply", call.await.unwrap(), 0)?;
    crashed.access.apply_held().await;
    expect("the journal", fixture.entries("b", &key).await, vec![])
}

#[tokio::test(start_paused = true)]
async fn u13_a_retry_that_changes_nothing_invalidates_the_commit_of_a_dead_node() {
    commit_after_the_retry(None).await.unwrap();
    commit_after_the_retry(Some(PlantedFault::RetryOnlyChecks)).await.unwrap_err();
}

#[tokio::test(start_paused = true)]
async fn u13_the_copy_that_a_frozen_node_reads_later_does_not_run() {
    let mut fixture = JournalCluster::start().await;
    let key = fixture.key_of("c");
    fixture.cluster.pause("c");
    for number in 1..=2 {
        assert_eq!(fixture.via("a", &key).run(vec![Add(number), Note]).await.unwrap(), number as usize);
    }
    fixture.cluster.resume("c");
    fixture.cluster.repair().await;
    fixture.wait_for_same_owners().await;
    assert_eq!((fixture.entries("b", &key).await, fixture.runs.nodes().len()), (vec![1, 2], 2));
}

#[tokio::test(start_paused = true)]
async fn u13_a_copy_does_not_run_after_the_record_has_forgotten_its_call() {
    let mut fixture = JournalCluster::start().await;
    let key = fixture.key_of("c");
    fixture.cluster.pause("c");
    fixture.via("a", &key).run(vec![Add(1)]).await.unwrap();
    fixture.hosts["a"].journals.drain().await;
    sleep(70 * SECOND).await;
    fixture.via("b", &key).run(vec![Add(2)]).await.unwrap();
    fixture.cluster.resume("c");
    fixture.cluster.repair().await;
    fixture.wait_for_same_owners().await;
    assert_eq!(fixture.entries("b", &key).await, [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn u13_the_changes_of_a_call_are_not_committed_long_after_its_timeout() {
    let fixture = JournalCluster::start().await;
    let journal = fixture.via("a", &fixture.key_of("b"));
    for (number, time) in [(1, 20 * SECOND), (2, 36 * SECOND)] {
        journal.run(vec![Sleep(time), Add(number)]).await.unwrap_err();
        assert_eq!(journal.entries().timeout(60 * SECOND).await.unwrap(), [1]);
    }
}

#[tokio::test(start_paused = true)]
async fn u13_a_copy_of_a_queued_running_or_held_call_does_not_run_again() {
    let fixture = JournalCluster::start().await;
    let key = fixture.key_of("b");
    let journal = fixture.via("a", &key);
    fixture.access("b").state().holds_writes = true;
    let steps = [vec![Add(1), Note], vec![Add(2), Note, Sleep(SECOND)], vec![Add(3), Note]];
    let calls = steps.map(|steps| journal.run(steps).send());
    until("the second call runs", || fixture.runs.nodes().len() == 2).await;
    fixture.cluster.reset("a", "b");
    sleep(2 * SECOND).await;
    fixture.access("b").state().holds_writes = false;
    for (length, call) in (1..).zip(calls) {
        assert_eq!(call.await.unwrap(), length);
    }
    assert_eq!((fixture.entries("c", &key).await, fixture.runs.nodes().len()), (vec![1, 2, 3], 3));
}

#[tokio::test(start_paused = true)]
async fn u13_the_copy_of_a_deferred_call_gets_its_reply() {
    let fixture = JournalCluster::start().await;
    let key = fixture.key_of("b");
    let call = fixture.via("a", &key).defer(vec![Add(1), Note]).send();
    until("the call runs", || fixture.runs.nodes().len() == 1).await;
    fixture.cluster.reset("a", "b");
    fixture.via("a", &key).run(vec![Add(2), AnswerWaiting]).await.unwrap();
    assert_eq!((call.await.unwrap(), fixture.runs.nodes().len()), (2, 1));
}

#[tokio::test(start_paused = true)]
async fn u13_a_retry_that_fails_does_not_claim_that_the_lost_attempt_had_no_effect() {
    let mut fixture = JournalCluster::start().await;
    let call = fixture.via("a", &fixture.key_of("c")).run(vec![Note, Sleep(SECOND), Panic]).send();
    until("the call runs", || fixture.runs.nodes().len() == 1).await;
    fixture.crash("c").await;
    let error = cause::<StoreError>(call.await.unwrap_err());
    assert!(matches!(&error, StoreError::Unconfirmed(cause) if cause.contains("on purpose")), "{error}");
}

#[tokio::test(start_paused = true)]
async fn u13_the_record_stays_small_while_an_old_call_is_awaited() {
    let fixture = JournalCluster::start().await;
    let key = fixture.key_of("b");
    let journal = fixture.via("a", &key);
    let waiting = journal.defer(vec![]).timeout(3_600 * SECOND).send();
    for _ in 0..500 {
        journal.run(vec![Schedule(3_600 * SECOND, vec![])]).await.unwrap();
    }
    let (space, name) = (Space::new("throng.processes"), format!("journals\0\"{key}\""));
    let record = fixture.hosts["a"].store.get(&space, name.as_bytes()).await.unwrap().unwrap();
    assert!(record.value.len() < 200, "{}", record.value.len());
    journal.perform(vec![AnswerWaiting]).unwrap();
    waiting.await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn u13_calls_take_effect_once_between_nodes_whose_clocks_differ() {
    let mut fixture = JournalCluster::start().await;
    fixture.cluster.set_clock_behind("a", 8 * SECOND);
    fixture.cluster.set_clock_ahead("b", 8 * SECOND);
    let keys = Vec::from_iter(fixture.keys_of("c").take(8));
    fixture.access("c").state().holds_answers = true;
    let calls = Vec::from_iter(keys.iter().map(|key| fixture.via("a", key).run(vec![Add(1)]).send()));
    until("a commit is applied", || fixture.access("c").state().applied > 0).await;
    fixture.crash("c").await;
    for (key, call) in keys.iter().zip(calls) {
        fixture.via("b", key).run(vec![Add(2)]).await.unwrap();
        call.await.unwrap();
        assert_eq!(fixture.entries("a", key).await.len(), 2);
    }
}

#[tokio::test(start_paused = true)]
async fn u13_a_clock_that_jumps_by_an_hour_fails_no_call() {
    let mut fixture = JournalCluster::start().await;
    fixture.cluster.set_clock_ahead("b", 3_600 * SECOND);
    assert_eq!(fixture.via("a", &fixture.key_of("b")).run(vec![Add(1)]).await.unwrap(), 1);
    assert_eq!(fixture.via("b", &fixture.key_of("a")).run(vec![Add(1)]).await.unwrap(), 1);
}

#[tokio::test(start_paused = true)]
async fn u15_a_cast_that_a_dead_node_may_have_taken_is_counted_and_not_repeated() {
    let mut fixture = JournalCluster::with(Setup { name: Some("lossy"), ..Setup::default() }).await;
    let key = fixture.key_of("c");
    fixture.cluster.pause("c");
    fixture.via("a", &key).perform(vec![Add(1)]).unwrap();
    fixture.crash("c").await;
    assert_eq!((fixture.entries("a", &key).await, counted("lossy", "lost")), (vec![], 1.0));
}
