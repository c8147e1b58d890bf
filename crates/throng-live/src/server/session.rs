//! A joined view: sends its changes, and carries out its navigations.

use std::{mem, sync::Arc};

use throng_runtime::{
    __private::{has_new_defaults, warn_limited},
    Exit, Halt,
};
use throng_web::{__private::is_overload, CustomSocket};

use super::{
    DisconnectWatch,
    numbers::rounded_integer,
    recheck::Checks,
    response::{Destination, Object},
    stop,
};
use crate::{
    Html,
    counts::Counter,
    diff::Sent,
    flash::Flashes,
    form::RenderedForms,
    offer::Offer,
    route::Browser,
    url,
    view::{AnyView, Navigation, NavigationKind},
};

/// How many patches may cause each other.
const PATCHES_MAX: usize = 20;

/// A view with its client.
pub(crate) struct Session {
    pub(super) view: Box<dyn AnyView>,
    pub(super) browser: Arc<Browser>,
    pub(super) socket: CustomSocket,
    pub(super) disconnect: Option<DisconnectWatch>,
    pub(super) forms: RenderedForms,
    pub(super) offer: Offer,
    /// Whether the view takes only what it has offered.
    pub(super) has_new_defaults: bool,
    pub(super) checks: Checks,
    sent: Sent,
    /// Whether a `Render` is under way.
    pub(super) is_render_due: bool,
    /// Whether the page has gone to another view, so that this one is no longer rendered.
    pub(super) has_left: bool,
    /// Whether it has left by a redirect. That can be a download, after which the page joins again.
    pub(super) may_return: bool,
    /// The last event that failed because of overload, until it succeeds.
    pub(super) abandoned_event: Option<Box<str>>,
}

/// The outcome of a patch.
pub(super) enum Patch {
    Accepted,
    /// The client has to join the URL instead.
    NeedsJoin,
    /// The view stays at its URL.
    Overloaded,
}

impl Session {
    pub(super) fn new(mut view: Box<dyn AnyView>, browser: Arc<Browser>, socket: CustomSocket) -> Session {
        Session {
            forms: view.page().rendered_forms(),
            offer: Offer::default(),
            has_new_defaults: has_new_defaults(&browser.shared.node),
            checks: Checks::new(browser.shared.node.clock().instant()),
            view,
            browser,
            socket,
            disconnect: None,
            sent: Sent::default(),
            is_render_due: false,
            has_left: false,
            may_return: false,
            abandoned_event: None,
        }
    }

    /// Adds the view's navigation and changes to a reply.
    pub(super) async fn respond(&mut self, response: &mut Object) -> Result<(), Exit> {
        if self.view.page().navigation.is_some()
            && let Some(navigation) = Box::pin(self.navigate()).await?
        {
            response.navigation(&navigation, self.flash_token());
        }
        response.object("diff", |diff| self.write_diff(diff));
        Ok(())
    }

    /// Sends the changes and the navigation that no push of the client has caused.
    pub(super) async fn push_changes(&mut self) -> Result<(), Halt> {
        let navigation = self.navigate().await?;
        let mut diff = Object::new();
        self.write_diff(&mut diff);
        if !diff.is_empty() {
            self.socket.push("diff", diff.finish())?;
        }
        self.push_navigation(navigation)
    }

    pub(super) fn push_navigation(&mut self, navigation: Option<Navigation>) -> Result<(), Halt> {
        if let Some(navigation) = navigation {
            let (event, destination) = Destination::of(&navigation, self.flash_token());
            self.socket.push(event, destination)?;
        }
        self.close_if_left()
    }

    /// Calls the view with a new URL.
    pub(super) async fn patch(&mut self, url: &str) -> Result<Patch, Exit> {
        let Some(target) = url::target(url) else { return Ok(Patch::NeedsJoin) };
        let args = match self.browser.check_access(&target).await {
            Ok(args) if args.view_type == self.view.view_type() => args,
            Err(denial) if denial.is_temporary() => {
                self.show_overload(&denial);
                return Ok(Patch::Overloaded);
            }
            _ => return Ok(Patch::NeedsJoin),
        };
        let page = self.view.page();
        page.shown_flashes = Flashes::default();
        let previous = mem::replace(&mut page.target, target);
        let handled = self.view.handle_patch(args).await;
        let page = self.view.page();
        let is_patched = handled.is_ok() && !mem::take(&mut page.needs_mount);
        if !is_patched {
            // A kept state belongs to the URL that the view has accepted.
            page.target = previous;
        }
        match handled {
            Ok(()) if is_patched => Ok(Patch::Accepted),
            Ok(()) => Ok(Patch::NeedsJoin),
            Err(reason) if is_overload(&reason) => {
                self.show_overload(&reason);
                Ok(Patch::Overloaded)
            }
            Err(reason) => Err(reason),
        }
    }

    pub(super) fn close_if_left(&self) -> Result<(), Halt> {
        if !self.has_left {
            return Ok(());
        }
        self.socket.close();
        Err(stop("left"))
    }

    /// Runs the patches that the view asks for, and returns its last navigation.
    pub(super) async fn navigate(&mut self) -> Result<Option<Navigation>, Exit> {
        let mut last_patch: Option<Navigation> = None;
        for _ in 0..PATCHES_MAX {
            let Some(mut navigation) = self.view.page().navigation.take() else { return Ok(last_patch) };
            // The client sees only the last URL, so the first one decides on its history.
            if let Some(earlier) = &last_patch {
                navigation.history = earlier.history;
            }
            if navigation.kind == NavigationKind::Patch {
                match self.patch(&navigation.to).await? {
                    Patch::Accepted => {
                        last_patch = Some(navigation);
                        continue;
                    }
                    Patch::NeedsJoin => navigation.kind = NavigationKind::Navigate,
                    Patch::Overloaded => return Ok(last_patch),
                }
            }
            self.has_left = true;
            self.may_return = navigation.kind == NavigationKind::Redirect;
            return Ok(Some(navigation));
        }
        Err(Exit::other(format!("`handle_patch` has patched the URL {PATCHES_MAX} times in a row")))
    }

    /// The messages for the next view.
    pub(super) fn flash_token(&mut self) -> Option<String> {
        let page = self.view.page();
        if self.has_left { page.new_flashes.to_token(&page.shared.tokens) } else { None }
    }

    /// Renders the view, and notes what it offers.
    pub(super) fn render(&mut self) -> Html {
        let mut html = self.forms.during_render(|| self.view.render());
        self.offer.record(&mut html, self.has_new_defaults);
        html
    }

    pub(super) fn write_diff(&mut self, diff: &mut Object) {
        if !self.has_left {
            let html = self.render();
            let outcome = self.sent.diff(&html, diff.first_fields());
            if outcome.repeated_keys > 0 {
                self.browser.shared.counters.add(Counter::RepeatedKey);
                let advice = "give each row its own `key`, or rows may lose their focus and typed text";
                warn_limited(self.view.view_name(), "a list of a live view has a repeated key", &advice);
            }
            if let Some(stream) = outcome.emptied_stream {
                let detail =
                    format_args!("{stream:?} was not rendered for a while; use `hidden`, and not `if`");
                warn_limited(self.view.view_name(), "a stream has lost its rows", &detail);
            }
        }
        if let Some(mistake) = self.forms.mistake.take() {
            warn_limited(self.view.view_name(), "a form has a misspelled field", &mistake);
            // The browser of `throng-test` then fails its test.
            if self.socket.transport() == "memory" {
                diff.field("mistake", &mistake);
            }
        }
        let view_name = self.view.view_name();
        let page = self.view.page();
        let mut payloads = page.events.iter().map(|(_, payload)| payload).chain(&page.reply);
        if let Some(number) = payloads.find_map(|payload| rounded_integer(payload.get())) {
            let detail = format_args!("an integer of {} digits; send it as a string", number.len());
            warn_limited(view_name, "JavaScript rounds a number of an event or a reply", &detail);
        }
        if let Some(title) = page.new_title.take() {
            diff.field("t", &title);
        }
        if !page.events.is_empty() {
            diff.field("e", &mem::take(&mut page.events));
        }
        if let Some(reply) = page.reply.take() {
            diff.field("r", &reply);
        }
    }
}
