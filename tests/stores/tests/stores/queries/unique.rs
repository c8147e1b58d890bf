//! Unique indexes (U39).

use std::time::Duration;

use super::*;

on_each_back_end!(
    u39_one_key_gets_a_value_that_the_keys_of_three_programs_add_at_once,
    u39_older_duplicates_are_named_and_keep_the_index_building_until_they_are_resolved,
);

pub(super) fn duplicate() -> DurableError {
    DurableError::Duplicate { index: "email".into() }
}

async fn u39_one_key_gets_a_value_that_the_keys_of_three_programs_add_at_once(kind: Kind) {
    let site = Site::new(kind).await;
    let shops = join_all((0..3).map(|node| Shop::open(&site, node))).await;
    for round in 0..10 {
        let email = format!("customer {round}");
        let claim = |key: u32| shops[key as usize % 3].send(key, vec![Step::SetEmail(email.clone())]);
        let mut winners = Vec::new();
        for (key, reply) in (0_u32..).zip(join_all((0..9).map(claim)).await) {
            match reply {
                Ok(_) => winners.push(key),
                Err(error) => assert_eq!(DurableError::of_call(&error), Some(&duplicate()), "{error}"),
            }
        }
        assert_eq!(winners.len(), 1);
        assert_eq!(keys(shops[0].orders.query(&EMAIL).eq(&email)).await, winners);
    }
    shops[0].assert_matches_states().await;
}

async fn u39_older_duplicates_are_named_and_keep_the_index_building_until_they_are_resolved(kind: Kind) {
    let site = Site::new(kind).await;
    let mut shop = Shop::open(&site, 0).await;
    shop.set(0, Saved::with_email("ann")).await;
    shop.stop().await;
    // The status names only ten of them.
    run_older_program(&shop, vec![Some(Saved::with_email("ann")); 13]).await;
    shop.start().await;
    until("the other indexes are ready", async || shop.board().count(0).await.is_ok()).await;
    let cause = shop.status("email").await.building.unwrap();
    assert_says(&cause, "12 key(s)");
    assert_says(&cause, "\"1\" and \"0\"");

    // Their other handlers work meanwhile.
    shop.run(9, vec![Step::Visit]).await;
    for key in (0..13).filter(|key| *key != 9) {
        assert!(shop.status("email").await.building.is_some());
        shop.run(key, vec![Step::SetEmail(key.to_string())]).await;
    }
    shop.wait_until_ready().await;
    shop.assert_matches_states().await;
    assert_eq!(shop.refusal(0, vec![Step::SetEmail("ann".into())]).await, duplicate());
}

#[tokio::test(start_paused = true)]
async fn u39_a_handler_that_adds_a_taken_value_changes_nothing_until_the_value_is_free() {
    let shop = Shop::in_memory().await;
    shop.set_all(["ann", "bob"].map(Saved::with_email)).await;
    let timer = Step::Schedule(Duration::from_secs(3_600), vec![]);
    let steps = vec![Step::Visit, Step::Insert(1, "tea".into()), timer, Step::SetEmail("ann".into())];
    assert_eq!(shop.refusal(1, steps.clone()).await, duplicate());
    let claim = || shop.orders.via(1).run(steps.clone()).idempotency_key("click");
    assert_eq!(DurableError::of_call(&claim().await.unwrap_err()), Some(&duplicate()));

    shop.run(0, vec![Step::Delete]).await;
    claim().await.unwrap();
    shop.set(2, Saved::with_email("bob")).await;
    assert_eq!(keys(shop.orders.query(&EMAIL)).await, [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn u39_casts_that_add_taken_values_fail_alone() {
    let shop = Shop::in_memory().await;
    shop.set(0, Saved::with_email("ann")).await;
    for _ in 0..10 {
        shop.cast(1, Step::Visit);
        shop.cast(1, Step::SetEmail("ann".into()));
    }
    assert_eq!(shop.state(1).await, Saved { visits: 10, ..Saved::default() });
}

#[tokio::test(start_paused = true)]
async fn u39_a_timer_that_adds_a_taken_value_fails_and_is_delivered_again() {
    let shop = Shop::in_memory().await;
    shop.set(0, Saved::with_email("ann")).await;
    shop.run(1, vec![Step::Schedule(Duration::ZERO, vec![Step::Visit, Step::SetEmail("ann".into())])]).await;
    until("the timer fails", async || shop.stored("throng.failing").await.len() == 1).await;
    shop.run(0, vec![Step::Delete]).await;
    until("the timer succeeds", async || keys(shop.orders.query(&EMAIL)).await == [1]).await;
    assert_eq!(shop.state(1).await.visits, 1);
}

#[tokio::test(start_paused = true)]
async fn u39_values_that_an_older_program_has_swapped_are_no_duplicates() {
    let mut shop = Shop::in_memory().await;
    shop.set_all(["ann", "bob"].map(Saved::with_email)).await;
    shop.stop().await;
    run_older_program(&shop, ["bob", "ann"].map(Saved::with_email).map(Some).into()).await;
    shop.start().await;
    assert_eq!(keys(shop.orders.query(&EMAIL)).await, [1, 0]);
}

#[tokio::test(start_paused = true)]
async fn u39_a_unique_index_is_not_ready_while_it_has_gaps_and_ignores_the_failures_of_other_indexes() {
    let mut shop = Shop::new(&Site::new(Kind::Memory).await, 0, None);
    let long = "题".repeat(180);
    let states = [
        Saved { tags: vec![long.clone()], ..Saved::with_email("ann") },
        Saved::with_email(&long),
        Saved::with_email(&long),
    ];
    run_older_program(&shop, states.map(Some).into()).await;
    shop.start().await;
    assert_says(shop.orders.query(&EMAIL).page().await.unwrap_err(), "lacks the values of 2 key(s)");
    shop.set(1, Saved::with_email("bob")).await;
    shop.orders.erase(&2).await.unwrap();
    assert_eq!(keys(shop.orders.query(&EMAIL)).await, [0, 1]);
    assert!(matches!(
        shop.refusal(3, vec![Step::SetEmail("ann".into())]).await,
        DurableError::Duplicate { .. }
    ));
}

#[tokio::test(start_paused = true)]
async fn u39_a_duplicate_that_arrives_during_the_build_keeps_the_index_building() {
    let mut shop = Shop::new(&Site::new(Kind::Memory).await, 0, None);
    run_older_program(&shop, vec![Some(Saved::with_email("ann"))]).await;
    let scan = shop.link.hold(Operation::Scan, LISTS);
    shop.start().await;
    let held = scan.await;
    shop.set(1, Saved::with_email("ann")).await;
    drop(held);
    tokio::time::sleep(Duration::from_secs(10)).await;
    assert_says(shop.orders.query(&EMAIL).page().await.unwrap_err(), "1 key(s)");
}
