//! What a view sends after a change, and when.

use serde_json::{Value, json};
use throng_test::{advance, live::TestPage};

use crate::{
    counter::{broadcast, routes},
    support::{App, MILLISECOND},
};

async fn renders(page: &mut TestPage) -> u64 {
    page.push("Renders", json!({})).await["diff"]["r"].as_u64().unwrap()
}

fn leaves(diff: &Value) -> Vec<&Value> {
    diff.as_object().map_or(vec![diff], |members| members.values().flat_map(leaves).collect())
}

#[tokio::test(start_paused = true)]
async fn lv4_only_the_values_that_differ_are_sent() {
    let mut page = App::new(routes()).open("/").await;
    page.click("#add").await;
    page.click("#add").await;
    assert_eq!(leaves(&page.diffs()[1]), ["2"]);
    assert_eq!(page.push("Set", json!({ "count": 2 })).await, json!({}));
}

#[tokio::test(start_paused = true)]
async fn lv4_messages_that_wait_together_cause_one_render() {
    let app = App::new(routes());
    let mut page = app.open("/").await;
    let before = renders(&mut page).await + 1;
    for _ in 0..1_000 {
        broadcast(&app);
    }
    page.wait_for_text("#count", "1000").await;
    assert_eq!(renders(&mut page).await - before, 1);
}

#[tokio::test(start_paused = true)]
async fn lv4_a_slow_client_gets_fewer_diffs_and_delays_no_other() {
    let app = App::new(routes());
    let mut slow = app.open("/").await;
    let mut fast = app.open("/").await;
    let mut backlogs = Vec::new();
    for count in 1..=200 {
        broadcast(&app);
        fast.wait_for_text("#count", &count.to_string()).await;
        advance(MILLISECOND).await;
        backlogs.push((app.endpoint.queued_bytes(), app.node.processes().count()));
    }
    assert_eq!(backlogs[100], backlogs[199]);
    slow.wait_for_text("#count", "200").await;
    assert_eq!((slow.diffs().len(), fast.diffs().len()), (2, 200));
}

#[tokio::test(start_paused = true)]
async fn lv4_a_slow_client_misses_no_pushed_event_and_their_queue_is_bounded() {
    let app = App::new(routes());
    let mut page = app.open("/").await;
    page.push("Announce", json!({})).await;
    let announce = async |count| {
        for _ in 0..count {
            broadcast(&app);
        }
        advance(MILLISECOND).await;
    };
    announce(1).await;
    announce(99).await;
    page.wait_until("all events", |page| page.pushed_events().len() == 100).await;
    for _ in 0..12 {
        announce(1_000).await;
    }
    assert_eq!(app.live.counts().overloads, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lv4_the_last_change_arrives_when_broadcasts_race_with_reads_and_replies() {
    let app = App::new(routes());
    let mut page = app.open("/").await;
    for round in 1..=500 {
        broadcast(&app);
        if round % 2 == 0 {
            page.push("Add", json!({})).await;
        } else {
            std::thread::yield_now();
            broadcast(&app);
        }
        broadcast(&app);
        page.wait_for_text("#count", &(3 * round).to_string()).await;
    }
}
