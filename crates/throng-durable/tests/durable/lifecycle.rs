//! The start, deletion, passivation and stop of processes (U9, U20), and the limits of their queues.

use std::time::Duration;

use throng::{
    CastError,
    durable::{DurableOptions, Store},
    prelude::*,
};
use throng_test::advance;

use crate::{
    HOUR, MINUTE, SECOND,
    account::{Account, Bank, Defer, DurableAccountClient, Step::*, World, note, schedule},
    settle,
};

#[tokio::test(start_paused = true)]
async fn u9_the_first_message_starts_one_process_and_a_default_state_is_not_written() {
    let bank = Bank::start().await;
    let alice = bank.alice();
    assert_eq!((bank.accounts.count(), bank.alices_pid()), (0, None));
    assert_eq!(tokio::join!(alice.balance(), alice.deposit(0)).1.unwrap(), 0);
    let label = bank.node.process_info(bank.alices_pid().unwrap()).unwrap().label;
    assert_eq!((bank.accounts.count(), label.as_deref()), (1, Some("accounts[alice]")));
    assert_eq!(bank.disk().entries().await, []);
    bank.node.finish().await;
}

/// Orleans #4053: writes conflicted without end after the state was cleared.
#[tokio::test(start_paused = true)]
async fn u9_delete_removes_state_and_timers_and_the_key_can_be_used_again() {
    let bank = Bank::start().await;
    for _ in 0..3 {
        assert_eq!(bank.run([Add(5), schedule("t", SECOND, [note("fired")])]).await, 5);
        let (deleted, next) = (bank.alice().run(vec![Delete]).send(), bank.alice().balance().send());
        assert_eq!((deleted.await.unwrap(), next.await.unwrap()), (5, 0));
    }
    advance(10 * MINUTE).await;
    assert_eq!((bank.effects(), bank.disk().entries().await), (vec![], vec![]));
}

#[tokio::test(start_paused = true)]
async fn u9_a_timer_can_delete_its_process_and_idempotency_keys_stay() {
    let bank = Bank::start().await;
    let call = || bank.alice().run(vec![Add(5), schedule("t", SECOND, [Delete])]).idempotency_key("a");
    call().await.unwrap();
    advance(HOUR).await;
    assert_eq!((call().await.unwrap(), bank.balance("alice").await), (5, 0));
}

#[tokio::test(start_paused = true)]
async fn u9_the_record_of_a_deleted_key_is_not_removed_under_its_running_process() {
    let bank = Bank::start().await;
    bank.run([Add(5), Delete]).await;
    bank.balance("alice").await;
    advance(4 * MINUTE).await;
    bank.alice().perform(vec![Add(1)]).unwrap();
    assert_eq!(bank.balance("alice").await, 1);
}

#[tokio::test(start_paused = true)]
async fn u20_an_idle_process_ends_after_five_minutes_and_the_next_loads() {
    let bank = Bank::start().await;
    bank.alice().deposit(1).await.unwrap();
    advance(4 * MINUTE).await;
    bank.alice().perform(vec![Add(1)]).unwrap();
    advance(5 * MINUTE - SECOND).await;
    assert_eq!(bank.accounts.count(), 1);
    advance(2 * SECOND).await;
    assert_eq!(bank.accounts.count(), 0);
    assert_eq!(bank.balance("alice").await, 2);
}

#[tokio::test(start_paused = true)]
async fn u20_messages_during_a_passivation_wait_for_its_commits() {
    let bank = Bank::with(|site| site.options.passivate_after = SECOND).await;
    bank.disk().hold();
    bank.alice().perform(vec![Add(1), note("1")]).unwrap();
    advance(2 * SECOND).await;
    assert_eq!(bank.alices_pid(), None);
    bank.alice().perform(vec![Add(1), note("2")]).unwrap();
    let call = bank.alice().run(vec![note("3")]).send();
    settle().await;
    bank.disk().release();
    assert_eq!(call.await.unwrap(), 2);
    assert_eq!(bank.effects(), ["1", "2", "3"]);
}

#[tokio::test(start_paused = true)]
async fn u20_a_running_handler_and_a_waiting_caller_prevent_passivation() {
    let bank = Bank::with(|site| site.options.passivate_after = SECOND).await;
    let deferred = bank.alice().defer(vec![Sleep(MINUTE), Add(1)]).timeout(HOUR).send();
    advance(10 * MINUTE).await;
    bank.run([AnswerWaiting]).await;
    assert_eq!(deferred.await.unwrap(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn u20_no_message_is_lost_or_reordered_when_processes_are_passivated_at_once() {
    let bank = Bank::with(|site| site.options.passivate_after = Duration::ZERO).await;
    let senders = (0..8).map(|key| {
        let account = bank.account(&key.to_string());
        tokio::spawn(async move {
            for round in 1..=300 {
                account.perform(vec![Add(1)]).unwrap();
                let stop = if round % 3 == 0 { vec![Stop] } else { Vec::new() };
                assert_eq!(account.run(stop).timeout(HOUR).await.unwrap(), round);
            }
        })
    });
    futures_util::future::try_join_all(senders).await.unwrap();
}

/// DurableServer #32: the store stopped before its processes had saved.
#[tokio::test(start_paused = true)]
async fn u20_a_stop_handles_and_commits_the_accepted_messages() {
    let bank = Bank::start().await;
    bank.disk().hold();
    bank.alice().perform(vec![Sleep(SECOND), Add(1), Stop]).unwrap();
    bank.alice().perform(vec![Add(1)]).unwrap();
    let deferred = bank.account("bob").defer(Vec::new()).send();
    tokio::join!(bank.node.stop_supervised(bank.tree), async {
        advance(2 * SECOND).await;
        let refused = bank.alice().deposit(1).await.unwrap_err();
        assert!(
            matches!(refused, CallError::NoProcess { .. }) && refused.to_string().contains("has stopped")
        );
        bank.disk().release();
    });
    assert!(matches!(deferred.await, Err(CallError::Exited { reason: Exit::Shutdown, .. })));
    bank.node.finish().await;
    assert_eq!(bank.site.start().await.balance("alice").await, 2);
}

#[tokio::test(start_paused = true)]
async fn u20_a_stop_kills_a_process_that_hangs() {
    let bank = Bank::start().await;
    let calls =
        [vec![Add(1), Sleep(HOUR)], vec![Add(1)]].map(|steps| bank.alice().run(steps).timeout(HOUR).send());
    bank.node.stop(bank.tree, Exit::Shutdown, Some(6 * SECOND)).await.unwrap();
    for call in calls {
        assert!(matches!(call.await, Err(CallError::Exited { .. })));
    }
    bank.node.finish().await;
}

#[tokio::test(start_paused = true)]
async fn u9_after_a_kill_of_any_of_its_processes_the_tree_works_again() {
    for victim in 0.. {
        let bank = Bank::start().await;
        bank.run([Add(1), schedule("t", MINUTE, [Add(10)])]).await;
        bank.disk().hold();
        let call = bank.alice().deposit(100).idempotency_key("a").send();
        settle().await;
        let Some(process) = bank.node.processes().filter(|process| *process != bank.tree.id()).nth(victim)
        else {
            return assert!(victim >= 7, "{victim}");
        };
        bank.node.exit(process, Exit::Kill);
        settle().await;
        bank.disk().release();
        assert!(!matches!(call.await, Err(CallError::Timeout { .. })));
        assert_eq!(bank.alice().deposit(100).idempotency_key("a").await.unwrap(), 101);
        advance(2 * MINUTE).await;
        assert_eq!(bank.balance("alice").await, 111);
        bank.node.finish().await;
    }
}

#[tokio::test(start_paused = true)]
async fn u9_the_children_of_a_killed_supervisor_stop_before_their_successors_start() {
    const OUTER: Name<Supervisor> = Name::new("outer");
    for is_nested in [false, true] {
        let Bank { node, store, accounts, tree, .. } = Bank::start().await;
        node.stop_supervised(tree).await;
        let storage = Supervisor::rest_for_one("storage").child(&store).child(&accounts);
        let outer = if is_nested { Supervisor::one_for_one("outer").child(storage) } else { storage };
        node.supervise(Supervisor::one_for_one("root").max_restarts(1, HOUR).child(outer.name(OUTER))).await;
        let alice = accounts.via("alice".to_owned());
        let slow = alice.run(vec![Add(1), Sleep(2 * SECOND)]).send();
        settle().await;
        node.exit(node.whereis(OUTER).unwrap(), Exit::Kill);
        let is_saved = slow.await.is_ok();
        advance(MINUTE).await;
        let balance = alice.deposit(10).await.unwrap();
        assert!(balance == 11 || balance == 10 && !is_saved, "{balance}");
        node.finish().await;
    }
}

#[tokio::test(start_paused = true)]
async fn u9_beyond_the_limits_messages_are_refused_at_once() {
    let limits = |options: &mut DurableOptions| {
        (options.queue_max, options.queue_bytes_max, options.processes_max) = (2, 1_000, 1);
    };
    let bank = Bank::with(|site| limits(&mut site.options)).await;
    let text = |bytes: usize| vec![note(&"x".repeat(bytes))];
    assert!(matches!(bank.alice().perform(text(1_000)), Err(CastError::NotAccepted { .. })));
    bank.alice().perform(text(600)).unwrap();
    assert!(matches!(bank.alice().perform(text(600)), Err(CastError::Full { .. })));
    bank.alice().perform(Vec::new()).unwrap();
    assert!(matches!(bank.alice().deposit(1).await, Err(CallError::Overloaded { .. })));
    assert!(matches!(bank.account("bob").deposit(1).await, Err(CallError::Overloaded { .. })));
    let long = bank.account(&"k".repeat(1_023)).deposit(1).await.unwrap_err();
    assert!(long.to_string().contains("1025 bytes as JSON, and the limit is 1024"), "{long}");
}

#[tokio::test(start_paused = true)]
async fn u9_a_process_that_calls_its_own_key_is_told_so() {
    let bank = Bank::start().await;
    assert_eq!(
        bank.alice().ask("alice".into()).await.unwrap().unwrap_err(),
        "accounts[alice] called itself, which would deadlock"
    );
}

#[tokio::test(start_paused = true)]
async fn u9_keys_and_names_that_begin_alike_stay_apart() {
    let bank = Bank::start().await;
    let longer = Durable::<Account, String>::with_args("accounts2", &bank.store, |_| World::default());
    bank.node.supervise(&longer).await;
    let keys = ["", "a", "a\0", "a\"", "A", "a/b", &"k".repeat(1_022)];
    for (amount, key) in (1..).zip(keys) {
        bank.account(key).run(vec![schedule("t", SECOND, [Add(amount)])]).await.unwrap();
        longer.via(key.to_owned()).run(vec![schedule("t", SECOND, [Add(100)])]).await.unwrap();
    }
    advance(HOUR).await;
    for (amount, key) in (1..).zip(keys) {
        assert_eq!(
            (bank.balance(key).await, longer.via(key.to_owned()).balance().await.unwrap()),
            (amount, 100)
        );
    }
}

#[tokio::test(start_paused = true)]
async fn u9_a_wrong_name_or_option_fails_the_start() {
    let bank = Bank::start().await;
    let accounts =
        |name: &str, store: &Store| Durable::<Account, String>::with_args(name, store, |_| World::default());
    let no_queue = bank.site.options.with(|options| options.queue_max = 0);
    for (durable, expected) in [
        (accounts("accounts", &bank.store), "already runs on this store"),
        (accounts("", &bank.store), "1 to 128 bytes"),
        (accounts("a\0", &bank.store), "without control characters"),
        (accounts("b", &bank.store).options(no_queue), "queue_max of \"b\" must not be zero"),
    ] {
        let error = bank.node.start(&durable).await.unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
    assert_eq!(bank.alice().deposit(1).await.unwrap(), 1);
}

#[tokio::test(start_paused = true)]
async fn u20_deferred_calls_whose_callers_have_left_hold_no_memory_after_a_passivation() {
    let bank = Bank::start().await;
    for _ in 0..20 {
        bank.alice().defer(Vec::new()).timeout(SECOND).await.unwrap_err();
        bank.alices_pid().unwrap().call(Defer { steps: Vec::new() }).timeout(SECOND).await.unwrap_err();
    }
    advance(HOUR).await;
    let Bank { node, store, accounts, tree, .. } = bank;
    node.stop_supervised(tree).await;
    drop((store, accounts));
    settle().await;
    assert!(Store::of_node(&node).is_empty());
}

#[tokio::test(start_paused = true)]
async fn u9_a_busy_process_without_a_state_collects_no_expiries() {
    let bank = Bank::start().await;
    for _ in 0..30 {
        bank.run([crate::account::post("bob", [])]).await;
        advance(MINUTE).await;
    }
    let entries = bank.disk().entries().await;
    assert!(entries.iter().all(|(_, count)| *count <= 3), "{entries:?}");
}

#[tokio::test(start_paused = true)]
async fn u9_a_new_process_gets_few_tickets_of_a_long_queue() {
    let bank = Bank::start().await;
    bank.alice().perform(vec![Sleep(SECOND)]).unwrap();
    (0..5_000).for_each(|_| bank.alice().perform(vec![Add(1)]).unwrap());
    settle().await;
    assert!(bank.node.process_info(bank.alices_pid().unwrap()).unwrap().queue_len < 20);
    assert_eq!(bank.balance("alice").await, 5_000);
}

#[tokio::test(start_paused = true)]
async fn u9_delete_also_removes_what_its_handler_changes_afterwards() {
    let bank = Bank::start().await;
    bank.run([
        Delete,
        Add(1),
        schedule("t", SECOND, [note("timer")]),
        crate::account::post("bob", [note("posted")]),
    ])
    .await;
    advance(10 * MINUTE).await;
    assert_eq!((bank.effects(), bank.disk().entries().await), (vec!["posted".to_owned()], vec![]));
}

#[tokio::test(start_paused = true)]
async fn u20_later_options_keep_the_idle_time_unless_they_set_one() {
    let longer = DurableOptions::default().with(|options| options.passivate_after = HOUR);
    for (options, running) in [(DurableOptions::default(), 0), (longer, 1)] {
        let bank = Bank::start().await;
        let accounts = bank.accounts.clone().passivate_after(SECOND).options(options);
        bank.run([Add(1)]).await;
        advance(MINUTE).await;
        assert_eq!(accounts.count(), running);
    }
}
