//! The form for a new ticket.

use serde::{Deserialize, Serialize};
use throng::live::{Form, Html, LiveView, MountError, View, html};
use throng::prelude::*;

use super::{access::Access, layout::workspace};
use crate::{organisation::Role, random_id, ticket::Request};

pub(super) struct NewTicket {
    access: Access,
    form: Form<Request>,
    idempotency_key: String,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Event {
    Type(Form<Request>),
    Open(Form<Request>),
}

impl LiveView for NewTicket {
    type Event = Event;
    type Args = Access;

    async fn mount(access: Access, view: &mut View<Self>) -> Result<Self, MountError> {
        access.require(Role::Agent)?;
        view.set_title("New ticket");
        Ok(NewTicket { access, form: Form::default(), idempotency_key: random_id()? })
    }

    async fn handle_event(&mut self, event: Event, view: &mut View<Self>) -> Result<(), Exit> {
        match event {
            Event::Type(form) => self.form = form,
            Event::Open(form) => {
                self.form = form;
                if let Some(request) = self.form.value()
                    && self.access.allows(Role::Agent, view).await?
                {
                    let number =
                        self.access.open_ticket(request.clone(), self.idempotency_key.clone()).await?;
                    view.navigate(self.access.url(&format!("/tickets/{number}")));
                }
            }
        }
        Ok(())
    }

    fn render(&self) -> Html<Event> {
        let content = html! {
            <h1>"New ticket"</h1>
            <form id="ticket" class="panel padded" on:change={Event::Type} on:submit={Event::Open}>
                {self.form.alert()}
                {self.form.field("customer").input("email", "Customer's email address")}
                {self.form.field("subject").input("text", "Subject")}
                {self.form.field("description").textarea("Description")}
                <button>"Open the ticket"</button>
            </form>
        };
        workspace(&self.access, "Inbox", content)
    }
}
