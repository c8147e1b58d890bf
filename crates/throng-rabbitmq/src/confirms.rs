//! Publishes lists of messages, and waits for the broker's confirms (B12).

use std::{slice, time::Duration};

use lapin::{
    Channel, Confirmation,
    message::BasicReturnMessage,
    options::{BasicPublishOptions, ConfirmSelectOptions},
    types::ShortString,
};
use throng_flow::{__private::warn_limited, BrokerError};
use tokio::time::{Instant, sleep};

use crate::{
    RabbitMq,
    broker::{answered, lost, unanswered},
    messages::Publication,
    transport::Connection,
};

/// The time that a connected broker has for the confirms of one list.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(60);
/// How often a publisher that waits for confirms checks whether the broker has blocked it.
const ALARM_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Publishes lists of messages, and connects when it has no open connection.
pub(crate) struct ConfirmedPublisher {
    broker: RabbitMq,
    idle: Option<ConfirmedChannel>,
}

impl ConfirmedPublisher {
    pub(crate) fn new(broker: RabbitMq) -> Self {
        Self { broker, idle: None }
    }

    /// Returns for each message why the broker has not stored it, or `None`.
    pub(crate) async fn publish(
        &mut self,
        exchange: &ShortString,
        messages: &[Publication],
    ) -> Result<Vec<Option<BrokerError>>, BrokerError> {
        let mut untried_servers = self.broker.servers.count();
        loop {
            let result = match self.send(exchange, messages).await {
                Err(BrokerError::Refused(reason)) if is_about_a_message(&reason) => {
                    self.send_singly(exchange, messages).await
                }
                result => result,
            };
            untried_servers -= 1;
            match &result {
                Err(BrokerError::Disconnected(_)) if untried_servers > 0 => {
                    self.fail_over();
                    continue;
                }
                Err(BrokerError::Disconnected(_)) => self.fail_over(),
                // A server that cannot reach a queue answers as if the queue were full.
                Ok(refusals) if refusals.iter().flatten().any(BrokerError::is_temporary) => self.fail_over(),
                _ => {}
            }
            return result;
        }
    }

    fn fail_over(&mut self) {
        if self.broker.servers.count() > 1 {
            self.idle = None;
            self.broker.servers.rotate();
        }
    }

    async fn send(
        &mut self,
        exchange: &ShortString,
        messages: &[Publication],
    ) -> Result<Vec<Option<BrokerError>>, BrokerError> {
        // It is put back only after a complete list, so the next list gets no confirms of this one.
        let channel = ConfirmedChannel::reuse(self.idle.take(), &mut self.broker).await?;
        let refusals = tokio::select! {
            biased;
            refusals = channel.publish(exchange, messages) => refusals.map_err(lost)?,
            () = channel.timed_out() => return Err(unanswered(CONFIRM_TIMEOUT)),
        };
        self.idle = Some(channel);
        Ok(refusals)
    }

    /// Finds the messages for which the broker closes the channel, such as those that are too large.
    async fn send_singly(
        &mut self,
        exchange: &ShortString,
        messages: &[Publication],
    ) -> Result<Vec<Option<BrokerError>>, BrokerError> {
        let mut refusals = Vec::new();
        for message in messages {
            match self.send(exchange, slice::from_ref(message)).await {
                Err(BrokerError::Refused(reason)) if is_about_a_message(&reason) => {
                    refusals.push(Some(BrokerError::Refused(reason)));
                }
                result => refusals.extend(result?),
            }
        }
        Ok(refusals)
    }
}

/// A connection for publishing. It is not that of a consumer: during an alarm, the broker stops reading from
/// connections that publish, and would miss the acknowledgements that end the alarm.
struct ConfirmedChannel {
    channel: Channel,
    connection: Connection,
}

impl ConfirmedChannel {
    /// Returns the channel of an earlier list if it is still open, and otherwise connects.
    async fn reuse(earlier: Option<Self>, broker: &mut RabbitMq) -> Result<Self, BrokerError> {
        let is_open = |open: &Self| open.connection.status().connected() && open.channel.status().connected();
        if let Some(open) = earlier.filter(is_open) {
            return Ok(open);
        }
        broker.connect("publisher", |connection| answered(Self::open(connection))).await
    }

    async fn open(connection: Connection) -> Result<Self, BrokerError> {
        let channel = connection.create_channel().await.map_err(lost)?;
        channel.confirm_select(ConfirmSelectOptions::default()).await.map_err(lost)?;
        Ok(Self { channel, connection })
    }

    /// Waits until the broker has had its time to answer. An alarm does not count, because it blocks the
    /// publishers of all servers.
    async fn timed_out(&self) {
        let mut began = Instant::now();
        while began.elapsed() < CONFIRM_TIMEOUT {
            sleep(ALARM_CHECK_INTERVAL).await;
            if self.connection.status().blocked() {
                let detail = "publishing resumes when the broker's memory or disk alarm clears";
                warn_limited("rabbitmq", "RabbitMQ has blocked a publisher", &detail);
                began = Instant::now();
            }
        }
    }

    async fn publish(
        &self,
        exchange: &ShortString,
        messages: &[Publication],
    ) -> lapin::Result<Vec<Option<BrokerError>>> {
        let options = BasicPublishOptions { mandatory: true, immediate: false };
        let mut confirms = Vec::new();
        let frame_max = self.connection.configuration().frame_max();
        let mut unsent = None;
        for message @ Publication { routing_key, properties, body } in messages {
            // lapin would end the connection.
            if !message.fits(frame_max) {
                confirms.push(None);
                continue;
            }
            let sent = self.channel.basic_publish(
                exchange.clone(),
                routing_key.clone(),
                options,
                body,
                properties.clone(),
            );
            match sent.await {
                Ok(confirm) => confirms.push(Some(confirm)),
                // If the broker has closed the channel, the confirm of an earlier message has its reason.
                Err(error) => {
                    unsent = Some(error);
                    break;
                }
            }
        }
        let mut refusals = Vec::new();
        let mut returned = Vec::new();
        for (message, confirm) in messages.iter().zip(confirms) {
            let Some(confirm) = confirm else {
                let reason = format!("the headers exceed the `frame_max` of {frame_max} bytes");
                refusals.push(Some(BrokerError::Refused(reason)));
                continue;
            };
            let confirmation: Confirmation = confirm.await?;
            refusals.push((!confirmation.is_ack()).then(|| rejected(message)));
            returned.extend(confirmation.take_message());
        }
        unsent.map_or(Ok(()), Err)?;
        // lapin gives a returned message to whichever confirm arrives next, so it is matched by its content.
        for (message, refusal) in messages.iter().zip(&mut refusals) {
            if returned.iter().any(|other| is_same(message, other)) {
                *refusal = Some(BrokerError::NotFound(format!(
                    "the message is unroutable: no queue matches the routing key `{}`",
                    message.routing_key
                )));
            }
        }
        Ok(refusals)
    }
}

/// RabbitMQ gives no reason. It rejects a message only for the state of a queue.
fn rejected(message: &Publication) -> BrokerError {
    BrokerError::Unavailable(format!(
        "RabbitMQ rejected a message of {} bytes with the routing key `{}`; its queue may be full, or on a \
         server that is down",
        message.body.len(),
        message.routing_key
    ))
}

/// RabbitMQ has this code for the size, the `user_id`, the `expiration` and the routing headers of a message.
fn is_about_a_message(reason: &str) -> bool {
    reason.contains("PRECONDITION_FAILED")
}

fn is_same(message: &Publication, returned: &BasicReturnMessage) -> bool {
    message.properties.message_id() == returned.properties.message_id()
        && message.routing_key == returned.routing_key
}
