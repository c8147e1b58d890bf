//! The three kinds of timeouts (F5), on a clock that is paused.

use std::time::Duration;

use throng_runtime::{Address, Machine, Node, Pid, Timeout};
use tokio::time::Instant;

use crate::state_machine::player::{
    EventLog, Player, act, expect, go, noop_event, nothing_more, start, start_with,
};

const SECOND: Duration = Duration::from_secs(1);

/// Starts a machine with all three kinds of timeout, set to one, two and three seconds.
async fn with_all(node: &Node) -> (Pid<Machine<Player>>, EventLog) {
    let (player, mut events) = start(node).await;
    let set = act("set", |ctx| {
        ctx.event_timeout(SECOND, noop_event("event"));
        ctx.state_timeout(SECOND * 2, noop_event("state"));
        ctx.timeout("lamp", SECOND * 3, noop_event("named"));
    });
    player.call(set).await.unwrap();
    expect(&mut events, &["set in idle"]).await;
    (player, events)
}

#[tokio::test(start_paused = true)]
async fn f5_each_kind_of_timeout_fires_as_an_event() {
    let node = Node::new("test");
    let began = Instant::now();
    let (_player, mut events) = with_all(&node).await;
    for (seconds, line) in [(1, "event in idle"), (2, "state in idle"), (3, "named in idle")] {
        expect(&mut events, &[line]).await;
        assert!(began.elapsed() >= SECOND * seconds);
    }
}

#[tokio::test(start_paused = true)]
async fn f5_any_event_cancels_the_event_timeout() {
    let node = Node::new("test");
    let (player, mut events) = with_all(&node).await;
    player.cast(noop_event("any")).unwrap();
    expect(&mut events, &["any in idle", "state in idle", "named in idle"]).await;
    nothing_more(player, &mut events).await;
}

#[tokio::test(start_paused = true)]
async fn f5_a_change_cancels_the_state_timeout_and_a_named_one_survives_it() {
    let node = Node::new("test");
    let (player, mut events) = with_all(&node).await;
    player.cast(go("idle").into_cast()).unwrap();
    player.cast(go("busy").into_cast()).unwrap();
    expect(&mut events, &["go in idle", "go in idle", "enter busy from idle", "named in busy"]).await;
    nothing_more(player, &mut events).await;
}

#[tokio::test(start_paused = true)]
async fn f5_a_state_timeout_survives_a_repeated_state() {
    let node = Node::new("test");
    let (player, mut events) = with_all(&node).await;
    player.cast(act("repeat", |ctx| ctx.repeat_state()).into_cast()).unwrap();
    expect(&mut events, &["repeat in idle", "enter idle from idle", "state in idle", "named in idle"]).await;
}

#[tokio::test(start_paused = true)]
async fn f5_a_state_sets_its_own_timeout_when_it_is_entered() {
    let node = Node::new("test");
    let (player, mut events) = start_with(&node, |script| {
        script.enter(|state, ctx| {
            if state == "green" {
                ctx.state_timeout(SECOND, go("idle").into_cast());
            }
            Ok(())
        })
    })
    .await;
    player.cast(go("green").into_cast()).unwrap();
    expect(&mut events, &["go in idle", "enter green from idle", "go in green", "enter idle from green"])
        .await;
    nothing_more(player, &mut events).await;
}

#[tokio::test(start_paused = true)]
async fn f5_a_timeout_is_cancelled_updated_and_set_again() {
    let node = Node::new("test");
    let (player, mut events) = with_all(&node).await;
    let began = Instant::now();
    let change = act("change", |ctx| {
        ctx.cancel_timeout(Timeout::State);
        ctx.update_timeout(Timeout::named("lamp"), noop_event("updated"));
        ctx.timeout("door", SECOND, noop_event("door"));
        ctx.timeout("door", SECOND * 4, noop_event("door again"));
    });
    player.cast(change.into_cast()).unwrap();
    expect(&mut events, &["change in idle", "updated in idle"]).await;
    assert!(began.elapsed() >= SECOND * 3 && began.elapsed() < SECOND * 4, "it kept its time");
    expect(&mut events, &["door again in idle"]).await;
    assert!(began.elapsed() >= SECOND * 4);
    nothing_more(player, &mut events).await;
}

#[tokio::test(start_paused = true)]
async fn f5_a_timeout_that_expired_during_a_callback_can_still_be_cancelled() {
    let node = Node::new("test");
    let (player, mut events) = with_all(&node).await;
    // The times of all three are up before the next event ends: the rings wait in the mailbox, behind the
    // change.
    player.cast(crate::state_machine::player::Await(Box::pin(tokio::time::sleep(SECOND * 10)))).unwrap();
    player
        .cast(
            act("change", |ctx| {
                ctx.cancel_timeout(Timeout::named("lamp"));
                ctx.next_state("busy");
            })
            .into_cast(),
        )
        .unwrap();
    expect(&mut events, &["change in idle", "enter busy from idle"]).await;
    nothing_more(player, &mut events).await;
}

#[tokio::test(start_paused = true)]
async fn f5_a_zero_timeout_fires_before_mailbox_messages() {
    let node = Node::new("test");
    let (player, mut events) = start(&node).await;
    player
        .cast(act("set", |ctx| ctx.event_timeout(Duration::ZERO, noop_event("at once"))).into_cast())
        .unwrap();
    player.cast(noop_event("mail")).unwrap();
    expect(&mut events, &["set in idle", "at once in idle", "mail in idle"]).await;
}
