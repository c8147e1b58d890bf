//! Posted messages (U16, U17).

use throng::durable::PlantedFault;
use throng_test::advance;

use crate::{
    Control, DAY, HOUR, MINUTE, SECOND, Verdict,
    account::{Bank, DurableAccountClient, Site, Step::*, note, post, schedule},
    expect, settle,
};

#[tokio::test(start_paused = true)]
async fn u16_a_posted_message_is_part_of_its_senders_commit() {
    let bank = Bank::start().await;
    bank.disk().hold();
    drop(bank.alice().run(vec![Add(-1), post("bob", [Add(1)])]).send());
    advance(SECOND).await;
    let bank = bank.restart().await;
    bank.run([Add(-10), post("bob", [Sleep(SECOND), Add(10)])]).await;
    let bank = bank.restart().await;
    advance(MINUTE).await;
    assert_eq!((bank.balance("alice").await, bank.balance("bob").await), (-10, 10));
}

#[tokio::test(start_paused = true)]
async fn u17_two_hosts_that_scan_one_store_deliver_once() {
    let site = Site::new(Control::None);
    let (first, second) = (site.start().await, site.start().await);
    first.run(vec![post("bob", [Sleep(MINUTE), Add(1), note("ran")]); 5]).await;
    advance(DAY).await;
    assert_eq!(site.world.effects().len(), 5);
    assert_eq!(second.balance("bob").await, 5);
}

/// A second deliverer finds the message while its commit is held, as that of another node will.
async fn deliver_again_during_the_commit(control: Control) -> Verdict {
    let bank = Site::new(control).start().await;
    bank.run([post("bob", [Sleep(SECOND), Add(1)])]).await;
    bank.disk().hold();
    advance(2 * SECOND).await;
    bank.accounts.start_second_deliverer();
    advance(2 * SECOND).await;
    bank.disk().release();
    advance(MINUTE).await;
    expect("the balance", bank.balance("bob").await, 1)
}

#[tokio::test(start_paused = true)]
async fn u16_a_message_that_is_delivered_again_during_its_commit_does_not_run() {
    deliver_again_during_the_commit(Control::None).await.unwrap();
    deliver_again_during_the_commit(Control::Process(PlantedFault::PendingCommitsIgnored)).await.unwrap_err();
}

/// Dapr #4500: reminders piled up for an unresponsive actor.
#[tokio::test(start_paused = true)]
async fn u17_a_process_that_hangs_collects_few_messages_and_delays_no_other() {
    let bank = Bank::start().await;
    bank.alice().perform(vec![Sleep(2 * MINUTE)]).unwrap();
    bank.account("bob").run(vec![post("alice", [Add(1)]); 1_000]).await.unwrap();
    advance(MINUTE).await;
    bank.account("bob").run(vec![schedule("t", SECOND, [note("fired")])]).await.unwrap();
    advance(2 * SECOND).await;
    assert_eq!(bank.effects(), ["fired"]);
    assert_eq!(bank.node.process_info(bank.alices_pid().unwrap()).unwrap().queue_len, 128);
    advance(2 * MINUTE).await;
    assert_eq!(bank.balance("alice").await, 1_000);
}

#[tokio::test(start_paused = true)]
async fn u17_thousands_of_slow_handlers_delay_other_messages_by_seconds() {
    let bank = Bank::start().await;
    bank.run(Vec::from_iter((0..3_000).map(|key| post(&key.to_string(), [Sleep(HOUR)])))).await;
    bank.run([post("bob", [note("handled")])]).await;
    advance(3 * SECOND).await;
    assert_eq!(bank.effects(), ["handled"]);
}

#[tokio::test(start_paused = true)]
async fn u17_a_backlog_of_one_key_is_scanned_once() {
    let bank = Bank::start().await;
    bank.run(vec![post("bob", [Add(1)]); 5_000]).await;
    settle().await;
    assert_eq!(bank.balance("bob").await, 5_000);
    assert!(bank.disk().scanned() < 6_000, "{}", bank.disk().scanned());
}

#[tokio::test(start_paused = true)]
async fn u17_a_failing_message_blocks_no_other_of_its_key() {
    let bank = Bank::start().await;
    bank.run([post("bob", [Add(1)]), post("bob", [Add(10), Panic]), post("bob", [Add(100)])]).await;
    settle().await;
    assert_eq!(bank.balance("bob").await, 101);
}

#[tokio::test(start_paused = true)]
async fn u17_messages_wait_in_the_store_while_no_process_may_start() {
    let bank = Bank::with(|site| site.options.processes_max = 10).await;
    bank.run(Vec::from_iter((0..50).map(|key| post(&key.to_string(), [note("handled")])))).await;
    advance(MINUTE).await;
    assert_eq!(bank.effects().len(), 50);
}

#[tokio::test(start_paused = true)]
async fn u17_the_scans_of_a_slow_keys_backlog_grow_no_faster_than_the_backlog() {
    let (bank, millisecond) = (Bank::start().await, SECOND / 1_000);
    bank.disk().set_scan_time(10 * millisecond);
    for _ in 0..2 {
        bank.run(vec![post("bob", [Sleep(millisecond), Add(1)]); 5_000]).await;
    }
    advance(MINUTE).await;
    assert_eq!(bank.balance("bob").await, 10_000);
    assert!(bank.disk().scanned() < 40_000, "{}", bank.disk().scanned());
}
