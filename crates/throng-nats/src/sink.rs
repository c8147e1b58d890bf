//! The sink that publishes to streams (B12).

use std::{fmt, sync::Arc};

use async_nats::jetstream::{
    ErrorCode,
    context::{GetStreamByNameErrorKind, PublishError, PublishErrorKind},
};
use futures_util::future::join_all;
use throng_flow::{BrokerError, FailedItems, Outgoing, Permanent, Publisher};
use tokio::sync::Mutex;

use crate::{
    Nats,
    broker::{Connection, burst_max, look_up, lost},
    errors::{answer_of, is_caused_by_message},
    messages::outgoing_headers,
};

const STREAM_LOOKUP: &str = "$JS.API.STREAM.NAMES";

/// Publishes messages to JetStream, for [`Flow::publish_to`](throng_flow::Flow::publish_to). Clones share one
/// connection.
///
/// The id of a message is sent as the header `Throng-Id`, and a stream stores messages with equal ids. To let
/// it drop repetitions within its `duplicate_window`, add the header `Nats-Msg-Id` with a value that no other
/// message has.
#[derive(Clone)]
pub struct NatsSink {
    broker: Nats,
    shared: Arc<Mutex<Shared>>,
}

struct Shared {
    /// It knows the server that is tried first.
    broker: Nats,
    connection: Option<Connection>,
}

impl NatsSink {
    pub(crate) fn new(broker: Nats) -> Self {
        let shared = Shared { broker: broker.clone(), connection: None };
        Self { broker, shared: Arc::new(Mutex::new(shared)) }
    }

    async fn connection(&self) -> Result<Connection, BrokerError> {
        let mut shared = self.shared.lock().await;
        let connection = match shared.connection.take().filter(Connection::is_open) {
            Some(open) => open,
            None => shared.broker.connect("publisher", |connection| async { Ok(connection) }).await?,
        };
        Ok(shared.connection.insert(connection).clone())
    }

    /// Gives up a connection, unless a clone has done that. async-nats would remember each unanswered request
    /// for as long as the connection lives.
    async fn fail_over(&self, failed: &Connection) {
        let mut shared = self.shared.lock().await;
        if shared.connection.take_if(|current| current.is_same(failed)).is_some() {
            shared.broker.servers.rotate();
        }
    }
}

impl Publisher for NatsSink {
    async fn publish(&self, messages: &[Outgoing]) -> Result<FailedItems, BrokerError> {
        let mut untried_servers = self.broker.servers.count();
        loop {
            let connection = self.connection().await?;
            let result = connection.while_open(publish_in_parts(&connection, messages)).await;
            if result.is_err() {
                self.fail_over(&connection).await;
            }
            untried_servers -= 1;
            if result.is_ok() || untried_servers == 0 {
                return result;
            }
        }
    }
}

/// async-nats limits the number of unconfirmed messages.
async fn publish_in_parts(
    connection: &Connection,
    messages: &[Outgoing],
) -> Result<FailedItems, BrokerError> {
    let mut failed = FailedItems::new();
    let largest = messages.iter().map(|message| message.body().len()).max().unwrap_or(0);
    let part_size = burst_max(largest).min(1_024);
    for (part, messages) in messages.chunks(part_size).enumerate() {
        publish_part(connection, (part * part_size..).zip(messages), &mut failed).await?;
    }
    Ok(failed)
}

async fn publish_part(
    connection: &Connection,
    messages: impl Iterator<Item = (usize, &Outgoing)>,
    failed: &mut FailedItems,
) -> Result<(), BrokerError> {
    let mut confirms = Vec::new();
    for (index, message) in messages {
        match outgoing_headers(message) {
            Ok(headers) => {
                let (subject, body) = (message.subject().to_owned(), message.body().to_vec());
                let sent = connection.jetstream.publish_with_headers(subject, headers, body.into()).await;
                confirms.push(async move {
                    let error = async { sent?.await }.await.err()?;
                    Some((index, refusal(connection, message.subject(), error).await))
                });
            }
            Err(error) => failed.push(index, Permanent::new(error)),
        }
    }
    for (index, refusal) in join_all(confirms).await.into_iter().flatten() {
        failed.push(index, refusal?);
    }
    Ok(())
}

/// Returns `Ok` with the reason why this message was not stored, or `Err` if the server cannot be used.
async fn refusal(
    connection: &Connection,
    subject: &str,
    error: PublishError,
) -> Result<BrokerError, BrokerError> {
    match error.kind() {
        PublishErrorKind::BrokenPipe | PublishErrorKind::MaxAckPending => Err(lost(error)),
        PublishErrorKind::StreamNotFound | PublishErrorKind::TimedOut => {
            unanswered(connection, subject, error).await
        }
        _ => match answer_of(&error)
            .filter(|answer| !is_caused_by_message(answer))
            .map(|answer| answer.kind())
        {
            None => Ok(BrokerError::Refused(format!("NATS refused the message: {error}"))),
            Some(ErrorCode::STREAM_STORE_FAILED | ErrorCode::STREAM_SEALED) => Ok(BrokerError::Unavailable(
                format!("the stream of the subject `{subject}` takes no messages for now: {error}"),
            )),
            Some(_) => Err(lost(error)),
        },
    }
}

/// Tells a subject without a stream from a stream without a leader. In both cases no confirm arrives. NATS
/// reports that at once, unless a client subscribes to the subject.
async fn unanswered(
    connection: &Connection,
    subject: &str,
    error: PublishError,
) -> Result<BrokerError, BrokerError> {
    let lookup = match look_up(|| connection.jetstream.stream_by_subject(subject)).await {
        Ok(stream) => {
            let causes = "it may have no leader, or the setting `no_ack`";
            return Err(lost(format_args!("the stream `{stream}` is not responding; {causes}")));
        }
        Err(lookup) => lookup,
    };
    if matches!(lookup.kind(), GetStreamByNameErrorKind::NotFound | GetStreamByNameErrorKind::InvalidSubject)
    {
        return Ok(BrokerError::NotFound(format!("no stream was found for the subject `{subject}`")));
    }
    let text =
        format!("no stream replied for the subject `{subject}`, and the stream lookup failed: {lookup}");
    // Without that permission, a wrong subject would stop the flow for good.
    let cannot_look_up = error.kind() != PublishErrorKind::TimedOut && connection.was_denied(STREAM_LOOKUP);
    if cannot_look_up { Ok(BrokerError::NotFound(text)) } else { Err(lost(text)) }
}

impl fmt::Debug for NatsSink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("NatsSink").field(&self.broker).finish()
    }
}
