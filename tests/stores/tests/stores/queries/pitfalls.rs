//! Races that a simpler design would lose. Each scenario also runs with a planted fault, and has to show its
//! damage.

use throng::durable::PlantedFault;
use throng_test_support::backend::drop_conditions_of_repairs;

use super::{unique::duplicate, *};

on_each_back_end!(
    u39_casts_around_the_claims_of_one_value_by_64_keys_are_not_lost,
    u40_a_repair_overwrites_no_newer_entry,
    u40_a_repair_of_a_starting_process_loses_no_cast,
    u40_queries_equal_the_states_after_a_rollback_and_a_second_upgrade,
    u44_a_stored_item_that_one_commit_replaces_and_removes_is_gone,
    u44_two_hosts_that_write_only_items_conflict,
    u44_a_page_has_the_items_of_a_commit_that_ends_during_its_scan,
);

async fn u39_casts_around_the_claims_of_one_value_by_64_keys_are_not_lost(kind: Kind) {
    let site = Site::new(kind).await;
    let visits = async |fault| {
        let shop = Shop::open_with(&site, 0, fault).await;
        // A commit of key 0 is in flight, so its next cast still waits when its claim arrives.
        let commit = shop.link.hold(Operation::Write, PROCESSES);
        shop.cast(0, Step::Visit);
        let commit = commit.await;
        let claim = |shop: &Shop, key| {
            shop.cast(key, Step::Visit);
            let reply = shop.send(key, vec![Step::SetEmail("ann".into())]);
            shop.cast(key, Step::Visit);
            reply
        };
        let last = claim(&shop, 0);
        shop.wait_until_handled(3).await;
        let other = Shop::open_with(&site, 1, fault).await;
        let mut replies = join_all((1..64).map(|key| claim(&other, key))).await;
        drop(commit);
        replies.push(last.await);
        let errors = Vec::from_iter(replies.iter().filter_map(|reply| reply.as_ref().err()));
        assert_eq!(errors.len(), 63);
        assert!(errors.iter().all(|error| DurableError::of_call(error) == Some(&duplicate())), "{errors:?}");
        let others = join_all((1..64).map(|key| other.state(key))).await;
        (shop.state(0).await.visits, others.iter().map(|saved| saved.visits).sum::<u32>())
    };
    assert_eq!(visits(None).await, (3, 63 * 2));
    assert_eq!(visits(Some(PlantedFault::UniqueSharesBatch)).await.0, 2);
}

async fn u40_a_repair_overwrites_no_newer_entry(kind: Kind) {
    let differences = async |rewrite| {
        let site = Site::new(kind).await;
        let mut shop = Shop::new(&site, 0, None);
        shop.link.set(|faults| faults.rewrite = rewrite);
        run_older_program(&shop, vec![Some(Saved::offered(1))]).await;
        let scan = shop.link.hold(Operation::Scan, LISTS);
        shop.start().await;
        let scan = scan.await;
        shop.set(0, Saved::offered(2)).await;
        drop(scan);
        shop.wait_until_ready().await;
        shop.differences().await
    };
    assert_eq!(differences(None).await, [""; 0]);
    assert_eq!(differences(Some(drop_conditions_of_repairs)).await, ["0: (Offered, 1) "]);
}

async fn u40_a_repair_of_a_starting_process_loses_no_cast(kind: Kind) {
    let site = Site::new(kind).await;
    let visits_and_starts = async |fault| {
        let mut shop = Shop::new(&site, 0, fault);
        run_older_program(&shop, vec![Some(Saved::offered(1))]).await;
        let scan = shop.link.hold(Operation::Scan, LISTS);
        let load = shop.link.hold(Operation::Get, LISTS);
        let commit = shop.link.hold(Operation::Write, PROCESSES);
        shop.start().await;
        for _ in 0..5 {
            shop.cast(0, Step::Visit);
        }
        // The repair changes the list after the process has read it.
        let load = load.await;
        drop(scan.await);
        shop.wait_until_ready().await;
        drop(load);
        shop.wait_until_handled(5).await;
        drop(commit.await);
        (shop.state(0).await.visits, shop.starts())
    };
    assert_eq!(visits_and_starts(None).await, (5, 1));
    assert_eq!(visits_and_starts(Some(PlantedFault::RepairEndsProcess)).await, (0, 2));
}

async fn u40_queries_equal_the_states_after_a_rollback_and_a_second_upgrade(kind: Kind) {
    let site = Site::new(kind).await;
    let differences_and_items = async |fault| {
        let mut shop = Shop::new(&site, 0, fault);
        run_older_program(&shop, ["ann", "bob", "cy"].map(Saved::with_email).map(Some).into()).await;
        shop.start().await;
        shop.wait_until_ready().await;
        shop.assert_matches_states().await;
        join_all((0..3).map(|key| shop.run(key, vec![Step::Insert(1, "tea".into())]))).await;
        shop.stop().await;

        let changes =
            vec![None, Some(Saved::offered(1)), Some(Saved::default()), Some(Saved::with_email("di"))];
        run_older_program(&shop, changes).await;
        shop.start().await;
        shop.wait_until_ready().await;
        let differences = shop.differences().await;
        // A starting host removes hidden items without waiting for its interval.
        shop.restart().await;
        until("the cleanup ends", async || shop.stored("throng.cleanup").await.is_empty()).await;
        let items = shop.stored(ITEMS).await.len();
        assert_eq!(join_all((0..3).map(|key| shop.item_numbers(key))).await, [vec![], vec![1], vec![1]]);
        (differences.len(), items)
    };
    assert_eq!(differences_and_items(None).await, (0, 2));
    assert_eq!(differences_and_items(Some(PlantedFault::RepairIgnoresDeletions)).await, (2, 3));
}

async fn u44_a_stored_item_that_one_commit_replaces_and_removes_is_gone(kind: Kind) {
    let site = Site::new(kind).await;
    let items = async |fault| {
        let shop = Shop::open_with(&site, 0, fault).await;
        shop.run(0, (1..=3).map(|number| Step::Insert(number, "tea".into())).collect()).await;
        shop.run(0, vec![Step::Insert(1, "milk".into()), Step::Remove(1)]).await;
        // The same in two handlers, which share their batch.
        let commit = shop.link.hold(Operation::Write, PROCESSES);
        shop.cast(0, Step::Visit);
        let commit = commit.await;
        for step in [Step::Insert(2, "milk".into()), Step::Remove(2), Step::Visit] {
            shop.cast(0, step);
        }
        shop.wait_until_handled(6).await;
        drop(commit);
        shop.state(0).await;
        shop.item_numbers(0).await
    };
    assert_eq!(items(None).await, [3]);
    assert_eq!(items(Some(PlantedFault::RemovalCancelsPut)).await, [1, 2, 3]);
}

async fn u44_two_hosts_that_write_only_items_conflict(kind: Kind) {
    let site = Site::new(kind).await;
    let items = async |fault| {
        let one = Shop::open_with(&site, 0, fault).await;
        let two = Shop::open_with(&site, 1, fault).await;
        two.state(0).await;
        // The stored reply of a call would make a record.
        one.cast(0, Step::Insert(1, "tea".into()));
        one.state(0).await;
        two.run(0, vec![Step::Insert(2, "milk".into())]).await;
        two.item_numbers(0).await
    };
    assert_eq!(items(None).await, [1, 2]);
    assert_eq!(items(Some(PlantedFault::ItemsWithoutRecord)).await, [2]);
}

async fn u44_a_page_has_the_items_of_a_commit_that_ends_during_its_scan(kind: Kind) {
    let site = Site::new(kind).await;
    let items = async |fault| {
        let shop = Shop::open_with(&site, 0, fault).await;
        shop.run(0, vec![Step::Insert(1, "tea".into())]).await;
        let commit = shop.link.hold(Operation::Write, ITEMS);
        let scan = shop.link.hold(Operation::Scan, ITEMS);
        let write = shop.send(0, vec![Step::Remove(1), Step::Insert(2, "milk".into())]);
        let read = shop.send(0, vec![Step::Page(ItemQuery::all())]);
        let scan = scan.await;
        drop(commit.await);
        write.await.unwrap();
        drop(scan);
        read.await.unwrap().remove(0).unwrap().numbers()
    };
    assert_eq!(items(None).await, [2]);
    assert_eq!(items(Some(PlantedFault::PendingItemsCopiedLate)).await, [1]);
}
