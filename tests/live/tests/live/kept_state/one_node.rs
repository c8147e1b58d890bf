//! Kept states on one node, in its memory and in a store.

use serde_json::json;
use throng::{prelude::*, store::Store};
use throng_test::{advance, live::TestPage};
use tokio::time::Instant;

use super::{Draft, routes};
use crate::support::{App, SECOND, Sessions, Ticket};

/// An application without a store, and one with a store.
fn apps() -> [(App, Sessions); 2] {
    let sessions = Sessions::default();
    let routes = routes::<String>(&sessions);
    let node = Node::new("test");
    let store = Store::in_memory(&node);
    let with_store = App::on(&node, PubSub::new(), routes.clone(), |live| live.store(&store));
    [(App::new(routes), sessions.clone()), (with_store, sessions)]
}

async fn draft(app: &App, sessions: &Sessions) -> TestPage {
    let mut page = sessions.log_in(app, "ada").allow_crashes().open("/draft").await;
    page.push("Set", json!("kept")).await;
    page
}

#[tokio::test(start_paused = true)]
async fn lv8_each_reconnect_gets_the_latest_state_whether_or_not_the_old_connection_has_ended() {
    for (app, sessions) in apps() {
        let mut page = draft(&app, &sessions).await;
        for round in 0..100 {
            page.push("Set", json!(round.to_string())).await;
            if round % 2 == 0 {
                page.disconnect();
            }
            page.connect().await;
            assert_eq!(page.text("p"), round.to_string());
        }
        let counts = app.live.counts();
        assert_eq!((counts.states_saved, counts.states_restored, counts.states_lost), (100, 100, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn lv8_a_state_waits_for_an_hour() {
    for (app, sessions) in apps() {
        let mut page = draft(&app, &sessions).await;
        for (seconds, expected) in [(3_590, "kept"), (3_610, "")] {
            page.disconnect();
            advance(seconds * SECOND).await;
            page.connect().await;
            assert_eq!(page.text("p"), expected);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn lv8_another_tab_a_reload_and_a_navigation_begin_afresh_without_waiting() {
    for (app, sessions) in apps() {
        let start = Instant::now();
        let ada = sessions.log_in(&app, "ada");
        let mut first = ada.open("/draft").await;
        first.push("Set", json!("kept")).await;
        first.disconnect();
        let mut second = ada.open("/draft").await;
        second.reconnect().await;
        assert_eq!(second.text("p"), "");

        first.reload().await;
        assert_eq!(first.text("p"), "");
        first.push("Set", json!("left")).await;
        first.click("a").await;
        first.back().await;
        first.reconnect().await;
        assert_eq!(first.text("p"), "");
        assert!(start.elapsed() < SECOND);
    }
}

#[tokio::test(start_paused = true)]
async fn lv8_no_other_user_browser_page_or_url_gets_a_state() {
    for (app, sessions) in apps() {
        let mut own = Ticket::load(&sessions.log_in(&app, "ada"), "/draft").await;
        let of_bob = Ticket::load(&sessions.log_in(&app, "bob"), "/draft").await;
        let mut first = app.join(&own, 0).await.unwrap();
        own.view_id = first.view_id.clone();
        first.push("event", json!({ "event": "Set", "value": "kept" })).await;
        for wrong in [
            Ticket { cookies: own.cookies.replace("user=ada", "user=bob"), ..own.clone() },
            Ticket { cookies: of_bob.cookies.clone(), ..own.clone() },
            Ticket { topic: own.topic.clone(), ..of_bob.clone() },
        ] {
            app.join(&wrong, 1).await.unwrap_err();
        }
        for fresh in [
            Ticket { url: "/draft?id=2".to_owned(), ..own.clone() },
            Ticket { url: "/other".to_owned(), ..own.clone() },
            Ticket { view_id: own.view_id.clone(), ..of_bob },
            Ticket { view_id: json!("\0".repeat(16)), ..own.clone() },
            Ticket { view_id: json!("x".repeat(100_000)), ..own.clone() },
        ] {
            assert!(!app.join(&fresh, 1).await.unwrap().rendered.to_string().contains("kept"));
        }
        assert!(app.join(&own, 1).await.unwrap().rendered.to_string().contains("kept"));
    }
}

#[tokio::test(start_paused = true)]
async fn lv8_a_record_outlasts_a_join_that_timed_out_and_ends_with_the_first_push() {
    for (app, sessions) in apps() {
        let mut ticket = Ticket::load(&sessions.log_in(&app, "ada"), "/draft").await;
        let mut first = app.join(&ticket, 0).await.unwrap();
        first.push("event", json!({ "event": "Set", "value": "kept" })).await;
        ticket.view_id = first.view_id.clone();
        // The client leaves when its join times out.
        for (is_kept, push) in [(true, "phx_leave"), (true, "event"), (false, "phx_leave")] {
            let mut raw = app.join(&ticket, 1).await.unwrap();
            assert_eq!(raw.rendered.to_string().contains("kept"), is_kept);
            raw.push(push, json!({ "event": "Set", "value": "newer" })).await;
            advance(SECOND).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn lv8_a_state_outlasts_an_error_and_not_a_panic() {
    for (app, sessions) in apps() {
        let mut page = draft(&app, &sessions).await;
        let start = Instant::now();
        for (event, expected) in [("Fail", "kept"), ("Panic", "")] {
            page.push(event, json!({})).await;
            assert_eq!(page.text("p"), expected);
        }
        assert!(start.elapsed() < SECOND);
    }
}

#[tokio::test(start_paused = true)]
async fn lv8_after_a_kill_the_view_mounts_afresh_and_not_with_an_older_state() {
    for (app, sessions) in apps() {
        let mut page = draft(&app, &sessions).await;
        page.reconnect().await;
        page.push("Set", json!("newer")).await;
        app.node.exit(app.views::<Draft<String>>()[0], Exit::Kill);
        page.reconnect().await;
        assert_eq!((page.text("p").as_str(), app.live.counts().states_lost), ("", 1));
    }
}

#[tokio::test(start_paused = true)]
async fn lv8_a_state_above_256_kib_is_lost_and_counted() {
    for (app, sessions) in apps() {
        let mut page = draft(&app, &sessions).await;
        for (length, kept_length, lost) in [(262_100, 262_100, 0), (262_145, 0, 1)] {
            page.push("Set", json!("x".repeat(length))).await;
            page.reconnect().await;
            assert_eq!((page.text("p").len(), app.live.counts().states_lost), (kept_length, lost));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn lv8_without_a_store_a_state_stays_on_its_node() {
    let sessions = Sessions::default();
    let [first, second] = [&sessions; 2].map(routes::<String>).map(App::new);
    let mut page = draft(&first, &sessions).await;
    page.reconnect_to(&second.endpoint).await;
    assert_eq!(page.text("p"), "");
    // The state on the first node is outdated now.
    page.reconnect_to(&first.endpoint).await;
    assert_eq!((page.text("p").as_str(), page.page_loads()), ("", 1));
}

#[tokio::test(start_paused = true)]
async fn lv8_an_outdated_state_does_not_return_after_a_navigation() {
    let sessions = Sessions::default();
    let [first, second] = [&sessions; 2].map(routes::<String>).map(App::new);
    let mut page = draft(&first, &sessions).await;
    page.reconnect_to(&second.endpoint).await;
    page.reconnect_to(&first.endpoint).await;
    page.click("a").await;
    page.back().await;
    page.push("Set", json!("newer")).await;
    page.connect().await;
    assert_eq!(page.text("p"), "newer");
}

#[tokio::test(start_paused = true)]
async fn lv8_a_mount_waits_for_a_busy_view_on_its_node_but_not_for_ever() {
    for (app, sessions) in apps() {
        for (seconds, is_kept) in [(6, true), (20, false)] {
            let mut ticket = Ticket::load(&sessions.log_in(&app, "ada"), "/draft").await;
            let mut busy = app.join(&ticket, 0).await.unwrap();
            ticket.view_id = busy.view_id.clone();
            busy.push("event", json!({ "event": "Set", "value": "kept" })).await;
            busy.send(&ticket.topic, "event", json!({ "event": "Work", "value": seconds })).await;
            assert_eq!(app.join(&ticket, 1).await.unwrap().rendered.to_string().contains("kept"), is_kept);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn lv8_repeated_joins_evict_neither_other_pages_nor_the_state_that_they_ask_for() {
    for (app, sessions) in apps() {
        let mut other = draft(&app, &sessions).await;
        other.disconnect();
        let mut ticket = Ticket::load(&sessions.log_in(&app, "bob"), "/draft").await;
        let mut raw = app.join(&ticket, 0).await.unwrap();
        raw.push("event", json!({ "event": "Set", "value": "kept" })).await;
        ticket.view_id = raw.view_id.clone();
        let mut view_ids = Vec::new();
        for _ in 0..20 {
            let mut reply = raw.push("phx_join", ticket.join_payload(1)).await;
            assert!(reply.to_string().contains("kept"));
            view_ids.push(reply["response"]["pid"].take());
        }
        for (join, is_kept) in [(18, true), (10, false)] {
            ticket.view_id = view_ids[join].take();
            assert_eq!(app.join(&ticket, 1).await.unwrap().rendered.to_string().contains("kept"), is_kept);
        }
        other.connect().await;
        assert_eq!(other.text("p"), "kept");
    }
}
