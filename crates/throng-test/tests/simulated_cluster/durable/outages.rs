//! Nodes that cannot reach the store (U19).

use throng::durable::StoreError;

use super::{access::MISSING, journal::Step::*, *};

fn set_outage(site: &Site, has_outage: bool) {
    site.hosts.values().for_each(|host| host.access.set_outage(has_outage));
}

#[tokio::test(start_paused = true)]
async fn u19_a_short_outage_ends_no_process_and_fails_no_call() {
    let site = Site::start().await;
    let key = site.key_of("b");
    site.via("a", &key).run(vec![Add(1)]).await.unwrap();
    let process = site.hosts["b"].journals.whereis(&key);
    set_outage(&site, true);
    let call = site.via("a", &key).run(vec![Add(2)]).send();
    sleep(1_900 * MILLISECOND).await;
    set_outage(&site, false);
    assert_eq!((call.await.unwrap(), site.hosts["b"].journals.whereis(&key)), (2, process));
}

#[tokio::test(start_paused = true)]
async fn u19_a_node_without_the_store_gives_up_its_keys_and_takes_them_again() {
    let site = Site::start().await;
    let key = site.key_of("c");
    site.via("a", &key).run(vec![Add(1)]).await.unwrap();
    site.access("c").set_outage(true);
    for call in ["a", "c"].map(|from| site.via(from, &key).run(vec![Add(2)]).send()) {
        call.await.unwrap();
    }
    until("its processes have ended", || site.count("c") == 0).await;
    site.access("c").set_outage(false);
    until("it owns the key", || site.hosts["a"].journals.node_of(&key).unwrap() == "c").await;
    assert_eq!((site.entries("a", &key).await, site.count("c")), (vec![1, 2, 2], 1));
}

#[tokio::test(start_paused = true)]
async fn u19_without_a_majority_a_call_fails_within_any_timeout_and_names_the_missing_nodes() {
    let site = Site::start().await;
    let keys = [site.key_of("a"), site.key_of("b")];
    set_outage(&site, true);
    // The first attempts are in flight when their time ends. The later ones find no host.
    for (milliseconds, was_sent) in
        [(2, true), (50, true), (800, true), (5_000, false), (1, false), (20_000, false)]
    {
        let (began, timeout) = (Instant::now(), milliseconds * MILLISECOND);
        for call in keys.each_ref().map(|key| site.via("a", key).run(vec![Add(1)]).timeout(timeout).send()) {
            let expected =
                if was_sent { StoreError::unconfirmed(MISSING) } else { StoreError::unavailable(MISSING) };
            assert_eq!(cause::<StoreError>(call.await.unwrap_err()), expected, "{timeout:?}");
        }
        assert!(began.elapsed() <= timeout, "{:?} for {timeout:?} of virtual time", began.elapsed());
    }
    set_outage(&site, false);
    assert!(site.entries("a", &keys[1]).await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn u19_a_call_whose_commit_was_in_flight_at_the_outage_is_unconfirmed() {
    let site = Site::start().await;
    site.access("b").state().holds_answers = true;
    let call = site.via("a", &site.key_of("b")).run(vec![Add(1)]).send();
    until("the commit is applied", || site.access("b").state().applied == 1).await;
    set_outage(&site, true);
    assert_eq!(cause::<StoreError>(call.await.unwrap_err()), StoreError::unconfirmed(MISSING));
}

#[tokio::test(start_paused = true)]
async fn u19_the_error_of_the_owners_store_reaches_a_caller_on_another_node() {
    let site = Site::start().await;
    site.access("b").state().is_full = true;
    let error = site.via("a", &site.key_of("b")).run(vec![Add(1)]).await.unwrap_err();
    assert!(cause::<StoreError>(error).to_string().contains("no space left"));
}

#[tokio::test(start_paused = true)]
async fn u19_messages_wait_while_all_nodes_start_before_their_store() {
    let (mut site, mut calls) = (Site::empty(Setup::default()), Vec::new());
    for name in NODES {
        let (node, access) =
            (site.cluster.start_with_seeds(name, &NODES).await, Access::new(&site.data, None));
        access.set_outage(true);
        site.start_host(node, access).await;
        site.via(name, "x").perform(vec![Add(1)]).unwrap();
        calls.push(site.via(name, "x").run(vec![Add(1)]).send());
    }
    sleep(4 * SECOND).await;
    set_outage(&site, false);
    for call in calls {
        call.await.unwrap();
    }
    assert_eq!(site.entries("a", "x").await.len(), 6);
}
