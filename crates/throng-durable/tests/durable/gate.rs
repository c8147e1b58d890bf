//! Replies wait for their commit or check (U10, U11, U15).

use futures_util::{FutureExt, future::join_all};
use throng::{PendingReply, durable::PlantedFault, prelude::*, sys};

use crate::{
    Control, SECOND, Verdict,
    account::{Account, AccountClient, Bank, DurableAccountClient, Site, Step::*, note},
    disk::{Fault, Violation},
    expect, settle,
};

/// The ways in which a reply can leave a process. Each adds 5.
const PATHS: [fn(&Bank) -> PendingReply<i64>; 6] = [
    |bank| bank.alice().deposit(5).send(),
    |bank| bank.alice().delegate(5).send(),
    |bank| bank.alice().run(vec![Add(5), Stop]).send(),
    |bank| bank.alices_pid().unwrap().deposit(5).send(),
    |bank| bank.alices_pid().unwrap().delegate(5).send(),
    |bank| {
        let reply = bank.alice().defer(Vec::new()).send();
        bank.alice().perform(vec![Add(5), AnswerWaiting]).unwrap();
        reply
    },
];

/// Delays the commit, and kills the node once the reply has come or could have.
async fn kill_during_the_commit(path: usize, control: Control) -> Verdict {
    let bank = Site::new(control).start().await;
    bank.balance("alice").await;
    bank.disk().hold();
    let reply = PATHS[path](&bank);
    settle().await;
    let acknowledged = reply.now_or_never().map_or(0, Result::unwrap);
    expect("the balance after the crash", bank.restart().await.balance("alice").await, acknowledged)
}

#[tokio::test(start_paused = true)]
async fn u11_no_reply_leaves_before_its_commit() {
    for path in 0..PATHS.len() {
        kill_during_the_commit(path, Control::None).await.unwrap();
        kill_during_the_commit(path, Control::Process(PlantedFault::NoGate)).await.unwrap_err();
    }
}

#[tokio::test(start_paused = true)]
async fn u11_a_reply_means_that_the_state_survives_a_crash() {
    for path in PATHS {
        let bank = Bank::start().await;
        bank.balance("alice").await;
        assert_eq!(path(&bank).await.unwrap(), 5);
        assert_eq!(bank.restart().await.balance("alice").await, 5);
    }
}

#[tokio::test(start_paused = true)]
async fn u11_a_read_waits_for_the_commits_before_it() {
    let bank = Bank::start().await;
    bank.disk().hold();
    bank.alice().perform(vec![Add(5)]).unwrap();
    let mut read = bank.alice().balance().send();
    settle().await;
    assert!((&mut read).now_or_never().is_none());
    bank.disk().release();
    assert_eq!(read.await.unwrap(), 5);
}

async fn write_on_two_hosts(control: Control) -> Verdict {
    let site = Site::new(control);
    let (first, second) = (site.start().await, site.start().await);
    let mut balances = Vec::new();
    for bank in [&first, &second, &first, &second] {
        balances.push(bank.alice().deposit(1).await.unwrap());
    }
    expect("the replies", balances, vec![1, 2, 3, 4])
}

/// Akka #30604: two instances wrote the same sequence number.
#[tokio::test(start_paused = true)]
async fn u10_two_unconnected_hosts_on_one_store_lose_no_write() {
    write_on_two_hosts(Control::None).await.unwrap();
    write_on_two_hosts(Control::Store(Violation::NoCondition)).await.unwrap_err();
}

async fn read_from_a_stale_duplicate(control: Control) -> Verdict {
    let site = Site::new(control);
    let (stale, current) = (site.start().await, site.start().await);
    stale.alice().deposit(1).await.unwrap();
    current.alice().deposit(1).await.unwrap();
    expect("the balance", stale.balance("alice").await, 2)
}

#[tokio::test(start_paused = true)]
async fn u11_a_stale_duplicate_answers_no_read() {
    read_from_a_stale_duplicate(Control::None).await.unwrap();
    read_from_a_stale_duplicate(Control::Store(Violation::NoCheck)).await.unwrap_err();
}

#[tokio::test(start_paused = true)]
async fn u10_one_commit_is_in_flight_and_the_next_has_the_newest_state() {
    let bank = Bank::start().await;
    bank.disk().hold();
    let first = bank.alice().deposit(1).send();
    settle().await;
    let others = Vec::from_iter((0..99).map(|_| bank.alice().deposit(1).send()));
    settle().await;
    bank.disk().release();
    assert_eq!(first.await.unwrap(), 1);
    let replies = join_all(others).await.into_iter().map(Result::unwrap);
    assert!(replies.eq(2..=100));
    assert_eq!(bank.disk().commits(), (2, 0));
}

#[tokio::test(start_paused = true)]
async fn u10_a_handler_without_changes_writes_nothing() {
    let bank = Bank::start().await;
    bank.alice().deposit(1).await.unwrap();
    bank.alice().deposit(0).await.unwrap();
    bank.balance("alice").await;
    assert_eq!(bank.disk().commits(), (1, 2));
}

#[tokio::test(start_paused = true)]
async fn u10_the_process_waits_at_1024_held_replies() {
    let bank = Bank::start().await;
    bank.disk().hold();
    let calls = Vec::from_iter((0..3_000).map(|_| bank.alice().run(vec![Add(1), note("ran")]).send()));
    settle().await;
    assert_eq!(bank.effects().len(), 1_024);
    bank.disk().release();
    assert!(join_all(calls).await.into_iter().map(Result::unwrap).eq(1..=3_000));
}

#[tokio::test(start_paused = true)]
async fn u10_large_replies_of_many_callers_fit_into_their_commits() {
    let bank = Bank::start().await;
    let keyed = |number: usize| bank.alice().statement(400_000).idempotency_key(number.to_string()).send();
    let calls = (0..20).flat_map(|number| [bank.alice().statement(400_000).send(), keyed(number)]);
    assert!(join_all(calls).await.into_iter().all(|reply| reply.unwrap().len() == 400_000));
    assert_eq!(bank.balance("alice").await, 40);
}

#[tokio::test(start_paused = true)]
async fn u10_changes_by_timers_of_the_runtime_and_by_sys_are_saved() {
    let bank = Bank::start().await;
    bank.balance("alice").await;
    let pid = bank.alices_pid().unwrap();
    bank.node.send_after(pid, SECOND, crate::account::Perform { steps: vec![Add(2)] });
    throng_test::advance(2 * SECOND).await;
    sys::replace_state(&pid, Account::doubled).await.unwrap();
    settle().await;
    assert_eq!(bank.restart().await.balance("alice").await, 4);
}

#[tokio::test(start_paused = true)]
async fn u15_after_commit_runs_once_and_only_after_a_commit() {
    let bank = Bank::start().await;
    bank.disk().hold();
    bank.disk().fail_next(Fault::Refused);
    let call = bank.alice().run(vec![Add(1), NoteAfterCommit("saved".into()), note("sent")]).send();
    settle().await;
    assert_eq!(bank.effects(), ["sent"]);
    bank.disk().release();
    assert_eq!(call.await.unwrap(), 1);
    // Outgoing effects are not held, so the retry has repeated them.
    assert_eq!(bank.effects(), ["sent", "sent", "saved"]);
}

#[tokio::test(start_paused = true)]
async fn u15_a_cast_is_saved_and_is_not_repeated_after_a_failed_commit() {
    let bank = Bank::start().await;
    bank.alice().perform(vec![Add(1)]).unwrap();
    bank.alice().sync().await.unwrap();
    bank.disk().fail_next(Fault::Refused);
    bank.alice().perform(vec![Add(10), note("ran")]).unwrap();
    settle().await;
    assert_eq!(bank.effects(), ["ran"]);
    assert_eq!(bank.restart().await.balance("alice").await, 1);
}

#[tokio::test(start_paused = true)]
async fn u11_a_deferred_reply_knows_when_its_caller_has_given_up() {
    let bank = Bank::start().await;
    let by_key = bank.alice().defer(Vec::new()).send();
    settle().await;
    let by_id = bank.alices_pid().unwrap().defer(Vec::new()).send();
    bank.run([NoteOpenWaiting]).await;
    drop((by_key, by_id));
    bank.run([NoteOpenWaiting]).await;
    assert_eq!(bank.effects(), ["2", "0"]);
}
