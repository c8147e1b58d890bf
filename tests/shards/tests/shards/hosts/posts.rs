//! Posted messages and the requests of jobs between shards (Z5).

use throng::jobs::{Jobs, Worker};

use super::{wallet::Payout, *};

async fn start_worker(bank: &Bank) -> Jobs {
    let host = &bank.hosts[1];
    host.node.start(Worker::new(&host.store).job::<Payout>(host.wallets.clone())).await.unwrap();
    Jobs::new(&bank.hosts[2].store)
}

#[tokio::test(start_paused = true)]
async fn z5_a_message_for_any_shard_is_delivered_without_waiting_for_a_scan() {
    let bank = Bank::spread().await;
    for number in 0..9 {
        let [from, to] = [number / 3, number % 3].map(|shard| bank.key_on(SHARDS[shard]));
        bank.run(from, [Post(to, vec![Note(0)]), PostToTill(to, vec![Note(0)])]).await;
        sleep(SECOND / 10).await;
        assert_eq!(bank.sorted_notes().len(), 2 * (number + 1));
    }
}

#[tokio::test(start_paused = true)]
async fn z5_a_process_at_the_home_writes_a_table_and_posts_to_sharded_keys_while_they_move() {
    let bank = Bank::at_home().await;
    let host = &bank.hosts[0];
    let sharding = host.store.sharding().unwrap();
    let mut rounds = 0;
    for options in [RebalanceOptions::default(), RebalanceOptions::retiring("two")] {
        sharding.start(&options).await.unwrap();
        until("the rebalance ends", async || {
            let steps = (0..9).map(|key| Post(key, vec![Add(1)])).chain([Add(1), Transact, Put(0)]);
            rounds = host.tills.via(0).run(steps.collect()).await.unwrap();
            sharding.progress().await.unwrap().is_none()
        })
        .await;
    }
    sleep(5 * SECOND).await;
    assert_eq!(host.env.table.get(&0), Some(rounds));
    for key in 0..9 {
        assert_eq!(bank.run(key, []).await, rounds);
    }
}

#[tokio::test(start_paused = true)]
async fn z5_a_sharded_process_enqueues_a_workflow_whose_post_waits_for_its_shard() {
    let bank = Bank::spread().await;
    let jobs = start_worker(&bank).await;
    let payee = bank.key_on("three");
    bank.set_outage("three", true);
    bank.run(bank.key_on("two"), [Enqueue(payee), Approve(payee, 7)]).await;
    assert_eq!(soon("the job ends", jobs.get::<Payout>(payee).result()).await, Ok(7));
    sleep(5 * SECOND).await;
    bank.set_outage("three", false);
    sleep(10 * SECOND).await;
    assert_eq!(bank.run(payee, []).await, 7);
}

#[tokio::test(start_paused = true)]
async fn z5_a_handle_finds_a_job_that_was_enqueued_in_an_outage_of_the_home() {
    let bank = Bank::spread().await;
    bank.set_outage(HOME, true);
    sleep(5 * SECOND).await;
    let key = bank.keys_on("two").find(|key| bank.owner(*key).unwrap() == "a").unwrap();
    bank.run(key, [Enqueue(1)]).await;
    // The node of the commit still cannot relay.
    bank.hosts[2].access(HOME).set_outage(false);
    assert!(Jobs::new(&bank.hosts[2].store).get::<Payout>(1).state().await.unwrap().is_some());
}

#[tokio::test(start_paused = true)]
async fn z5_a_signal_that_overtakes_its_enqueue_reaches_the_job() {
    let bank = Bank::spread().await;
    let jobs = start_worker(&bank).await;
    bank.set_outage(HOME, true);
    sleep(5 * SECOND).await;
    bank.run(bank.key_on("two"), [Enqueue(1)]).await;
    bank.set_outage("two", true);
    sleep(5 * SECOND).await;
    bank.set_outage(HOME, false);
    assert_says(jobs.get::<Payout>(1).state().await.unwrap_err(), "two");
    bank.run(bank.key_on("three"), [Approve(1, 7)]).await;
    sleep(10 * SECOND).await;
    bank.set_outage("two", false);
    assert_eq!(soon("the job ends", jobs.get::<Payout>(1).result()).await, Ok(7));
    sleep(5 * SECOND).await;
    assert_eq!(bank.run(1, []).await, 7);
}
