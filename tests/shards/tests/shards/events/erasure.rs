//! Erasure of sharded aggregates.

use std::time::Duration;

use throng::prelude::*;
use throng_durable::{DurableError, EraseError, events::Projector, inspect};
use throng_test_support::{HANG, until};

use super::fixture::*;

#[tokio::test(start_paused = true)]
async fn z6_an_erasure_needs_no_third_shard_and_projectors_pass_it_after_a_move() {
    let links = links();
    let bank = Bank::start(sharded_store(&Node::new("a"), &links).await).await;
    deposit_to_all(&bank.accounts).await;
    bank.rebalance().await;
    let id = ids().find(|id| bank.is_on(id, "two")).unwrap();
    links[2].set_cut(true);
    bank.accounts.erase(&id).await.unwrap();
    links[2].set_cut(false);
    // Its checkpoint is now the removal of the event.
    bank.projector.catch_up(HANG).await.unwrap();
    bank.retire("two").await;

    let neighbour = neighbour_of(&id);
    deposit(&bank.accounts, &neighbour, [1]).await;
    bank.projector.catch_up(HANG).await.unwrap();
    assert_eq!((bank.versions.get(&id), bank.versions.get(&neighbour)), (None, Some(1)));
    assert_eq!(history(&bank.accounts, &id).await, []);
    let error = bank.accounts.dispatch(&id, Deposit(vec![1])).await.unwrap_err();
    assert_eq!(DurableError::of_call(&error), Some(&DurableError::Erased));
}

#[tokio::test(start_paused = true)]
async fn z6_an_erasure_waits_for_the_partition_of_its_slot_unless_it_is_forced() {
    let links = links();
    let bank = Bank::start(sharded_store(&Node::new("a"), &links).await).await;
    let fragile = Projector::handler("fragile", &bank.accounts, |recorded, _| {
        if recorded.event == 1 { Ok(()) } else { Err("bad".into()) }
    });
    bank.store.node().start(&fragile).await.unwrap();
    deposit_to_all(&bank.accounts).await;
    bank.rebalance().await;
    let id = ids().find(|id| bank.is_on(id, "two")).unwrap();
    let neighbour = neighbour_of(&id);
    deposit(&bank.accounts, &id, [2]).await;
    deposit(&bank.accounts, &neighbour, [1]).await;
    fragile.catch_up(HANG).await.unwrap_err();

    let distant = ids().find(|other| slot(other) / 128 != slot(&id) / 128).unwrap();
    bank.accounts.erase(&distant).await.unwrap();
    let error = bank.accounts.erase(&neighbour).timeout(Duration::from_secs(2)).await.unwrap_err();
    assert!(matches!(&error, EraseError::Timeout { projectors } if *projectors == ["fragile"]), "{error}");

    // A node without the aggregates removes the event at which the handler has its checkpoint.
    let operator = sharded_store(&Node::new("operator"), &links).await;
    inspect::erase(&operator, "account", &format!("{id:?}"), true).await.unwrap();
    assert_eq!(history(&bank.accounts, &id).await, []);
    let refused = inspect::erase(&operator, "fragile", "\"any\"", true).await;
    assert!(matches!(refused, Err(EraseError::IsProjector { .. })));
    bank.retire("two").await;
    fragile.resume().await.unwrap();
    fragile.catch_up(HANG).await.unwrap();
    until("the cleanup finishes", async || history(&bank.accounts, &neighbour).await.is_empty()).await;
}
