//! Timers, posted messages and expiry on several nodes (U16, U17).

use throng::durable::{KeyRange, Space};

use super::{journal::Step::*, *};

#[tokio::test(start_paused = true)]
async fn u17_a_posted_message_is_delivered_on_its_owner_without_waiting_for_a_scan() {
    let fixture = JournalCluster::start().await;
    let (sender, receiver) = (fixture.key_of("a"), fixture.key_of("b"));
    for count in 1..=5 {
        fixture.via("a", &sender).run(vec![Post(receiver.clone(), vec![Add(1), Note])]).await.unwrap();
        sleep(50 * MILLISECOND).await;
        assert_eq!(fixture.runs.nodes(), vec!["b"; count]);
    }
}

#[tokio::test(start_paused = true)]
async fn u17_the_timers_of_a_dead_node_fire_once_on_the_next_owners() {
    let mut fixture = JournalCluster::start().await;
    let keys = Vec::from_iter(fixture.keys_of("c").take(10));
    for key in &keys {
        fixture.via("a", key).run(vec![Schedule(3 * SECOND, vec![Add(1), Note])]).await.unwrap();
    }
    fixture.crash("c").await;
    sleep(2_800 * MILLISECOND).await;
    assert!(fixture.runs.nodes().is_empty());
    sleep(300 * MILLISECOND).await;
    let owners = Vec::from_iter(keys.iter().map(|key| fixture.hosts["a"].journals.node_of(key).unwrap()));
    assert_eq!(fixture.runs.nodes(), owners);
    for key in &keys {
        assert_eq!(fixture.entries("b", key).await, [1]);
    }
}

#[tokio::test(start_paused = true)]
async fn u16_timers_take_effect_once_although_both_sides_of_a_partition_deliver_them() {
    let fixture = JournalCluster::start().await;
    for key in keys(20) {
        fixture.via("a", &key).run(vec![Schedule(5 * SECOND, vec![Note, Add(1)])]).await.unwrap();
    }
    fixture.cluster.partition(&["c"]);
    sleep(8 * SECOND).await;
    fixture.cluster.repair().await;
    assert!(fixture.runs.nodes().len() > 20);
    for key in keys(20) {
        assert_eq!(fixture.entries("b", &key).await, [1]);
    }
}

#[tokio::test(start_paused = true)]
async fn u17_the_backlog_of_one_node_delays_no_message_of_another() {
    let fixture = JournalCluster::start().await;
    let mut steps = vec![Post(fixture.key_of("c"), vec![Sleep(3_600 * SECOND)]); 3_000];
    steps.push(Schedule(SECOND, vec![Note]));
    fixture.via("a", &fixture.key_of("a")).run(steps).await.unwrap();
    sleep(1_100 * MILLISECOND).await;
    assert_eq!(fixture.runs.nodes(), ["a"]);
}

#[tokio::test(start_paused = true)]
async fn u14_expired_entries_are_removed_without_a_conflict_for_a_running_process() {
    let options = DurableOptions::default().with(|options| options.keep_replies_for = SECOND);
    let fixture = JournalCluster::with(Setup { options, ..Setup::default() }).await;
    let [deleted, running] = Vec::from_iter(fixture.keys_of("c").take(2)).try_into().unwrap();
    fixture.via("a", &deleted).run(vec![Add(1)]).idempotency_key("k").await.unwrap();
    for key in [&deleted, &running] {
        fixture.via("a", key).run(vec![Delete]).await.unwrap();
    }
    fixture.entries("a", &running).await;
    sleep(190 * SECOND).await;
    let count = async |space| {
        fixture.hosts["a"]
            .store
            .scan(&Space::new(space), KeyRange::prefix("journals"), 9)
            .await
            .unwrap()
            .len()
    };
    assert_eq!((count("throng.processes").await, count("throng.replies").await), (1, 0));
    fixture.via("a", &running).perform(vec![Add(1)]).unwrap();
    assert_eq!((fixture.entries("a", &running).await, fixture.conflicts()), (vec![1], 0));
}

/// Restate #4129: a message above the limit between nodes was sent again for ever.
#[tokio::test(start_paused = true)]
async fn u13_a_reply_that_is_too_large_for_another_node_fails_once_and_is_logged_with_its_size() {
    let (log, _guard) = throng_test_support::Log::capture();
    let fixture = JournalCluster::start().await;
    let journal = fixture.via("a", &fixture.key_of("b"));
    assert!(matches!(journal.padding(33 << 20).await, Err(CallError::ReplyDropped { .. })));
    assert!(log.text().contains("a reply is too large to send to another node"), "{}", log.text());
    assert!(log.text().contains("`message_bytes_max`"));
    assert_eq!(journal.padding(3).await.unwrap(), "xxx");
}
