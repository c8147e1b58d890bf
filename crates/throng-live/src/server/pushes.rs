//! Handles the pushes of a client. Each gets a reply, and a bad one ends nothing (LV9).

use std::{borrow::Cow, fmt::Display};

use serde::Deserialize;
use serde_json::value::RawValue;
use throng_pubsub::Payload;
use throng_runtime::{__private::warn_limited, Exit, Halt};
use throng_web::{__private::is_overload, ClientEvent};

use super::{Session, response::Object, session::Patch};
use crate::{
    counts::Counter,
    flash::{Flashes, Kind},
    form::{Controls, TakenForms},
};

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

#[derive(Deserialize)]
struct PatchPush {
    url: String,
}

#[derive(Deserialize)]
struct ClearFlash {
    key: Kind,
}

impl Session {
    pub(super) async fn handle_push(&mut self, push: ClientEvent) -> Result<(), Halt> {
        let mut response = Object::new();
        let page = self.view.page();
        page.reply = None;
        page.remove_previous_record();
        match &*push.event {
            "event" => self.handle_event(&push.payload, &mut response).await?,
            "live_patch" => Box::pin(self.handle_patch(&push.payload, &mut response)).await?,
            "progress" => page.uploads.progress(&push.payload),
            "allow_upload" => {
                for (name, value) in page.uploads.preflight(&push.payload, &self.browser.transfers) {
                    response.field(&name, &value);
                }
            }
            _ => self.refuse(&mut response, &"unknown push"),
        }
        self.respond(&mut response).await?;
        push.reply.ok(response.finish())?;
        self.close_if_left()
    }

    async fn handle_event(&mut self, payload: &Payload, response: &mut Object) -> Result<(), Exit> {
        let Ok(push) = serde_json::from_str::<EventPush<'_>>(payload.as_json()) else {
            self.refuse(response, &"malformed event");
            return Ok(());
        };
        let value = push.value.unwrap_or(RawValue::NULL);
        if push.event == "lv:clear-flash" {
            self.clear_flash(value);
            return Ok(());
        }
        if let Some(uploads) = push.uploads {
            self.view.page().uploads.selected(uploads);
        }
        let handled =
            match self.forms.during_decoding(push.controls, || self.view.handle_event(&push.event, value)) {
                Ok(callback) => Ok(TakenForms::during(callback).await),
                Err(error) => Err(error),
            };
        // The page then keeps the text of a submitted form.
        if !matches!(handled, Ok((Ok(()), _))) || self.view.page().new_flashes.has_error() {
            response.field("failed", &true);
        }
        match handled {
            Ok((Ok(()), _)) => self.complete_event(&push.event),
            Ok((Err(reason), forms)) if is_overload(&reason) => {
                forms.restore();
                self.abandon_event(&push.event, &reason);
                response.field("overloaded", &true);
            }
            Ok((Err(reason), _)) => return Err(reason),
            Err(error) => self.refuse(response, &error),
        }
        Ok(())
    }

    async fn handle_patch(&mut self, payload: &Payload, response: &mut Object) -> Result<(), Exit> {
        let Ok(PatchPush { url }) = payload.parse() else {
            self.refuse(response, &"malformed patch");
            return Ok(());
        };
        match self.patch(&url).await? {
            Patch::Accepted => {}
            Patch::NeedsJoin => response.field("link_redirect", &true),
            Patch::Overloaded => response.navigation(&self.patch_to_current_url(), None),
        }
        Ok(())
    }

    fn clear_flash(&mut self, value: &RawValue) {
        let flashes = &mut self.view.page().shown_flashes;
        match serde_json::from_str(value.get()) {
            Ok(ClearFlash { key }) => flashes.remove(key),
            Err(_) => *flashes = Flashes::default(),
        }
    }

    /// The reply has the status `ok`, because the client keeps an element locked after an error.
    fn refuse(&self, response: &mut Object, cause: &dyn Display) {
        self.browser.shared.counters.add(Counter::RefusedEvent);
        warn_limited(self.view.view_name(), "a live view refused an event", cause);
        response.field("refused", &cause.to_string());
    }
}
