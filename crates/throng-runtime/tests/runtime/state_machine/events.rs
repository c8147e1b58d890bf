//! Transitions, and the order of events around them (F1 to F4, F6).

use throng_runtime::{Address, CallError, Exit, Node, ReplyTo, TooManyPostponed};
use tokio::sync::mpsc;

use crate::state_machine::player::{
    Await, act, custom_event, expect, go, noop_event, nothing_more, only_in, start, start_with,
};

#[tokio::test]
async fn f1_calls_casts_downs_and_timeouts_are_all_events() {
    let node = Node::new("test");
    let (player, mut events) = start(&node).await;
    assert_eq!(player.call(act("call", |_| {})).await.unwrap(), "call");
    player.cast(noop_event("cast")).unwrap();
    let watched = node.spawn(async |_| Err::<(), _>(Exit::other("news")));
    node.wait(watched).await;
    player
        .call(act("watch", move |ctx| {
            ctx.monitor(watched);
        }))
        .await
        .unwrap();
    expect(&mut events, &["call in idle", "cast in idle", "watch in idle"]).await;
    expect(&mut events, &["down (no such process) in idle"]).await;
}

#[tokio::test]
async fn f2_state_enter_runs_only_on_a_state_change() {
    let node = Node::new("test");
    let (player, mut events) = start(&node).await;
    player.cast(only_in("busy", "waits").into_cast()).unwrap();
    expect(&mut events, &["waits in idle"]).await;
    player.call(go("idle")).await.unwrap();
    expect(&mut events, &["go in idle"]).await;
    nothing_more(player, &mut events).await;
    player.call(go("busy")).await.unwrap();
    expect(&mut events, &["go in idle", "enter busy from idle", "waits in busy"]).await;
}

#[tokio::test]
async fn f2_a_repeated_state_is_reentered_and_events_stay_postponed() {
    let node = Node::new("test");
    let (player, mut events) = start(&node).await;
    player.cast(only_in("busy", "waits").into_cast()).unwrap();
    player.call(act("repeat", |ctx| ctx.repeat_state())).await.unwrap();
    expect(&mut events, &["waits in idle", "repeat in idle", "enter idle from idle"]).await;
    nothing_more(player, &mut events).await;
}

#[tokio::test]
async fn f3_the_first_state_is_entered_after_the_start_and_before_any_event() {
    let node = Node::new("test");
    let (_player, mut events) = start_with(&node, |script| script.begin("continued")).await;
    expect(&mut events, &["continued in idle"]).await;
}

#[tokio::test]
async fn f3_inserted_events_come_before_postponed_ones_and_those_before_the_mailbox() {
    let node = Node::new("test");
    let (player, mut events) = start(&node).await;
    player.cast(only_in("busy", "first").into_cast()).unwrap();
    player.cast(only_in("busy", "second").into_cast()).unwrap();
    let (open, gate) = tokio::sync::oneshot::channel::<()>();
    player.cast(Await(Box::pin(async { drop(gate.await) }))).unwrap();
    let change = act("change", |ctx| {
        ctx.next_event(act("inserted", |ctx| ctx.next_event(noop_event("by inserted"))).into_cast());
        ctx.next_event(noop_event("inserted too"));
        ctx.next_state("busy");
    });
    player.cast(change.into_cast()).unwrap();
    player.cast(noop_event("mail")).unwrap();
    open.send(()).unwrap();
    expect(&mut events, &["first in idle", "second in idle", "change in idle", "enter busy from idle"]).await;
    expect(&mut events, &["inserted in busy", "by inserted in busy", "inserted too in busy"]).await;
    expect(&mut events, &["first in busy", "second in busy", "mail in busy"]).await;
}

#[tokio::test]
async fn f3_an_event_may_postpone_itself_and_change_the_state() {
    let node = Node::new("test");
    let (player, mut events) = start(&node).await;
    let itself = custom_event("itself", |state, ask, ctx| match state {
        "idle" => {
            ctx.next_state("busy");
            ctx.postpone(ask)
        }
        state => Ok(format!("answered in {state}")),
    });
    assert_eq!(player.call(itself).await.unwrap(), "answered in busy");
    expect(&mut events, &["itself in idle", "enter busy from idle", "itself in busy"]).await;
}

#[tokio::test]
async fn f4_a_call_can_be_postponed_repeatedly_until_a_state_answers_it() {
    let node = Node::new("test");
    let (player, _events) = start(&node).await;
    let waits = player.call(only_in("third", "waits")).send();
    for state in ["first", "second", "first", "third"] {
        player.call(go(state)).await.unwrap();
    }
    assert_eq!(waits.await.unwrap(), "waits");
}

#[tokio::test]
async fn f4_a_down_can_be_postponed() {
    let node = Node::new("test");
    let (player, mut events) = start(&node).await;
    let watched = node.spawn(async |_| std::future::pending::<()>().await);
    let watch = act("watch", move |ctx| {
        ctx.monitor(watched);
        ctx.next_state("busy");
    });
    player.call(watch).await.unwrap();
    node.exit(watched, Exit::other("gone"));
    node.wait(watched).await;
    player.call(go("idle")).await.unwrap();
    expect(&mut events, &["watch in idle", "enter busy from idle", "go in busy", "enter idle from busy"])
        .await;
    expect(&mut events, &["down (gone) in idle"]).await;
}

#[tokio::test]
async fn f4_too_many_postponed_events_end_the_machine_and_fail_all_calls() {
    let node = Node::new("test");
    let (player, _events) = start(&node).await;
    let waiting: Vec<_> =
        (0..101).map(|_| player.call(only_in("never", "waits")).no_timeout().send()).collect();
    for answer in waiting {
        let Err(CallError::Exited { reason: Exit::Error(error), .. }) = answer.await else {
            panic!("not the reason")
        };
        assert_eq!(error.downcast_ref::<TooManyPostponed>().unwrap().max, 100);
    }
}

#[tokio::test]
async fn f4_an_abandoned_postponed_call_is_still_handled() {
    let node = Node::new("test");
    let (player, mut events) = start(&node).await;
    drop(player.call(only_in("busy", "waits")).send());
    player.call(go("busy")).await.unwrap();
    // The event is handled all the same, its answer dropped.
    expect(&mut events, &["waits in idle", "go in idle", "enter busy from idle", "waits in busy"]).await;
    nothing_more(player, &mut events).await;
}

#[tokio::test]
async fn f6_a_reply_is_given_before_the_next_state_is_entered() {
    let node = Node::new("test");
    let (player, mut events) = start_with(&node, |script| {
        script.enter(|state, _| match state {
            "broken" => Err(Exit::other("cannot enter")),
            _ => Ok(()),
        })
    })
    .await;
    assert_eq!(player.call(go("broken")).await.unwrap(), "go");
    expect(&mut events, &["go in idle", "enter broken from idle"]).await;
    expect(&mut events, &["terminate in broken (cannot enter)", "dropped"]).await;
}

#[tokio::test]
async fn f6_another_event_can_give_the_reply() {
    let node = Node::new("test");
    let (player, _events) = start(&node).await;
    let (keep, mut kept) = mpsc::unbounded_channel::<ReplyTo<String>>();
    let asked = custom_event("asked", move |_, _, ctx| ctx.reply_later(|to| keep.send(to).unwrap()));
    let answer = player.call(asked).send();
    let to = kept.recv().await.unwrap();
    let reply = std::sync::Mutex::new(Some(to));
    let answers = act("answers", move |_| {
        reply.lock().unwrap().take().unwrap().send("later".into()).unwrap();
    });
    player.call(answers).await.unwrap();
    assert_eq!(answer.await.unwrap(), "later");
}
