//! Suspends and wrong wall clocks (U55, U56).

use throng_test_support::Log;

use super::{journal::Step::*, *};

const SUSPEND: Duration = Duration::from_secs(80);
const DAY: Duration = Duration::from_secs(86_400);

/// What can tell a node that it was suspended.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Witness {
    WallClock,
    /// Its wall clock has stood still too.
    OtherHosts,
    /// It also reaches the store before it hears another host.
    Store,
}

const WITNESSES: [Witness; 3] = [Witness::WallClock, Witness::OtherHosts, Witness::Store];

async fn wake(fixture: &mut JournalCluster, name: &str, witness: Witness) {
    if witness != Witness::WallClock {
        fixture.cluster.set_clock_behind(name, SUSPEND);
    }
    if witness != Witness::OtherHosts {
        fixture.cluster.partition(&[name]);
    }
    fixture.cluster.resume(name);
    sleep(10 * SECOND).await;
    fixture.cluster.repair().await;
    sleep(5 * SECOND).await;
}

/// The owner is suspended while it handles the first of several calls, which another node then answers.
#[tokio::test(start_paused = true)]
async fn u55_a_suspended_owner_applies_no_call_a_second_time() {
    for witness in WITNESSES {
        // One of the two becomes the owner, and never forgets its own calls.
        for [caller, other] in [["a", "b"], ["b", "a"]] {
            let mut fixture = JournalCluster::start().await;
            let key = fixture.key_of("c");
            let call = |number| fixture.via(caller, &key).run(vec![Sleep(50 * MILLISECOND), Add(number)]);
            let calls = Vec::from_iter((1..=5).map(|number| call(number).timeout(10 * SECOND).send()));
            sleep(20 * MILLISECOND).await;
            fixture.cluster.suspend("c");
            for call in calls {
                call.await.unwrap();
            }
            sleep(SUSPEND).await;
            // This commit removes the expired calls from the record.
            fixture.via(other, &key).run(vec![Add(6)]).await.unwrap();
            wake(&mut fixture, "c", witness).await;
            assert_eq!(fixture.entries("a", &key).await, [1, 2, 3, 4, 5, 6], "{witness:?}, {caller}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn u55_a_suspended_caller_does_not_repeat_a_call_that_the_record_has_forgotten() {
    for witness in WITNESSES {
        let mut fixture = JournalCluster::start().await;
        let key = fixture.key_of("b");
        let call =
            fixture.via("a", &key).run(vec![Sleep(50 * MILLISECOND), Add(1)]).timeout(10 * SECOND).send();
        sleep(20 * MILLISECOND).await;
        fixture.cluster.suspend("a");
        fixture.cluster.reset("a", "b");
        sleep(SUSPEND).await;
        fixture.via("c", &key).run(vec![Add(2)]).await.unwrap();
        wake(&mut fixture, "a", witness).await;
        assert_eq!(fixture.entries("c", &key).await, [1, 2], "{witness:?}");
        call.await.unwrap_err();
    }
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

/// The two remaining nodes were a tie, so a timer of two seconds was stored for two days later.
#[tokio::test(start_paused = true)]
async fn u56_a_clock_that_jumps_while_one_of_three_nodes_is_down_delays_no_timer() {
    let mut fixture = JournalCluster::start().await;
    let key = fixture.keys_of("a").next().unwrap();
    fixture.cluster.crash("c").await;
    sleep(20 * SECOND).await;
    fixture.cluster.set_clock_ahead("a", 2 * DAY);
    fixture.via("b", &key).run(vec![Schedule(2 * SECOND, vec![Add(1)])]).await.unwrap();
    fixture.cluster.set_clock_ahead("a", Duration::ZERO);
    sleep(5 * SECOND).await;
    assert_eq!(fixture.entries("b", &key).await, [1]);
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
