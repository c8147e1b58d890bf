//! The client's side of a view's channel: joins, pushes and diffs.

use std::panic::Location;

use serde_json::{Value, json};
use throng_web::Endpoint;
use tokio::time::Instant;

use super::{Document, Inputs, TestPage, navigation::Step};
use crate::{
    channels::connection::{Connection, ReceiveError, ServerMessage},
    live::{
        document::CONTAINER,
        rendered::{Rendered, Streams, items, text},
    },
};

/// The view of a page. A plain page has the default, without a topic.
#[derive(Default)]
pub(super) struct PageView {
    topic: String,
    token: String,
    static_token: Option<String>,
    layout: (String, String),
    /// Whether live navigation has led here.
    is_redirect: bool,
    /// The flash of that navigation, until the join.
    flash: Value,
    mounts: u32,
    /// Names the kept state of the last view.
    view_id: Value,
    join_ref: String,
    rendered: Rendered,
    streams: Streams,
    pub(super) diffs: Vec<Value>,
}

impl PageView {
    pub(super) fn of(document: &Document) -> Option<PageView> {
        let mut container = document.select(CONTAINER).pop()?.attributes;
        Some(PageView {
            topic: format!("lv:{}", container.get("id")?),
            token: container.remove("data-phx-session")?,
            static_token: container.remove("data-phx-static").filter(|token| !token.is_empty()),
            layout: document.layout()?,
            ..PageView::default()
        })
    }

    pub(super) fn exists(&self) -> bool {
        !self.topic.is_empty()
    }

    fn join_payload(&self, url: &str) -> Value {
        let url_key = if self.is_redirect { "redirect" } else { "url" };
        json!({
            url_key: url,
            "params": { "_csrf_token": self.token, "_mounts": self.mounts, "_view": self.view_id },
            "session": self.token,
            "static": self.static_token,
            "flash": self.flash,
            "sticky": false,
        })
    }
}

impl TestPage {
    /// Loses the connection. The page stays as it is, and can still be filled in.
    pub fn disconnect(&mut self) {
        self.connection = None;
    }

    /// Connects and joins the page's view. After an earlier join, forms with an id send `on:change` again.
    ///
    /// An open connection ends only afterwards, as if the server had not noticed its loss.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future may leave the join unfinished.
    #[track_caller]
    pub fn connect(&mut self) -> impl Future<Output = ()> {
        self.caller = Location::caller();
        async move {
            if !self.view.exists() {
                self.fail("the page has no live view");
            }
            let _half_open = self.connection.take();
            self.follow(Some(Step::Join)).await;
        }
    }

    /// Loses the connection, and connects again.
    ///
    /// # Cancel safety
    ///
    /// As [`connect`](TestPage::connect).
    #[track_caller]
    pub fn reconnect(&mut self) -> impl Future<Output = ()> {
        self.disconnect();
        self.connect()
    }

    /// As [`reconnect`](TestPage::reconnect). From now on, this tab uses another endpoint.
    ///
    /// # Cancel safety
    ///
    /// As [`connect`](TestPage::connect).
    #[track_caller]
    pub fn reconnect_to(&mut self, endpoint: &Endpoint) -> impl Future<Output = ()> {
        self.browser.endpoint = endpoint.clone();
        self.reconnect()
    }

    pub(super) async fn leave(&mut self) {
        let Some(connection) = &self.connection else { return };
        connection.send(Some(&self.view.join_ref), &self.view.topic, "phx_leave", &json!({})).await;
        // This waits until the server has taken the leave, which the end of the connection would overtake.
        connection.send(None, "phoenix", "heartbeat", &json!({})).await;
    }

    pub(super) async fn navigate(&mut self, flash: Value) -> Option<Step> {
        self.leave().await;
        self.inputs = Inputs::default();
        self.view.is_redirect = true;
        self.view.flash = flash;
        self.view.mounts = 0;
        Some(Step::Join)
    }

    pub(super) async fn join(&mut self) -> Option<Step> {
        if self.connection.is_none() {
            match self.browser.connect(&self.view.token).await {
                Ok(connection) => self.connection = Some(connection),
                Err(status) => self.fail(&format!("the socket was refused with {status}")),
            }
        }
        let forms = if self.view.mounts > 0 { self.forms_to_recover() } else { Vec::new() };
        let mut payload = self.view.join_payload(self.history.url().as_str());
        payload["params"]["_typed"] = self.inputs.has_typed.into();
        self.record(&format!("-> phx_join {}", self.url()));
        self.view.join_ref = self.connection().send(None, &self.view.topic, "phx_join", &payload).await;
        let response = match self.reply(self.view.join_ref.clone(), "the reply to the join").await {
            Ok(response) => response,
            Err(step) => return Some(step),
        };
        let flash = self.view.flash.take();
        let Some(rendered) = response.get("rendered") else {
            if response["reason"] == "unauthorized" || response["reason"] == "stale" {
                return Some(self.load_with_flash(&flash));
            }
            let step = self.redirection(&response);
            return step.or_else(|| self.fail(&format!("the join was refused: {response}")));
        };
        if let Some(view_id) = response.get("pid") {
            self.view.view_id = view_id.clone();
        }
        self.view.mounts += 1;
        self.view.streams.clear();
        self.title.clear();
        self.apply(rendered);
        self.view.diffs.clear();
        match self.redirection(&response) {
            None => self.recover(forms).await,
            step => step,
        }
    }

    /// Pushes to the view. Returns its response, or null if it gave none, and the step that follows.
    pub(super) async fn exchange(&mut self, event: &str, payload: Value) -> (Value, Option<Step>) {
        self.record(&format!("-> {event} {payload}"));
        let PageView { join_ref, topic, .. } = &self.view;
        let reference = self.connection().send(Some(join_ref), topic, event, &payload).await;
        let response = match self.reply(reference, "the reply of the view").await {
            Ok(response) => response,
            Err(step) => return (Value::Null, Some(step)),
        };
        self.has_failed = response["failed"] == true;
        if let Some(diff) = response.get("diff") {
            self.apply(diff);
        }
        let step = self.redirection(&response);
        (response, step)
    }

    /// Handles messages until a reply. The error is a step that has become necessary before.
    async fn reply(&mut self, reference: String, awaited: &str) -> Result<Value, Step> {
        let start = Instant::now();
        loop {
            match self.receive(start, awaited).await {
                Some(mut reply) if reply.event == "phx_reply" && reply.reference == reference => {
                    return Ok(reply.payload["response"].take());
                }
                other => {
                    if let Some(step) = self.handle(other) {
                        return Err(step);
                    }
                }
            }
        }
    }

    /// The next message of the view, or `None` if the connection has ended.
    pub(super) async fn receive(&mut self, start: Instant, awaited: &str) -> Option<ServerMessage> {
        let Some(connection) = &self.connection else {
            self.fail(&format!("cannot wait for {awaited}: the page is not connected to a view"))
        };
        let deadline = self.browser.deadline;
        let is_current = |message: &ServerMessage| message.join_ref == self.view.join_ref;
        let received = match deadline.checked_sub(start.elapsed()) {
            Some(remaining) => connection.receive(is_current, remaining).await,
            None => Err(ReceiveError::TimedOut(deadline)),
        };
        match received {
            Ok(message) => {
                self.record(&format!("<- {} {}", message.event, message.payload));
                Some(message)
            }
            Err(ReceiveError::Ended(cause)) => {
                self.record(&cause);
                self.disconnect();
                None
            }
            Err(ReceiveError::TimedOut(_)) => {
                self.fail(&format!("timed out after {deadline:?} waiting for {awaited}"))
            }
        }
    }

    pub(super) fn handle(&mut self, message: Option<ServerMessage>) -> Option<Step> {
        let Some(ServerMessage { event, payload, .. }) = message else { return Some(Step::Join) };
        match event.as_str() {
            "diff" => self.apply(&payload),
            "phx_close" => self.disconnect(),
            "phx_error" if self.browser.allows_crashes => return Some(Step::Join),
            "phx_error" => self.fail("the view has crashed; a test that expects it needs `allow_crashes`"),
            _ => return self.redirection(&json!({ event: payload })),
        }
        None
    }

    fn apply(&mut self, diff: &Value) {
        if let Some(mistake) = diff["mistake"].as_str() {
            self.fail(mistake);
        }
        let PageView { rendered, streams, layout: (before, after), diffs, .. } = &mut self.view;
        rendered.merge(diff, &Value::Null, streams);
        streams.retain(|reference, _| rendered.shows_stream(reference));
        diffs.push(diff.clone());
        let document = Document(format!("{before}{}{after}", rendered.html(streams)));
        self.inputs.rendered(&self.document, &document);
        self.document = document;
        if let Some(title) = diff["t"].as_str() {
            title.clone_into(&mut self.title);
        }
        self.pushed_events.extend(items(&diff["e"]).iter().map(|event| (text(&event[0]), event[1].clone())));
    }

    pub(super) fn connection(&self) -> &Connection {
        self.connection.as_ref().unwrap_or_else(|| self.fail("the page is not connected to a view"))
    }
}
