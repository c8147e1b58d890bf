//! Repairs in one program (U40).

use super::*;

on_each_back_end!(u40_a_build_under_casts_loses_none_and_ends_no_process);

async fn u40_a_build_under_casts_loses_none_and_ends_no_process(kind: Kind) {
    let site = Site::new(kind).await;
    let mut shop = Shop::new(&site, 0, None);
    run_older_program(&shop, (0..100).map(Saved::offered).map(Some).collect()).await;
    shop.start().await;
    let mut rounds = 0;
    let casts = async {
        loop {
            rounds += 1;
            for key in 0..20 {
                shop.cast(key, Step::Visit);
                shop.cast(key, Step::SetEmail(format!("{key} {rounds}")));
            }
            shop.state(0).await;
        }
    };
    tokio::select! {
        biased;
        () = casts => {}
        () = shop.wait_until_ready() => {}
    }
    for key in 0..20 {
        assert_eq!(shop.state(key).await.visits, rounds);
    }
    assert_eq!(shop.starts(), 20);
    shop.assert_matches_states().await;
}

/// A repair that waits for an empty page never catches up with ascending order numbers.
#[tokio::test(start_paused = true)]
async fn u40_a_repair_ends_although_higher_keys_keep_arriving() {
    let mut shop = Shop::new(&Site::new(IN_MEMORY).await, 0, None);
    run_older_program(&shop, vec![Some(Saved::offered(0))]).await;
    let mut scan = shop.link.hold(Operation::Scan, LISTS);
    shop.start().await;
    let arrivals = async {
        for key in 100..120 {
            let _held = scan.await;
            scan = shop.link.hold(Operation::Scan, LISTS);
            shop.set(key, Saved::offered(1)).await;
        }
    };
    tokio::select! {
        () = arrivals => panic!("the repair follows the new keys"),
        () = shop.wait_until_ready() => shop.assert_matches_states().await,
    }
}

#[tokio::test(start_paused = true)]
async fn u40_reindex_corrects_only_the_differences_and_changes_no_state() {
    let shop = Shop::in_memory().await;
    shop.set_all((0..3).map(Saved::offered)).await;
    // These writes are those of a program that no host can see. The second has an older version.
    seed_state(&shop.orders.via(0), 2, &Saved::offered(9)).await;
    seed_state(&shop.orders.via(3), 1, &5).await;
    let records = shop.stored(PROCESSES).await;

    let scan = shop.link.hold(Operation::Scan, LISTS);
    let meanwhile = async {
        let _held = scan.await;
        assert_eq!(keys(shop.board()).await, [0, 1, 2]);
    };
    tokio::join!(shop.reindex(), meanwhile);
    assert_eq!(keys(shop.board()).await, [1, 2, 3, 0]);
    assert_eq!(shop.link.operations(Operation::Write, ENTRIES), 3 + 3);
    assert_eq!((shop.stored(PROCESSES).await, shop.starts(), shop.orders.count()), (records, 3, 3));
}

#[tokio::test(start_paused = true)]
async fn u40_a_starting_process_corrects_its_own_entries() {
    let shop = Shop::in_memory().await;
    seed_state(&shop.orders.via(1), 2, &Saved::with_email("ann")).await;
    shop.state(1).await;
    shop.assert_matches_states().await;
}

#[tokio::test(start_paused = true)]
async fn u40_a_repair_skips_and_reports_the_keys_whose_entries_it_cannot_compute() {
    let mut shop = Shop::new(&Site::new(IN_MEMORY).await, 0, None);
    let states = [Saved::with_tags(["panic"]), Saved::with_tags(["题".repeat(180)]), Saved::offered(1)];
    run_older_program(&shop, states.map(Some).into()).await;
    seed_state(&shop.orders.via(3), 2, &true).await;
    shop.start().await;
    assert_eq!(keys(shop.board()).await, [0, 1, 2]);
    shop.run(1, vec![Step::Visit]).await;
    let status = shop.status("tags").await;
    assert_eq!((status.checked, status.skipped, status.first_skipped.len()), (4, 3, 3));
    let expected = [("0", "planted"), ("1", "limit of 512"), ("3", "cannot be loaded")];
    for ((key, cause), expected) in status.first_skipped.iter().zip(expected) {
        assert_eq!(key, expected.0);
        assert_says(cause, expected.1);
    }

    shop.set(0, Saved::offered(0)).await;
    assert_eq!(keys(shop.board()).await, [1, 0, 2]);
}

#[tokio::test(start_paused = true)]
async fn u40_a_repair_continues_after_an_unconfirmed_commit() {
    let mut shop = Shop::new(&Site::new(IN_MEMORY).await, 0, None);
    run_older_program(&shop, ["ann", "bob"].map(Saved::with_email).map(Some).into()).await;
    shop.link.set(|faults| faults.loses_answer_in = Some(ENTRIES));
    shop.start().await;
    shop.assert_matches_states().await;
}
