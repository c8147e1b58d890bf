//! Finds the messages that async-nats cannot parse, and makes them dead letters (B18).
//!
//! NATS stores any bytes as a subject or as headers. async-nats ends the connection at each delivery of such
//! a message, and does not tell why. So after a closed connection, the source reads the delivered messages
//! from the stream's API, which encodes them.

use std::time::Duration;

use async_nats::{
    HeaderMap, HeaderName, HeaderValue, Message, StatusCode,
    jetstream::{self, Context, ErrorCode, consumer, stream::RawMessage},
};
use base64::{Engine, prelude::BASE64_STANDARD};
use serde_json::{Value, json};
use throng_flow::{
    __private::{escape_invalid_utf8, headers, warn_limited},
    AckHandle, Acked, BrokerError, Delivery, SourceBatch,
};
use tokio::time::{Instant, timeout};

use crate::{
    broker::lost,
    session::{ACK, keep_dead_letter},
    streams::Names,
};

/// A search delays the start of a session by about this time at most. The next search goes on from there.
const SEARCH_TIME: Duration = Duration::from_secs(2);
/// A user without the permission to read messages from the stream gets no answer.
const READ_TIMEOUT: Duration = Duration::from_secs(5);
const REASON: &str =
    "the message is malformed: its subject or its headers are not UTF-8, or cannot be parsed";

/// The progress of the search, which reads each message at most once.
#[derive(Clone, Debug, Default)]
pub(crate) struct MalformedSearch {
    /// Whether a connection was closed since the last search.
    pub(crate) is_due: bool,
    /// The consumer's time of creation. Sequences begin again in a stream that was deleted and created.
    consumer_created: i128,
    last_sequence: u64,
}

struct StoredMessage {
    sequence: u64,
    message: Message,
    is_malformed: bool,
}

impl MalformedSearch {
    /// A failure is only logged, because most connections are closed for other reasons.
    pub(crate) async fn run_if_due(
        &mut self,
        jetstream: &Context,
        names: &Names,
        consumer: &consumer::Info,
        batch: &mut SourceBatch<Delivery, Acked>,
    ) {
        let is_due = std::mem::take(&mut self.is_due) && consumer.num_ack_pending > 0;
        if is_due && let Err(error) = self.run(jetstream, names, consumer, batch).await {
            warn_limited(&names.stream, "cannot search the stream for malformed messages", &error);
        }
    }

    async fn run(
        &mut self,
        jetstream: &Context,
        names: &Names,
        consumer: &consumer::Info,
        batch: &mut SourceBatch<Delivery, Acked>,
    ) -> Result<(), BrokerError> {
        let consumer_created = consumer.created.unix_timestamp_nanos();
        if self.consumer_created != consumer_created {
            *self = Self { consumer_created, ..Self::default() };
        }
        self.last_sequence = self.last_sequence.max(consumer.ack_floor.stream_sequence);
        let began = Instant::now();
        while began.elapsed() < SEARCH_TIME {
            let next = read_after(jetstream, consumer, self.last_sequence).await?;
            let Some(stored) = next.filter(|stored| stored.sequence <= consumer.delivered.stream_sequence)
            else {
                break;
            };
            if stored.is_malformed {
                let message = jetstream::Message { message: stored.message, context: jetstream.clone() };
                if keep_dead_letter(&message, names.dead_letter_subject(), REASON).await? != ACK {
                    break;
                }
                message.double_ack().await.map_err(lost)?;
                batch.reject(AckHandle::new(drop), REASON);
            }
            self.last_sequence = stored.sequence;
        }
        Ok(())
    }
}

/// Reads the next message that the consumer's filter matches.
async fn read_after(
    jetstream: &Context,
    consumer: &consumer::Info,
    sequence: u64,
) -> Result<Option<StoredMessage>, BrokerError> {
    let filter = &consumer.config.filter_subject;
    let request =
        json!({ "seq": sequence + 1, "next_by_subj": if filter.is_empty() { ">" } else { filter } });
    let subject = format!("$JS.API.STREAM.MSG.GET.{}", consumer.stream_name);
    let client = jetstream.client();
    let answer = timeout(READ_TIMEOUT, client.request(subject.clone(), request.to_string().into())).await;
    let answer =
        answer.map_err(|_| BrokerError::Unavailable(format!("no answer; allow the user `{subject}`")))?;
    parse_answer(&answer.map_err(lost)?.payload, consumer)
}

fn parse_answer(json: &[u8], consumer: &consumer::Info) -> Result<Option<StoredMessage>, BrokerError> {
    let mut answer: serde_json::Map<String, Value> = serde_json::from_slice(json).map_err(lost)?;
    match answer.get("error") {
        Some(error) if error["err_code"] == ErrorCode::NO_MESSAGE_FOUND.0 => return Ok(None),
        Some(error) => return Err(BrokerError::Unavailable(error.to_string())),
        None => {}
    }
    let raw: RawMessage =
        serde_json::from_value(answer.remove("message").unwrap_or_default()).map_err(lost)?;
    let header_bytes = BASE64_STANDARD.decode(raw.headers.unwrap_or_default()).map_err(lost)?;
    let (headers, are_headers_valid) = parse_headers(&header_bytes);
    // The server writes this escape for a byte that is not UTF-8, and not for the character itself.
    let is_subject_invalid =
        raw.subject.contains('\u{fffd}') && json.windows(6).any(|part| part == br"\ufffd");
    // With headers, async-nats splits the subject at any Unicode space.
    let is_subject_split = !header_bytes.is_empty() && raw.subject.trim().contains(char::is_whitespace);
    let time = raw.time.unix_timestamp_nanos();
    // The server finds a pending message by its stream sequence alone.
    let reply = format!("$JS.ACK.{}.{}.1.{}.0.{time}.0", consumer.stream_name, consumer.name, raw.sequence);
    let message = Message {
        subject: raw.subject.into(),
        reply: Some(reply.into()),
        payload: BASE64_STANDARD.decode(raw.payload).map_err(lost)?.into(),
        headers: Some(headers),
        status: None,
        description: None,
        length: 0,
    };
    let is_malformed = !are_headers_valid || is_subject_invalid || is_subject_split;
    Ok(Some(StoredMessage { sequence: raw.sequence, message, is_malformed }))
}

/// Returns the headers for a dead letter, and whether async-nats can parse the original.
fn parse_headers(bytes: &[u8]) -> (HeaderMap, bool) {
    let mut map = HeaderMap::new();
    let mut unreadable = Vec::new();
    let text = escape_invalid_utf8(bytes);
    let mut lines = text.lines().peekable();
    unreadable.extend(lines.next().filter(|line| !is_version_line(line)));
    while let Some(line) = lines.next() {
        match line.split_once(':').map(|(name, value)| (name.parse::<HeaderName>(), value)) {
            Some((Ok(name), value)) => {
                let mut value = value.to_owned();
                while let Some(continuation) = lines.next_if(|line| line.starts_with(char::is_whitespace)) {
                    value.push_str(continuation);
                }
                map.append(name, HeaderValue::from_lossy(value.trim()));
            }
            _ if line.is_empty() => {}
            _ => unreadable.push(line),
        }
    }
    for line in &unreadable {
        map.append(headers::UNREADABLE, HeaderValue::from_lossy(line));
    }
    (map, unreadable.is_empty() && text.as_bytes() == bytes)
}

fn is_version_line(line: &str) -> bool {
    let Some(rest) = line.strip_prefix("NATS/1.0") else { return false };
    let status = rest.trim().split(' ').next().unwrap_or_default().trim();
    status.is_empty() || status.parse::<StatusCode>().is_ok()
}
