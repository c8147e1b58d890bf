//! The test browser itself.

use std::panic::AssertUnwindSafe;

use futures_util::FutureExt;
use serde::{Deserialize, Serialize};
use serde_json::json;
use throng::{
    live::{
        Form, Html, Input, Js, LiveStream, LiveView, MountError, Upload, UploadOptions, Validate, View, html,
    },
    prelude::*,
    web::axum::{
        Router,
        response::{self, Redirect},
        routing::{get, post},
    },
};

use crate::{counter, support::App};

#[derive(Deserialize)]
struct Card {
    title: String,
    hours: u8,
    urgent: bool,
}

impl Validate for Card {}

struct Board {
    form: Form<Card>,
    file: Upload,
    cards: Vec<String>,
    keys: LiveStream<String>,
}

#[derive(Serialize, Deserialize)]
enum Event {
    Change(Form<Card>),
    Save(Form<Card>),
    Key(Input),
    Reverse,
}

impl LiveView for Board {
    type Event = Event;
    type Args = ();

    async fn mount((): (), view: &mut View<Self>) -> Result<Self, MountError> {
        let file = view.allow_upload("file", UploadOptions::new().accept([".txt"]));
        let cards = vec!["a".to_owned(), "b".to_owned()];
        Ok(Board { form: Form::default(), file, cards, keys: LiveStream::new("key").limit(2) })
    }

    async fn handle_event(&mut self, event: Event, _: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Change(form) => self.form = form,
            Event::Save(form) => {
                self.form = form;
                if let Some(Card { title, hours, urgent }) = self.form.take() {
                    let sizes = Vec::from_iter(self.file.take().iter().map(|file| file.size));
                    self.cards.insert(0, format!("{title} {hours} {urgent} {sizes:?}"));
                }
            }
            Event::Key(input) if input.key == "Delete" => self.keys.delete(input.value),
            Event::Key(input) if input.key == "Escape" => self.keys.reset(),
            Event::Key(input) => self.keys.insert(input.value.clone(), input.value + &input.key),
            Event::Reverse => self.cards.reverse(),
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        html! {
            <form id="card" on:change={Event::Change} on:submit={Event::Save}>
                {self.form.field("title").input("text", "Title")}
                {self.form.field("hours").input("number", "Hours")}
                {self.form.field("urgent").checkbox("Urgent")}
                {self.file.input()}
                <button id="save">"Save"</button>
            </form>
            <ul><li for={card in &self.cards} key={card}><b if={!card.is_empty()}>{card}</b></li></ul>
            <button on:click={Js::new().hide("#menu").push(Event::Reverse)}><i>"Reverse"</i></button>
            <input id="search" on:keyup={Event::Key} />
            <table><tbody id="keys" phx-update="stream">
                <tr stream={key in &self.keys}><td>{key}</td></tr>
            </tbody></table>
        }
    }
}

fn board() -> App {
    App::new(Router::new().route("/", Board::route()))
}

#[tokio::test(start_paused = true)]
async fn lv17_a_test_types_clicks_and_submits_by_selector() {
    let mut page = board().open("/").await;
    page.fill("#card-title", "é & <x>").await;
    assert_eq!(page.text("#card-hours-error"), "");
    page.submit("#card").await;
    assert_ne!(page.text("#card-hours-error"), "");
    page.fill("#card-hours", "3").await;
    page.click("#card-urgent").await;
    page.click("#save").await;
    assert_eq!(page.value("#card-title"), "");
    page.fill("#card-title", "next").await;
    assert_eq!(page.text("#card-hours-error"), "");
    page.click("button i").await;
    assert_eq!(page.texts("li b"), ["b", "a", "é & <x> 3 true []"]);
}

#[tokio::test(start_paused = true)]
async fn lv17_a_reconnect_recovers_a_form_with_what_was_typed_offline() {
    let mut page = board().open("/").await;
    page.fill("#card-title", "online").await;
    page.disconnect();
    page.fill("#card-hours", "4").await;
    page.reconnect_to(&board().endpoint).await;
    page.submit("#card").await;
    assert_eq!(page.text("li:first-child"), "online 4 false []");
}

#[tokio::test(start_paused = true)]
async fn lv17_a_file_is_uploaded_and_a_refused_file_holds_back_its_form() {
    let mut page = board().open("/").await;
    page.fill("#card-title", "notes").await;
    page.fill("#card-hours", "1").await;
    page.upload("#file", "notes.exe", "x").await;
    page.submit("#card").await;
    assert_eq!(page.count("li"), 2);
    page.upload("#file", "notes.txt", vec![7; 150_000]).await;
    page.submit("#card").await;
    assert_eq!(page.text("li:first-child"), "notes 1 false [150000]");
}

#[tokio::test(start_paused = true)]
async fn lv17_the_page_keeps_the_rows_of_a_stream() {
    let mut page = board().open("/").await;
    for (text, key, rows) in [
        ("a", "1", "a1"),
        ("b", "2", "a1 b2"),
        ("a", "3", "a3 b2"),
        ("c", "4", "b2 c4"),
        ("b", "Delete", "c4"),
        ("", "Escape", ""),
    ] {
        page.fill("#search", text).await;
        page.press("#search", key).await;
        page.click("button i").await;
        assert_eq!(page.texts("#keys td").join(" "), rows);
    }
}

#[tokio::test(start_paused = true)]
async fn lv17_a_plain_form_is_posted_and_its_cookie_is_kept_until_it_is_removed() {
    const FORM: &str = "<form method=post action=login>
        <input type=hidden name=token value=t><input name=user><input name=off disabled>
        <input type=radio name=plan value=a checked><input type=radio name=plan value=b>
        <select name=size><option>S<option value=m>M</select><textarea name=note>hi</textarea>
        <button name=go value=1>One</button><button name=go value=2>Two</button>
        </form><a href=/logout>Log out</a>";
    let redirect = |cookie: String| ([("set-cookie", cookie)], Redirect::to("/"));
    let routes = Router::new()
        .route("/", get(response::Html(FORM)))
        .route("/login", post(move |form: String| async move { redirect(format!("form={form}; HttpOnly")) }))
        .route("/logout", get(redirect("form=x; Max-Age=0".to_owned())));
    let browser = App::new(routes).browser();
    let mut page = browser.open("/").await;
    page.fill("[name=user]", "a b").await;
    page.fill("select", "m").await;
    page.click("[value=b]").await;
    page.click("button[value='2']").await;
    assert_eq!(browser.cookie("form").unwrap(), "token=t&user=a+b&plan=b&size=m&note=hi&go=2");
    page.click("a").await;
    assert_eq!((browser.cookie("form"), page.url(), page.page_loads()), (None, "/", 3));
}

/// The bound also checks that an action can run in a spawned task.
async fn assert_fails(action: impl Future + Send, cause: &str) {
    let Err(panic) = AssertUnwindSafe(action).catch_unwind().await else { panic!("no failure: {cause}") };
    let message = panic.downcast::<String>().unwrap();
    for part in [file!(), cause, "GET /: 200 OK", r#"<p id="count">"#] {
        assert!(message.contains(part), "{part} is missing in: {message}");
    }
}

#[tokio::test(start_paused = true)]
async fn lv17_a_failure_has_its_cause_the_line_of_the_test_and_the_page() {
    let mut page = App::new(counter::routes()).open("/").await;
    assert_fails(page.click("#missing"), "no element matches `#missing`").await;
    assert_fails(page.click("button"), "3 elements match").await;
    assert_fails(page.click("#reset"), "is disabled").await;
    assert_fails(page.click("h1"), "has no `on:click`").await;
    assert_fails(page.fill("h1", "x"), "takes no text").await;
    assert_fails(page.submit("h1"), "in no form").await;
    assert_fails(page.wait_for_text("#count", "9"), r#"waiting for "9" in `#count`"#).await;
    assert_fails(page.push("Panic", json!({})), "the view has crashed").await;
    page.disconnect();
    assert_fails(page.click("#add"), "not connected").await;
}

#[tokio::test(start_paused = true)]
#[should_panic(expected = "timed out")]
async fn lv17_a_wait_ends_although_diffs_keep_arriving() {
    let mut page = App::new(counter::routes()).open("/").await;
    page.push("Tick", json!({})).await;
    page.wait_for("#missing").await;
}
