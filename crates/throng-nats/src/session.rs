//! One connection of a source: it pulls messages, keeps them in progress, and settles them.
//!
//! It sends its own pull requests. The message streams of async-nats would fetch ahead into a buffer, where
//! messages time out while the pipeline waits.

use std::{collections::BTreeSet, mem, time::Duration};

use async_nats::{
    HeaderMap, StatusCode, Subject, Subscriber,
    jetstream::{self, ErrorCode, consumer, context::PublishErrorKind},
};
use futures_util::{StreamExt, future::BoxFuture, stream::FuturesUnordered};
use throng_flow::{
    __private::{Event, Outlet, Session, Settlement, warn_limited},
    BrokerError,
};
use tokio::time::{Instant, MissedTickBehavior, interval_at, sleep_until};

use crate::{
    broker::{Connection, burst_max, lost},
    errors::answer_of,
    messages,
    streams::Names,
};

/// The server answers a pull request after this time at the latest. A drain waits for that.
const PULL_EXPIRY: Duration = Duration::from_secs(1);
/// A pull request without an answer for this time is lost, for example with the consumer's leader.
const PULL_TIMEOUT: Duration = Duration::from_secs(5);
/// A message whose dead letter was refused is delivered again after this time.
const DEAD_LETTER_RETRY: Duration = Duration::from_secs(5);
pub(crate) const ACK: &str = "+ACK";

pub(crate) struct NatsSession {
    connection: Connection,
    names: Names,
    inbox: Subject,
    subscriber: Subscriber,
    prefetch: usize,
    pull_max: usize,
    /// The bytes of the largest message so far.
    largest_message: Option<usize>,
    pull_expiry: Duration,
    progress_interval: Duration,
    /// The messages that the open pull request still stands for, and when it was sent or last answered.
    requested: (usize, Instant),
    /// Whether a pull request was lost, and nothing has arrived since.
    has_lost_request: bool,
    /// The reply subjects of the messages whose settlement is not confirmed.
    held: BTreeSet<Subject>,
    /// The settlements that wait for the end of the last pull request, which would get their messages again.
    deferred: Vec<(jetstream::Message, Settlement)>,
    settling: FuturesUnordered<BoxFuture<'static, Result<Subject, BrokerError>>>,
}

impl NatsSession {
    pub(crate) async fn open(
        connection: Connection,
        names: Names,
        config: &consumer::Config,
        prefetch: u16,
    ) -> Result<Self, BrokerError> {
        let inbox = Subject::from(connection.client.new_inbox());
        let subscriber = connection.client.subscribe(inbox.clone()).await.map_err(lost)?;
        Ok(Self {
            connection,
            names,
            inbox,
            subscriber,
            prefetch: prefetch.into(),
            pull_max: usize::try_from(config.max_batch).ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX),
            largest_message: None,
            pull_expiry: if config.max_expires.is_zero() {
                PULL_EXPIRY
            } else {
                config.max_expires.min(PULL_EXPIRY)
            },
            progress_interval: (config.ack_wait / 3)
                .clamp(Duration::from_millis(10), Duration::from_secs(10)),
            requested: (0, Instant::now()),
            has_lost_request: false,
            held: BTreeSet::new(),
            deferred: Vec::new(),
            settling: FuturesUnordered::new(),
        })
    }

    async fn work(&mut self, outlet: &mut Outlet<jetstream::Message>) -> Result<(), BrokerError> {
        let mut progress = interval_at(Instant::now() + self.progress_interval, self.progress_interval);
        progress.set_missed_tick_behavior(MissedTickBehavior::Delay);
        // The last pull request is not abandoned. Messages on their way would wait for `ack_wait`, and NATS
        // 2.9 would repeat a message that is finished.
        loop {
            if !outlet.is_closing() {
                self.pull().await?;
            } else if !self.is_pulling() {
                for (message, how) in mem::take(&mut self.deferred) {
                    self.settle(message, how);
                }
                if outlet.is_done() && self.settling.is_empty() {
                    return Ok(());
                }
            }
            let pull_deadline = self.requested.1 + PULL_TIMEOUT;
            tokio::select! {
                biased;
                _ = progress.tick() => self.report_progress().await?,
                event = outlet.next() => match event {
                    Event::Settled(settled) => for (message, how) in settled {
                        if outlet.is_closing() && how != Settlement::Ack {
                            self.deferred.push((message, how));
                        } else {
                            self.settle(message, how);
                        }
                    },
                    Event::Closing => {}
                },
                Some(reply) = self.settling.next() => {
                    self.held.remove(&reply?);
                }
                message = self.subscriber.next() => {
                    self.receive(message.ok_or_else(|| lost("the subscription has ended"))?, outlet)?;
                }
                () = sleep_until(pull_deadline), if self.requested.0 > 0 && pull_deadline > Instant::now() => {}
            }
        }
    }

    fn is_pulling(&self) -> bool {
        self.requested.0 > 0 && self.requested.1.elapsed() < PULL_TIMEOUT
    }

    /// Asks for as many messages as the prefetch count allows, unless a request is open.
    async fn pull(&mut self) -> Result<(), BrokerError> {
        if self.is_pulling() {
            return Ok(());
        }
        // A single request can be lost with a leader, or when it expires in NATS 2.9.
        if self.requested.0 > 0 && mem::replace(&mut self.has_lost_request, true) {
            let name = &self.names.consumer;
            return Err(lost(format_args!("the consumer `{name}` is not responding; it may have no leader")));
        }
        let message_bytes = self.largest_message.unwrap_or_else(|| self.connection.client.max_payload());
        let room =
            self.prefetch.saturating_sub(self.held.len()).min(self.pull_max).min(burst_max(message_bytes));
        self.requested = (room, Instant::now());
        if room == 0 {
            return Ok(());
        }
        let subject = format!("$JS.API.CONSUMER.MSG.NEXT.{}.{}", self.names.stream, self.names.consumer);
        let request = format!(r#"{{"batch":{room},"expires":{}}}"#, self.pull_expiry.as_nanos());
        self.connection
            .client
            .publish_with_reply(subject, self.inbox.clone(), request.into())
            .await
            .map_err(lost)
    }

    fn receive(
        &mut self,
        message: async_nats::Message,
        outlet: &mut Outlet<jetstream::Message>,
    ) -> Result<(), BrokerError> {
        self.has_lost_request = false;
        // The server's answers have no reply subject. A stored message may have any headers.
        let Some(reply) = message.reply.clone() else {
            self.requested.0 = 0;
            return self.check_status(&message);
        };
        self.requested = (self.requested.0.saturating_sub(1), Instant::now());
        self.largest_message = self.largest_message.max(Some(message.length));
        let message = jetstream::Message { message, context: self.connection.jetstream.clone() };
        let delivery = messages::delivery(&message, &message.info().map_err(lost)?);
        self.held.insert(reply);
        outlet.deliver(delivery, message, false);
        Ok(())
    }

    /// Checks the answer that ends a pull request.
    fn check_status(&self, answer: &async_nats::Message) -> Result<(), BrokerError> {
        match (answer.status, answer.description.as_deref().unwrap_or("the consumer is not responding")) {
            (Some(StatusCode::TIMEOUT | StatusCode::NOT_FOUND), _) | (_, "Leadership Change") => Ok(()),
            (_, reason) => Err(lost(format_args!(
                "NATS ended the pull request to the consumer `{}`: {reason}",
                self.names.consumer
            ))),
        }
    }

    async fn report_progress(&mut self) -> Result<(), BrokerError> {
        for reply in &self.held {
            self.connection.client.publish(reply.clone(), "+WPI".into()).await.map_err(lost)?;
        }
        Ok(())
    }

    /// Sends a settlement as a request, so that the server confirms it.
    fn settle(&mut self, message: jetstream::Message, settlement: Settlement) {
        let Some(reply) = message.reply.clone() else { return };
        let client = self.connection.client.clone();
        let dead_letters =
            matches!(settlement, Settlement::DeadLetter(_)).then(|| self.names.dead_letter_subject());
        // A report of progress after a `-NAK` would cancel its delay.
        if dead_letters.is_none() && settlement != Settlement::Ack {
            self.held.remove(&reply);
        }
        self.settling.push(Box::pin(async move {
            let command = match (settlement, dead_letters) {
                (Settlement::DeadLetter(reason), Some(subject)) => {
                    keep_dead_letter(&message, subject, &reason).await?
                }
                (Settlement::Retry(delay), _) => retry_after(delay),
                (Settlement::Ack, _) => ACK.to_owned(),
                _ => "-NAK".to_owned(),
            };
            client.request(reply.clone(), command.into()).await.map_err(lost)?;
            Ok(reply)
        }));
    }
}

impl Session for NatsSession {
    type Receipt = jetstream::Message;

    async fn run(mut self, mut outlet: Outlet<Self::Receipt>) -> Result<(), BrokerError> {
        let connection = self.connection.clone();
        connection.while_open(self.work(&mut outlet)).await
    }
}

fn retry_after(delay: Duration) -> String {
    format!(r#"-NAK {{"delay":{}}}"#, delay.as_nanos())
}

/// Publishes a dead letter, and returns the command for its original: an ack only after the confirm (B8).
pub(crate) async fn keep_dead_letter(
    message: &jetstream::Message,
    subject: String,
    reason: &str,
) -> Result<String, BrokerError> {
    let headers = messages::dead_letter_headers(message, &message.info().map_err(lost)?, reason);
    let publish = async |headers| {
        message.context.publish_with_headers(subject.clone(), headers, message.payload.clone()).await?.await
    };
    let mut confirm = publish(headers.clone()).await;
    for fewer in [messages::own_headers(&headers), HeaderMap::new()] {
        let is_too_large = confirm.as_ref().is_err_and(|error| {
            error.kind() == PublishErrorKind::MaxPayloadExceeded
                || answer_of(error)
                    .is_some_and(|answer| answer.kind() == ErrorCode::STREAM_HEADER_EXCEEDS_MAXIMUM)
        });
        if is_too_large {
            warn_limited(
                &subject,
                "a dead letter exceeds a size limit of NATS; retrying with fewer headers",
                &reason,
            );
            confirm = publish(fewer).await;
        }
    }
    match confirm {
        Ok(_) => Ok(ACK.to_owned()),
        // After this error the source connects again, which creates the stream.
        Err(error) if error.kind() == PublishErrorKind::StreamNotFound => {
            Err(BrokerError::NotFound(format!("no stream was found for the dead-letter subject `{subject}`")))
        }
        Err(error) => {
            warn_limited(
                &subject,
                "failed to publish a dead letter; the message stays in the stream and will be redelivered",
                &error,
            );
            Ok(retry_after(DEAD_LETTER_RETRY))
        }
    }
}
