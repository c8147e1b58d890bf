//! Transactions over shared tables (U25).

use std::{
    panic::AssertUnwindSafe,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, Ordering::SeqCst},
    },
    time::Duration,
};

use futures_util::{FutureExt, future::join_all};
use throng::durable::{Condition, SharedTable, SharedTableError, Store, Transaction};
use throng_test_support::{Rng, backend::Link, seed};
use tokio::time::timeout;

use crate::{
    site::{Kind, Site, table},
    tables::entries,
};

type Numbers = SharedTable<u32, i64>;

on_each_back_end!(
    u25_a_transaction_that_fails_or_is_refused_writes_nothing,
    u25_each_view_of_transfers_on_three_nodes_has_the_same_sum,
    u25_two_transactions_cannot_both_rely_on_what_the_other_changes,
    u25_control_reads_without_conditions_allow_write_skew,
    u25_a_result_without_writes_is_current,
    u25_iterations_and_limits_notice_new_keys,
    u25_each_of_three_busy_nodes_progresses_on_one_key,
    u25_batches_that_grow_by_a_table_while_they_hold_a_lock_do_not_deadlock,
);

async fn pair(store: &Store) -> (Numbers, Numbers) {
    (table(store, "left").await, table(store, "right").await)
}

async fn u25_a_transaction_that_fails_or_is_refused_writes_nothing(kind: Kind) {
    let site = Site::new(kind).await;
    let store = &site.stores[0];
    let (left, texts) = (table::<u32, i64>(store, "left").await, table::<u8, String>(store, "texts").await);
    let write = |count: u8, bytes: usize, result: Option<Result<(), ()>>| {
        store.transaction((&left, &texts), move |(left, texts)| {
            left.put(1, left.get(&1).unwrap_or(0) + 1);
            (0..count).for_each(|key| texts.put(key, "x".repeat(bytes)));
            result.expect("planted")
        })
    };
    let results = tokio::join!(
        write(1, 1, Some(Ok(()))),
        write(2, 2, Some(Err(()))),
        AssertUnwindSafe(write(2, 2, None)).catch_unwind(),
        write(2, 2 << 20, Some(Ok(()))),
        write(5, 1_000_000, Some(Ok(()))),
        write(0, 0, Some(Ok(()))),
    );
    use SharedTableError::{Encode, Invalid, TooLarge};
    assert!(matches!(
        results,
        (Ok(Ok(())), Ok(Err(())), Err(_), Err(Encode(_)), Err(TooLarge { .. }), Ok(Ok(())))
    ));
    assert_eq!(entries(&table::<u32, i64>(&site.stores[1], "left").await), [(1, 2)].into());
    assert_eq!(entries(&table::<u8, String>(&site.stores[1], "texts").await), [(0, "x".into())].into());

    let foreign = table::<u32, i64>(&Store::in_memory(&site.nodes[0]), "right").await;
    assert!(
        matches!(store.read_tables(&foreign, |_| ()).await, Err(Invalid(text)) if text.contains("own store"))
    );
    assert!(matches!(store.read_tables((&left, &foreign), |_| ()).await, Err(Invalid(_))));
    assert!(
        matches!(store.read_tables((&left, &left), |_| ()).await, Err(Invalid(text)) if text.contains("twice"))
    );
}

/// Also the runs that are dropped after a conflict count.
async fn u25_each_view_of_transfers_on_three_nodes_has_the_same_sum(kind: Kind) {
    let (site, seed, wrong_sums) = (Site::new(kind).await, seed("transfers"), Arc::new(AtomicU32::new(0)));
    let transfers = async |store: &Store, (left, right): &(Numbers, Numbers), mut rng: Rng| {
        for _ in 0..15 {
            let (from, to, is_audit, wrong_sums) =
                (rng.below(50), rng.below(50), rng.one_in(4), wrong_sums.clone());
            let transfer = store.transaction((left, right), move |(left, right)| {
                if is_audit && left.iter().chain(right.iter()).map(|(_, money)| money).sum::<i64>() != 0 {
                    wrong_sums.fetch_add(1, SeqCst);
                }
                left.update(from, |money| *money.get_or_insert(0) -= 1);
                right.update(to, |money| *money.get_or_insert(0) += 1);
                Ok::<_, ()>(())
            });
            assert_eq!(transfer.await, Ok(Ok(())));
        }
    };
    let pairs = join_all(site.stores.iter().map(pair)).await;
    join_all((0..12).map(|client| {
        transfers(&site.stores[client % 3], &pairs[client % 3], Rng::from(seed ^ client as u64))
    }))
    .await;
    let sums = site.stores[0].read_tables((&pairs[0].0, &pairs[0].1), |(left, right)| {
        [left, right].map(|table| table.iter().map(|(_, money)| money).sum::<i64>())
    });
    assert_eq!((sums.await, wrong_sums.load(SeqCst)), (Ok([-180, 180]), 0));
}

/// Each of two nodes clears its own row if the other row is still set. Returns whether both did in some
/// round.
async fn has_write_skew(kind: Kind, rewrite: Option<fn(&mut Transaction)>) -> bool {
    let site = Site::new(kind).await;
    let mut stores = site.stores.clone();
    if rewrite.is_some() {
        for (store, node) in stores.iter_mut().zip(&site.nodes) {
            let (link, linked) = Link::to(store, node);
            link.set(|faults| (faults.rewrite, faults.delay) = (rewrite, Duration::from_millis(5)));
            *store = linked;
        }
    }
    let (one, two) = (pair(&stores[0]).await, pair(&stores[1]).await);
    let clear = |store: &Store, own, other, round| {
        store.transaction::<(&Numbers, &Numbers), _, _, _>((own, other), move |(own, other)| {
            (other.get(&round) == Some(1)).then(|| own.put(round, 0)).ok_or(())
        })
    };
    for round in 0..20 {
        one.0.put(round, 1).await.unwrap();
        one.1.put(round, 1).await.unwrap();
        two.0.get_latest(&round).await.unwrap();
        let results =
            tokio::join!(clear(&stores[0], &one.0, &one.1, round), clear(&stores[1], &two.1, &two.0, round));
        match [results.0.unwrap(), results.1.unwrap()].iter().flatten().count() {
            2 => return true,
            cleared => assert_eq!(cleared, 1),
        }
    }
    false
}

async fn u25_two_transactions_cannot_both_rely_on_what_the_other_changes(kind: Kind) {
    assert!(!has_write_skew(kind, None).await);
}

async fn u25_control_reads_without_conditions_allow_write_skew(kind: Kind) {
    let rewrite = |Transaction { conditions, writes, .. }: &mut Transaction| {
        conditions.retain(|(Condition::Key { space, .. } | Condition::Position { space, .. })| {
            writes.iter().any(|write| write.space == *space)
        });
    };
    assert!(has_write_skew(kind, Some(rewrite)).await);
}

async fn u25_a_result_without_writes_is_current(kind: Kind) {
    let site = Site::new(kind).await;
    let (_link, store) = Link::to(&site.stores[1], &site.nodes[1]);
    let (fresh, stale) =
        (table::<u32, i64>(&site.stores[0], "left").await, table::<u32, i64>(&store, "left").await);
    for round in 1..10 {
        fresh.put(0, 3 * round).await.unwrap();
        assert_eq!(store.read_tables(&stale, |table| table.get(&0)).await, Ok(Some(3 * round)));
        fresh.put(0, 3 * round + 1).await.unwrap();
        let refusal = store.transaction(&stale, |table| Err::<(), _>(table.update(0, Option::take)));
        assert_eq!(refusal.await, Ok(Err(Some(3 * round + 1))));
        // On the stale copy, this write would change nothing.
        fresh.put(0, 3 * round + 2).await.unwrap();
        stale.put(0, 3 * round + 1).await.unwrap();
        assert_eq!(fresh.get_latest(&0).await, Ok(Some(3 * round + 1)));
    }
}

async fn u25_iterations_and_limits_notice_new_keys(kind: Kind) {
    let site = Site::new(kind).await;
    let copies = site.tables::<u32, i64>("numbered").await;
    let numbers = join_all((0..30).map(|key| {
        site.stores[key as usize % 3].transaction(&copies[key as usize % 3], move |table| {
            let number = table.iter().map(|(_, number)| *number).max().unwrap_or(0) + 1;
            table.put(key, number);
            Ok::<_, ()>(number)
        })
    }));
    let mut numbers = Vec::from_iter(numbers.await.into_iter().flatten().flatten());
    numbers.sort_unstable();
    assert_eq!(numbers, Vec::from_iter(1..=30));

    let small =
        join_all(site.stores.iter().map(|store| Numbers::builder("small").entries_max(4).open(store))).await;
    let puts = join_all((0..12).map(|key| small[key as usize % 3].as_ref().unwrap().put(key, 0))).await;
    assert_eq!(puts.iter().flatten().count(), 4);
}

/// No node stops before all have made 20 updates.
async fn contend(stores: &[Store]) {
    let copies = join_all(stores.iter().map(|store| table::<u32, i64>(store, "hot"))).await;
    let (counts, is_done) = ([0, 0, 0].map(AtomicU32::new), AtomicBool::new(false));
    let client = async |node: usize| {
        while !is_done.load(SeqCst) {
            match copies[node].update(0, |count| *count.get_or_insert(0) += 1).await {
                Ok(()) => _ = counts[node].fetch_add(1, SeqCst),
                Err(error) => {
                    assert!(error.to_string().contains("conflicts with writes from other nodes"), "{error}")
                }
            }
            is_done.fetch_or(counts.iter().all(|count| count.load(SeqCst) >= 20), SeqCst);
        }
    };
    join_all((0..6).map(|number| client(number % 3))).await;
    let sum = counts.iter().map(|count| i64::from(count.load(SeqCst))).sum();
    assert_eq!(copies[0].get_latest(&0).await, Ok(Some(sum)));
}

async fn u25_each_of_three_busy_nodes_progresses_on_one_key(kind: Kind) {
    contend(&Site::new(kind).await.stores).await;
}

/// Whether a node that is 50 ms from the store progresses beside two that are 2 ms from it.
async fn has_far_node_progressed(rewrite: Option<fn(&mut Transaction)>) -> bool {
    let site = Site::new(Kind::Memory).await;
    let stores = [(0, 2), (1, 2), (2, 50)].map(|(node, delay)| {
        let (link, store) = Link::to(&site.stores[node], &site.nodes[node]);
        link.set(|faults| (faults.rewrite, faults.delay) = (rewrite, Duration::from_millis(delay)));
        store
    });
    timeout(Duration::from_secs(40), contend(&stores)).await.is_ok()
}

#[tokio::test(start_paused = true)]
async fn u25_a_distant_node_progresses_on_a_contended_key() {
    assert!(has_far_node_progressed(None).await);
}

#[tokio::test(start_paused = true)]
async fn u25_control_without_the_lock_a_distant_node_starves() {
    let rewrite = |transaction: &mut Transaction| {
        let is_lock = |condition: &_| matches!(condition, Condition::Key { space, .. } if space.name() == "throng.locks");
        transaction.conditions.retain(|condition| !is_lock(condition));
    };
    assert!(!has_far_node_progressed(Some(rewrite)).await);
}

#[tokio::test(start_paused = true)]
async fn u25_the_lock_of_a_dead_node_and_a_lost_answer_lose_no_write() {
    let site = Site::new(Kind::Memory).await;
    let (link, store) = Link::to(&site.stores[0], &site.nodes[0]);
    let numbers = table::<u32, i64>(&store, "left").await;
    store
        .commit(Transaction::new().put(&throng::durable::Space::new("throng.locks"), "left", "dead"))
        .await
        .unwrap();
    let add = || numbers.update(0, |count| *count.insert(count.unwrap_or(0) + 1));
    assert_eq!(add().await, Ok(1));
    link.set(|faults| faults.loses_answer_in = Some("left"));
    assert_eq!(add().await, Err(SharedTableError::Unconfirmed("the answer was lost".into())));
    assert_eq!(add().await, Ok(3));
}

async fn u25_batches_that_grow_by_a_table_while_they_hold_a_lock_do_not_deadlock(kind: Kind) {
    let site = Site::new(kind).await;
    let pairs = join_all(site.stores.iter().map(pair)).await;
    let client = async |number: usize| {
        let (left, right) = &pairs[number % 3];
        for round in 0..40 {
            tokio::time::sleep(Duration::from_millis((number * round % 7) as u64)).await;
            let table = if number < 3 { left } else { right };
            table.update(0, |count| *count.get_or_insert(0) += 1).await.unwrap();
        }
    };
    join_all((0..6).map(client)).await;
    assert_eq!((pairs[0].0.get_latest(&0).await, pairs[0].1.get(&0)), (Ok(Some(120)), Some(120)));
}
