//! The join adopts the process that the page load has started.

use std::time::Duration;

use serde_json::json;
use throng::{live::LiveOptions, prelude::*};
use throng_test::advance;
use throng_test_support::eventually;

use crate::{
    counter::{Counter, broadcast, routes},
    support::{App, MILLISECOND, SECOND, Ticket},
};

fn app_with(change: impl FnOnce(&mut LiveOptions)) -> App {
    App::with(routes(), |live| live.options(LiveOptions::default().with(change)))
}

fn mounts_and_adoptions(app: &App) -> (u64, u64) {
    let counts = app.live.counts();
    (counts.mounts, counts.adoptions)
}

#[tokio::test(start_paused = true)]
async fn lv7_mount_runs_once_and_a_broadcast_before_the_join_is_not_missed() {
    let app = App::new(routes());
    let mut page = app.browser().load("/?q=grüner tee&a={b}|c#top").await;
    let process = app.views::<Counter>();
    broadcast(&app);
    advance(10 * SECOND - 5 * MILLISECOND).await;
    page.connect().await;
    advance(60 * SECOND).await;
    page.click("#add").await;
    assert_eq!(page.text("#count"), "2");
    assert_eq!(app.views::<Counter>(), process);
    assert_eq!(mounts_and_adoptions(&app), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn lv7_an_unjoined_view_ends_after_ten_seconds_and_a_later_join_mounts_again() {
    let app = App::new(routes());
    let mut page = app.browser().load("/").await;
    advance(10 * SECOND + 5 * MILLISECOND).await;
    assert_eq!(app.node.processes().count(), 0);
    page.connect().await;
    assert_eq!((mounts_and_adoptions(&app), page.page_loads()), ((2, 0), 1));
}

#[tokio::test(start_paused = true)]
async fn lv7_a_join_on_another_node_mounts_there() {
    let [first, second] = [routes(), routes()].map(App::new);
    let mut page = first.browser().load("/").await;
    page.reconnect_to(&second.endpoint).await;
    assert_eq!((mounts_and_adoptions(&second), page.page_loads()), ((1, 0), 1));
}

#[tokio::test(start_paused = true)]
async fn lv7_a_join_for_another_url_adopts_nothing() {
    let app = App::new(routes());
    let mut ticket = Ticket::load(&app.browser(), "/").await;
    ticket.url.push_str("?other");
    app.join(&ticket, 0).await.unwrap();
    assert_eq!(mounts_and_adoptions(&app), (2, 0));
}

#[tokio::test(start_paused = true)]
async fn lv7_unjoined_views_are_bounded_and_further_pages_still_work() {
    let app = app_with(|options| options.unjoined_views_max = 3);
    let mut pages = Vec::new();
    for _ in 0..10 {
        pages.push(app.browser().load("/").await);
    }
    advance(MILLISECOND).await;
    assert_eq!(app.views::<Counter>().len(), 3);
    for page in &mut pages {
        page.connect().await;
    }
    app.open("/").await;
    assert_eq!(mounts_and_adoptions(&app), (10 + 7 + 1, 3 + 1));
}

#[tokio::test(start_paused = true)]
async fn lv7_a_killed_unjoined_view_frees_its_place() {
    let app = app_with(|options| options.unjoined_views_max = 1);
    let mut page = app.browser().load("/").await;
    app.node.exit(app.views::<Counter>()[0], Exit::Kill);
    advance(MILLISECOND).await;
    app.open("/").await;
    page.connect().await;
    assert_eq!(mounts_and_adoptions(&app), (3, 1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lv7_two_joins_that_race_with_the_timeout_each_get_a_view_of_their_own() {
    for timeout_micros in [1_000, 2_000, 3_000, 4_000, 6_000, 60_000_000] {
        let app = app_with(|options| options.adoption_timeout = Duration::from_micros(timeout_micros));
        for _ in 0..60 {
            let ticket = Ticket::load(&app.browser(), "/").await;
            let (first, second) = tokio::join!(app.join(&ticket, 0), app.join(&ticket, 0));
            for mut raw in [first.unwrap(), second.unwrap()] {
                let reply = raw.push("event", json!({ "event": "Add" })).await;
                assert!(reply.to_string().contains(r#":"1""#), "{reply}");
            }
        }
        let (mounts, adoptions) = mounts_and_adoptions(&app);
        assert_eq!(mounts + adoptions, 3 * 60);
        eventually("all processes end", || app.node.processes().count() == 0).await;
    }
}

#[tokio::test(start_paused = true)]
async fn lv7_a_connection_that_is_lost_at_any_step_of_its_join_leaves_no_process() {
    let app = App::new(routes());
    for steps in 0..40 {
        let ticket = Ticket::load(&app.browser(), "/").await;
        let mut raw = app.connect(&ticket).await;
        raw.send(&ticket.topic, "phx_join", ticket.join_payload(steps % 2)).await;
        for _ in 0..steps / 2 {
            tokio::task::yield_now().await;
        }
    }
    advance(11 * SECOND).await;
    assert_eq!((app.node.processes().count(), app.endpoint.channel_count()), (0, 0));
}
