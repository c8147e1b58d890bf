//! An edit keeps the kinds of the values whose types serde does not tell (LV26).

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use throng::{
    live::{Form, Html, LiveView, MountError, Validate, View, html},
    prelude::Exit,
    web::axum::{Router, extract::State},
};
use throng_test::live::TestPage;

use crate::support::App;

#[derive(Clone, Serialize, Deserialize)]
struct Tenant {
    settings: Value,
    limit: Limit,
    #[serde(flatten)]
    plan: Plan,
    #[serde(flatten)]
    others: BTreeMap<String, Value>,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(untagged)]
enum Limit {
    Count(u32),
    Named(String),
}

#[derive(Clone, Serialize, Deserialize)]
struct Plan {
    seats: u32,
    is_paid: bool,
}

impl Validate for Tenant {}

type Stored = Arc<Mutex<Tenant>>;

#[derive(Serialize, Deserialize)]
enum Event {
    Save(Form<Tenant>),
}

struct Editor(Stored, Form<Tenant>);

impl LiveView for Editor {
    type Event = Event;
    type Args = State<Stored>;

    async fn mount(State(stored): State<Stored>, _: &mut View<Self>) -> Result<Self, MountError> {
        let form = Form::new(&*stored.lock().unwrap());
        Ok(Editor(stored, form))
    }

    async fn handle_event(&mut self, Event::Save(form): Event, _: &mut View<Self>) -> Result<(), Exit> {
        if let Some(changes) = form.changes() {
            changes.apply(&mut self.0.lock().unwrap()).unwrap();
        }
        self.1 = form;
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        let form = &self.1;
        html! {
            <form id="tenant" on:submit={Event::Save}>
                {form.field("settings[retries]").input("text", "Retries")}
                {form.field("settings[rate]").input("text", "Rate")}
                {form.field("settings[zip]").input("text", "Postal code")}
                {form.field("settings[dark]").checkbox("Dark")}
                {form.field("settings[days]").checkboxes("Days", [(1, "Monday"), (2, "Tuesday")])}
                {form.field("limit").input("text", "Limit")}
                {form.field("seats").input("text", "Seats")}
                {form.field("is_paid").checkbox("Paid")}
                {form.field("score").input("text", "Score")}
            </form>
        }
    }
}

fn original() -> Value {
    let settings =
        json!({ "retries": 3, "rate": 2.0, "zip": "01234", "dark": true, "days": [1, 2], "old": null });
    json!({ "settings": settings, "limit": 5, "seats": 2, "is_paid": true, "score": 1 })
}

async fn open() -> (TestPage, Stored) {
    let stored = Arc::new(Mutex::new(serde_json::from_value(original()).unwrap()));
    let routes = Router::new().route("/", Editor::route()).with_state(stored.clone());
    (App::with_new_defaults(routes).open("/").await, stored)
}

async fn assert_saves(mut page: TestPage, stored: &Stored, pointer: &str, value: Value) {
    page.submit("form").await;
    let mut expected = original();
    *expected.pointer_mut(pointer).unwrap() = value;
    assert_eq!(json!(*stored.lock().unwrap()), expected);
}

#[tokio::test(start_paused = true)]
async fn lv26_a_number_stays_a_number_and_a_text_a_text() {
    for (name, text, pointer, value) in [
        ("settings[retries]", "-4", "/settings/retries", json!(-4)),
        ("settings[retries]", "18446744073709551615", "/settings/retries", json!(u64::MAX)),
        ("settings[retries]", "0,5", "/settings/retries", json!(0.5)),
        ("settings[retries]", "many", "/settings/retries", json!(3)),
        ("settings[rate]", "7", "/settings/rate", json!(7.0)),
        ("settings[zip]", "54321", "/settings/zip", json!("54321")),
        ("limit", "6", "/limit", json!(6)),
        ("limit", "none", "/limit", json!("none")),
        ("seats", "9", "/seats", json!(9)),
        ("score", "8", "/score", json!(8)),
    ] {
        let (mut page, stored) = open().await;
        page.fill(&format!("[name='{name}']"), text).await;
        assert_saves(page, &stored, pointer, value).await;
    }
}

#[tokio::test(start_paused = true)]
async fn lv26_an_unticked_box_is_false_and_a_list_stays_a_list() {
    let days = ["[name^='settings[days]'][value='1']", "[name^='settings[days]'][value='2']"];
    for (boxes, pointer, value) in [
        (&["[name='settings[dark]'][type=checkbox]"][..], "/settings/dark", json!(false)),
        (&["[name=is_paid][type=checkbox]"], "/is_paid", json!(false)),
        (&days[..1], "/settings/days", json!([2])),
        (&days, "/settings/days", json!([])),
    ] {
        let (mut page, stored) = open().await;
        for selector in boxes {
            page.click(selector).await;
        }
        assert_saves(page, &stored, pointer, value).await;
    }
}
