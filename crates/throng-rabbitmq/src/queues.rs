//! The queues of a source: its own, those for the delays of retries, and that for dead letters.

use std::{collections::BTreeSet, time::Duration};

use lapin::{
    Channel,
    options::QueueDeclareOptions,
    types::{AMQPValue, FieldTable},
};
use throng_flow::{BrokerError, RetryPolicy};
use tokio::time::sleep;

use crate::{
    broker::{answered, lost, short},
    consumers,
    transport::Connection,
};

/// RabbitMQ 4 drops a message after 20 deliveries by default. It has -1 for no limit, but RabbitMQ 3 would
/// then drop a message at its first return.
const DELIVERY_LIMIT: i32 = i32::MAX;
/// The pauses between the attempts to declare a queue that RabbitMQ reports as down, in milliseconds.
const CREATION_PAUSES: [u64; 4] = [25, 75, 200, 500];

pub(crate) fn dead_letter_queue(queue: &str) -> String {
    format!("{queue}.dead")
}

/// Each delay has its own queue, because only the first message of a queue can expire.
pub(crate) fn delay_queue(queue: &str, delay: Duration) -> String {
    format!("{queue}.retry.{}ms", delay.as_millis())
}

/// Checks that the source's queue exists, or creates it. Creates the other queues if they are missing.
pub(crate) async fn prepare(
    connection: &Connection,
    queue: &str,
    may_create: bool,
    policy: RetryPolicy,
) -> Result<(), BrokerError> {
    let was_found = exists(connection, queue).await?;
    if !may_create && !was_found {
        return Err(BrokerError::NotFound(format!(
            "RabbitMQ has no queue `{queue}`; check the name and the virtual host, or let `create()` declare it"
        )));
    }
    if !was_found {
        create(connection, queue, FieldTable::default()).await?;
    }
    if !exists(connection, &dead_letter_queue(queue)).await? {
        // AMQP tells the kind of a queue only in refusals, which both sides log as errors. So it is checked
        // only at the first use of a queue.
        if was_found {
            refuse_auto_delete(connection, queue).await?;
            answered(consumers::refuse_stream(connection, queue)).await?;
        }
        create(connection, &dead_letter_queue(queue), FieldTable::default()).await?;
    }
    // The shortest delay reaches the longest one after 30 doublings.
    for delay in (1..=32).filter_map(|attempt| policy.delay_after(attempt)).collect::<BTreeSet<_>>() {
        let name = delay_queue(queue, delay);
        if !exists(connection, &name).await? {
            create(connection, &name, returning_to(queue, delay)).await?;
        }
    }
    Ok(())
}

/// Declares an existing queue, which changes nothing. RabbitMQ names the first setting that differs, and
/// compares `durable` and `auto_delete` first.
async fn refuse_auto_delete(connection: &Connection, queue: &str) -> Result<(), BrokerError> {
    let differs = |result: &Result<(), BrokerError>, setting: &str| {
        result
            .as_ref()
            .is_err_and(|error| error.to_string().contains(&format!("inequivalent arg '{setting}'")))
    };
    let mut result = create(connection, queue, FieldTable::default()).await;
    if differs(&result, "durable") {
        result = declare(connection, queue, QueueDeclareOptions::default(), FieldTable::default()).await;
    }
    if differs(&result, "auto_delete") {
        return Err(BrokerError::Refused(format!(
            "the queue `{queue}` has `auto_delete`, so RabbitMQ would delete it with its messages whenever the \
             source disconnects; declare it without `auto_delete`"
        )));
    }
    match result {
        Err(BrokerError::Refused(_)) => Ok(()),
        result => result,
    }
}

/// The arguments of a queue whose messages move to `queue` after a delay.
fn returning_to(queue: &str, delay: Duration) -> FieldTable {
    let mut arguments = FieldTable::default();
    arguments.insert("x-message-ttl".into(), AMQPValue::LongLongInt(delay.as_millis() as i64));
    for (name, value) in [
        ("x-dead-letter-exchange", ""),
        ("x-dead-letter-routing-key", queue),
        // By default a message can be lost on that way. The strategy requires this overflow setting.
        ("x-dead-letter-strategy", "at-least-once"),
        ("x-overflow", "reject-publish"),
    ] {
        arguments.insert(name.into(), AMQPValue::LongString(value.into()));
    }
    arguments
}

/// Declares a quorum queue. That is refused if the queue exists with another type or other arguments.
async fn create(connection: &Connection, queue: &str, mut arguments: FieldTable) -> Result<(), BrokerError> {
    arguments.insert("x-queue-type".into(), AMQPValue::LongString("quorum".into()));
    arguments.insert("x-delivery-limit".into(), AMQPValue::LongInt(DELIVERY_LIMIT));
    declare(connection, queue, QueueDeclareOptions { durable: true, ..Default::default() }, arguments).await
}

async fn exists(connection: &Connection, queue: &str) -> Result<bool, BrokerError> {
    let options = QueueDeclareOptions { passive: true, ..Default::default() };
    match declare(connection, queue, options, FieldTable::default()).await {
        Err(BrokerError::NotFound(_)) => Ok(false),
        result => result.map(|()| true),
    }
}

/// RabbitMQ also reports a queue as down for a moment while another program creates it.
async fn declare(
    connection: &Connection,
    queue: &str,
    options: QueueDeclareOptions,
    arguments: FieldTable,
) -> Result<(), BrokerError> {
    for pause in CREATION_PAUSES {
        match declare_once(connection, queue, options, arguments.clone()).await {
            Err(BrokerError::Disconnected(cause)) if cause.contains("is down or inaccessible") => {
                sleep(Duration::from_millis(pause)).await;
            }
            result => return result,
        }
    }
    declare_once(connection, queue, options, arguments).await
}

/// Uses a channel of its own, because a refusal closes it.
async fn declare_once(
    connection: &Connection,
    queue: &str,
    options: QueueDeclareOptions,
    arguments: FieldTable,
) -> Result<(), BrokerError> {
    let name = short("the name of a queue, with its suffix for retries,", queue)?;
    answered(async {
        let channel: Channel = connection.create_channel().await.map_err(lost)?;
        channel.queue_declare(name, options, arguments).await.map_err(lost)?;
        channel.close(200, "OK".into()).await.map_err(lost)
    })
    .await
}
