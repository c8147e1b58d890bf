//! Erasures from other nodes (U45, U46).

use serde::{Deserialize, Serialize};
use throng::{
    durable::{DurableError, EraseError},
    events::{Aggregate, Aggregates, Commands, Decide},
};
use throng_cluster::__private::{Lane, Port};

use super::{journal::Step::*, wire::ANNOUNCE, *};

#[derive(Default, Serialize, Deserialize)]
struct Meter;

impl Aggregate for Meter {
    const KIND: &'static str = "meter";
    type Event = u32;

    fn apply(&mut self, _: &u32) {}

    fn commands(commands: &mut Commands<'_, Self>) {
        commands.add::<u32>();
    }
}

impl Decide<u32> for Meter {
    const NAME: &'static str = "read";
    type Rejection = ();

    fn decide(&self, reading: u32) -> Result<Vec<u32>, ()> {
        Ok(vec![reading])
    }
}

async fn start_meters(fixture: &JournalCluster) -> Vec<Aggregates<Meter>> {
    let mut all = Vec::new();
    for Host { node, store, .. } in fixture.hosts.values() {
        let meters = Aggregates::new(store).distributed(node.cluster());
        node.start(&meters).await.unwrap();
        all.push(meters);
    }
    all
}

#[tokio::test(start_paused = true)]
async fn u45_an_erasure_from_another_node_keeps_its_place_and_passes_a_deferred_call() {
    let fixture = JournalCluster::start().await;
    let key = fixture.key_of("c");
    let journal = fixture.via("a", &key);
    let deferred = journal.defer(vec![Add(1)]).send();
    let earlier = journal.run(vec![Sleep(SECOND), Schedule(SECOND, vec![Add(2)])]).send();
    let later = async { journal.run(vec![Add(3)]).await };
    let (erased, later) = tokio::join!(fixture.hosts["a"].journals.erase(&key), later);
    erased.unwrap();
    assert_eq!((earlier.await.unwrap(), later.unwrap()), (1, 1));
    deferred.await.unwrap_err();
    sleep(5 * SECOND).await;
    assert_eq!(fixture.entries("b", &key).await, [3]);
}

#[tokio::test(start_paused = true)]
async fn u45_a_late_copy_of_the_call_erases_no_later_state() {
    let mut fixture = JournalCluster::empty(Setup::default());
    fixture.start_node("a").await;
    let port = Port::new(fixture.cluster.start("other").await.cluster(), "durable journals");
    fixture.wait_for_same_owners().await;
    let attempt = b"\x01\x81\xa7Attempt\x88\xa3key\xa3\"x\"\xa4name\xacthrong.erase\xa4body\xc4\x00\
        \xa6caller\x07\xa5round\x01\xabversion_min\x00\xa9is_forced\xc2\xa4call\x88\xa6number\x01\
        \xa7attempt\x01\xa6lowest\x01\xa9confirmed\x90\xa8is_retry\xc2\
        \xb0remaining_micros\xce\x00\x4c\x4b\x40\xa8deadline\xc0\xabidempotency\xc0";
    for number in [1, 2] {
        fixture.via("a", "x").run(vec![Add(number)]).await.unwrap();
        let answer = port.request("a", Lane::Stream(0), attempt.as_slice()).await.unwrap();
        assert!(answer.starts_with(b"\x01\x81\xa4Done"));
    }
    assert_eq!(fixture.entries("a", "x").await, [2]);
}

#[tokio::test(start_paused = true)]
async fn u45_another_node_finishes_the_erasure_of_an_owner_that_crashes() {
    let mut fixture = JournalCluster::start().await;
    let key = fixture.key_of("c");
    let journal = fixture.via("a", &key);
    journal.run(vec![Add(1)]).idempotency_key("click").await.unwrap();
    let applied = fixture.access("c").state().applied;
    fixture.access("c").state().holds_answers = true;
    let erasure = tokio::spawn(fixture.hosts["a"].journals.erase(&key));
    until("the first commit is applied", || fixture.access("c").state().applied > applied).await;
    let later = journal.run(vec![Add(2)]).idempotency_key("click").timeout(60 * SECOND).send();
    fixture.crash("c").await;
    erasure.await.unwrap().unwrap();
    later.await.unwrap();
    assert_eq!(fixture.entries("b", &key).await, [2]);
}

#[tokio::test(start_paused = true)]
async fn u46_each_node_erases_and_gets_the_typed_error() {
    let fixture = JournalCluster::start().await;
    let all = start_meters(&fixture).await;
    for (id, eraser) in keys(9).zip(all.iter().cycle()) {
        all[0].dispatch(&id, 1_u32).await.unwrap().unwrap();
        eraser.erase(&id).await.unwrap();
        for meters in &all {
            assert_eq!(
                cause::<DurableError>(meters.dispatch(&id, 2_u32).await.unwrap_err()),
                DurableError::Erased
            );
            assert_eq!(meters.history(&id).next_page().await, Ok(None));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn u46_an_erasure_is_refused_while_a_released_program_is_a_host() {
    let mut fixture = JournalCluster::empty(Setup::default());
    fixture.start_node("a").await;
    let port = Port::new(fixture.cluster.start("old").await.cluster(), "durable meter");
    let meters = start_meters(&fixture).await.remove(0);
    meters.dispatch("x", 1_u32).await.unwrap().unwrap();
    port.request("a", Lane::Stream(0), ANNOUNCE).await.unwrap();
    match meters.erase("x").force().await {
        Err(EraseError::OutdatedHosts { nodes }) => assert_eq!(nodes, ["old"]),
        other => panic!("the erasure was not refused: {other:?}"),
    }
    fixture.cluster.crash("old").await;
    sleep(10 * SECOND).await;
    assert_eq!(meters.dispatch("x", 2_u32).await.unwrap(), Ok(2));
    meters.erase("x").await.unwrap();
}
