//! Starts a consumer that ends with its queue, and the consumers that probe a queue.
//!
//! By default RabbitMQ starts the consumer again by itself. If a quorum queue of the same name exists by
//! then, version 3.10 takes its messages for the consumer and never sends them. So the source has to learn of
//! the end, and connect again (B11).

use lapin::{
    Channel, Consumer,
    options::{BasicConsumeOptions, BasicQosOptions},
    types::{AMQPValue, FieldTable},
};
use throng_flow::BrokerError;

use crate::{broker::lost, transport::Connection};

const CANCEL_ARGUMENT: &str = "x-cancel-on-ha-failover";
/// RabbitMQ refuses this argument for a stream, and names the type of the queue.
const PRIORITY_ARGUMENT: &str = "x-priority";

pub(crate) async fn start(
    connection: &Connection,
    queue: &str,
    prefetch: u16,
) -> Result<(Channel, Consumer), BrokerError> {
    let mut arguments = priority(0);
    arguments.insert(CANCEL_ARGUMENT.into(), AMQPValue::Boolean(true));
    match consume(connection, queue, prefetch, arguments).await {
        Err(BrokerError::Refused(answer)) if answer.contains("rabbit_stream_queue") => {
            Err(stream_error(queue))
        }
        Err(BrokerError::Refused(answer)) if answer.contains(CANCEL_ARGUMENT) => {
            // Version 3.10 refuses that argument for a quorum queue. But it cannot start another consumer of
            // such a queue on a channel with a global prefetch count, which has no effect on the consumer
            // that runs.
            let (channel, consumer) = consume(connection, queue, prefetch, FieldTable::default()).await?;
            channel.basic_qos(u16::MAX, BasicQosOptions { global: true }).await.map_err(lost)?;
            Ok((channel, consumer))
        }
        result => result,
    }
}

/// Waits for an answer of the queue's leader, which for a quorum queue needs a majority (B17). With its
/// priority, this consumer gets a message only while no other can, and that message returns to the queue.
pub(crate) async fn probe(connection: &Connection, queue: &str) -> Result<(), BrokerError> {
    match consume(connection, queue, 1, priority(i32::MIN)).await {
        Ok((channel, _consumer)) => channel.close(200, "OK".into()).await.map_err(lost),
        Err(BrokerError::Refused(_)) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Starts a consumer that only a stream accepts, so it takes no message from a queue.
pub(crate) async fn refuse_stream(connection: &Connection, queue: &str) -> Result<(), BrokerError> {
    let mut arguments = FieldTable::default();
    arguments.insert("x-stream-offset".into(), AMQPValue::LongString("next".into()));
    match consume(connection, queue, 1, arguments).await {
        Ok(_) => Err(stream_error(queue)),
        Err(BrokerError::Refused(_)) => Ok(()),
        Err(error) => Err(error),
    }
}

fn stream_error(queue: &str) -> BrokerError {
    BrokerError::Refused(format!(
        "the queue `{queue}` has the type `stream`, which keeps no position for a consumer, so the source would \
         skip what is published while it is disconnected; bind a quorum queue to the same exchange"
    ))
}

fn priority(value: i32) -> FieldTable {
    let mut arguments = FieldTable::default();
    arguments.insert(PRIORITY_ARGUMENT.into(), AMQPValue::LongInt(value));
    arguments
}

/// Opens a new channel, because a refusal closes it.
async fn consume(
    connection: &Connection,
    queue: &str,
    prefetch: u16,
    arguments: FieldTable,
) -> Result<(Channel, Consumer), BrokerError> {
    let channel = connection.create_channel().await.map_err(lost)?;
    channel.basic_qos(prefetch, BasicQosOptions::default()).await.map_err(lost)?;
    let consumer = channel.basic_consume(queue.into(), "".into(), BasicConsumeOptions::default(), arguments);
    let consumer = consumer.await.map_err(lost)?;
    Ok((channel, consumer))
}
