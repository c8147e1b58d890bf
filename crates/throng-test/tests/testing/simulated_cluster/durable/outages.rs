//! Nodes that cannot reach the store (U19).

use throng::durable::StoreError;
use throng_shard_tests::{access::MISSING, servers::without_shard};

use super::{journal::Step::*, *};

fn set_outage(fixture: &JournalCluster, has_outage: bool) {
    fixture.hosts.values().for_each(|host| host.access.set_outage(has_outage));
}

#[tokio::test(start_paused = true)]
async fn u19_a_short_outage_ends_no_process_and_fails_no_call() {
    let fixture = JournalCluster::start().await;
    let key = fixture.key_of("b");
    fixture.via("a", &key).run(vec![Add(1)]).await.unwrap();
    let process = fixture.hosts["b"].journals.whereis(&key);
    set_outage(&fixture, true);
    let call = fixture.via("a", &key).run(vec![Add(2)]).send();
    sleep(1_900 * MILLISECOND).await;
    set_outage(&fixture, false);
    assert_eq!((call.await.unwrap(), fixture.hosts["b"].journals.whereis(&key)), (2, process));
}

#[tokio::test(start_paused = true)]
async fn u19_a_node_without_the_store_gives_up_its_keys_and_takes_them_again() {
    let fixture = JournalCluster::start().await;
    let key = fixture.key_of("c");
    fixture.via("a", &key).run(vec![Add(1)]).await.unwrap();
    fixture.access("c").set_outage(true);
    for call in ["a", "c"].map(|from| fixture.via(from, &key).run(vec![Add(2)]).send()) {
        call.await.unwrap();
    }
    until("its processes have ended", || fixture.count("c") == 0).await;
    fixture.access("c").set_outage(false);
    until("it owns the key", || fixture.hosts["a"].journals.node_of(&key).unwrap() == "c").await;
    assert_eq!((fixture.entries("a", &key).await, fixture.count("c")), (vec![1, 2, 2], 1));
}

#[tokio::test(start_paused = true)]
async fn u19_without_a_majority_a_call_fails_within_any_timeout_and_names_the_missing_nodes() {
    let fixture = JournalCluster::start().await;
    let keys = [fixture.key_of("a"), fixture.key_of("b")];
    set_outage(&fixture, true);
    // The first attempts are in flight when their time ends. The later ones find no host.
    for (milliseconds, was_sent) in
        [(2, true), (50, true), (800, true), (5_000, false), (1, false), (20_000, false)]
    {
        let (began, timeout) = (Instant::now(), milliseconds * MILLISECOND);
        for call in keys.each_ref().map(|key| fixture.via("a", key).run(vec![Add(1)]).timeout(timeout).send())
        {
            let expected =
                if was_sent { StoreError::unconfirmed(MISSING) } else { StoreError::unavailable(MISSING) };
            assert_eq!(without_shard(cause(call.await.unwrap_err())), expected, "{timeout:?}");
        }
        assert!(began.elapsed() <= timeout, "{:?} for {timeout:?} of virtual time", began.elapsed());
    }
    set_outage(&fixture, false);
    assert!(fixture.entries("a", &keys[1]).await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn u19_a_call_whose_commit_was_in_flight_at_the_outage_is_unconfirmed() {
    let fixture = JournalCluster::start().await;
    fixture.access("b").state().holds_answers = true;
    let call = fixture.via("a", &fixture.key_of("b")).run(vec![Add(1)]).send();
    until("the commit is applied", || fixture.access("b").state().applied == 1).await;
    set_outage(&fixture, true);
    assert_eq!(without_shard(cause(call.await.unwrap_err())), StoreError::unconfirmed(MISSING));
}

#[tokio::test(start_paused = true)]
async fn u19_the_error_of_the_owners_store_reaches_a_caller_on_another_node() {
    let fixture = JournalCluster::start().await;
    fixture.access("b").state().is_full = true;
    let error = fixture.via("a", &fixture.key_of("b")).run(vec![Add(1)]).await.unwrap_err();
    assert!(cause::<StoreError>(error).to_string().contains("no space left"));
}

#[tokio::test(start_paused = true)]
async fn u19_messages_wait_while_all_nodes_start_before_their_store() {
    let (mut fixture, mut calls) = (JournalCluster::empty(Setup::default()), Vec::new());
    for name in NODES {
        let (node, access) =
            (fixture.cluster.start_with_seeds(name, &NODES).await, Access::new(&fixture.data, None));
        access.set_outage(true);
        fixture.start_host(node, access).await;
        fixture.via(name, "x").perform(vec![Add(1)]).unwrap();
        calls.push(fixture.via(name, "x").run(vec![Add(1)]).send());
    }
    sleep(4 * SECOND).await;
    set_outage(&fixture, false);
    for call in calls {
        call.await.unwrap();
    }
    assert_eq!(fixture.entries("a", "x").await.len(), 6);
}
