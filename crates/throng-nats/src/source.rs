//! The source that pulls from a consumer.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use async_nats::jetstream::{consumer, stream::Stream};
use throng_flow::{
    __private::Feed, Acked, BoxError, BrokerError, Delivery, RetryPolicy, Source, SourceBatch,
};

use crate::{
    Nats,
    broker::{CLOSED, Connection},
    lost_acks,
    malformed::MalformedSearch,
    session::NatsSession,
    streams::{self, Names},
};

/// The messages of a durable pull consumer, for [`Flow::from_source`](throng_flow::Flow::from_source).
/// Programs with one consumer share them.
///
/// It connects when its pipeline starts, and again after any failure. For the consumer `billing` of the
/// stream `orders` it creates the stream `orders-billing-dead` for dead letters, with the subject
/// `dead.orders.billing`.
#[derive(Clone, Debug)]
#[must_use]
pub struct NatsSource {
    broker: Nats,
    names: Names,
    subjects: Vec<String>,
    new_consumer: consumer::Config,
    /// It is false after a consumer of an operator was found. Clones share it, so it outlives restarts.
    may_create_consumer: Arc<AtomicBool>,
    prefetch: u16,
    policy: RetryPolicy,
    feed: Feed,
    search: MalformedSearch,
}

impl NatsSource {
    pub(crate) fn new(broker: Nats, stream: String, consumer: String) -> Self {
        Self {
            broker,
            names: Names { stream, consumer },
            subjects: Vec::new(),
            new_consumer: consumer::Config::default(),
            may_create_consumer: Arc::new(AtomicBool::new(true)),
            prefetch: 512,
            policy: RetryPolicy::default(),
            feed: Feed::default(),
            search: MalformedSearch::default(),
        }
    }

    /// Creates the stream if it does not exist: a work queue on the disk of one server, with these subjects.
    /// By default a missing stream is an error.
    pub fn create_stream(self, subjects: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self { subjects: subjects.into_iter().map(Into::into).collect(), ..self }
    }

    /// Sets the most unacknowledged messages of this source, at least 1. Default: 512.
    pub fn prefetch(self, messages: u16) -> Self {
        Self { prefetch: messages, ..self }
    }

    /// Sets the attempts of a message, and the delays between them. Default: five attempts within 15 s.
    ///
    /// NATS counts each delivery as an attempt, also one that a restart has interrupted. But only a failure
    /// makes a dead letter.
    pub fn retry(self, policy: RetryPolicy) -> Self {
        Self { policy, ..self }
    }

    /// Sets after which time NATS delivers the messages of a dead program again. The source reports slow
    /// messages as in progress, so they may take longer. A consumer that exists keeps its setting. Default:
    /// 30 s.
    pub fn ack_wait(mut self, time: Duration) -> Self {
        self.new_consumer.ack_wait = time;
        self
    }

    /// Connects once and prepares the streams and the consumer, without taking a message. Call it to find
    /// mistakes at the start.
    ///
    /// # Errors
    ///
    /// The broker cannot be reached, refuses the login, or does not have the stream. Or the consumer exists
    /// with settings that could lose messages.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the streams or the consumer may have been created.
    pub async fn check(&self) -> Result<(), BrokerError> {
        self.clone().connect().await.map(drop)
    }

    async fn connect(&mut self) -> Result<(Connection, Stream, consumer::Info), BrokerError> {
        let Self {
            ref mut broker, ref names, ref subjects, ref new_consumer, ref may_create_consumer, ..
        } = *self;
        names.check()?;
        let prepare = |connection: Connection| async move {
            let new_consumer = may_create_consumer.load(Relaxed).then(|| new_consumer.clone());
            let prepared = streams::prepare(&connection.jetstream, names, subjects, new_consumer);
            let (stream, consumer) = connection.while_open(prepared).await?;
            may_create_consumer.store(streams::is_own_consumer(&consumer.config), Relaxed);
            Ok((connection, stream, consumer))
        };
        broker.connect(&names.consumer, prepare).await
    }

    fn note_failure(&mut self, error: &BrokerError) {
        self.broker.servers.rotate();
        self.search.is_due |= matches!(error, BrokerError::Disconnected(text) if text.starts_with(CLOSED));
    }
}

impl Source for NatsSource {
    type Item = Delivery;
    type Kind = Acked;

    async fn fetch(&mut self, batch: &mut SourceBatch<Delivery, Acked>) -> Result<(), BoxError> {
        if self.feed.is_connected() {
            return Ok(self.feed.fetch(batch).await.inspect_err(|error| self.note_failure(error))?);
        }
        let (connection, stream, consumer) = self.connect().await?;
        connection.while_open(lost_acks::repeat(&connection.jetstream, &stream, &consumer)).await?;
        self.search.run_if_due(&connection.jetstream, &self.names, &consumer, batch).await;
        let session =
            NatsSession::open(connection, self.names.clone(), &consumer.config, self.prefetch).await?;
        self.feed.start(session, self.policy, batch);
        Ok(())
    }

    fn drain(&mut self, _: &mut SourceBatch<Delivery, Acked>) {
        self.feed.stop();
    }

    async fn disconnect(&mut self) {
        self.feed.close(&self.names.consumer).await;
    }

    fn affects_readiness(&self) -> bool {
        true
    }

    fn name(&self) -> String {
        format!("nats {} {}", self.names.stream, self.names.consumer)
    }

    fn unacked_max(&self) -> Option<usize> {
        Some(self.prefetch.into())
    }
}
