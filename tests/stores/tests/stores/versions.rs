//! States, events and messages of the previous and the next program (U49 to U51).

use std::time::Duration;

use futures_util::future::join_all;
use throng::{
    durable::{DurableOptions, MigrateAllError},
    prelude::*,
    store::{Store, inspect},
};
use throng_test::seed_state;
use throng_test_support::{HANG, eventually};

use crate::{
    account::{self, deposit, history},
    carts::{
        new::{self, DurableCartClient as _},
        old::{self, DurableCartClient as _},
    },
    site::{Kind, Site},
};

on_back_ends!(
    [memory, folder, one_voter, voters, postgres, memory_shards, server_shards]:
    u49_a_lazily_migrated_state_is_saved_only_when_it_changes,
    u49_migrate_all_saves_the_older_states_and_loses_no_cast,
    u50_a_newer_state_is_read_up_to_the_maximum_and_saved_with_the_own_version,
    u50_newer_events_are_converted_once_and_stay_as_they_are,
    u51_an_undecodable_timer_stays_stored_and_its_process_keeps_running,
    u14_a_repeat_is_recognised_after_an_optional_argument_was_added,
);

async fn start<S: Persist<Args = String>>(site: &Site, is_lazy: bool) -> (Durable<S>, ProcessId) {
    let options = DurableOptions::default().with(|options| options.lazy_migration = is_lazy);
    let carts = Durable::new("carts", &site.stores[0]).options(options);
    let host = site.nodes[0].start(&carts).await.unwrap().id();
    (carts, host)
}

async fn stop(site: &Site, host: ProcessId) {
    site.nodes[0].stop(host, Exit::Shutdown, None).await.unwrap();
}

async fn version(store: &Store, key: &str) -> u32 {
    inspect::process(store, "carts", &format!("{key:?}")).await.unwrap().unwrap().state.unwrap().version
}

async fn u49_a_lazily_migrated_state_is_saved_only_when_it_changes(kind: Kind) {
    let site = Site::new(kind).await;
    for (is_lazy, version_after_read) in [(true, 1), (false, 2)] {
        let (carts, host) = start::<new::Cart>(&site, is_lazy).await;
        let alice = carts.via("alice".into());
        seed_state(&alice, 1, &5).await;
        assert_eq!(alice.add(None, 0).timeout(HANG).await.unwrap(), 5);
        alice.give_later(10 * HANG).timeout(HANG).await.unwrap();
        assert_eq!(version(&site.stores[1], "alice").await, version_after_read);
        assert_eq!(alice.add(None, 1).timeout(HANG).await.unwrap(), 6);
        assert_eq!(version(&site.stores[1], "alice").await, 2);
        stop(&site, host).await;
    }
}

async fn u49_migrate_all_saves_the_older_states_and_loses_no_cast(kind: Kind) {
    let site = Site::new(kind).await;
    let (carts, _) = start::<new::Cart>(&site, true).await;
    let all = Vec::from_iter((0..100).map(|key| carts.via(key.to_string())));
    join_all(all.iter().map(|cart| seed_state(cart, 1, &5))).await;
    seed_state(&carts.via("broken".into()), 1, &true).await;
    join_all(all[..20].iter().map(|cart| cart.add(None, 0).timeout(HANG).send())).await;
    let cast = async {
        for cart in &all[..10] {
            cart.give(0).unwrap();
            assert_eq!(cart.add(None, 0).timeout(HANG).await.unwrap(), 6);
        }
    };
    let (result, ()) = tokio::join!(carts.migrate_all(), cast);
    let Err(MigrateAllError::Incomplete { migrated: 90..=100, failed: 1, key, cause, .. }) = result else {
        panic!("{result:?}")
    };
    assert_eq!(key, "broken");
    assert!(cause.contains("the migration of the state from version 1 failed"), "{cause}");
    for key in 0..100 {
        assert_eq!(version(&site.stores[1], &key.to_string()).await, 2);
    }
    eventually("only the processes in use remain", || carts.count() == 20).await;
    assert_eq!(all[99].add(None, 0).timeout(HANG).await.unwrap(), 5);

    seed_state(&carts.via("broken".into()), 1, &1).await;
    assert_eq!(carts.migrate_all().await, Ok(1));
    assert_eq!(carts.migrate_all().await, Ok(0));
}

async fn u50_a_newer_state_is_read_up_to_the_maximum_and_saved_with_the_own_version(kind: Kind) {
    let site = Site::new(kind).await;
    let (carts, _) = start::<old::Cart>(&site, false).await;
    let alice = carts.via("alice".into());
    seed_state(&alice, 2, &550).await;
    assert_eq!(alice.add(0).timeout(HANG).await.unwrap(), 5);
    assert_eq!(carts.migrate_all().await, Ok(0));
    assert_eq!(version(&site.stores[1], "alice").await, 2);
    assert_eq!(alice.add(1).timeout(HANG).await.unwrap(), 6);
    assert_eq!(version(&site.stores[1], "alice").await, 1);

    let bob = carts.via("bob".into());
    seed_state(&bob, 3, &1).await;
    let error = bob.add(1).timeout(HANG).await.unwrap_err();
    assert!(error.to_string().contains("supports only versions up to 2"), "{error}");
    assert_eq!(version(&site.stores[1], "bob").await, 3);
}

/// Commanded #531: conversions also ran on new events.
async fn u50_newer_events_are_converted_once_and_stay_as_they_are(kind: Kind) {
    let site = Site::new(kind).await;
    let (in_cents, host) = account::start::<new::Wallet>(&site.nodes[0], &site.stores[0]).await;
    deposit(&in_cents, "alice", [750]).await;
    stop(&site, host).await;
    let (in_euros, _) = account::start::<old::Wallet>(&site.nodes[1], &site.stores[1]).await;
    assert_eq!(deposit(&in_euros, "alice", [1]).await, 2);
    assert!(history(&in_euros, "alice").await.iter().map(|recorded| recorded.event).eq([7, 1]));
    assert!(history(&in_cents, "alice").await.iter().map(|recorded| recorded.event).eq([750, 100]));
}

async fn u51_an_undecodable_timer_stays_stored_and_its_process_keeps_running(kind: Kind) {
    let site = Site::new(kind).await;
    let store = &site.stores[0];
    // On a busy machine, the old program may deliver the timer itself.
    for round in 0.. {
        let key = round.to_string();
        let (carts, host) = start::<old::Cart>(&site, true).await;
        carts.via(key.clone()).give_later(Duration::from_secs(1 << round)).timeout(HANG).await.unwrap();
        stop(&site, host).await;
        let (carts, host) = start::<new::Cart>(&site, true).await;
        if carts.via(key.clone()).add(None, 1).timeout(HANG).await.unwrap() > 1 {
            stop(&site, host).await;
            continue;
        }
        let process = carts.whereis(&key).unwrap();
        let stored = async || inspect::process(store, "carts", &format!("{key:?}")).await.unwrap().unwrap();
        while !stored().await.timers[0].is_failing {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        assert_eq!(carts.via(key.clone()).add(None, 1).timeout(HANG).await.unwrap(), 2);
        assert_eq!(carts.whereis(&key), Some(process));
        stop(&site, host).await;

        let (carts, _) = start::<old::Cart>(&site, true).await;
        eventually("the timer starts the process", || carts.count() == 1).await;
        return assert_eq!(carts.via(key).add(0).timeout(HANG).await.unwrap(), 3);
    }
}

async fn u14_a_repeat_is_recognised_after_an_optional_argument_was_added(kind: Kind) {
    let site = Site::new(kind).await;
    let (carts, host) = start::<old::Cart>(&site, true).await;
    assert_eq!(carts.via("alice".into()).add(5).idempotency_key("click").timeout(HANG).await.unwrap(), 5);
    stop(&site, host).await;
    let (carts, _) = start::<new::Cart>(&site, true).await;
    let repeat =
        |tip, euros| carts.via("alice".into()).add(tip, euros).idempotency_key("click").timeout(HANG);
    assert_eq!(repeat(None, 5).await.unwrap(), 5);
    for (tip, euros) in [(Some(0), 5), (None, 0), (Some(5), 0)] {
        assert!(matches!(repeat(tip, euros).await, Err(CallError::NotAccepted { .. })));
    }
}
