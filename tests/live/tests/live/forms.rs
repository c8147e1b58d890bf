//! Forms in a connected view.

use serde::{Deserialize, Serialize};
use throng::{
    live::{Form, Html, Js, LiveView, MountError, Validate, View, html},
    prelude::Exit,
    web::axum::Router,
};

use crate::support::App;

#[derive(Clone, Deserialize)]
struct Card {
    title: String,
    hours: u8,
    urgent: bool,
}

impl Validate for Card {}

#[derive(Serialize, Deserialize)]
enum Event {
    Change(Form<Card>),
    Save { id: u64, form: Form<Card> },
    Hide,
}

#[derive(Default)]
struct Editor<const KEEPS: bool> {
    form: Form<Card>,
    is_hidden: bool,
    saved: String,
}

impl<const KEEPS: bool> LiveView for Editor<KEEPS> {
    type Event = Event;
    type Args = ();

    async fn mount((): (), view: &mut View<Self>) -> Result<Self, MountError> {
        let form = if KEEPS { view.keep(|editor| editor.form.clone()).await } else { None };
        Ok(Editor { form: form.unwrap_or_default(), ..Editor::default() })
    }

    async fn handle_event(&mut self, event: Event, _: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Change(form) => self.form = form,
            Event::Hide => self.is_hidden = true,
            Event::Save { id, form } => {
                self.form = form;
                if let Some(Card { title, hours, urgent }) = self.form.take() {
                    self.saved = format!("{id} {title} {hours} {urgent}");
                }
            }
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        let save = Js::new().push(|form| Event::Save { id: u64::MAX, form });
        html! {
            <form if={!self.is_hidden} id="card" on:change={Event::Change} on:submit={save}>
                {self.form.alert()}
                {self.form.field("title").textarea("Title")}
                {self.form.field("hours").input("text", "Hours")}
                {self.form.field("urgent").checkbox("Urgent")}
            </form>
            <button id="hide" on:click={Event::Hide}>"Hide"</button>
            <p id="saved">{self.saved}</p>
        }
    }
}

fn app() -> App {
    App::new(Router::new().route("/", Editor::<false>::route()).route("/kept", Editor::<true>::route()))
}

#[tokio::test(start_paused = true)]
async fn lv10_errors_appear_for_used_fields_until_the_form_is_valid() {
    let app = app();
    let mut page = app.open("/").await;
    page.fill("#card-hours", "two").await;
    assert_eq!(page.texts(".field-error"), ["", "Enter a whole number.", ""]);
    page.submit("#card").await;
    assert_eq!(page.texts(".field-error"), ["Fill in this field.", "Enter a whole number.", ""]);

    page.fill("#card-title", "Paint").await;
    page.fill("#card-hours", " 2 ").await;
    page.click("#card-urgent").await;
    page.submit("#card").await;
    assert_eq!(page.text("#saved"), "18446744073709551615 Paint 2 true");
    assert_eq!(page.value("#card-title"), "");
}

#[tokio::test(start_paused = true)]
async fn lv11_a_reconnect_keeps_invalid_text_and_its_error() {
    let app = app();
    let mut page = app.open("/").await;
    page.fill("#card-hours", "two").await;
    page.reconnect().await;
    assert_eq!(page.value("#card-hours"), "two");
    assert_eq!(page.texts(".field-error"), ["", "Enter a whole number.", ""]);
}

#[tokio::test(start_paused = true)]
async fn lv8_a_form_that_has_left_the_page_can_be_kept() {
    let app = app();
    let mut page = app.open("/kept").await;
    page.fill("#card-hours", "two").await;
    page.click("#hide").await;
    page.reconnect().await;
    assert_eq!(page.value("#card-hours"), "two");
    assert_eq!(page.texts(".field-error"), ["", "Enter a whole number.", ""]);
}

#[tokio::test(start_paused = true)]
async fn lv11_a_form_above_the_size_limit_gets_an_error_and_the_view_goes_on() {
    let app = app();
    let mut page = app.open("/").await;
    page.fill("#card-title", &"a".repeat(1 << 20)).await;
    assert_eq!(page.text("#card-title-error"), "This text is too long.");
    page.fill("#card-title", "Paint").await;
    assert_eq!(page.text(".form-error"), "");
    assert_eq!(app.live.counts().mounts, 1);
}
