//! Inputs beside a clock, a search field in the URL, and ways to leave that keep the page.

use std::{collections::HashMap, time::Duration};

use serde::{Deserialize, Serialize};
use serde_json::json;
use throng::{
    live::{Form, Html, Layout, LiveView, MountError, Validate, View, html},
    prelude::*,
    web::axum::{
        Router,
        extract::{Query, Request},
        http::StatusCode,
        middleware::map_request,
        routing::{any, get},
    },
};

pub(super) fn routes() -> Router {
    let fail = async |request: Request| {
        if request.uri().query() == Some("unavailable") {
            Err(StatusCode::SERVICE_UNAVAILABLE)
        } else {
            Ok(request)
        }
    };
    let plain = async |layout: Layout| {
        layout.page("Delete", html! { <a href="/plain" data-confirm="Sure?">"Delete"</a> })
    };
    Router::new()
        .route("/entries", Entries::route().layer(map_request(fail)))
        .route("/plain-delete", get(plain))
        .route("/download", any(([("content-disposition", "attachment; filename=a.csv")], "1,2")))
}

#[derive(Default)]
struct Entries {
    ticks: u32,
    deletions: u32,
    rows: u32,
    search: String,
    note: Form<Note>,
    saved: Option<Note>,
}

#[derive(Serialize, Deserialize)]
struct Note {
    text: String,
    day: Option<String>,
    count: Option<u32>,
    pin: Option<String>,
    urgent: bool,
}

#[derive(Deserialize)]
struct Search {}

impl Validate for Note {}
impl Validate for Search {}

#[derive(Serialize, Deserialize)]
enum Event {
    Save(Form<Note>),
    Search(Form<Search>),
    Delete,
    Export,
}

impl LiveView for Entries {
    type Event = Event;
    type Args = Query<HashMap<String, String>>;

    async fn mount(Query(mut query): Self::Args, view: &mut View<Self>) -> Result<Self, MountError> {
        if query.contains_key("clock") {
            view.every("clock", Duration::from_millis(50), |entries, _| entries.ticks += 1);
        }
        if query.contains_key("moved") {
            view.patch("?q=here").replace_history();
        }
        let rows = if query.contains_key("rows") { 1_000 } else { 0 };
        Ok(Entries { rows, search: query.remove("q").unwrap_or_default(), ..Entries::default() })
    }

    async fn handle_event(&mut self, event: Event, view: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Save(form) => {
                self.note = form;
                self.saved = self.note.take();
            }
            Event::Search(form) if form.field("q").text() == self.search => {}
            Event::Search(form) => {
                view.patch(format!("?q={}", form.field("q").text()));
            }
            Event::Delete => self.deletions += 1,
            Event::Export => view.redirect("/download"),
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        html! {
            <form id="note" on:submit={Event::Save}>
                <p id="ticks">{self.ticks}</p>
                <label>"Text" <input name="text" /></label>
                <label>"Day" <input name="day" type="date" value="" /></label>
                <label>"Urgent" <input name="urgent" type="checkbox" /></label>
                <input for={size in ["S", "L"]} type="radio" name="size" value={size} checked={size == "S"} />
                {self.note.field("count").input("number", "Count")}
                {self.note.field("pin").input("password", "Pin")}
                <button>"Save"</button>
            </form>
            <form id="search" on:change={Event::Search}>
                <input aria-label="Search" name="q" value={self.search} />
            </form>
            <p id="found">{self.search}</p>
            <p id="saved">{json!(self.saved)}</p>
            <p id="deletions">{self.deletions}</p>
            <button on:click={Event::Delete} data-confirm="Sure?"><b>"Delete"</b></button>
            <button on:click={Event::Export}>"Export"</button>
            <form method="post" action="/download"><button>"Post"</button></form>
            <a navigate="/download">"Download"</a>
            <a navigate="/entries?moved">"Moved"</a>
            <a patch="/entries?unavailable">"Unavailable"</a>
            <ul><li for={row in 0..self.rows} key={row}><b>{row}</b></li></ul>
        }
    }
}
