//! Converts between NATS messages and those of pipelines (pure).

use async_nats::{HeaderMap, HeaderName, HeaderValue, Message, jetstream::message::Info};
use throng_flow::{__private::headers, BrokerError, Delivery, MessageProperty, Outgoing};

/// The header by which a stream recognizes a message that is published again.
const MESSAGE_ID: &str = "Nats-Msg-Id";

const PROPERTY_HEADERS: [(MessageProperty, &str); 10] = [
    (MessageProperty::ContentType, "Content-Type"),
    (MessageProperty::ContentEncoding, "Content-Encoding"),
    (MessageProperty::CorrelationId, "Correlation-Id"),
    (MessageProperty::ReplyTo, "Reply-To"),
    (MessageProperty::Type, "Type"),
    (MessageProperty::AppId, "App-Id"),
    (MessageProperty::UserId, "User-Id"),
    (MessageProperty::Priority, "Priority"),
    (MessageProperty::Expiration, "Expiration"),
    (MessageProperty::Timestamp, "Timestamp"),
];

/// Makes the delivery of a message. One without an id is known by its place in its stream, and by the time at
/// which it was stored, because the numbers begin again in a stream that was deleted and created.
pub(crate) fn delivery(message: &Message, info: &Info<'_>) -> Delivery {
    let header =
        |name| message.headers.as_ref()?.get(name).map(HeaderValue::as_str).filter(|value| !value.is_empty());
    let id = header(headers::ID).or_else(|| header(MESSAGE_ID));
    let id = id.map_or_else(|| place(info), str::to_owned);
    let delivery = Delivery::new(id, message.subject.as_str(), message.payload.to_vec());
    let mut delivery = delivery.with_attempt(info.delivered.try_into().unwrap_or(u32::MAX));
    for (name, value) in all_headers(message) {
        delivery = delivery.with_header(name, value.as_str());
        if let Some((property, _)) =
            PROPERTY_HEADERS.iter().find(|(_, other)| other.eq_ignore_ascii_case(name))
        {
            delivery = delivery.with_property(*property, value.as_str());
        }
    }
    delivery
}

/// Makes the headers of a dead letter. They lack those of NATS, which would make conditions of the
/// publication.
pub(crate) fn dead_letter_headers(message: &Message, info: &Info<'_>, reason: &str) -> HeaderMap {
    let mut map = HeaderMap::new();
    for (name, value) in all_headers(message).filter(|(name, _)| !name.starts_with("Nats-")) {
        map.append(name, value.clone());
    }
    let original = delivery(message, info);
    let failures = info.delivered.to_string();
    for (name, value) in [
        (MESSAGE_ID, &*place(info)),
        (headers::FORMAT, headers::VERSION),
        (headers::ID, original.id()),
        (headers::SUBJECT, original.subject()),
        (headers::FAILURES, &failures),
        (headers::REASON, reason),
    ] {
        map.insert(name, HeaderValue::from_lossy(value));
    }
    map
}

/// Selects the headers that Throng has added to a dead letter.
pub(crate) fn own_headers(all: &HeaderMap) -> HeaderMap {
    let mut map = HeaderMap::new();
    for name in
        [MESSAGE_ID, headers::FORMAT, headers::ID, headers::SUBJECT, headers::FAILURES, headers::REASON]
    {
        if let Some(value) = all.get(name) {
            map.append(name, value.clone());
        }
    }
    map
}

/// Makes the headers of a message for a sink. Its id is not sent as `Nats-Msg-Id`: a stream would confirm and
/// drop a dead letter that is published again, or a result that has the id of its input.
pub(crate) fn outgoing_headers(message: &Outgoing) -> Result<HeaderMap, BrokerError> {
    let is_invalid =
        |word: &str| word.is_empty() || ["*", ">"].contains(&word) || word.contains(char::is_whitespace);
    if message.subject().len() > 1_024 || message.subject().split('.').any(is_invalid) {
        let rule = "invalid NATS subject: expected at most 1,024 bytes of words separated by dots, without spaces \
             or wildcards";
        return Err(BrokerError::Invalid(rule.to_owned()));
    }
    let mut map = HeaderMap::new();
    let properties =
        PROPERTY_HEADERS.iter().filter_map(|(property, name)| Some((*name, message.property(*property)?)));
    for (name, value) in [(headers::ID, message.id())].into_iter().chain(properties).chain(message.headers())
    {
        let (Ok(valid_name), Ok(value)) = (name.parse::<HeaderName>(), value.parse::<HeaderValue>()) else {
            let rule = "is invalid: it contains a line break, or its name contains a space, a colon or a \
                 non-ASCII character";
            return Err(BrokerError::Invalid(format!("the header {name:?} {rule}")));
        };
        map.append(valid_name, value);
    }
    Ok(map)
}

fn place(info: &Info<'_>) -> String {
    format!("{}:{}:{}", info.stream, info.stream_sequence, info.published.unix_timestamp_nanos())
}

fn all_headers(message: &Message) -> impl Iterator<Item = (&str, &HeaderValue)> {
    let lists = message.headers.iter().flat_map(HeaderMap::iter);
    lists.flat_map(|(name, values)| values.iter().map(|value| (name.as_ref(), value)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_of_users_cannot_change_the_protocol() {
        for subject in ["", "a b", "a\r\nPUB b 0", "a.*", "a..b"] {
            assert!(outgoing_headers(&Outgoing::new(subject, "")).is_err(), "{subject:?}");
        }
        assert!(outgoing_headers(&Outgoing::new("a", "").with_id("1\r\nNats-Rollup: all")).is_err());
        assert!(outgoing_headers(&Outgoing::new("a", "").with_header("a: b", "c")).is_err());
        assert!(outgoing_headers(&Outgoing::new("a.b", "").with_header("Shop", "Köln")).is_ok());
    }
}
