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
    broker::{Connection, burst_max, error_code, look_up, lost},
    messages::outgoing_headers,
};

/// The answers of a server, an account or a stream that cannot store any message for now.
const TEMPORARY_ERRORS: &[ErrorCode] = &[
    ErrorCode::ACCOUNT_RESOURCES_EXCEEDED,
    ErrorCode::CLUSTER_NOT_ACTIVE,
    ErrorCode::CLUSTER_NOT_ASSIGNED,
    ErrorCode::CLUSTER_NOT_AVAILABLE,
    ErrorCode::CLUSTER_NOT_LEADER,
    ErrorCode::INSUFFICIENT_RESOURCES,
    ErrorCode::JETSTREAM_NOT_ENABLED,
    ErrorCode::JETSTREAM_NOT_ENABLED_FOR_ACCOUNT,
    ErrorCode::MEMORY_RESOURCES_EXCEEDED,
    ErrorCode::NO_LIMITS,
    ErrorCode::RAFT_GENERAL,
    ErrorCode::STORAGE_RESOURCES_EXCEEDED,
    ErrorCode::STREAM_OFFLINE,
    ErrorCode::STREAM_OFFLINE_REASON,
    ErrorCode::STREAM_DUPLICATE_MESSAGE_CONFLICT,
    ErrorCode::STREAM_TOO_MANY_REQUESTS,
];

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
    connection: Arc<Mutex<Option<Connection>>>,
}

impl NatsSink {
    pub(crate) fn new(broker: Nats) -> Self {
        Self { broker, connection: Arc::default() }
    }

    async fn connection(&self) -> Result<Connection, BrokerError> {
        let mut current = self.connection.lock().await;
        let connection = match current.take().filter(Connection::is_open) {
            Some(open) => open,
            None => self.broker.connect("publisher").await?,
        };
        Ok(current.insert(connection).clone())
    }
}

impl Publisher for NatsSink {
    async fn publish(&self, messages: &[Outgoing]) -> Result<FailedItems, BrokerError> {
        let connection = self.connection().await?;
        let mut failed = FailedItems::new();
        let largest = messages.iter().map(|message| message.body().len()).max().unwrap_or(0);
        // async-nats limits the number of unconfirmed messages, so a long list is published in parts.
        let part_size = burst_max(largest).min(1_024);
        for (part, messages) in messages.chunks(part_size).enumerate() {
            let numbered = (part * part_size..).zip(messages);
            if let Err(error) = connection.while_open(publish_part(&connection, numbered, &mut failed)).await
            {
                // async-nats remembers each unanswered request for as long as its connection lives.
                *self.connection.lock().await = None;
                return Err(error);
            }
        }
        Ok(failed)
    }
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

/// Describes an error that concerns only its message. Other errors are those of the connection or of the
/// stream.
async fn refusal(connection: &Connection, subject: &str, error: PublishError) -> Result<String, BrokerError> {
    match error.kind() {
        PublishErrorKind::BrokenPipe | PublishErrorKind::MaxAckPending => Err(lost(error)),
        PublishErrorKind::StreamNotFound | PublishErrorKind::TimedOut => {
            unanswered(connection, subject, error).await
        }
        _ if error_code(&error).is_some_and(|code| TEMPORARY_ERRORS.contains(&code)) => Err(lost(error)),
        _ => Ok(format!("NATS refused the message: {error}")),
    }
}

/// Tells a subject without a stream from a stream without a leader. In both cases no confirm arrives. NATS
/// reports that at once, unless a client subscribes to the subject.
async fn unanswered(
    connection: &Connection,
    subject: &str,
    error: PublishError,
) -> Result<String, BrokerError> {
    let lookup = match look_up(|| connection.jetstream.stream_by_subject(subject)).await {
        Ok(stream) => {
            return Err(lost(format_args!("the stream `{stream}` is not responding; it may have no leader")));
        }
        Err(lookup) => lookup,
    };
    if matches!(lookup.kind(), GetStreamByNameErrorKind::NotFound | GetStreamByNameErrorKind::InvalidSubject)
    {
        return Ok(format!("no stream was found for the subject `{subject}`"));
    }
    let text =
        format!("no stream replied for the subject `{subject}`, and the stream lookup failed: {lookup}");
    // Without that permission, a wrong subject would stop the flow for good.
    let cannot_look_up = error.kind() != PublishErrorKind::TimedOut && connection.was_denied(STREAM_LOOKUP);
    if cannot_look_up { Ok(text) } else { Err(lost(text)) }
}

impl fmt::Debug for NatsSink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("NatsSink").field(&self.broker).finish()
    }
}
