//! Pitfalls of resharding: faults reported for other systems, and regressions.

use futures_util::future::join_all;
use throng::{
    durable::{Backend, DurableOptions, KeyRange, Space},
    queries::Count,
    store::shards::{RebalanceProgress, Sharding},
};
use throng_shard_tests::access::AccessState;
use tokio::time::{Instant, sleep_until};

use super::{
    wallet::{BALANCES, Wallet},
    *,
};

const KEYS: u32 = 60;

fn sharding(bank: &Bank) -> Sharding {
    bank.hosts[0].store.sharding().unwrap()
}

async fn add_one_to_each(wallets: &Durable<Wallet, u32>, expected: u32) {
    let add = |key| async move { wallets.via(key).run(vec![Add(1)]).await.unwrap() };
    assert_eq!(join_all((0..KEYS).map(add)).await, [expected; KEYS as usize]);
}

/// Starts a slow rebalance of wallets that have 1 each. Returns the first target, once it has copies.
async fn copying_bank() -> (Bank, String) {
    let bank = Bank::at_home().await;
    add_one_to_each(&bank.hosts[0].wallets, 1).await;
    let slow = RebalanceOptions::default().with(|options| options.bytes_per_second_max = 300);
    sharding(&bank).start(&slow).await.unwrap();
    let target = until_progress(&bank, |progress| progress.entries_copied > 0).await;
    (bank, target)
}

/// Returns the target of the move that runs then.
async fn until_progress(bank: &Bank, is_reached: impl Fn(&RebalanceProgress) -> bool) -> String {
    soon("the rebalance advances", async {
        loop {
            let progress = sharding(bank).progress().await.unwrap().unwrap();
            if is_reached(&progress) {
                return progress.current.unwrap().to;
            }
            sleep(SECOND / 100).await;
        }
    })
    .await
}

async fn is_rebalancing(bank: &Bank) -> bool {
    sharding(bank).progress().await.unwrap().is_some()
}

async fn until_ended(bank: &Bank) {
    let began = Instant::now();
    while let Some(progress) = sharding(bank).progress().await.unwrap() {
        assert!(began.elapsed() < HANG, "the rebalance is stuck: {progress:?}");
        sleep(SECOND / 10).await;
    }
}

async fn start_cards(bank: &Bank, options: DurableOptions) -> Durable<Wallet, u32> {
    let host = &bank.hosts[1];
    let cards = bank::durable("cards", &host.store, &host.env).sharded().options(options);
    host.node.start(&cards).await.unwrap();
    cards
}

async fn stored(bank: &Bank, shard: &str, space: &'static str) -> usize {
    bank.hosts[0]
        .access(shard)
        .backend()
        .count(&Space::new(space), KeyRange::prefix(""), 1_000)
        .await
        .unwrap()
}

fn set_faults(bank: &Bank, shard: &str, change: impl Fn(&mut AccessState)) {
    for host in &bank.hosts {
        change(&mut host.access(shard).state());
    }
}

/// Posts between the first keys of two shards. The target's disk is left full, so the message waits.
async fn post_into_outbox(bank: &Bank, from: &str, to: &str) {
    set_faults(bank, to, |faults| faults.is_full = true);
    bank.run(bank.key_on(from), [Post(bank.key_on(to), vec![Add(1)])]).await;
    sleep(SECOND / 2).await;
    assert_eq!(stored(bank, from, "throng.outbox").await, 1);
}

async fn back_up(store: &Store) {
    let copy = Store::in_memory(&Node::new("copy"));
    copy.import(store.export().await.unwrap()).await.unwrap();
}

/// Redis, issue 2379: a client that waited for a key was never woken after its slot had moved.
#[tokio::test(start_paused = true)]
async fn u47_a_waiting_watch_sees_changes_on_shards_that_have_joined_or_taken_over() {
    let bank = Bank::at_home().await;
    let mut counts = bank.hosts[2].wallets.query(&BALANCES).watch_count(100);
    assert_eq!(counts.next().await, Some(Ok(Count::Exactly(0))));
    let rounds = [(RebalanceOptions::default(), "two"), (RebalanceOptions::retiring("two"), "three")];
    for (count, (options, shard)) in (1..).zip(rounds) {
        let change = async {
            bank.rebalance(options).await;
            bank.run(bank.keys_on(shard).nth(100 * (count - 1)).unwrap(), [Add(1)]).await;
        };
        let (seen, ()) = tokio::join!(soon("the watch wakes", counts.next()), change);
        assert_eq!(seen, Some(Ok(Count::Exactly(count))));
    }
}

/// Redis, issue 3655: keys that moved in one batch with others got an expiry.
#[tokio::test(start_paused = true)]
async fn z7_moved_timers_and_replies_keep_their_own_times_and_nothing_else_expires() {
    let bank = Bank::at_home().await;
    let brief = DurableOptions::default().with(|options| options.keep_replies_for = 30 * SECOND);
    let cards = start_cards(&bank, brief).await;
    let began = Instant::now();
    for key in 0..KEYS {
        let steps = vec![Add(1), Schedule((20 + key % 2 * 10) * SECOND, vec![Note(key % 2)])];
        cards.via(key).run(steps).idempotency_key("click").await.unwrap();
    }
    bank.rebalance(RebalanceOptions::default()).await;
    for (second, fired) in [(19, 0), (22, KEYS / 2), (29, KEYS / 2), (32, KEYS), (130, KEYS)] {
        sleep_until(began + second * SECOND).await;
        assert_eq!(bank.sorted_notes().len(), fired as usize, "after {second} s");
    }
    for shard in SHARDS {
        assert_eq!(stored(&bank, shard, "throng.replies").await, 0, "{shard}");
    }
    add_one_to_each(&cards, 2).await;
}

/// Vitess, issue 17620: undoing a failed switch failed too, and the source kept refusing requests.
#[tokio::test(start_paused = true)]
async fn z7_the_source_serves_its_keys_while_a_cancellation_cannot_reach_the_target() {
    for delay in (0..24).step_by(4) {
        let (bank, target) = copying_bank().await;
        sharding(&bank).start(&RebalanceOptions::default()).await.unwrap();
        until_progress(&bank, |progress| progress.slots_moved > 0).await;
        sleep(Duration::from_millis(delay)).await;
        bank.set_outage(&target, true);
        sharding(&bank).cancel().await.unwrap();
        sleep(SECOND).await;
        sharding(&bank).status().await.unwrap();
        for key in bank.keys_on(HOME).take_while(|key| *key < KEYS) {
            assert_eq!(bank.run(key, [Insert(1)]).await, 1);
        }
        sleep(5 * SECOND).await;
        bank.set_outage(&target, false);
        until_ended(&bank).await;
        add_one_to_each(&bank.hosts[1].wallets, 2).await;
    }
}

/// Vitess, issue 20002: a shard was switched off with unfinished work for other shards.
#[tokio::test(start_paused = true)]
async fn z5_a_retirement_ends_only_after_the_messages_from_and_to_the_shard_have_arrived() {
    for (from, to) in [("two", "three"), ("three", "two")] {
        let bank = Bank::spread().await;
        let payee = bank.key_on(to);
        set_faults(&bank, to, |faults| faults.is_full = true);
        for payer in bank.keys_on(from).take(10) {
            bank.run(payer, [Post(payee, vec![Add(1)])]).await;
        }
        sharding(&bank).start(&RebalanceOptions::retiring("two")).await.unwrap();
        sleep(10 * SECOND).await;
        assert!(is_rebalancing(&bank).await);
        set_faults(&bank, to, |faults| faults.is_full = false);
        until_ended(&bank).await;
        bank.set_outage("two", true);
        sleep(10 * SECOND).await;
        assert_eq!(bank.run(payee, []).await, 10);
        assert!(sharding(&bank).status().await.unwrap().iter().all(|shard| shard.outbox == 0));
    }
}

/// Citus, issue 6580: an aborted move left a copy on its target, which nothing removed.
#[tokio::test(start_paused = true)]
async fn z7_the_copies_of_a_cancelled_move_are_removed_also_if_the_target_was_down() {
    for is_down in [false, true] {
        let (bank, target) = copying_bank().await;
        assert!(stored(&bank, &target, "throng.processes").await > 0);
        bank.set_outage(&target, is_down);
        sharding(&bank).cancel().await.unwrap();
        sleep(20 * SECOND).await;
        bank.set_outage(&target, false);
        until_ended(&bank).await;
        sleep(30 * SECOND).await;
        assert_eq!(stored(&bank, &target, "throng.processes").await, 0, "it was down: {is_down}");
        add_one_to_each(&bank.hosts[1].wallets, 2).await;
    }
}

/// Citus, issue 6050: a table that was created during a move lost its part of the moved shard.
#[tokio::test(start_paused = true)]
async fn z7_a_durable_that_starts_during_a_move_keeps_all_slots_and_moves_with_the_next_rebalance() {
    let (bank, _) = copying_bank().await;
    let cards = start_cards(&bank, DurableOptions::default()).await;
    add_one_to_each(&cards, 1).await;
    // The first call speeds up the running rebalance, and waits for it.
    for balance in [2, 3] {
        bank.rebalance(RebalanceOptions::default()).await;
        add_one_to_each(&cards, balance).await;
    }
    assert!(sharding(&bank).status().await.unwrap().iter().all(|shard| shard.slots["cards"].len() >= 341));
    assert_eq!(cards.query(&BALANCES).count(100).await, Ok(Count::Exactly(KEYS as usize)));
}

/// MongoDB, SERVER-54626: a write that was made during a resharding ran again when it was retried.
#[tokio::test(start_paused = true)]
async fn z7_calls_from_each_phase_of_a_move_are_not_run_again_when_they_are_repeated() {
    let (mut bank, _) = copying_bank().await;
    let click = async |bank: &Bank, number: u32| {
        let wallet = bank.hosts[0].wallets.via(number % KEYS);
        let balance = wallet.run(vec![Add(1)]).idempotency_key(number.to_string()).await.unwrap();
        assert_eq!(balance, 2 + number / KEYS);
    };
    let mut clicks = 0;
    for options in [RebalanceOptions::default(), RebalanceOptions::retiring("two")] {
        sharding(&bank).start(&options).await.unwrap();
        until("the rebalance ends", async || {
            click(&bank, clicks).await;
            clicks += 1;
            !is_rebalancing(&bank).await
        })
        .await;
    }
    assert!(clicks > 20, "only {clicks} calls have met the moves");
    // The new node has no reply in its memory.
    bank.start_node("d", &[HOME, "three"]).await;
    for host in &bank.hosts[..3] {
        host.wallets.drain().await;
    }
    for number in 0..clicks {
        click(&bank, number).await;
    }
}

/// MongoDB, SERVER-27941: a move failed because its source had received data just before.
#[tokio::test(start_paused = true)]
async fn z7_a_rebalance_and_a_retirement_that_follows_at_once_from_another_node_both_succeed() {
    let (bank, target) = copying_bank().await;
    let other = bank.hosts[2].store.sharding().unwrap();
    let retiring = RebalanceOptions::retiring(target);
    let retirement = async {
        until("the retirement is accepted", async || other.start(&retiring).await.is_ok()).await;
        soon("the retirement ends", other.rebalance(&retiring)).await.unwrap();
    };
    tokio::join!(bank.rebalance(RebalanceOptions::default()), retirement);
    add_one_to_each(&bank.hosts[1].wallets, 2).await;
}

/// Akka, issue 24191: a message that met a handover waited for a retry timer.
#[tokio::test(start_paused = true)]
async fn z7_calls_and_posts_that_meet_a_handover_go_on_at_its_end() {
    let bank = Bank::at_home().await;
    let mut posts = 0;
    for options in [RebalanceOptions::default(), RebalanceOptions::retiring("two")] {
        sharding(&bank).start(&options).await.unwrap();
        until("the rebalance ends", async || {
            let began = Instant::now();
            join_all((0..KEYS).map(|key| bank.run(key, [Post(key + 1, vec![Note(0)])]))).await;
            posts += KEYS as usize;
            eventually("the posts arrive", || bank.sorted_notes().len() == posts).await;
            assert!(began.elapsed() < SECOND / 2, "{:?} of virtual time", began.elapsed());
            !is_rebalancing(&bank).await
        })
        .await;
    }
}

/// Akka, issue 29034: a rebalance was stuck because it waited for a crashed node.
#[tokio::test(start_paused = true)]
async fn z7_a_long_move_ends_although_a_shard_without_a_part_in_it_is_down() {
    let (bank, first) = copying_bank().await;
    until_progress(&bank, |progress| progress.current.as_ref().unwrap().to != first).await;
    bank.set_outage(&first, true);
    until_ended(&bank).await;
    bank.set_outage(&first, false);
    add_one_to_each(&bank.hosts[1].wallets, 2).await;
}

#[tokio::test(start_paused = true)]
async fn z9_a_backup_succeeds_while_another_node_keeps_posting_to_the_home() {
    let bank = &Bank::spread().await;
    let payers = bank.keys_on("two").filter(|key| bank.owner(*key).unwrap() == "a").take(8);
    let posts = payers.zip(0..).map(|(payer, pause)| async move {
        loop {
            bank.run(payer, [PostToTill(payer, vec![Note(0)])]).await;
            sleep(Duration::from_millis(pause)).await;
        }
    });
    let backups = async {
        for round in 1..=5 {
            eventually("posts arrive", || bank.sorted_notes().len() >= 50 * round).await;
            back_up(&bank.hosts[1].store).await;
        }
    };
    tokio::select! {
        _ = join_all(posts) => unreachable!("the posts have no end"),
        () = backups => {}
    }
}

#[tokio::test(start_paused = true)]
async fn z5_an_erasure_covers_an_earlier_post_on_a_shard_with_a_short_outage() {
    let bank = Bank::spread().await;
    let payee = bank.key_on("three");
    bank.run(payee, [Add(1)]).await;
    post_into_outbox(&bank, "two", "three").await;
    bank.set_outage("two", true);
    set_faults(&bank, "three", |faults| faults.is_full = false);
    let recovery = async {
        sleep(SECOND).await;
        bank.set_outage("two", false);
    };
    let (erased, ()) = tokio::join!(bank.hosts[0].wallets.erase(&payee), recovery);
    erased.unwrap();
    sleep(10 * SECOND).await;
    assert_eq!(bank.run(payee, []).await, 0);
}

#[tokio::test(start_paused = true)]
async fn z5_an_erasure_fails_while_a_shard_with_an_earlier_post_is_down() {
    let bank = Bank::spread().await;
    let payee = bank.key_on("three");
    post_into_outbox(&bank, "two", "three").await;
    bank.set_outage("two", true);
    set_faults(&bank, "three", |faults| faults.is_full = false);
    let error = bank.hosts[0].wallets.erase(&payee).await.unwrap_err().to_string();
    assert!(error.contains(r#"the shard "two" is down"#), "{error}");
    bank.set_outage("two", false);
    sleep(10 * SECOND).await;
    bank.hosts[0].wallets.erase(&payee).await.unwrap();
    assert_eq!(bank.run(payee, []).await, 0);
}

#[tokio::test(start_paused = true)]
async fn z8_a_nearly_full_shard_refuses_new_posts_and_allows_erasure_backup_and_retirement() {
    for full in [HOME, "two"] {
        let bank = Bank::spread().await;
        let host = &bank.hosts[0];
        let [payer, payee] = ["three", full].map(|shard| bank.key_on(shard));
        add_one_to_each(&host.wallets, 1).await;
        post_into_outbox(&bank, "three", full).await;
        set_faults(&bank, full, |faults| {
            faults.is_full = false;
            faults.shortage = Some(StoreError::unavailable("the disk is nearly full"));
        });
        let refused = host.wallets.via(payer).run(vec![Add(1), Post(payee, vec![Add(1)])]).await;
        assert_says(refused.unwrap_err(), &format!("shard {full:?}: the disk is nearly full"));
        back_up(&host.store).await;
        host.wallets.erase(&payee).await.unwrap();
        if full != HOME {
            bank.rebalance(RebalanceOptions::retiring(full)).await;
        }
        set_faults(&bank, full, |faults| faults.shortage = None);
        sleep(10 * SECOND).await;
        for key in 0..KEYS {
            assert_eq!(bank.run(key, []).await, u32::from(key != payee));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn z7_a_rebalance_at_the_lowest_rate_can_be_cancelled() {
    let (bank, target) = copying_bank().await;
    let slowest = RebalanceOptions::default().with(|options| options.bytes_per_second_max = 1);
    sharding(&bank).start(&slowest).await.unwrap();
    sharding(&bank).cancel().await.unwrap();
    until_ended(&bank).await;
    assert_eq!(stored(&bank, &target, "throng.processes").await, 0);
}

#[tokio::test(start_paused = true)]
async fn u47_a_count_that_takes_longer_than_a_handover_succeeds() {
    let (bank, _) = copying_bank().await;
    // The handovers of one move then outlast the time for which a read is retried.
    let delays = [("throng.notes", 3 * SECOND / 2), ("throng.entries", 2 * SECOND)];
    set_faults(&bank, HOME, |faults| faults.scan_delays = delays.into());
    sharding(&bank).start(&RebalanceOptions::default()).await.unwrap();
    let query = bank.hosts[2].wallets.query(&BALANCES);
    let began = Instant::now();
    until("the rebalance ends", async || {
        assert_eq!(query.count(100).await, Ok(Count::Exactly(KEYS as usize)));
        !is_rebalancing(&bank).await
    })
    .await;
    assert!(began.elapsed() > 30 * SECOND, "the handovers were not delayed");
}
