//! Kept states on three simulated nodes, which are the voters of their store.

use serde_json::json;
use throng::{prelude::*, store::replicated};
use throng_test::{SimulatedCluster, advance, live::TestPage};
use throng_test_support::Rng;
use tokio::time::{Instant, sleep};

use super::{Draft, Kept, routes};
use crate::support::{App, MILLISECOND, SECOND, Sessions, Ticket};

const NODES: [&str; 3] = ["a", "b", "c"];

struct Site {
    cluster: SimulatedCluster,
    sessions: Sessions,
    apps: Vec<App>,
    stores: Vec<ProcessId>,
}

impl Site {
    async fn start() -> Site {
        let cluster = SimulatedCluster::new();
        let mut site = Site { cluster, sessions: Sessions::default(), apps: Vec::new(), stores: Vec::new() };
        for name in NODES {
            let (app, store) = site.start_node::<String>(name).await;
            site.apps.push(app);
            site.stores.push(store);
        }
        advance(5 * SECOND).await;
        site
    }

    async fn start_node<T: Kept>(&mut self, name: &str) -> (App, ProcessId) {
        let node = self.cluster.start(name).await;
        let pubsub = PubSub::over(node.cluster().clone());
        let store = replicated::open(node.cluster(), "data", NODES).await.unwrap();
        let process = node.start(&store).await.unwrap();
        (App::on(&node, pubsub, routes::<T>(&self.sessions), |live| live.store(&store)), process.into())
    }

    async fn stop(&self, node: usize) {
        self.apps[node].endpoint.drain().await;
        self.cluster.stop(NODES[node], &[self.stores[node]]).await;
    }

    async fn restart<T: Kept>(&mut self, node: usize) {
        (self.apps[node], self.stores[node]) = self.start_node::<T>(NODES[node]).await;
        advance(3 * SECOND).await;
    }

    async fn draft(&self, text: &str) -> TestPage {
        let mut page = self.sessions.log_in(&self.apps[0], "ada").open("/draft").await;
        page.push("Set", json!(text)).await;
        page
    }

    async fn ticket(&self) -> Ticket {
        Ticket::load(&self.sessions.log_in(&self.apps[0], "ada"), "/draft").await
    }
}

#[tokio::test(start_paused = true)]
async fn lv8_a_rolling_restart_keeps_the_state_of_each_page() {
    let mut site = Site::start().await;
    let mut pages = Vec::new();
    for number in 0..20 {
        pages.push(site.draft(&number.to_string()).await);
    }
    for node in 0..3 {
        let next = &site.apps[(node + 1) % 3].endpoint;
        // Some pages return during the stop, and the others after it.
        let returns = pages.iter_mut().zip(0..).map(async |(page, number)| {
            sleep(number * number * MILLISECOND).await;
            page.reconnect_to(next).await;
            assert_eq!(page.text("p"), number.to_string());
        });
        tokio::join!(site.stop(node), futures_util::future::join_all(returns));
        site.restart::<String>(node).await;
    }
}

#[tokio::test(start_paused = true)]
async fn lv8_a_view_with_a_half_open_connection_finishes_its_event_and_hands_over() {
    let site = Site::start().await;
    let mut ticket = site.ticket().await;
    let mut old = site.apps[0].join(&ticket, 0).await.unwrap();
    ticket.view_id = old.view_id.clone();
    old.send(&ticket.topic, "event", json!({ "event": "SetSlowly", "value": "kept" })).await;
    let new = site.apps[1].join(&ticket, 1).await.unwrap();
    assert!(new.rendered.to_string().contains("kept"));
    advance(SECOND).await;
    assert_eq!([0, 1].map(|node| site.apps[node].views::<Draft<String>>().len()), [0, 1]);
}

/// The client also gives up joins at any moment, and a third of its connections stay half open.
#[tokio::test(start_paused = true)]
async fn lv8_a_page_that_moves_between_nodes_on_a_bad_network_loses_nothing() {
    let site = Site::start().await;
    let mut ticket = site.ticket().await;
    let mut rng = Rng::new("lv8_a_page_that_moves");
    let mut raw = site.apps[0].join(&ticket, 0).await.unwrap();
    let mut half_open = Vec::new();
    for joins in 1..=100 {
        let text = format!("version {joins}.");
        let reply = raw.push("event", json!({ "event": "Set", "value": text })).await;
        assert_eq!(reply["status"], "ok", "{text} {reply}");
        ticket.view_id = raw.view_id.clone();
        half_open.push(rng.one_in(3).then_some(raw));
        if rng.one_in(2) {
            let mut abandoned = site.apps[rng.below(NODES.len())].connect(&ticket).await;
            abandoned.send(&ticket.topic, "phx_join", ticket.join_payload(joins)).await;
            sleep(rng.below(40_u32) * MILLISECOND).await;
            half_open.push(rng.one_in(3).then_some(abandoned));
        }
        sleep(rng.below(20_u32) * MILLISECOND).await;
        raw = site.apps[rng.below(NODES.len())].join(&ticket, joins).await.unwrap();
        assert!(raw.rendered.to_string().contains(&text), "{text} {}", raw.rendered);
        sleep(rng.below(100_u32) * MILLISECOND).await;
    }
}

#[tokio::test(start_paused = true)]
async fn lv8_after_a_kill_of_its_node_a_view_mounts_afresh_and_keeps_its_next_state() {
    let mut site = Site::start().await;
    let mut page = site.draft("lost").await;
    site.cluster.crash("a").await;
    let start = Instant::now();
    page.reconnect_to(&site.apps[1].endpoint).await;
    assert!(start.elapsed() < 5 * SECOND);
    assert_eq!((page.text("p").as_str(), site.apps[1].live.counts().states_lost), ("", 1));
    page.push("Set", json!("kept")).await;
    page.reconnect_to(&site.apps[2].endpoint).await;
    assert_eq!(page.text("p"), "kept");
}

#[tokio::test(start_paused = true)]
async fn lv8_a_state_that_the_next_version_cannot_decode_gives_a_fresh_mount() {
    let mut site = Site::start().await;
    let mut page = site.draft("no number").await;
    site.stop(0).await;
    site.restart::<u32>(0).await;
    let start = Instant::now();
    page.reconnect_to(&site.apps[0].endpoint).await;
    assert!(start.elapsed() < SECOND, "the state was not found");
    assert_eq!((page.text("p").as_str(), site.apps[0].live.counts().states_lost), ("0", 1));
}

#[tokio::test(start_paused = true)]
async fn lv8_views_work_and_drain_while_the_store_is_unavailable() {
    let mut site = Site::start().await;
    site.cluster.crash("b").await;
    site.cluster.crash("c").await;
    let mut page = site.draft("lost").await;
    let start = Instant::now();
    page.reconnect().await;
    page.push("Set", json!("works")).await;
    assert_eq!(page.text("p"), "works");
    site.apps[0].endpoint.drain().await;
    assert!(start.elapsed() < 15 * SECOND);
    assert_eq!(site.apps[0].live.counts().states_saved, 0);
}
