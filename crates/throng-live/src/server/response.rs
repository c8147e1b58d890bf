//! Writes the JSON of replies and pushes, into which a diff is written directly.

use serde::Serialize;
use serde_json::value::RawValue;
use throng_pubsub::Payload;

use crate::view::{History, Navigation, NavigationKind};

/// A JSON object that is being written.
pub(super) struct Object(String);

impl Object {
    pub(super) fn new() -> Object {
        let mut text = String::with_capacity(128);
        text.push('{');
        Object(text)
    }

    pub(super) fn field(&mut self, name: &str, value: &(impl Serialize + ?Sized)) {
        self.name(name);
        self.0.push_str(&serde_json::to_string(value).expect("the fields of a response are JSON"));
    }

    /// Writes an inner object, or nothing if that stays empty.
    pub(super) fn object(&mut self, name: &str, write: impl FnOnce(&mut Object)) {
        let length = self.0.len();
        self.name(name);
        self.0.push('{');
        write(self);
        if self.is_empty() {
            self.0.truncate(length);
        } else {
            self.0.push('}');
        }
    }

    pub(super) fn navigation(&mut self, navigation: &Navigation, flash: Option<String>) {
        let (name, destination) = Destination::of(navigation, flash);
        self.field(name, &destination);
    }

    /// The text, to which the first fields of the current object can be appended.
    pub(super) fn first_fields(&mut self) -> &mut String {
        assert!(self.is_empty(), "the object has fields");
        &mut self.0
    }

    /// Whether the current object has no field yet.
    pub(super) fn is_empty(&self) -> bool {
        self.0.ends_with('{')
    }

    pub(super) fn finish(mut self) -> Payload {
        self.0.push('}');
        RawValue::from_string(self.0).expect("a response is valid JSON").into()
    }

    /// Names are the protocol's own, and need no escaping.
    fn name(&mut self, name: &str) {
        if !self.is_empty() {
            self.0.push(',');
        }
        self.0.extend(["\"", name, "\":"]);
    }
}

/// A navigation, as the client reads it.
#[derive(Serialize)]
pub(super) struct Destination<'a> {
    to: &'a str,
    kind: History,
    #[serde(skip_serializing_if = "Option::is_none")]
    flash: Option<String>,
}

impl Destination<'_> {
    /// The name of the event or field, and its value.
    pub(super) fn of(navigation: &Navigation, flash: Option<String>) -> (&'static str, Destination<'_>) {
        let name = match navigation.kind {
            NavigationKind::Patch => "live_patch",
            NavigationKind::Navigate => "live_redirect",
            NavigationKind::Redirect => "redirect",
        };
        (name, Destination { to: &navigation.to, kind: navigation.history, flash })
    }
}
