//! Converts between the properties of AMQP and those of pipelines (pure).

use std::str::FromStr;

use lapin::{BasicProperties, types::ShortString};
use throng_flow::{BrokerError, MessageProperty, Outgoing};

use crate::broker::short;

type Getter = fn(&BasicProperties) -> &Option<ShortString>;
type Setter = fn(BasicProperties, ShortString) -> BasicProperties;

const TEXTS: [(MessageProperty, Getter, Setter); 8] = [
    (MessageProperty::ContentType, BasicProperties::content_type, BasicProperties::with_content_type),
    (
        MessageProperty::ContentEncoding,
        BasicProperties::content_encoding,
        BasicProperties::with_content_encoding,
    ),
    (MessageProperty::CorrelationId, BasicProperties::correlation_id, BasicProperties::with_correlation_id),
    (MessageProperty::ReplyTo, BasicProperties::reply_to, BasicProperties::with_reply_to),
    (MessageProperty::Type, BasicProperties::kind, BasicProperties::with_type),
    (MessageProperty::AppId, BasicProperties::app_id, BasicProperties::with_app_id),
    (MessageProperty::UserId, BasicProperties::user_id, BasicProperties::with_user_id),
    (MessageProperty::Expiration, BasicProperties::expiration, BasicProperties::with_expiration),
];

/// The properties that are set, as text.
pub(crate) fn read(properties: &BasicProperties) -> Vec<(MessageProperty, String)> {
    let mut values = Vec::new();
    for (property, get, _) in TEXTS {
        values.extend(get(properties).as_ref().map(|text| (property, text.to_string())));
    }
    values.extend(properties.priority().map(|number| (MessageProperty::Priority, number.to_string())));
    values.extend(properties.timestamp().map(|number| (MessageProperty::Timestamp, number.to_string())));
    values
}

pub(crate) fn of_outgoing(message: &Outgoing) -> Result<BasicProperties, BrokerError> {
    let mut properties = BasicProperties::default();
    for (property, _, set) in TEXTS {
        if let Some(text) = message.property(property) {
            properties = set(properties, short(&format!("the property {property:?}"), text)?);
        }
    }
    // RabbitMQ would close the channel for another expiration than a number.
    number::<u64>(message, MessageProperty::Expiration, "a number of milliseconds")?;
    let priority = number(message, MessageProperty::Priority, "a number from 0 to 255")?;
    let timestamp = number(message, MessageProperty::Timestamp, "a number of seconds")?;
    Ok(with_numbers(properties, priority, timestamp))
}

/// The properties for the copy of a failed message. It has no expiry and no `user_id`, which the broker would
/// compare with the login of this program.
pub(crate) fn of_copy(original: &BasicProperties) -> BasicProperties {
    let mut properties = BasicProperties::default();
    for (property, get, set) in TEXTS {
        let is_kept = !matches!(property, MessageProperty::Expiration | MessageProperty::UserId);
        if is_kept && let Some(text) = get(original) {
            properties = set(properties, text.clone());
        }
    }
    with_numbers(properties, *original.priority(), *original.timestamp())
}

fn with_numbers(
    mut properties: BasicProperties,
    priority: Option<u8>,
    timestamp: Option<u64>,
) -> BasicProperties {
    if let Some(priority) = priority {
        properties = properties.with_priority(priority);
    }
    if let Some(timestamp) = timestamp {
        properties = properties.with_timestamp(timestamp);
    }
    properties
}

fn number<T: FromStr>(
    message: &Outgoing,
    property: MessageProperty,
    expected: &str,
) -> Result<Option<T>, BrokerError> {
    let parsed = message.property(property).map(str::parse).transpose();
    parsed.map_err(|_| BrokerError::Invalid(format!("the property {property:?} is not {expected}")))
}
