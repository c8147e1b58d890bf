//! A view is a process, with sources that update it.

use serde_json::json;
use throng::{
    live::{Html, LiveView, MountError, NoEvent, View, html},
    prelude::*,
    web::axum::{
        Router,
        extract::{Path, State},
    },
};
use throng_observer::Observer;
use throng_test::advance;

use crate::{
    counter::{Counter, TOPIC, broadcast, routes},
    support::{App, SECOND},
};

#[tokio::test(start_paused = true)]
async fn lv6_a_timer_ticks_until_it_is_cancelled() {
    let mut page = App::new(routes()).open("/").await;
    page.push("Tick", json!({})).await;
    advance(60 * SECOND + SECOND / 2).await;
    page.push("Cancel", json!({})).await;
    advance(60 * SECOND).await;
    page.click("#add").await;
    assert_eq!(page.text("#count"), "61");
}

#[tokio::test(start_paused = true)]
async fn lv6_a_task_blocks_no_event_and_replaces_the_task_of_its_name() {
    let mut page = App::new(routes()).open("/").await;
    page.push("AddLater", json!(100)).await;
    page.push("AddLater", json!(20)).await;
    page.click("#add").await;
    assert_eq!(page.text("#count"), "1");
    advance(2 * SECOND).await;
    page.click("#add").await;
    assert_eq!(page.text("#count"), "22");
}

#[tokio::test(start_paused = true)]
async fn lv6_all_items_of_a_stream_arrive_in_order() {
    let mut page = App::new(routes()).open("/").await;
    page.push("Watch", json!(1_000)).await;
    page.wait_for_text("#count", "1000").await;
}

#[tokio::test]
async fn lv6_an_endless_stream_starves_no_event_and_its_waiting_items_end_with_it() {
    let mut page = App::new(routes()).open("/").await;
    page.push("Watch", json!(usize::MAX)).await;
    page.wait_until("an item", |page| page.text("#count") != "0").await;
    page.push("Cancel", json!({})).await;
    page.click("#reset").await;
    page.click("#add").await;
    assert_eq!(page.text("#count"), "1");
}

#[tokio::test(start_paused = true)]
async fn lv6_a_closed_tab_leaves_no_process_and_no_subscription() {
    let app = App::new(routes());
    let mut page = app.open("/").await;
    page.push("Tick", json!({})).await;
    // The view now also waits for its client to read.
    advance(5 * SECOND).await;
    drop(page);
    advance(SECOND).await;
    assert_eq!((app.node.processes().count(), app.pubsub.subscribers(TOPIC)), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn lv6_ps_and_the_dashboard_find_a_view_by_its_type() {
    let app = App::new(routes());
    let _page = app.open("/").await;
    let found = Observer::new(&app.node).search("Counter", 10).await;
    assert_eq!(found.len(), 1);
    assert_eq!(app.views::<Counter>(), [found[0].id]);
}

#[tokio::test(start_paused = true)]
async fn lv6_a_crash_ends_only_that_view_and_the_client_mounts_it_again() {
    let app = App::new(routes());
    let mut other = app.open("/").await;
    let mut page = app.browser().allow_crashes().open("/").await;
    for event in ["Panic", "PanicInTask", "Fail"] {
        other.click("#add").await;
        page.click("#add").await;
        page.push(event, json!({})).await;
        page.wait_for_text("#count", "0").await;
    }
    broadcast(&app);
    page.wait_for_text("#count", "1").await;
    other.wait_for_text("#count", "4").await;
    assert_eq!((page.page_loads(), app.live.counts().mounts, app.views::<Counter>().len()), (1, 5, 2));
}

#[tokio::test(start_paused = true)]
async fn lv6_a_view_that_falls_behind_its_broadcasts_mounts_again() {
    let app = App::new(routes());
    let mut page = app.browser().allow_crashes().open("/").await;
    let large = json!({ "text": "x".repeat(1 << 20) });
    for _ in 0..10 {
        app.pubsub.broadcast(TOPIC, "add", &large).unwrap();
    }
    page.wait_until("the next mount", |_| app.live.counts().mounts == 2).await;
    assert_eq!(app.live.counts().overloads, 1);
}

struct Room {
    name: String,
    presence: Presence,
    present: Vec<String>,
}

impl LiveView for Room {
    type Event = NoEvent;
    type Args = (Path<String>, State<Presence>);

    async fn mount(
        (Path(name), State(presence)): Self::Args,
        view: &mut View<Self>,
    ) -> Result<Self, MountError> {
        view.watch_presence(&presence, "room", |room, presences, _| {
            room.present = presences.keys().map(str::to_owned).collect();
        });
        Ok(Room { name, presence, present: Vec::new() })
    }

    async fn joined(&mut self, view: &mut View<Self>) -> Result<(), Exit> {
        self.presence.track(view, "room", self.name.as_str(), json!({}))?;
        Ok(())
    }

    async fn handle_event(&mut self, event: NoEvent, _: &mut View<Self>) -> Result<(), Exit> {
        match event {}
    }

    fn render(&self) -> Html {
        html! { <p for={name in &self.present}>{name}</p> }
    }
}

#[tokio::test(start_paused = true)]
async fn lv6_a_view_is_present_from_its_join_to_its_end() {
    let pubsub = PubSub::new();
    let presence = Presence::new("viewers", &pubsub);
    let routes = Router::new().route("/{name}", Room::route()).with_state(presence.clone());
    let app = App::on(&Node::new("test"), pubsub, routes, |live| live);
    app.node.start(&presence).await.unwrap();
    let _crawler = app.browser().load("/crawler").await;
    let mut ada = app.open("/ada").await;
    let bob = app.open("/bob").await;
    ada.wait_until("both", |page| page.texts("p") == ["ada", "bob"]).await;
    drop(bob);
    ada.wait_until("only Ada", |page| page.texts("p") == ["ada"]).await;
}
