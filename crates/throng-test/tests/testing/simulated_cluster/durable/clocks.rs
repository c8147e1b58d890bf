//! Suspends and wrong wall clocks (U55, U56).

use throng_test_support::Log;

use super::{journal::Step::*, *};

const SUSPEND: Duration = Duration::from_secs(80);
const DAY: Duration = Duration::from_secs(86_400);

/// Suspends the owner while it handles the first of several calls, which other nodes then answer.
async fn entries_after_a_suspend_of_the_owner(stops_wall_clock: bool) -> Vec<u32> {
    let mut fixture = JournalCluster::start().await;
    let key = fixture.key_of("c");
    let call =
        |number| fixture.via("a", &key).run(vec![Sleep(50 * MILLISECOND), Add(number)]).timeout(10 * SECOND);
    let calls = Vec::from_iter((1..=5).map(|number| call(number).send()));
    sleep(20 * MILLISECOND).await;
    fixture.cluster.suspend("c");
    for call in calls {
        call.await.unwrap();
    }
    sleep(SUSPEND).await;
    // This commit removes the expired calls from the record.
    fixture.via("b", &key).run(vec![Add(6)]).await.unwrap();
    if stops_wall_clock {
        fixture.cluster.set_clock_behind("c", SUSPEND);
    }
    fixture.cluster.resume("c");
    fixture.cluster.repair().await;
    sleep(10 * SECOND).await;
    fixture.entries("a", &key).await
}

#[tokio::test(start_paused = true)]
async fn u55_a_suspended_owner_applies_no_call_a_second_time() {
    assert_eq!(entries_after_a_suspend_of_the_owner(false).await, [1, 2, 3, 4, 5, 6]);
}

#[tokio::test(start_paused = true)]
async fn u55_an_owner_whose_wall_clock_has_stood_still_too_applies_no_call_a_second_time() {
    assert_eq!(entries_after_a_suspend_of_the_owner(true).await, [1, 2, 3, 4, 5, 6]);
}

#[tokio::test(start_paused = true)]
async fn u55_a_suspended_caller_does_not_repeat_a_call_that_the_record_has_forgotten() {
    let mut fixture = JournalCluster::start().await;
    let key = fixture.key_of("b");
    let call = fixture.via("a", &key).run(vec![Sleep(50 * MILLISECOND), Add(1)]).send();
    sleep(20 * MILLISECOND).await;
    fixture.cluster.suspend("a");
    fixture.cluster.reset("a", "b");
    sleep(SUSPEND).await;
    fixture.via("c", &key).run(vec![Add(2)]).await.unwrap();
    fixture.cluster.resume("a");
    sleep(10 * SECOND).await;
    call.await.unwrap_err();
    assert_eq!(fixture.entries("c", &key).await, [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn u56_a_message_from_a_node_whose_clock_is_ahead_is_due_at_once() {
    for ahead in [5 * SECOND, 1_800 * SECOND] {
        let mut fixture = JournalCluster::start().await;
        let (sender, receiver) = (fixture.key_of("a"), fixture.key_of("b"));
        fixture.cluster.set_clock_ahead("a", ahead);
        fixture.via("a", &sender).run(vec![Post(receiver.clone(), vec![Add(1)])]).await.unwrap();
        sleep(SECOND).await;
        assert_eq!(fixture.entries("b", &receiver).await, [1]);
    }
}

#[tokio::test(start_paused = true)]
async fn u56_a_node_whose_clock_is_two_days_ahead_fires_no_timer_early_and_says_so() {
    let (log, _guard) = Log::capture();
    let mut fixture = JournalCluster::with(Setup { name: Some("wrong clock"), ..Setup::default() }).await;
    let [later, sooner, meanwhile] = Vec::from_iter(fixture.keys_of("a").take(3)).try_into().unwrap();
    fixture.via("b", &later).run(vec![Schedule(DAY, vec![Add(1)])]).await.unwrap();
    fixture.via("b", &sooner).run(vec![Schedule(2 * SECOND, vec![Note])]).await.unwrap();
    fixture.cluster.set_clock_ahead("a", 2 * DAY);
    fixture.via("b", &meanwhile).run(vec![Schedule(2 * SECOND, vec![Note])]).await.unwrap();
    sleep(4 * SECOND).await;
    let nodes = fixture.runs.nodes();
    assert!(nodes.len() == 2 && !nodes.contains(&"a".to_owned()), "{nodes:?}");
    assert!(log.text().contains("ahead of the clocks of the majority"), "{}", log.text());
    fixture.cluster.set_clock_ahead("a", Duration::ZERO);
    until("it has its keys again", || fixture.hosts["b"].journals.node_of(&later).as_deref() == Some("a"))
        .await;
    assert_eq!(fixture.entries("b", &later).await, [0; 0]);
}

#[tokio::test(start_paused = true)]
async fn u56_clocks_without_a_majority_are_logged() {
    let (log, _guard) = Log::capture();
    let mut fixture = JournalCluster::with(Setup { name: Some("three clocks"), ..Setup::default() }).await;
    fixture.cluster.set_clock_ahead("a", DAY);
    fixture.cluster.set_clock_ahead("b", 2 * DAY);
    until("the clocks are logged", || log.text().contains("clock skew between nodes")).await;
}

#[tokio::test(start_paused = true)]
async fn u55_a_holder_that_wakes_from_a_suspend_ends_its_singleton_without_asking_the_store() {
    let mut fixture = JournalCluster::start().await;
    let (singletons, holder) = fixture.start_singletons().await;
    fixture.cluster.suspend(&holder);
    let other = NODES.into_iter().find(|name| *name != holder).unwrap();
    singletons[other].run(vec![Add(1)]).timeout(SUSPEND).await.unwrap();
    fixture.access(&holder).set_outage(true);
    assert!(singletons[&holder].whereis().is_some());
    fixture.cluster.resume(&holder);
    sleep(150 * MILLISECOND).await;
    assert!(singletons[&holder].whereis().is_none());
}
