//! Two forms of one type, each over a record of which it offers only a part.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use throng::{
    live::{Form, Html, LiveView, MountError, Validate, View, html},
    prelude::*,
    web::axum::extract::Query,
};

pub(super) struct Records {
    forms: Vec<Form<Customer>>,
    is_folded: bool,
    saved: Value,
}

#[derive(Deserialize)]
pub(super) struct Params {
    /// The customers as JSON.
    state: String,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Customer {
    id: u32,
    name: String,
    email: Option<String>,
    verified: bool,
    news: bool,
    tags: Vec<String>,
    plan: String,
    since: Option<String>,
    pin: Option<String>,
    password_protected: bool,
    notes: Option<String>,
    history: Value,
}

impl Validate for Customer {}

#[derive(Serialize, Deserialize)]
pub(super) enum Event {
    Change(usize, Form<Customer>),
    Save(usize, Form<Customer>),
    Fold,
}

impl LiveView for Records {
    type Event = Event;
    type Args = Query<Params>;

    async fn mount(Query(params): Self::Args, view: &mut View<Self>) -> Result<Self, MountError> {
        let customers: Vec<Customer> = serde_json::from_str(&params.state)?;
        let kept = view.keep(|records| records.forms.clone()).await;
        let forms = kept.unwrap_or_else(|| customers.iter().map(Form::new).collect());
        Ok(Records { forms, is_folded: true, saved: Value::Null })
    }

    async fn handle_event(&mut self, event: Event, _: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Change(number, form) => self.forms[number] = form,
            Event::Save(number, form) => {
                self.saved = json!(form.value());
                self.forms[number] = form;
            }
            Event::Fold => self.is_folded = !self.is_folded,
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        html! {
            <button on:click={Event::Fold}>"More"</button>
            <div for={number in 0..self.forms.len()}>{self.form(number)}</div>
            <form id="with-id"><input type="hidden" name="id" value="7" /></form>
            <p id="saved">{self.saved}</p>
        }
    }
}

impl Records {
    fn form(&self, number: usize) -> Html<Event> {
        let field = |name| self.forms[number].field(name).id(format!("{name}-{number}"));
        html! {
            <form id={format!("customer-{number}")} on:change={|form| Event::Change(number, form)}
                on:submit={|form| Event::Save(number, form)}>
                {field("name").input("text", "Name")}
                {field("email").attr("disabled", "").input("email", "Email")}
                <fieldset disabled>{field("verified").checkbox("Verified")}</fieldset>
                <input type="checkbox" name="news" checked={field("news").is_checked()} />
                {field("tags").checkboxes("Tags", [("red", "Red")])}
                {field("plan").select("Plan", [("free", "Free")])}
                {field("since").input("date", "Since")}
                <div if={!self.is_folded}>
                    {field("pin").input("password", "Pin")}
                    {field("password_protected").checkbox("Protected")}
                    {field("notes").textarea("Notes")}
                </div>
                <button>"Save " {number}</button>
            </form>
        }
    }
}
