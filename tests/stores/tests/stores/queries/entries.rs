//! The entries of a state, and their limits (U35, U36).

use super::*;

on_each_back_end!(u35_entries_are_committed_with_their_state_and_only_if_they_change);

async fn u35_entries_are_committed_with_their_state_and_only_if_they_change(kind: Kind) {
    let site = Site::new(kind).await;
    let mut shop = Shop::open(&site, 0).await;
    let commit = shop.link.hold(Operation::Write, ENTRIES);
    let reply = shop.send(1, vec![Step::Set(Saved::with_tags(["cold", "heavy"]))]);
    let commit = commit.await;
    assert_eq!((shop.stored(PROCESSES).await.len(), shop.stored(ENTRIES).await.len()), (0, 0));
    drop(commit);
    reply.await.unwrap();
    assert_eq!(keys(shop.orders.query(&TAGS)).await, [1, 1]);

    shop.run(1, vec![Step::Visit]).await;
    shop.restart().await;
    shop.run(1, vec![Step::Visit]).await;
    let writes = || [ENTRIES, LISTS].map(|space| shop.link.operations(Operation::Write, space));
    assert_eq!(writes(), [3, 1]);

    // One summary changes, and one entry goes.
    shop.set(1, Saved { note: "ring".into(), ..Saved::with_tags(["cold"]) }).await;
    assert_eq!(writes(), [5, 2]);
    assert_eq!(rows(shop.board()).await, [Row { key: 1, value: (Stage::New, 0), summary: "ring".into() }]);

    shop.link.set(|faults| faults.loses_answer_in = Some(ENTRIES));
    shop.run(1, vec![Step::SetEmail("ann".into()), Step::Visit]).await;
    assert_eq!(shop.state(1).await.visits, 1);
    shop.assert_matches_states().await;
}

#[tokio::test(start_paused = true)]
async fn u35_an_unchanged_summary_with_a_hash_set_is_not_written() {
    let mut shop = Shop::in_memory().await;
    shop.set(1, Saved { couriers: Some((0..30).collect()), ..Saved::default() }).await;
    shop.run(1, vec![Step::Visit]).await;
    shop.restart().await;
    shop.state(1).await;
    shop.reindex().await;
    assert_eq!(shop.link.operations(Operation::Write, ENTRIES), 2);
}

#[tokio::test(start_paused = true)]
async fn u35_a_default_or_deleted_state_has_no_entries() {
    let shop = Shop::in_memory().await;
    shop.set_all(["ann", "bob"].map(Saved::with_email)).await;
    shop.set(0, Saved::default()).await;
    shop.run(1, vec![Step::Delete, Step::SetEmail("cy".into())]).await;
    shop.state(2).await;
    assert_eq!((shop.stored(ENTRIES).await, shop.stored(LISTS).await), (vec![], vec![]));

    shop.run(3, vec![Step::Insert(1, "tea".into())]).await;
    shop.reindex().await;
    assert_eq!(shop.stored(ENTRIES).await, []);
}

#[tokio::test(start_paused = true)]
async fn u35_a_repeated_value_of_one_state_is_one_entry() {
    let shop = Shop::in_memory().await;
    shop.set(1, Saved::with_tags(["cold"; 100])).await;
    assert_eq!(keys(shop.orders.query(&TAGS)).await, [1]);
}

#[tokio::test(start_paused = true)]
async fn u35_a_handler_that_exceeds_a_limit_of_entries_changes_nothing() {
    let shop = Shop::in_memory().await;
    // Both encodings add three bytes to these strings.

    let value: fn(usize) -> Saved = |bytes| Saved::with_email(&"x".repeat(bytes - 3));
    let summary: fn(usize) -> Saved = |bytes| Saved { note: "x".repeat(bytes - 3), ..Saved::default() };
    for (state, max) in [(value, 512), (summary, 1_024)] {
        shop.set(1, state(max)).await;
        let error = shop.refusal(1, vec![Step::Insert(1, "tea".into()), Step::Set(state(max + 1))]).await;
        assert!(matches!(error, DurableError::TooLarge { limit, .. } if limit == max), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn u35_a_handler_whose_index_function_panics_changes_nothing() {
    let shop = Shop::in_memory().await;
    shop.set(1, Saved::offered(5)).await;
    let error = shop.refusal(1, vec![Step::Set(Saved::with_tags(["panic"]))]).await;
    assert_says(&error, "\"tags\"");
    assert_says(&error, "planted");
}

#[tokio::test(start_paused = true)]
async fn u35_a_state_has_thousands_of_entries_up_to_a_limit_in_bytes() {
    let shop = Shop::in_memory().await;
    shop.set(1, Saved::with_tags(0..3_000)).await;
    assert_eq!(keys(shop.orders.query(&TAGS).eq("2999")).await, [1]);
    assert_says(shop.refusal(1, vec![Step::Set(Saved::with_tags(0..10_000))]).await, "524288");
}
