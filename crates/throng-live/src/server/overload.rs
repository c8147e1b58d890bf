//! Keeps a view open when its work is refused, and tells its user (LV6).

use std::fmt::Display;

use throng_runtime::__private::warn_limited;

use super::Session;
use crate::{
    client::BUSY,
    flash::{Flash, Flashes},
    language::{Locale, translate},
    view::{History, Navigation, NavigationKind},
};

impl Session {
    /// Shows the message instead of the outcome that the event's handler has prepared.
    pub(super) fn abandon_event(&mut self, event: &str, reason: &dyn Display) {
        let page = self.view.page();
        page.new_flashes = Flashes::default();
        page.reply = None;
        self.abandoned_event = Some(event.into());
        self.show_overload(reason);
    }

    /// Removes the message if the user has repeated its event. Other events, such as a blur, would remove it
    /// before the user has read it.
    pub(super) fn complete_event(&mut self, event: &str) {
        if self.abandoned_event.take_if(|abandoned| **abandoned == *event).is_some() {
            let page = self.view.page();
            page.shown_flashes.withdraw(&message(&page.locale));
        }
    }

    pub(super) fn show_overload(&mut self, cause: &dyn Display) {
        log(self.view.view_name(), cause);
        let page = self.view.page();
        page.navigation = None;
        page.shown_flashes.insert(message(&page.locale));
    }

    /// Sets the client back to the URL that the view has accepted.
    pub(super) fn patch_to_current_url(&mut self) -> Navigation {
        let to = self.view.page().target.clone();
        Navigation { kind: NavigationKind::Patch, to, history: History::Replace }
    }
}

fn message(locale: &Locale) -> Flash {
    Flash::error(locale.enter(|| translate(BUSY)))
}

pub(super) fn log(view: &str, cause: &dyn Display) {
    warn_limited(view, "the work of a live view was refused", cause);
}
