//! The standard properties of a message.

/// A standard property of a message. Its value is text, and a number is written in decimal digits.
///
/// In RabbitMQ it is the AMQP property of the same name. NATS has no properties: there it is a header such as
/// `Content-Type` or `Reply-To`, which the server ignores.
///
/// ```
/// # use throng_flow::{Delivery, MessageProperty, Outgoing};
/// let request = Outgoing::new("prices", "{}").with_property(MessageProperty::ReplyTo, "answers");
/// assert_eq!(Delivery::from(request).property(MessageProperty::ReplyTo), Some("answers"));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum MessageProperty {
    /// The media type of the body, such as `application/json`.
    ContentType,
    /// The encoding of the body, such as `gzip`.
    ContentEncoding,
    /// The id that relates a reply to its request.
    CorrelationId,
    /// The queue or subject for a reply.
    ReplyTo,
    /// The application's name for this type of message.
    Type,
    /// The name of the publishing application.
    AppId,
    /// The publisher's user. RabbitMQ refuses another name than that of the login.
    UserId,
    /// The priority, from 0 to 255.
    Priority,
    /// The milliseconds after which RabbitMQ drops the message.
    Expiration,
    /// The time of the message, in seconds since 1970.
    Timestamp,
}
