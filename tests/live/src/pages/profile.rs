//! A form with each kind of field, and a form without fields. The view keeps nothing.

use serde::{Deserialize, Serialize};
use serde_json::json;
use throng::{
    live::{Form, FormErrors, Html, LiveView, MountError, Validate, View, html},
    prelude::*,
};

#[derive(Default)]
pub(super) struct Editor {
    form: Form<Profile>,
    saved: Option<Profile>,
    is_confirmed: bool,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Profile {
    name: String,
    age: u8,
    notes: Option<String>,
    news: bool,
    plan: Option<Plan>,
    tags: Vec<String>,
    address: Place,
}

#[derive(Serialize, Deserialize)]
enum Plan {
    Free,
    Paid,
}

#[derive(Serialize, Deserialize)]
struct Place {
    city: String,
}

impl Validate for Profile {
    fn validate(&self, errors: &mut FormErrors) {
        errors.check("age", self.age >= 18, "Too young.");
    }
}

#[derive(Serialize, Deserialize)]
pub(super) enum Event {
    Change(Form<Profile>),
    Save(Form<Profile>),
    Ignore,
    Confirm,
    Crash,
}

impl LiveView for Editor {
    type Event = Event;
    type Args = ();

    async fn mount((): (), _: &mut View<Self>) -> Result<Self, MountError> {
        Ok(Editor::default())
    }

    async fn handle_event(&mut self, event: Event, _: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Change(form) => self.form = form,
            Event::Save(form) => {
                self.form = form;
                self.saved = self.form.take();
            }
            Event::Ignore => {}
            Event::Confirm => self.is_confirmed = true,
            Event::Crash => panic!("a test crashes the editor"),
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        html! {
            <form id="empty" on:change={Event::Ignore} on:submit={Event::Confirm}>
                <button>"Confirm"</button>
            </form>
            <button on:click={Event::Crash}>"Crash"</button>
            <form id="profile" on:change={Event::Change} on:submit={Event::Save}>
                <button>"Save"</button>
                {self.form.alert()}
                {self.form.field("name").input("text", "Name")}
                {self.form.field("age").input("text", "Age")}
                {self.form.field("notes").textarea("Notes")}
                {self.form.field("news").checkbox("News")}
                {self.form.field("plan").select("Plan", [("Free", "Free"), ("Paid", "Paid")])}
                {self.form.field("tags").checkboxes("Tags", [("red", "Red"), ("blue", "Blue")])}
                {self.form.field("address[city]").input("text", "City")}
            </form>
            <p id="value">{json!(self.form.value())}</p>
            <p id="saved">{json!(self.saved)}</p>
            <p if={self.is_confirmed}>"Confirmed"</p>
        }
    }
}
