//! What a page load and a join run, send, and show to observers.

use std::sync::Arc;

use futures_util::stream;
use parking_lot::Mutex;
use serde_json::json;
use throng::{
    live::{Html, LiveView, MountError, NoEvent, View, html},
    prelude::*,
    web::{
        HttpError,
        axum::{Router, body::Body, extract::Path, http::Request, routing::get},
        telemetry::Event,
    },
};

use crate::support::{App, SECOND, Ticket};

struct Order {
    name: String,
    stages: String,
}

impl LiveView for Order {
    type Event = NoEvent;
    type Args = Path<String>;

    async fn mount(Path(name): Self::Args, view: &mut View<Self>) -> Result<Self, MountError> {
        if name == "locked" {
            return Err(HttpError::conflict("<locked>").retry_after(SECOND).into());
        }
        let stages = stream::iter(["paid", ", sent"]);
        let first = view.watch_now("stages", stages, |order, stage, _| order.stages += stage).await;
        Ok(Order { name, stages: first.unwrap().to_owned() })
    }

    async fn joined(&mut self, view: &mut View<Self>) -> Result<(), Exit> {
        if self.name == "latest" {
            view.patch("/7");
        }
        Ok(())
    }

    async fn handle_patch(&mut self, Path(name): Self::Args, _: &mut View<Self>) -> Result<(), Exit> {
        self.name = name;
        Ok(())
    }

    async fn handle_event(&mut self, event: NoEvent, _: &mut View<Self>) -> Result<(), Exit> {
        match event {}
    }

    fn render(&self) -> Html {
        html! { <p>{self.stages}</p> }
    }
}

fn routes() -> Router {
    Router::new().route("/{name}", Order::route().post("posted"))
}

#[tokio::test(start_paused = true)]
async fn lv6_the_first_item_of_a_stream_is_in_the_page_load_and_the_others_follow() {
    let app = App::new(routes());
    assert_eq!(app.browser().load("/7").await.text("p"), "paid");
    app.open("/7").await.wait_until("both stages", |page| page.text("p") == "paid, sent").await;
}

#[tokio::test(start_paused = true)]
async fn lv3_the_error_of_a_mount_is_shown_in_the_layout() {
    let app = App::new(routes());
    let response = app.browser().request(Request::get("/locked").body(Body::empty()).unwrap()).await;
    assert_eq!(response.status(), 409);
    assert_eq!(response.headers()["retry-after"], "1");
    assert_eq!(response.headers()["content-type"], "text/html; charset=utf-8");
    assert_eq!(app.open("/locked").await.texts("h1, p"), ["Conflict", "<locked>"]);
}

#[tokio::test(start_paused = true)]
async fn lv12_a_patch_during_a_join_follows_its_reply() {
    let app = App::new(routes());
    let frame = app.raw("/latest").await.next().await.unwrap();
    assert_eq!([&frame[3], &frame[4]["to"]], ["live_patch", "/7"]);
    app.open("/latest").await.wait_until("the patch", |page| page.url() == "/7").await;
}

#[tokio::test(start_paused = true)]
async fn lv13_an_access_check_finds_nested_views_and_runs_no_plain_handler() {
    let calls = Arc::new(Mutex::new(0));
    let counted = calls.clone();
    let inner = routes().route("/once", get(async move || *counted.lock() += 1));
    let app = App::new(inner.clone().nest("/nested", inner).nest_service("/service", routes()));
    for url in ["/nested/7", "/service/7"] {
        assert!(app.open(url).await.is_connected());
    }
    let ticket = Ticket::load(&app.browser(), "/7").await;
    let mut raw = app.join(&ticket, 0).await.unwrap();
    for url in ["/once?code=1", "/nested/once", "/no/such/route"] {
        assert_eq!(raw.push("live_patch", json!({ "url": url })).await["response"]["link_redirect"], true);
        let plain = Ticket { url: url.to_owned(), ..ticket.clone() };
        assert_eq!(app.join(&plain, 1).await.unwrap_err(), "unauthorized");
    }
    app.open("/once").await;
    assert_eq!(*calls.lock(), 1);
}

#[tokio::test(start_paused = true)]
async fn lv13_observers_see_neither_the_tokens_nor_the_queries_of_a_join() {
    let (seen, mut joins) = tokio::sync::mpsc::unbounded_channel();
    let mut app = App::new(routes());
    let observed = app.live.endpoint(routes()).observe(move |event| {
        if let Event::ChannelJoined(join) = event {
            seen.send(join.params.to_json()).unwrap();
        }
    });
    app.endpoint = observed.build().unwrap();
    let ticket = Ticket::load(&app.browser(), "/7").await;
    let payload = |token: &str, url: &str| {
        json!({
            "session": token, "static": token, "flash": token,
            "url": url, "redirect": url, "params": { "_live_referer": url },
        })
    };
    for url in ["/7?code=1", "/7#code"] {
        let reply = app.connect(&ticket).await.push("phx_join", payload(&ticket.token, url)).await;
        assert_eq!(reply["status"], "ok");
        assert_eq!(joins.recv().await.unwrap(), payload("[FILTERED]", "/7"));
    }
}
