//! Messages from a broker, and messages to it.

use std::{
    collections::BTreeMap,
    fmt,
    hash::{BuildHasher, RandomState},
};

use super::MessageProperty;

/// The headers that Throng adds to dead letters, and to messages that wait for a retry. These names are
/// format 1.
pub mod headers {
    /// The version of this format.
    pub const FORMAT: &str = "Throng-Format";
    /// The value of [`FORMAT`].
    pub const VERSION: &str = "1";
    /// The number of attempts that have failed, in decimal digits.
    pub const FAILURES: &str = "Throng-Failures";
    /// The id of the original message.
    pub const ID: &str = "Throng-Id";
    /// The routing key or subject of the original message.
    pub const SUBJECT: &str = "Throng-Subject";
    /// Why the last attempt failed: one line of at most 1,000 characters.
    pub const REASON: &str = "Throng-Reason";
    /// The part of a malformed message's headers that cannot be parsed. It has no prefix `Throng-`, so that
    /// it is left out if the headers are too large.
    pub const UNREADABLE: &str = "Unreadable-Headers";
}

/// Converts bytes to text, in which each byte that is not UTF-8 is written like `\xf6`.
pub fn escape_invalid_utf8(bytes: &[u8]) -> String {
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().escape_ascii().map(char::from));
    }
    text
}

/// One delivery of a message from a broker.
///
/// ```
/// # use throng_flow::Delivery;
/// let delivery = Delivery::new("order-7", "orders", "2 books");
/// assert_eq!((delivery.id(), delivery.attempt(), delivery.body()), ("order-7", 1, &b"2 books"[..]));
/// ```
#[derive(Clone, PartialEq, Eq)]
pub struct Delivery {
    message: Outgoing,
    pub(crate) attempt: u32,
}

impl Delivery {
    /// Makes a first delivery, for tests and for sources of your own.
    pub fn new(id: impl Into<String>, subject: impl Into<String>, body: impl Into<Vec<u8>>) -> Self {
        Self::from(Outgoing {
            id: id.into(),
            subject: subject.into(),
            body: body.into(),
            headers: Vec::new(),
            properties: BTreeMap::new(),
        })
    }

    /// Sets the number of the attempt.
    #[must_use]
    pub fn with_attempt(self, attempt: u32) -> Self {
        Self { attempt, ..self }
    }

    /// Adds a header.
    #[must_use]
    pub fn with_header(self, name: impl Into<String>, value: impl Into<String>) -> Self {
        Self { message: self.message.with_header(name, value), ..self }
    }

    /// Sets a property.
    #[must_use]
    pub fn with_property(self, property: MessageProperty, value: impl Into<String>) -> Self {
        Self { message: self.message.with_property(property, value), ..self }
    }

    /// The id of the message, which is the same in each delivery. Use it as an idempotency key or a unique
    /// column.
    pub fn id(&self) -> &str {
        self.message.id()
    }

    /// The number of this attempt. The first has the number 1.
    pub fn attempt(&self) -> u32 {
        self.attempt
    }

    /// The routing key in RabbitMQ, and the subject in NATS.
    pub fn subject(&self) -> &str {
        self.message.subject()
    }

    /// The content of the message.
    pub fn body(&self) -> &[u8] {
        self.message.body()
    }

    /// The first value of the header with exactly this name, if it is text, a number or a boolean.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.message.headers().find(|(other, _)| *other == name).map(|(_, value)| value)
    }

    /// The value of a property, if the publisher has set it.
    pub fn property(&self, property: MessageProperty) -> Option<&str> {
        self.message.property(property)
    }

    /// Parses the body as JSON.
    ///
    /// # Errors
    ///
    /// The parser's error as [`Permanent`](crate::Permanent), so that the message becomes a dead letter at
    /// once.
    #[cfg(feature = "json")]
    pub fn json<T: serde::de::DeserializeOwned>(&self) -> Result<T, crate::Permanent> {
        let body = self.body();
        serde_json::from_slice(body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body))
            .map_err(|error| crate::Permanent::new(format!("the message is not the expected JSON: {error}")))
    }
}

impl AsRef<[u8]> for Delivery {
    fn as_ref(&self) -> &[u8] {
        self.body()
    }
}

impl From<Outgoing> for Delivery {
    fn from(message: Outgoing) -> Self {
        Self { message, attempt: 1 }
    }
}

impl fmt::Debug for Delivery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Delivery").field("message", &self.message).field("attempt", &self.attempt).finish()
    }
}

/// A message for a broker: see [`Flow::publish_to`](crate::Flow::publish_to).
#[derive(Clone, PartialEq, Eq)]
#[must_use]
pub struct Outgoing {
    id: String,
    subject: String,
    body: Vec<u8>,
    headers: Vec<(String, String)>,
    properties: BTreeMap<MessageProperty, String>,
}

impl Outgoing {
    /// Makes a message with a random id. `subject` is the routing key in RabbitMQ, and the subject in NATS.
    pub fn new(subject: impl Into<String>, body: impl Into<Vec<u8>>) -> Self {
        // Each `RandomState` has other keys, which derive from the system's random numbers.
        let [high, low] = [(); 2].map(|()| RandomState::new().hash_one(()));
        Delivery::new(format!("{high:016x}{low:016x}"), subject, body).message
    }

    /// Sets the id. Derive it from the input, so that a message has the same id if its input is delivered
    /// again.
    pub fn with_id(self, id: impl Into<String>) -> Self {
        Self { id: id.into(), ..self }
    }

    /// Adds a header.
    pub fn with_header(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.headers.push((name.into(), value.into()));
        self
    }

    /// Sets a property. With a value that the broker cannot take, the message fails when it is published.
    pub fn with_property(mut self, property: MessageProperty, value: impl Into<String>) -> Self {
        self.properties.insert(property, value.into());
        self
    }

    /// The id of the message.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// The routing key or subject.
    pub fn subject(&self) -> &str {
        &self.subject
    }

    /// The content of the message.
    pub fn body(&self) -> &[u8] {
        &self.body
    }

    /// The value of a property, if it is set.
    pub fn property(&self, property: MessageProperty) -> Option<&str> {
        self.properties.get(&property).map(String::as_str)
    }

    /// The names and values of the headers.
    pub fn headers(&self) -> impl Iterator<Item = (&str, &str)> {
        self.headers.iter().map(|(name, value)| (&**name, &**value))
    }
}

/// It shows neither the body nor the headers, which may contain secrets.
impl fmt::Debug for Outgoing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut message = f.debug_struct("Outgoing");
        message.field("id", &self.id).field("subject", &self.subject).field("bytes", &self.body.len());
        message.finish_non_exhaustive()
    }
}
