//! Handles the events of a client, as far as the page has offered them (LV9, LV24, LV25).

use std::borrow::Cow;

use serde::Deserialize;
use serde_json::value::RawValue;
use throng_pubsub::Payload;
use throng_runtime::{
    __private::{warn_limited, warn_of_earlier_default},
    Exit,
};
use throng_web::__private::is_overload;

use super::{Session, response::Object};
use crate::{
    event::{self, EventError},
    form::{Controls, FormOffer, TakenForms},
};

/// How often a recovered form is applied. Each round can show the fields that depend on an earlier one.
const RECOVERY_ROUNDS_MAX: usize = 5;

#[derive(Deserialize)]
struct EventPush<'a> {
    #[serde(borrow)]
    event: Cow<'a, str>,
    #[serde(borrow)]
    value: Option<&'a RawValue>,
    #[serde(borrow)]
    uploads: Option<&'a RawValue>,
    controls: Option<Box<Controls>>,
}

/// An event with what the page has offered of it.
struct Event<'a> {
    name: &'a str,
    value: &'a RawValue,
    is_offered: bool,
    controls: Option<&'a Controls>,
}

impl Session {
    pub(super) async fn handle_event(
        &mut self,
        payload: &Payload,
        response: &mut Object,
    ) -> Result<(), Exit> {
        let Ok(push) = serde_json::from_str::<EventPush<'_>>(payload.as_json()) else {
            self.refuse(response, &"malformed event");
            return Ok(());
        };
        let value = push.value.unwrap_or(RawValue::NULL);
        if push.event == "lv:clear-flash" {
            self.clear_flash(value);
            return Ok(());
        }
        let offered = self.offer.event(&push.event);
        let name = offered.unwrap_or(&push.event);
        if !self.may_handle_event(name).await {
            response.field("failed", &true);
            if self.view.page().navigation.is_none() {
                response.field("overloaded", &true);
            }
            return Ok(());
        }
        if let Some(uploads) = push.uploads {
            self.view.page().uploads.selected(uploads);
        }
        // It would stand for an empty form, which has no record.
        if self.has_new_defaults && offered.is_some() && value.get() == "null" && event::has_placeholder(name)
        {
            self.refuse(response, &EventError::Malformed);
            return Ok(());
        }
        let event = Event { name, value, is_offered: offered.is_some(), controls: push.controls.as_deref() };
        let mut form = self.form_offer(&event);
        for _ in 0..RECOVERY_ROUNDS_MAX {
            let before = form.as_ref().map(|offer| offer.form.identity());
            let has_succeeded = self.run_event(&event, form, response).await?;
            if !has_succeeded || !self.has_unrecovered_texts(&event) {
                break;
            }
            drop(self.render());
            form = self.form_offer(&event);
            if form.as_ref().map(|offer| offer.form.identity()) == before {
                break;
            }
        }
        Ok(())
    }

    /// Returns whether the event has succeeded.
    async fn run_event(
        &mut self,
        event: &Event<'_>,
        form: Option<FormOffer>,
        response: &mut Object,
    ) -> Result<bool, Exit> {
        let node = &self.browser.shared.node;
        let view_name = self.view.view_name();
        let is_enforced = self.has_new_defaults;
        // Earlier defaults sign no events, so they cannot tell beyond those that are remembered.
        let may_be_offered = event.is_offered || (!is_enforced && self.offer.has_many_streamed_events());
        let admit = |is_hook_event: bool| match may_be_offered || is_hook_event {
            true => Ok(()),
            false if is_enforced => Err(EventError::NotOffered),
            false => {
                let difference =
                    format!("the unrendered event `{}` of {view_name}", event::variant(event.name));
                let detail = "it is handled, and the new defaults would refuse it; if a hook sends it, admit it \
                              in `LiveView::is_hook_event`";
                warn_of_earlier_default(node, &difference, &detail);
                Ok(())
            }
        };
        // The form of a hook must not reach a record.
        let controls = event.controls.filter(|_| event.is_offered || !is_enforced).cloned();
        let view = &mut self.view;
        let handled = match self
            .forms
            .during_decoding(controls, form, || view.handle_event(event.name, event.value, &admit))
        {
            Ok(callback) => Ok(TakenForms::during(callback).await),
            Err(error) => Err(error),
        };
        self.report_foreign_field();
        let has_succeeded = matches!(handled, Ok((Ok(()), _))) && !self.view.page().new_flashes.has_error();
        // The page then keeps the text of a submitted form.
        if !has_succeeded {
            response.field("failed", &true);
        }
        match handled {
            Ok((Ok(()), _)) => self.complete_event(event.name),
            Ok((Err(reason), forms)) if is_overload(&reason) => {
                forms.restore();
                self.abandon_event(event.name, &reason);
                response.field("overloaded", &true);
            }
            Ok((Err(reason), _)) => return Err(reason),
            Err(error) => self.refuse(response, &error),
        }
        Ok(has_succeeded)
    }

    /// The form whose texts an event may have. A form that is not known offers no field.
    fn form_offer(&self, event: &Event<'_>) -> Option<FormOffer> {
        let has_texts = event.value.get().starts_with('"') && event::has_placeholder(event.name);
        if !event.is_offered || !has_texts {
            return None;
        }
        let ids = event.controls.map_or(&[][..], |controls| &controls.ids);
        let known = self.offer.form(event.name, ids, event.value);
        if self.has_new_defaults { Some(known.unwrap_or_default()) } else { known }
    }

    /// Whether a form that was sent after a reconnect has texts for fields that the new view may show now.
    fn has_unrecovered_texts(&mut self, event: &Event<'_>) -> bool {
        self.has_new_defaults
            && self.forms.excess.has_texts
            && event.controls.is_some_and(Controls::is_recovery)
            && self.view.page().navigation.is_none()
    }

    fn report_foreign_field(&mut self) {
        let Some(field) = self.forms.excess.foreign_field.take() else { return };
        let view_name = self.view.view_name();
        let advice = "render its control inside of the form; if JavaScript sets its value, put `phx-hook` on \
                      it, or on an element around it within the form";
        if self.has_new_defaults {
            let detail = format_args!("the field {field:?} was ignored: {advice}");
            warn_limited(view_name, "a form was submitted with a value that its page did not offer", &detail);
        } else {
            let difference = format!("the unoffered field {field:?} of {view_name}");
            let detail = format_args!("its value is taken, and the new defaults would ignore it; {advice}");
            warn_of_earlier_default(&self.browser.shared.node, &difference, &detail);
        }
    }
}
