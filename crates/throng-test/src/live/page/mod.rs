//! A tab of the test browser: its state, and how a test reads it.

mod actions;
mod forms;
mod navigation;
mod uploads;
mod view;

use std::{collections::VecDeque, fmt, panic::Location};

use serde_json::Value;
use throng_web::axum::http::StatusCode;
use tokio::time::Instant;
use url::{Position, Url};

use self::{navigation::History, view::PageView};
use super::{
    TestBrowser,
    browser::ORIGIN,
    document::{Document, Element},
    inputs::Inputs,
};
use crate::channels::connection::Connection;

/// A failure shows this many requests and messages.
const JOURNAL_LINES: usize = 8;

/// A tab of a [`TestBrowser`]. Dropping it is a lost connection for the server.
///
/// The page changes only during an action or a wait. An action returns when the view has replied, and any
/// navigation has ended. If the server closes the connection meanwhile, the page connects again.
///
/// # Panics
///
/// Methods fail the test if a selector does not match exactly one suitable element, if the view crashes or
/// refuses an event of its page, and after the deadline. The message has the line of the test, the last
/// messages and the page.
pub struct TestPage {
    browser: TestBrowser,
    /// Where the test has called the current action.
    caller: &'static Location<'static>,
    journal: VecDeque<String>,
    history: History,
    page_loads: usize,
    status: StatusCode,
    title: String,
    document: Document,
    inputs: Inputs,
    /// Whether the view has answered the last push with an error message or an overload.
    has_failed: bool,
    /// The name and the bytes of each file, by its number.
    chosen_files: Vec<(String, Vec<u8>)>,
    connection: Option<Connection>,
    view: PageView,
    pushed_events: Vec<(String, Value)>,
}

impl TestPage {
    #[track_caller]
    pub(super) fn blank(browser: TestBrowser) -> TestPage {
        TestPage {
            browser,
            caller: Location::caller(),
            journal: VecDeque::new(),
            history: History::new(),
            page_loads: 0,
            status: StatusCode::OK,
            title: String::new(),
            document: Document::default(),
            inputs: Inputs::default(),
            has_failed: false,
            chosen_files: Vec::new(),
            connection: None,
            view: PageView::default(),
            pushed_events: Vec::new(),
        }
    }

    /// Waits until an element matches.
    ///
    /// # Cancel safety
    ///
    /// As [`wait_until`](TestPage::wait_until).
    #[track_caller]
    pub fn wait_for(&mut self, selector: &str) -> impl Future<Output = ()> {
        self.wait_until(format!("`{selector}`"), move |page| page.has(selector))
    }

    /// Waits until a matching element contains the text.
    ///
    /// # Cancel safety
    ///
    /// As [`wait_until`](TestPage::wait_until).
    #[track_caller]
    pub fn wait_for_text(&mut self, selector: &str, text: &str) -> impl Future<Output = ()> {
        self.wait_until(format!("{text:?} in `{selector}`"), move |page| {
            page.texts(selector).iter().any(|found| found.contains(text))
        })
    }

    /// Waits until a condition holds, which is checked at first and after each message of the server.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future may leave a navigation unfinished.
    #[track_caller]
    pub fn wait_until(
        &mut self,
        description: impl Into<String>,
        mut condition: impl FnMut(&TestPage) -> bool,
    ) -> impl Future<Output = ()> {
        self.caller = Location::caller();
        let description = description.into();
        async move {
            let start = Instant::now();
            while !condition(self) {
                let message = self.receive(start, &description).await;
                let step = self.handle(message);
                self.follow(step).await;
            }
        }
    }

    /// The text of an element, with collapsed whitespace.
    #[track_caller]
    pub fn text(&self, selector: &str) -> String {
        self.find_at(selector, Location::caller()).text
    }

    /// The text of each matching element.
    #[track_caller]
    pub fn texts(&self, selector: &str) -> Vec<String> {
        self.document.select(selector).into_iter().map(|element| element.text).collect()
    }

    /// The number of matching elements.
    #[track_caller]
    pub fn count(&self, selector: &str) -> usize {
        self.document.select(selector).len()
    }

    /// Whether any element matches.
    #[track_caller]
    pub fn has(&self, selector: &str) -> bool {
        self.count(selector) > 0
    }

    /// The current value of an input, a text area or a select. It is empty for an unticked box.
    #[track_caller]
    pub fn value(&self, selector: &str) -> String {
        self.inputs.values(&self.find_at(selector, Location::caller())).join(",")
    }

    /// An attribute of an element.
    #[track_caller]
    pub fn attribute(&self, selector: &str, name: &str) -> Option<String> {
        self.find_at(selector, Location::caller()).attributes.remove(name)
    }

    /// The title of the tab.
    pub fn title(&self) -> String {
        self.title.clone()
    }

    /// The path and the query. After a redirect to another site, which is not loaded, it is the whole URL.
    pub fn url(&self) -> &str {
        let url = self.history.url();
        local_path(url).unwrap_or(url.as_str())
    }

    /// The status of the last page load.
    pub fn status(&self) -> StatusCode {
        self.status
    }

    /// The whole page.
    pub fn html(&self) -> String {
        self.document.0.clone()
    }

    /// Whether the page has joined a view.
    pub fn is_connected(&self) -> bool {
        self.connection.is_some()
    }

    /// How many pages this tab has loaded by HTTP. Patches and live navigation do not count.
    pub fn page_loads(&self) -> usize {
        self.page_loads
    }

    /// The diffs since the last join, as the server sent them.
    pub fn diffs(&self) -> &[Value] {
        &self.view.diffs
    }

    /// The name and the payload of each event that views have pushed to this tab.
    pub fn pushed_events(&self) -> &[(String, Value)] {
        &self.pushed_events
    }

    fn record(&mut self, line: &str) {
        if self.journal.len() == JOURNAL_LINES {
            self.journal.pop_front();
        }
        self.journal.push_back(format!("{line:.200}"));
    }

    fn find_at(&self, selector: &str, caller: &Location<'_>) -> Element {
        let mut found = self.document.select(selector);
        match found.len() {
            1 => found.remove(0),
            0 => panic!("{caller}: no element matches `{selector}`\n{self:?}"),
            count => panic!("{caller}: {count} elements match `{selector}`, instead of one\n{self:?}"),
        }
    }

    /// Finds the element of an action.
    fn find(&self, selector: &str) -> Element {
        let element = self.find_at(selector, self.caller);
        if element.has("disabled") {
            self.fail(&format!("`{selector}` is disabled"));
        }
        element
    }

    fn fail(&self, cause: &str) -> ! {
        panic!("{}: {cause}\n{self:?}", self.caller)
    }
}

impl fmt::Debug for TestPage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "the page {} ({}), after:", self.url(), self.status)?;
        for line in &self.journal {
            writeln!(f, "  {line}")?;
        }
        let html = &self.document.0;
        write!(f, "{:.8000}", &html[html.find("<body").unwrap_or(0)..])
    }
}

/// The path and the query, unless the URL is of another site.
fn local_path(url: &Url) -> Option<&str> {
    (url[..Position::BeforePath] == *ORIGIN).then(|| &url[Position::BeforePath..Position::AfterQuery])
}
