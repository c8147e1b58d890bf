//! Durable timers (U16, U17).

use std::time::{Duration, UNIX_EPOCH};

use throng::durable::DurableError;
use throng_test::advance;

use crate::{
    Control, DAY, HOUR, MINUTE, SECOND, Verdict,
    account::{Bank, DurableAccountClient, Site, Step::*, note, schedule},
    cause,
    disk::Violation,
    expect, settle,
};

#[tokio::test(start_paused = true)]
async fn u17_a_timer_is_never_early_and_starts_its_process() {
    for delay in [Duration::from_millis(20), 10 * MINUTE, 60 * DAY] {
        let bank = Bank::start().await;
        bank.run([schedule("t", delay, [note("fired")])]).await;
        advance(delay - Duration::from_millis(1)).await;
        assert!(bank.effects().is_empty());
        advance(Duration::from_millis(1)).await;
        assert_eq!(bank.effects(), ["fired"]);
    }
}

#[tokio::test(start_paused = true)]
async fn u16_a_timer_replaces_that_of_its_name_and_can_be_cancelled() {
    let bank = Bank::start().await;
    bank.run([
        schedule("a", SECOND, [Add(1)]),
        schedule("b", SECOND, [Add(10)]),
        schedule("c", SECOND, [Add(100)]),
    ])
    .await;
    bank.run([schedule("a", HOUR, [Add(2)]), Cancel("b".into()), Cancel("b".into()), NoteTimer("c".into())])
        .await;
    assert_eq!(bank.effects(), ["true", "false", "true"]);
    advance(MINUTE).await;
    assert_eq!(bank.balance("alice").await, 100);
    advance(HOUR).await;
    assert_eq!(bank.balance("alice").await, 102);
    assert_eq!(bank.disk().entries().await, [("throng.processes".to_owned(), 1)]);
}

#[tokio::test(start_paused = true)]
async fn u16_a_timer_that_is_cancelled_while_its_message_waits_does_not_run() {
    let bank = Bank::start().await;
    bank.run([schedule("a", SECOND, [Add(1)]), schedule("b", SECOND, [Add(10)])]).await;
    bank.run([Sleep(2 * SECOND), Cancel("a".into()), schedule("b", SECOND, [Add(100)])]).await;
    advance(MINUTE).await;
    assert_eq!(bank.balance("alice").await, 100);
}

/// workerd #6866: an alarm that was set in its own handler was lost.
#[tokio::test(start_paused = true)]
async fn u16_a_timer_that_is_set_in_its_own_handler_fires() {
    for period in [Duration::ZERO, SECOND, HOUR] {
        let bank = Bank::start().await;
        bank.run([Repeat(period, 20)]).await;
        advance(DAY).await;
        assert_eq!(bank.balance("alice").await, 20);
    }
}

/// workerd #3138 and Orleans #4989: overdue timers never fired.
#[tokio::test(start_paused = true)]
async fn u17_timers_that_were_due_during_an_outage_or_long_ago_fire() {
    let bank = Bank::start().await;
    bank.run([schedule("t", HOUR, [Add(1)])]).await;
    advance(10 * MINUTE).await;
    assert_eq!(bank.accounts.count(), 0);
    bank.node.crash().await;
    advance(30 * DAY).await;
    let bank = bank.site.start().await;
    bank.account("bob").run(vec![ScheduleAt("t".into(), UNIX_EPOCH, vec![Add(1)])]).await.unwrap();
    bank.account("bob").run(vec![schedule("never", Duration::MAX, [Add(10)])]).await.unwrap();
    settle().await;
    assert_eq!((bank.balance("alice").await, bank.balance("bob").await), (1, 1));
}

async fn crash_before_the_commit_of_a_timer(control: Control) -> Verdict {
    let bank = Site::new(control).start().await;
    bank.run([schedule("t", MINUTE, [Sleep(SECOND / 4), Add(1), NoteMessageId])]).await;
    // While the handler runs, and between two renewals of the program's lease.
    advance(MINUTE + SECOND / 8).await;
    bank.disk().hold();
    advance(SECOND).await;
    let bank = bank.restart().await;
    advance(HOUR).await;
    expect("the balance", bank.balance("alice").await, 1)?;
    let ids = bank.effects();
    assert!(ids.len() == 2 && ids[0] == ids[1] && ids[0].starts_with("Some"), "{ids:?}");
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn u16_a_timer_changes_the_state_once_through_a_crash_and_keeps_its_id() {
    crash_before_the_commit_of_a_timer(Control::None).await.unwrap();
    crash_before_the_commit_of_a_timer(Control::Store(Violation::SeparateRemoval)).await.unwrap_err();
}

#[tokio::test(start_paused = true)]
async fn u17_a_failing_timer_is_retried_with_pauses_of_up_to_five_minutes() {
    let bank = Bank::start().await;
    *bank.site.world.is_broken.lock() = true;
    bank.run([schedule("t", SECOND, [note("attempt"), Add(1), PanicIfBroken])]).await;
    advance(HOUR).await;
    let bank = bank.restart().await;
    assert!((19..=24).contains(&bank.effects().len()), "{}", bank.effects().len());
    assert_eq!(bank.alice().deposit(10).await.unwrap(), 10);
    *bank.site.world.is_broken.lock() = false;
    advance(5 * MINUTE).await;
    assert_eq!(bank.balance("alice").await, 11);
    // The last attempt may have been just now, and the claim of its delivery stays for some seconds.
    advance(MINUTE).await;
    assert_eq!(bank.disk().entries().await, [("throng.processes".to_owned(), 1)]);
}

#[tokio::test(start_paused = true)]
async fn u16_a_failing_timer_that_is_replaced_does_not_run_again() {
    let bank = Bank::start().await;
    bank.run([schedule("t", SECOND, [note("old"), Panic])]).await;
    advance(SECOND + SECOND / 2).await;
    bank.run([schedule("t", HOUR, [note("new")])]).await;
    advance(DAY).await;
    assert_eq!(bank.effects(), ["old", "new"]);
    assert_eq!(bank.disk().entries().await, []);
}

#[tokio::test(start_paused = true)]
async fn u17_timers_wait_while_the_disk_is_full() {
    let bank = Bank::start().await;
    bank.run([schedule("t", SECOND, [Add(1), note("attempt")])]).await;
    bank.disk().set_full(true);
    advance(MINUTE).await;
    assert!(bank.effects().len() <= 60);
    bank.disk().set_full(false);
    // Its lease has expired meanwhile.
    advance(10 * SECOND).await;
    assert_eq!(bank.balance("alice").await, 1);
}

/// Orleans #9586: all reminders were loaded into memory.
#[tokio::test(start_paused = true)]
async fn u17_timers_that_are_not_due_are_not_read() {
    let bank = Bank::start().await;
    for key in 0..2_000 {
        bank.account(&key.to_string()).perform(vec![schedule("t", DAY, [note("fired")])]).unwrap();
    }
    settle().await;
    let bank = bank.restart().await;
    let before = bank.disk().scanned();
    settle().await;
    assert!(bank.disk().scanned() - before <= 1 && bank.accounts.count() == 0);
    advance(DAY + 3 * SECOND).await;
    assert_eq!((bank.effects().len(), bank.accounts.count()), (2_000, 0));
}

#[tokio::test(start_paused = true)]
async fn u16_beyond_the_limits_of_timers_the_handler_fails() {
    let bank = Bank::start().await;
    bank.run(Vec::from_iter((0..1_024).map(|number| schedule(&number.to_string(), HOUR, [Add(1)])))).await;
    let large = schedule("0", HOUR, [note(&"x".repeat(1 << 20))]);
    for (step, limit) in
        [(schedule("more", HOUR, []), 1_024), (schedule(&"n".repeat(129), HOUR, []), 128), (large, 1 << 20)]
    {
        let error = cause(bank.alice().run(vec![Add(10_000), step]).await.unwrap_err());
        assert!(matches!(error, DurableError::TooLarge { limit: found, .. } if found == limit), "{error}");
    }
    advance(HOUR + SECOND).await;
    assert_eq!(bank.balance("alice").await, 1_024);
}

/// Its `init` could set a timer, and bring the process back for good.
#[tokio::test(start_paused = true)]
async fn u16_no_timer_of_a_deleted_process_starts_it_again() {
    let bank = Bank::start().await;
    bank.run([schedule("failing", SECOND, [Panic]), schedule("queued", 3 * SECOND, [Add(1)])]).await;
    advance(SECOND + SECOND / 2).await;
    bank.run([Sleep(3 * SECOND), Delete]).await;
    let starts = *bank.site.world.starts.lock();
    advance(HOUR).await;
    assert_eq!(*bank.site.world.starts.lock(), starts);
    assert_eq!(bank.disk().entries().await, []);
}
