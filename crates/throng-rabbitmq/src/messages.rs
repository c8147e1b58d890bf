//! Converts between AMQP messages and those of pipelines (pure).

use lapin::{
    BasicProperties,
    protocol::basic::gen_properties,
    types::{AMQPValue, FieldTable, ShortString},
};
use sha2::{Digest, Sha256};
use throng_flow::{__private::headers, BrokerError, Delivery, Outgoing};

use crate::{broker::short, malformed::MALFORMED_HEADER, properties};

const PERSISTENT: u8 = 2;
/// Headers that make the broker act: it would route further copies, or take the message for part of a cycle.
const BROKER_HEADERS: [&str; 5] = ["CC", "BCC", "x-death", "x-delivery-count", "x-acquired-count"];
/// The bytes of a frame of properties, without the properties.
const FRAME_OVERHEAD_BYTES: u64 = 20;

/// A message that is ready to be published.
pub(crate) struct Publication {
    pub(crate) routing_key: ShortString,
    pub(crate) properties: BasicProperties,
    pub(crate) body: Vec<u8>,
}

/// A message as the broker has delivered it.
pub(crate) struct Received {
    pub(crate) routing_key: ShortString,
    pub(crate) properties: BasicProperties,
    pub(crate) body: Vec<u8>,
}

impl Publication {
    pub(crate) fn of(message: &Outgoing) -> Result<Self, BrokerError> {
        let mut properties = properties::of_outgoing(message)?
            .with_delivery_mode(PERSISTENT)
            .with_message_id(short("the message id", message.id())?);
        let mut table = FieldTable::default();
        for (name, value) in message.headers() {
            table.insert(short("the name of a header", name)?, AMQPValue::LongString(value.into()));
        }
        if !table.inner().is_empty() {
            properties = properties.with_headers(table);
        }
        Ok(Self {
            routing_key: short("a routing key", message.subject())?,
            properties,
            body: message.body().to_vec(),
        })
    }

    /// Whether lapin can send the properties. They have to fit into one frame, and their names may have no
    /// zero byte.
    pub(crate) fn fits(&self, frame_max: u32) -> bool {
        let written = gen_properties(&self.properties)(Vec::<u8>::new().into());
        written.is_ok_and(|written| written.position + FRAME_OVERHEAD_BYTES <= frame_max.into())
    }

    /// Removes all properties, except the headers of Throng.
    pub(crate) fn reduce(&mut self) {
        let mut table = FieldTable::default();
        for (name, value) in self.properties.headers().iter().flat_map(FieldTable::inner) {
            if name.as_str().starts_with("Throng-") {
                table.insert(name.clone(), value.clone());
            }
        }
        self.properties = BasicProperties::default().with_delivery_mode(PERSISTENT).with_headers(table);
    }
}

impl Received {
    pub(crate) fn delivery(&self) -> Delivery {
        let mut delivery =
            Delivery::new(self.id(), self.subject(), self.body.clone()).with_attempt(self.attempt());
        for (property, value) in properties::read(&self.properties) {
            delivery = delivery.with_property(property, value);
        }
        self.headers().fold(delivery, |delivery, (name, value)| match text_of(value) {
            Some(text) => delivery.with_header(name.as_str(), text),
            None => delivery,
        })
    }

    pub(crate) fn is_malformed(&self) -> bool {
        self.text(MALFORMED_HEADER).is_some()
    }

    /// The id from its publisher, unless that is missing or empty. A reduced copy has it only in a header.
    pub(crate) fn given_id(&self) -> Option<String> {
        let id = self.properties.message_id().as_ref().map(ShortString::to_string);
        id.into_iter().chain(self.text(headers::ID)).find(|id| !id.is_empty())
    }

    /// The number of this attempt. A message that was moved back from the dead letters begins again.
    pub(crate) fn attempt(&self) -> u32 {
        let failures = self.number(headers::FAILURES).filter(|_| self.text(headers::REASON).is_none());
        failures.unwrap_or(0).saturating_add(1)
    }

    /// The number of earlier deliveries that ended without an outcome. Only quorum queues count them.
    pub(crate) fn unsettled_deliveries(&self) -> u32 {
        // Since RabbitMQ 4.3, the second header leaves out the deliveries that were requeued or have timed
        // out.
        self.number("x-acquired-count").max(self.number("x-delivery-count")).unwrap_or(0)
    }

    /// Makes the copy for a delay queue, or with a reason, the dead letter.
    pub(crate) fn after_failure(self, queue: &str, reason: Option<&str>) -> Publication {
        let mut table = FieldTable::default();
        let is_kept = |name: &str| {
            !BROKER_HEADERS.contains(&name) && ![headers::REASON, MALFORMED_HEADER].contains(&name)
        };
        for (name, value) in self.headers().filter(|(name, _)| is_kept(name.as_str())) {
            table.insert(name.clone(), value.clone());
        }
        let id = self.id();
        let subject = self.subject();
        let failures = self.attempt().to_string();
        let added = [
            (headers::FORMAT, headers::VERSION),
            (headers::ID, &id),
            (headers::SUBJECT, &subject),
            (headers::FAILURES, &failures),
        ];
        for (name, value) in added.into_iter().chain(reason.map(|reason| (headers::REASON, reason))) {
            table.insert(name.into(), AMQPValue::LongString(value.into()));
        }
        let properties = properties::of_copy(&self.properties).with_delivery_mode(PERSISTENT);
        let message_id = ShortString::try_new(id).into_iter();
        let properties = message_id.fold(properties, BasicProperties::with_message_id).with_headers(table);
        Publication { routing_key: queue.into(), properties, body: self.body }
    }

    /// AMQP gives messages no identity, so one without a `message_id` is known by its routing key and body.
    fn id(&self) -> String {
        let hashed = || {
            let hash = Sha256::new().chain_update(self.subject()).chain_update([0]).chain_update(&self.body);
            hash.finalize()[..16].iter().map(|byte| format!("{byte:02x}")).collect()
        };
        self.given_id().unwrap_or_else(hashed)
    }

    fn subject(&self) -> String {
        self.text(headers::SUBJECT).unwrap_or_else(|| self.routing_key.to_string())
    }

    fn headers(&self) -> impl Iterator<Item = (&ShortString, &AMQPValue)> {
        self.properties.headers().iter().flat_map(FieldTable::inner)
    }

    fn text(&self, name: &str) -> Option<String> {
        self.headers().find(|(other, _)| other.as_str() == name).and_then(|(_, value)| text_of(value))
    }

    fn number(&self, name: &str) -> Option<u32> {
        self.text(name)?.parse().ok()
    }
}

fn text_of(value: &AMQPValue) -> Option<String> {
    Some(match value {
        AMQPValue::LongString(text) => str::from_utf8(text.as_bytes()).ok()?.to_owned(),
        AMQPValue::ShortString(text) => text.to_string(),
        AMQPValue::Boolean(value) => value.to_string(),
        AMQPValue::ShortShortInt(number) => number.to_string(),
        AMQPValue::ShortShortUInt(number) => number.to_string(),
        AMQPValue::ShortInt(number) => number.to_string(),
        AMQPValue::ShortUInt(number) => number.to_string(),
        AMQPValue::LongInt(number) => number.to_string(),
        AMQPValue::LongUInt(number) => number.to_string(),
        AMQPValue::LongLongInt(number) => number.to_string(),
        AMQPValue::Timestamp(number) => number.to_string(),
        AMQPValue::Float(number) => number.to_string(),
        AMQPValue::Double(number) => number.to_string(),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn received(Publication { routing_key, properties, body }: Publication) -> Received {
        Received { routing_key, properties, body }
    }

    /// The fixture of format 1: a message as it waits in a delay queue.
    fn waiting() -> Received {
        let message = Outgoing::new("orders", "2 books")
            .with_id("order-7")
            .with_header("Throng-Format", "1")
            .with_header("Throng-Id", "order-7")
            .with_header("Throng-Subject", "shop.eu")
            .with_header("Throng-Failures", "2");
        received(Publication::of(&message).unwrap())
    }

    #[test]
    fn a_message_of_format_1_keeps_its_id_subject_and_attempts() {
        let delivery = waiting().delivery();
        assert_eq!((delivery.id(), delivery.subject(), delivery.attempt()), ("order-7", "shop.eu", 3));
    }

    #[test]
    fn a_dead_letter_that_is_moved_back_begins_with_its_first_attempt() {
        let dead = received(waiting().after_failure("orders.dead", Some("no stock")));
        assert_eq!((dead.attempt(), dead.delivery().header("Throng-Failures")), (1, Some("3")));
        assert_eq!(received(dead.after_failure("orders.retry.1ms", None)).attempt(), 2);
    }

    #[test]
    fn b10_a_copy_keeps_an_id_that_lapin_cannot_send() {
        let properties = BasicProperties::default().with_message_id("order\0".into());
        let first = Received { routing_key: "orders".into(), properties, body: Vec::new() };
        let mut copy = first.after_failure("orders.retry.1ms", None);
        assert!(!copy.fits(4_096));
        copy.reduce();
        assert!(copy.fits(4_096));
        assert_eq!(received(copy).id(), "order\0");
    }

    #[test]
    fn b10_a_message_without_an_id_keeps_its_hash_and_loses_its_expiry() {
        let properties = BasicProperties::default().with_expiration("5".into()).with_user_id("ada".into());
        let first = Received { routing_key: "orders".into(), properties, body: b"2 books".to_vec() };
        let id = first.id();
        let retried = received(first.after_failure("orders.retry.1ms", None));
        assert_eq!((id.len(), retried.id()), (32, id));
        assert_eq!((retried.properties.expiration(), retried.properties.user_id()), (&None, &None));
    }
}
