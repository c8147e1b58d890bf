//! An edit changes what the user has changed, and nothing else (LV26, LV27).

use std::{
    collections::BTreeSet,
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
use throng_test_support::Rng;

use crate::support::App;

#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Profile {
    name: String,
    #[serde(rename = "nickName", alias = "nick")]
    nickname: Option<String>,
    #[serde(default = "greeting")]
    greeting: String,
    #[serde(default)]
    biography: String,
    newsletter: Option<bool>,
    #[serde(default = "yes")]
    is_public: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    country: Option<String>,
    team: u32,
    size: Option<Size>,
    #[serde(default = "topics")]
    topics: Vec<String>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    days: BTreeSet<u8>,
    height: Option<f32>,
    password: String,
    address: Address,
    /// The form lacks it.
    credit: u64,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Address {
    city_name: String,
    #[serde(flatten)]
    door: Door,
}

#[derive(Clone, Serialize, Deserialize)]
struct Door {
    bell: Option<String>,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Size {
    Small,
    Large,
    Huge,
}

fn greeting() -> String {
    "Hello".into()
}

fn yes() -> bool {
    true
}

fn topics() -> Vec<String> {
    vec!["tea".into()]
}

impl Validate for Profile {}

type Stored = Arc<Mutex<Profile>>;

#[derive(Serialize, Deserialize)]
enum Event {
    Change(Form<Profile>),
    Save(Form<Profile>),
}

/// Saves only its changes if `MERGES`, and else its whole value.
struct Editor<const MERGES: bool> {
    stored: Stored,
    form: Form<Profile>,
}

impl<const MERGES: bool> Editor<MERGES> {
    fn save(&mut self) {
        let mut stored = self.stored.lock().unwrap();
        let (Some(value), Some(changes)) = (self.form.value(), self.form.changes()) else { return };
        if !MERGES {
            *stored = value.clone();
        } else if let Err(conflict) = changes.apply(&mut stored) {
            return self.form.show_conflict(&conflict);
        }
        self.form = Form::new(&stored);
    }
}

impl<const MERGES: bool> LiveView for Editor<MERGES> {
    type Event = Event;
    type Args = State<Stored>;

    async fn mount(State(stored): State<Stored>, _: &mut View<Self>) -> Result<Self, MountError> {
        let form = Form::new(&*stored.lock().unwrap());
        Ok(Editor { stored, form })
    }

    async fn handle_event(&mut self, event: Event, _: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Change(form) => self.form = form,
            Event::Save(form) => {
                self.form = form;
                self.save();
            }
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        let form = &self.form;
        html! {
            <form id="profile" on:change={Event::Change} on:submit={Event::Save}>
                {form.alert()}
                {form.field("name").input("text", "Name")}
                {form.field("nickName").input("text", "Nickname")}
                {form.field("greeting").input("text", "Greeting")}
                {form.field("biography").textarea("Biography")}
                {form.field("newsletter").checkbox("Newsletter")}
                {form.field("is_public").checkbox("Public")}
                {form.field("country").select("Country", [("de", "Germany"), ("fr", "France")])}
                {form.field("team").select("Team", [(1, "Red"), (2, "Blue")])}
                {form.field("size").radios("Size", [("small", "Small"), ("large", "Large")])}
                {form.field("topics").checkboxes("Topics", [("tea", "Tea"), ("art", "Art")])}
                {form.field("days").checkboxes("Days", [(1, "Monday"), (2, "Tuesday")])}
                {form.field("height").input("number", "Height")}
                {form.field("password").input("password", "Password")}
                {form.field("address[cityName]").input("text", "City")}
                {form.field("address[bell]").input("text", "Bell")}
            </form>
        }
    }
}

fn random_profile(rng: &mut Rng) -> Value {
    let choices = json!({
        "name": ["Ada", " Ada ", "007"],
        "nickName": [null, "", " ", "A"],
        "greeting": ["", "Hi"],
        "biography": ["", "\n\nLate", "a\r\nb", "  "],
        "newsletter": [null, true, false],
        "is_public": [true, false],
        "country": [null, "", "fr", "atlantis"],
        "team": [0, 2, 9],
        "size": [null, "small", "huge"],
        "topics": [[], ["tea"], ["art", "tea"], ["gone", "art"]],
        "days": [[], [2], [1, 7]],
        "height": [null, 0.0, 1.5],
        "password": ["secret"],
        "address": [{ "cityName": "Bonn", "bell": null }, { "cityName": "Ulm", "bell": "12" }],
        "credit": [0, u64::MAX],
    });
    let pick = |(name, values): (&String, &Value)| {
        (name.clone(), rng.pick(values.as_array().unwrap()).unwrap().clone())
    };
    Value::Object(choices.as_object().unwrap().iter().map(pick).collect())
}

/// Changes one field in the page, and in the expected record.
async fn edit_at_random(page: &mut TestPage, expected: &mut Value, rng: &mut Rng) {
    let entries = [
        ("name", "Grace", json!("Grace")),
        ("nickName", "G", json!("G")),
        ("greeting", "Hey", json!("Hey")),
        ("biography", "New\n\ntext", json!("New\n\ntext")),
        ("country", "de", json!("de")),
        ("team", "1", json!(1)),
        ("height", "2.25", json!(2.25)),
        ("password", "other", json!("other")),
    ];
    match rng.below(7) {
        0 => {
            let name = rng.one_of(["newsletter", "is_public"]);
            page.click(&format!("[name={name}][type=checkbox]")).await;
            expected[name] = json!(expected[name] != true);
        }
        1 => {
            page.click("[name=size][value=large]").await;
            expected["size"] = json!("large");
        }
        2 => {
            let topic = rng.one_of(["tea", "art"]);
            page.click(&format!("[name^=topics][value={topic}]")).await;
            toggle(&mut expected["topics"], json!(topic));
        }
        3 => {
            page.click("[name^=days][value='2']").await;
            toggle(&mut expected["days"], json!(2));
        }
        4 => {
            page.fill("[name='address[cityName]']", "Kiel").await;
            expected["address"]["cityName"] = json!("Kiel");
        }
        _ => {
            let (name, text, value) = rng.pick(&entries).unwrap();
            page.fill(&format!("[name={name}]"), text).await;
            expected[*name] = value.clone();
        }
    }
}

fn toggle(list: &mut Value, item: Value) {
    let list = list.as_array_mut().unwrap();
    match list.iter().position(|other| *other == item) {
        Some(position) => drop(list.remove(position)),
        None => list.push(item),
    }
}

fn store(profile: &Value) -> Stored {
    Arc::new(Mutex::new(serde_json::from_value(profile.clone()).unwrap()))
}

fn read(stored: &Stored) -> Value {
    serde_json::to_value(&*stored.lock().unwrap()).unwrap()
}

async fn open<const MERGES: bool>(stored: &Stored) -> TestPage {
    let routes = Router::new().route("/", Editor::<MERGES>::route()).with_state(stored.clone());
    App::with_new_defaults(routes).open("/").await
}

#[tokio::test(start_paused = true)]
async fn lv26_what_the_user_did_not_touch_is_unchanged_and_what_they_chose_is_saved() {
    let mut rng = Rng::new("lv26");
    for case in 0..150 {
        let original = random_profile(&mut rng);
        let stored = store(&original);
        let mut page = if case % 2 == 0 { open::<true>(&stored).await } else { open::<false>(&stored).await };
        let mut expected = original.clone();
        for _ in 0..rng.below(4) {
            edit_at_random(&mut page, &mut expected, &mut rng).await;
        }
        if rng.one_in(4) {
            page.reconnect().await;
        }
        page.submit("form").await;
        assert_eq!(page.texts(".field-error, .form-error").concat(), "", "{original}");

        let [mut saved, mut expected] = [read(&stored), read(&store(&expected))];
        // An unticked box cannot say whether it was ticked meanwhile.
        if original["newsletter"].is_null() && expected["newsletter"] == false {
            expected["newsletter"] = saved["newsletter"].as_bool().and(Some(false)).into();
        }
        if expected["topics"] != original["topics"] || saved["topics"] != original["topics"] {
            for profile in [&mut saved, &mut expected] {
                profile["topics"].as_array_mut().unwrap().sort_by_key(Value::to_string);
            }
        }
        assert_eq!(saved, expected, "case {case}, from {original}");
    }
}

fn ada() -> Stored {
    store(&json!({
        "name": "Ada", "nickName": "A", "greeting": "Hi", "team": 1, "topics": ["art"], "password": "secret",
        "address": { "cityName": "Bonn" }, "credit": 100,
    }))
}

#[tokio::test(start_paused = true)]
async fn lv26_a_cleared_field_is_empty_and_not_its_default() {
    let stored = ada();
    let mut page = open::<false>(&stored).await;
    page.fill("[name=greeting]", "").await;
    page.fill("[name=nickName]", "").await;
    page.click("[name^=topics][value=art]").await;
    page.submit("form").await;
    let saved = read(&stored);
    assert_eq!(json!([saved["greeting"], saved["nickName"], saved["topics"]]), json!(["", null, []]));

    page.fill("[name=name]", "").await;
    page.submit("form").await;
    assert_eq!(page.texts(".field-error").concat(), "Fill in this field.");
}

#[tokio::test(start_paused = true)]
async fn lv26_an_edited_text_keeps_its_leading_blank_lines() {
    let stored = ada();
    stored.lock().unwrap().biography = "\n\nLate".into();
    let mut page = open::<true>(&stored).await;
    page.fill("[name=biography]", "\n\nLater").await;
    page.submit("form").await;
    assert_eq!(read(&stored)["biography"], "\n\nLater");
}

#[tokio::test(start_paused = true)]
async fn lv27_a_save_keeps_what_others_have_changed_in_other_fields() {
    let stored = ada();
    let mut page = open::<true>(&stored).await;
    let mut other = open::<true>(&stored).await;
    page.fill("[name=name]", "Grace").await;
    page.fill("[name='address[cityName]']", "Kiel").await;
    stored.lock().unwrap().credit = 0;
    other.fill("[name=greeting]", "Hey").await;
    other.fill("[name='address[bell]']", "B").await;
    other.submit("form").await;
    page.submit("form").await;
    let saved = read(&stored);
    assert_eq!(json!([saved["name"], saved["greeting"], saved["credit"]]), json!(["Grace", "Hey", 0]));
    assert_eq!(saved["address"], json!({ "cityName": "Kiel", "bell": "B" }));
}

#[tokio::test(start_paused = true)]
async fn lv27_a_conflict_on_one_field_saves_nothing_and_the_next_save_decides() {
    let stored = ada();
    let mut page = open::<true>(&stored).await;
    page.fill("[name=name]", "Grace").await;
    page.fill("[name=greeting]", "Hey").await;
    stored.lock().unwrap().name = "Hedy".into();
    stored.lock().unwrap().nickname = Some("H".into());
    page.submit("form").await;
    assert_eq!(page.texts(".field-error").concat(), "Someone else has changed this field.");
    assert_eq!((page.value("[name=name]"), &read(&stored)["greeting"]), ("Grace".into(), &json!("Hi")));

    page.submit("form").await;
    let saved = read(&stored);
    assert_eq!(json!([saved["name"], saved["greeting"], saved["nickName"]]), json!(["Grace", "Hey", "H"]));
}

#[tokio::test(start_paused = true)]
async fn lv27_after_a_reconnect_only_the_fields_that_the_user_has_changed_replace_those_of_a_newer_record() {
    let mut rng = Rng::new("lv27");
    for case in 0..100 {
        let original = random_profile(&mut rng);
        let stored = store(&original);
        let mut page = if case % 2 == 0 { open::<true>(&stored).await } else { open::<false>(&stored).await };
        page.fill("[name=name]", "Grace").await;
        let mut expected = random_profile(&mut rng);
        expected["name"] = original["name"].clone();
        *stored.lock().unwrap() = serde_json::from_value(expected.clone()).unwrap();
        page.reconnect().await;
        page.submit("form").await;

        expected["name"] = json!("Grace");
        assert_eq!(page.texts(".field-error, .form-error").concat(), "", "case {case}, from {original}");
        assert_eq!(read(&stored), read(&store(&expected)), "case {case}, from {original}");
    }
}

#[tokio::test(start_paused = true)]
async fn lv27_a_field_that_both_have_changed_is_a_conflict_also_after_reconnects() {
    let stored = ada();
    let mut page = open::<true>(&stored).await;
    page.fill("[name=name]", "Grace").await;
    stored.lock().unwrap().name = "Hedy".into();
    page.reconnect().await;
    page.reconnect().await;
    page.submit("form").await;
    assert_eq!(page.texts(".field-error").concat(), "Someone else has changed this field.");
    assert_eq!(read(&stored)["name"], "Hedy");
    page.submit("form").await;
    assert_eq!(read(&stored)["name"], "Grace");
}

#[tokio::test(start_paused = true)]
async fn lv27_after_a_conflict_the_next_save_also_restores_the_original_text() {
    let stored = ada();
    let mut page = open::<true>(&stored).await;
    page.fill("[name=name]", "Grace").await;
    stored.lock().unwrap().name = "Hedy".into();
    page.submit("form").await;
    page.fill("[name=name]", "Ada").await;
    page.submit("form").await;
    assert_eq!(read(&stored)["name"], "Ada");
}
