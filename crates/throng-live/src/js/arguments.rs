//! The targets and transitions of commands.

use std::time::Duration;

use serde_json::{Value, json};

/// The elements on which a command of [`Js`](super::Js) acts. A string converts to [`JsTarget::All`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum JsTarget {
    /// The element that has the command.
    This,
    /// All elements of the page that match the CSS selector.
    All(String),
    /// The element itself or its nearest ancestor that matches the CSS selector.
    Closest(String),
    /// The element's descendants that match the CSS selector.
    Inner(String),
}

impl JsTarget {
    pub(super) fn into_json(self) -> Option<Value> {
        match self {
            JsTarget::This => None,
            JsTarget::All(selector) => Some(json!(selector)),
            JsTarget::Closest(selector) => Some(json!({ "closest": selector })),
            JsTarget::Inner(selector) => Some(json!({ "inner": selector })),
        }
    }
}

impl<S: Into<String>> From<S> for JsTarget {
    fn from(selector: S) -> Self {
        JsTarget::All(selector.into())
    }
}

/// CSS classes that animate a command of [`Js`](super::Js). The view's updates wait until it has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub struct Transition<'a> {
    running: &'a str,
    start: &'a str,
    end: &'a str,
    duration: Duration,
}

impl<'a> Transition<'a> {
    /// Gives the element `classes` for `duration`.
    pub const fn new(classes: &'a str, duration: Duration) -> Self {
        Transition { running: classes, start: "", end: "", duration }
    }

    /// Gives the element the classes `start` in the first frame, and then replaces them by `end`.
    pub const fn between(self, start: &'a str, end: &'a str) -> Self {
        Transition { start, end, ..self }
    }

    pub(super) fn reversed(self) -> Self {
        self.between(self.end, self.start)
    }

    pub(super) fn classes(&self) -> Value {
        json!([self.running, self.start, self.end].map(words))
    }

    pub(super) fn milliseconds(&self) -> Value {
        json!(i32::try_from(self.duration.as_millis()).unwrap_or(i32::MAX))
    }
}

pub(super) fn words(text: &str) -> Vec<&str> {
    text.split_whitespace().collect()
}
