//! Edits of lists, and of choices whose options change (LV25 to LV27).

use std::{
    collections::HashSet,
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

const OUT_OF_DATE: &str = "This form is out of date. Load the page again.";

#[derive(Serialize, Deserialize)]
struct Shop {
    prices: Vec<Price>,
    carriers: Vec<String>,
    tags: HashSet<String>,
    colours: Vec<String>,
    country: String,
    city: Option<String>,
    district: Option<String>,
    is_verified: bool,
}

#[derive(Serialize, Deserialize)]
struct Price {
    /// The form lacks it.
    sku: String,
    cents: u32,
}

impl Validate for Shop {}

type Stored = Arc<Mutex<Shop>>;

#[derive(Serialize, Deserialize)]
enum Event {
    Change(Form<Shop>),
    Save(Form<Shop>),
    Add,
}

struct Editor {
    stored: Stored,
    form: Form<Shop>,
}

impl LiveView for Editor {
    type Event = Event;
    type Args = State<Stored>;

    async fn mount(State(stored): State<Stored>, _: &mut View<Self>) -> Result<Self, MountError> {
        let form = Form::new(&*stored.lock().unwrap());
        Ok(Editor { stored, form })
    }

    async fn handle_event(&mut self, event: Event, _: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Change(form) => self.form = form,
            Event::Add => drop(self.form.add_row("prices")),
            Event::Save(form) => {
                self.form = form;
                let applied =
                    self.form.changes().map(|changes| changes.apply(&mut self.stored.lock().unwrap()));
                if let Some(Err(conflict)) = applied {
                    self.form.show_conflict(&conflict);
                }
            }
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        let form = &self.form;
        let places = if form.field("country").text() == "fr" { ["Paris", "Lyon"] } else { ["Bonn", "Ulm"] };
        let places = places.map(|place| (place, place));
        html! {
            <form id="shop" on:change={Event::Change} on:submit={Event::Save}>
                {form.alert()}
                {form.field("country").select("Country", [("fr", "France"), ("de", "Germany")])}
                {form.field("city").select("City", places)}
                {form.field("district").radios("District", places)}
                <p for={row in form.rows("prices")} key={row}>
                    {form.field(format!("{row}[cents]")).input("number", "Cents")}
                </p>
                <p for={row in form.rows("carriers")} key={row}>{form.field(&row).input("text", "Carrier")}</p>
                {form.field("tags").checkboxes("Tags", (0..9).map(|tag| (tag, tag)))}
                {form.field("colours").attr("multiple", true).select("Colours", [("red", "Red"), ("blue", "Blue")])}
                {form.field("is_verified").attr("readonly", true).checkbox("Verified")}
                <button id="add" type="button" on:click={Event::Add}>"Add"</button>
            </form>
        }
    }
}

async fn open() -> (Stored, TestPage) {
    let shop = json!({
        "prices": [{ "sku": "tea", "cents": 1 }, { "sku": "gold", "cents": 999 }],
        "carriers": ["dhl", "ups", "gls"],
        "tags": ["1", "2", "3", "4", "5", "6"],
        "colours": ["red", "gone"],
        "country": "fr", "city": "Paris", "is_verified": true,
    });
    let stored = Arc::new(Mutex::new(serde_json::from_value(shop).unwrap()));
    let routes = Router::new().route("/", Editor::route()).with_state(stored.clone());
    (stored, App::with_new_defaults(routes).open("/").await)
}

fn read(stored: &Stored, field: &str) -> Value {
    serde_json::to_value(&*stored.lock().unwrap()).unwrap()[field].take()
}

#[tokio::test(start_paused = true)]
async fn lv27_another_order_of_a_list_is_a_conflict_and_that_of_a_hash_set_is_none() {
    let (stored, mut page) = open().await;
    page.fill("[name='prices[0][cents]']", "2").await;
    stored.lock().unwrap().prices.reverse();
    page.submit("form").await;
    assert!(page.text(".form-error").starts_with("Someone else has changed"));

    let (stored, mut page) = open().await;
    page.click("[name^=tags][value='8']").await;
    stored.lock().unwrap().tags = (1..=6).map(|tag| tag.to_string()).collect();
    page.submit("form").await;
    assert_eq!(stored.lock().unwrap().tags.len(), 7);
}

#[tokio::test(start_paused = true)]
async fn lv27_after_a_reconnect_no_text_lands_in_another_row() {
    type Edit = fn(&mut Shop);
    let cases: [(&str, Edit, &str); 4] = [
        ("prices[0][cents]", |shop| shop.prices.reverse(), OUT_OF_DATE),
        ("carriers[1]", |shop| drop(shop.carriers.remove(0)), OUT_OF_DATE),
        ("prices[0][cents]", |shop| shop.prices[1].cents = 5, ""),
        ("prices[0][cents]", |shop| drop(shop.carriers.remove(0)), ""),
    ];
    for (field, edit, alert) in cases {
        let (stored, mut page) = open().await;
        page.fill(&format!("[name='{field}']"), "2").await;
        edit(&mut stored.lock().unwrap());
        let mut expected = [read(&stored, "prices"), read(&stored, "carriers")];
        page.reconnect().await;
        page.submit("form").await;
        if alert.is_empty() {
            expected[0][0]["cents"] = json!(2);
        }
        assert_eq!(page.text(".form-error"), alert, "{field}");
        assert_eq!([read(&stored, "prices"), read(&stored, "carriers")], expected);
    }
}

#[tokio::test(start_paused = true)]
async fn lv19_a_new_row_that_lacks_a_required_control_names_it() {
    let (_, mut page) = open().await;
    page.click("#add").await;
    page.fill("[name='prices[2][cents]']", "5").await;
    page.submit("form").await;
    assert!(page.text(".form-error").contains("prices[2][sku]"), "{}", page.text(".form-error"));
}

#[tokio::test(start_paused = true)]
async fn lv26_a_save_has_the_choices_that_its_page_shows() {
    let (stored, mut page) = open().await;
    assert!(page.has("[name=is_verified][type=checkbox][disabled]"));
    page.click("[name=district][value=Lyon]").await;
    page.fill("[name=country]", "de").await;
    page.fill("[name^=colours]", "blue").await;
    assert_eq!(page.text("[name=city] option[selected]"), "Paris");
    page.submit("form").await;
    let saved = ["city", "district", "colours", "is_verified"].map(|field| read(&stored, field));
    assert_eq!(json!(saved), json!(["Paris", null, ["blue"], true]));
}
