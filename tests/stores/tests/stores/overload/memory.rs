//! The memory budget (U69).

use throng::durable::DurableOptions;

use super::*;

#[tokio::test(start_paused = true)]
async fn u69_beyond_the_budget_the_longest_idle_processes_stop_and_lose_nothing() {
    let store = Store::in_memory(&Node::new("shop"));
    // A process with a state of 23 KiB counts as 100 KiB.
    let options = DurableOptions::default().with(|options| options.memory_bytes_max = Some(5_000 << 10));
    let tills = Durable::new("small tills", &store).options(options);
    let shop = Shop::start(store, |_| tills).await;
    let [permanent, busy, popular] = [1_000, 1_001, 1_002];
    shop.tills.start_permanent(&permanent).await.unwrap();
    let slow = shop.tills.via(busy).sell(0, Work::Wait(MINUTE)).timeout(2 * MINUTE).send();
    shop.tills.via(popular).sold().await.unwrap();
    sleep(SECOND).await;
    let kept = || [permanent, busy, popular].map(|key| shop.tills.whereis(&key).unwrap());
    let before = kept();
    for key in 0..200 {
        shop.sell(key, Work::Pad(23 << 10)).await;
        shop.tills.via(popular).sold().await.unwrap();
        sleep(30 * MILLI).await;
        assert!(shop.tills.count() <= 53);
    }
    assert_eq!(kept(), before);
    assert!((160..200).all(|key| shop.tills.whereis(&key).is_some()));
    assert_eq!(durable_status("small tills", "evicted") as usize, 203 - shop.tills.count());
    slow.await.unwrap();
    assert_eq!(shop.sales().await, 201);
}

#[tokio::test(start_paused = true)]
async fn u69_the_records_of_a_node_have_a_small_budget_of_their_own() {
    #[derive(Clone, serde::Serialize, serde::Deserialize, throng::records::Record)]
    #[record("notes")]
    struct Note {
        text: String,
    }

    let store = Store::in_memory(&Node::new("notes"));
    let notes = throng::records::Records::<Note>::new(&store);
    store.node().start(&notes).await.unwrap();
    // Each counts as 1 MiB.
    let text = "x".repeat(256 << 10);
    let first = notes.create(Note { text: text.clone() }).await.unwrap();
    for _ in 0..40 {
        sleep(30 * MILLI).await;
        notes.create(Note { text: text.clone() }).await.unwrap();
    }
    sleep(SECOND).await;
    assert!((1..=32).contains(&notes.durable().count()), "{} run", notes.durable().count());
    assert!(notes.get(first).await.unwrap().text == text);
}
