//! Page loads, live navigation, and the history of a tab.

use std::{panic::Location, pin::Pin};

use serde_json::{Value, json};
use throng_web::axum::http::{Request, Response, header};
use url::Url;

use super::{Document, Inputs, ORIGIN, PageView, TestPage, local_path};
use crate::live::rendered::text;

/// More redirects in a row are a loop.
const REDIRECTS_MAX: usize = 20;
const FLASH_COOKIE: &str = "__phoenix_flash__";

/// What the browser does next, for the current URL.
pub(super) enum Step {
    Load,
    Post {
        form: String,
    },
    Patch,
    /// Replaces the view without a page load.
    Navigate {
        flash: Value,
    },
    Join,
}

pub(super) struct History {
    entries: Vec<Entry>,
    position: usize,
}

struct Entry {
    url: Url,
    /// How the browser gets from the previous entry to this one, and back.
    link: Link,
}

#[derive(Clone, Copy)]
pub(super) enum Link {
    Load,
    Patch,
    Navigate,
}

impl History {
    pub(super) fn new() -> History {
        let url = Url::parse(ORIGIN).expect("the origin is a URL");
        History { entries: vec![Entry { url, link: Link::Load }], position: 0 }
    }

    pub(super) fn url(&self) -> &Url {
        &self.entries[self.position].url
    }
}

impl Link {
    fn step(self) -> Step {
        match self {
            Link::Load => Step::Load,
            Link::Patch => Step::Patch,
            Link::Navigate => Step::Navigate { flash: Value::Null },
        }
    }
}

impl TestPage {
    /// Loads a URL in this tab.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future may leave the navigation unfinished.
    #[track_caller]
    pub fn visit(&mut self, url: &str) -> impl Future<Output = ()> {
        self.caller = Location::caller();
        self.follow_link(url, Link::Load, false)
    }

    /// Loads the current URL again.
    ///
    /// # Cancel safety
    ///
    /// As [`visit`](TestPage::visit).
    #[track_caller]
    pub fn reload(&mut self) -> impl Future<Output = ()> {
        self.caller = Location::caller();
        self.follow(Some(Step::Load))
    }

    /// Goes to the previous entry of the history.
    ///
    /// # Cancel safety
    ///
    /// As [`visit`](TestPage::visit).
    #[track_caller]
    pub fn back(&mut self) -> impl Future<Output = ()> {
        self.caller = Location::caller();
        self.traverse(-1)
    }

    /// Goes to the next entry of the history.
    ///
    /// # Cancel safety
    ///
    /// As [`visit`](TestPage::visit).
    #[track_caller]
    pub fn forward(&mut self) -> impl Future<Output = ()> {
        self.caller = Location::caller();
        self.traverse(1)
    }

    async fn traverse(&mut self, direction: isize) {
        let from = self.history.position;
        let to = from.checked_add_signed(direction).filter(|to| *to < self.history.entries.len());
        let Some(to) = to else { self.fail("the history has no further entry") };
        self.history.position = to;
        let link = if self.is_connected() { self.history.entries[from.max(to)].link } else { Link::Load };
        self.follow(Some(link.step())).await;
    }

    pub(in crate::live) async fn load_first(mut self, url: String) -> TestPage {
        self.set_url(&url, Link::Load, true);
        self.load(None).await;
        self
    }

    pub(in crate::live) async fn join_if_live(&mut self) {
        self.follow(self.view.exists().then_some(Step::Join)).await;
    }

    pub(super) async fn follow_link(&mut self, to: &str, link: Link, replaces: bool) {
        let link = if self.is_connected() { link } else { Link::Load };
        self.set_url(to, link, replaces);
        self.follow(Some(link.step())).await;
    }

    /// Takes a step, and the steps to which it leads. The future is boxed, because each action contains it.
    pub(super) fn follow(&mut self, mut next: Option<Step>) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(async move {
            for _ in 0..REDIRECTS_MAX {
                let Some(step) = next else { return };
                next = match step {
                    Step::Load => self.load(None).await,
                    Step::Post { form } => self.load(Some(form)).await,
                    Step::Patch => self.patch().await,
                    Step::Navigate { flash } => self.navigate(flash).await,
                    Step::Join => self.join().await,
                };
            }
            self.fail("the page navigates or joins in a loop")
        })
    }

    async fn patch(&mut self) -> Option<Step> {
        let (_, step) = self.exchange("live_patch", json!({ "url": self.history.url().as_str() })).await;
        step
    }

    /// The step that a response asks for. The URL changes at once.
    pub(super) fn redirection(&mut self, response: &Value) -> Option<Step> {
        if let Some(patch) = response.get("live_patch") {
            self.set_url(&text(&patch["to"]), Link::Patch, patch["kind"] == "replace");
        }
        if let Some(redirect) = response.get("live_redirect") {
            self.set_url(&text(&redirect["to"]), Link::Navigate, redirect["kind"] == "replace");
            return Some(Step::Navigate { flash: redirect["flash"].clone() });
        }
        if let Some(redirect) = response.get("redirect") {
            self.set_url(&text(&redirect["to"]), Link::Load, false);
            return Some(self.load_with_flash(&redirect["flash"]));
        }
        response.get("link_redirect").map(|_| Link::Navigate.step())
    }

    pub(super) fn load_with_flash(&self, flash: &Value) -> Step {
        if let Some(flash) = flash.as_str() {
            self.browser.set_cookie(FLASH_COOKIE, flash);
        }
        Step::Load
    }

    pub(super) fn set_url(&mut self, to: &str, link: Link, replaces: bool) {
        let Ok(url) = self.history.url().join(to) else { self.fail(&format!("{to:?} is not a URL")) };
        let History { entries, position } = &mut self.history;
        if replaces || entries[*position].url == url {
            entries[*position].url = url;
            return;
        }
        *position += 1;
        entries.truncate(*position);
        entries.push(Entry { url, link });
    }

    async fn load(&mut self, form: Option<String>) -> Option<Step> {
        self.leave().await;
        self.connection = None;
        let response = self.fetch(form).await;
        self.page_loads += 1;
        self.status = response.status();
        self.document = Document(response.into_body());
        self.title = self.texts("head > title").concat();
        self.inputs = Inputs::default();
        self.view = PageView::of(&self.document).unwrap_or_default();
        self.view.exists().then_some(Step::Join)
    }

    /// Requests the current URL, and follows redirects. The page of another site is empty.
    async fn fetch(&mut self, mut form: Option<String>) -> Response<String> {
        for _ in 0..REDIRECTS_MAX {
            let Some(path) = local_path(self.history.url()) else { return Response::default() };
            let request = match &form {
                None => Request::get(path),
                Some(_) => Request::post(path)
                    .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
                    .header(header::ORIGIN, ORIGIN)
                    .header("sec-fetch-site", "same-origin"),
            };
            let request = request.header(header::ACCEPT, "text/html").body(form.clone().unwrap_or_default());
            let Ok(request) = request else { self.fail("the URL is not valid in a request") };
            let line = format!("{} {path}", request.method());
            let response = self.browser.request(request).await;
            let status = response.status();
            self.record(&format!("{line}: {status}"));
            let location = response.headers().get(header::LOCATION).filter(|_| status.is_redirection());
            let Some(location) = location else { return response };
            self.set_url(&String::from_utf8_lossy(location.as_bytes()), Link::Load, true);
            if !matches!(status.as_u16(), 307 | 308) {
                form = None;
            }
        }
        self.fail("the page redirects in a loop")
    }
}
