//! The source that consumes a queue.

use std::time::Duration;

use throng_flow::{
    __private::Feed, Acked, BoxError, BrokerError, Delivery, RetryPolicy, Source, SourceBatch,
};

use crate::{
    RabbitMq,
    broker::{answered, lost},
    queues,
    session::RabbitSession,
    transport::Connection,
};

/// The messages of a queue, for [`Flow::from_source`](throng_flow::Flow::from_source). Programs on one queue
/// share them.
///
/// It connects when its pipeline starts, and again after any failure. Beside the queue `orders` it creates
/// `orders.dead` for dead letters, and a queue such as `orders.retry.1000ms` for each delay.
#[derive(Clone, Debug)]
#[must_use]
pub struct RabbitSource {
    broker: RabbitMq,
    queue: String,
    may_create: bool,
    prefetch: u16,
    policy: RetryPolicy,
    ack_timeout: Duration,
    feed: Feed,
}

impl RabbitSource {
    pub(crate) fn new(broker: RabbitMq, queue: String) -> Self {
        let policy = RetryPolicy::default();
        let ack_timeout = Duration::from_secs(30 * 60);
        Self { broker, queue, may_create: false, prefetch: 512, policy, ack_timeout, feed: Feed::default() }
    }

    /// Declares the queue as a quorum queue if it does not exist. By default a missing queue is an error.
    ///
    /// The queue gets the `x-delivery-limit` 2147483647, because RabbitMQ 4 would drop a message after 20
    /// deliveries. Another program that declares the queue has to state the same.
    pub fn create(self) -> Self {
        Self { may_create: true, ..self }
    }

    /// Sets the most unacknowledged messages of this source, at least 1. Default: 512.
    pub fn prefetch(self, messages: u16) -> Self {
        Self { prefetch: messages, ..self }
    }

    /// Sets the attempts of a message, and the delays between them. Default: five attempts within 15 s.
    pub fn retry(self, policy: RetryPolicy) -> Self {
        Self { policy, ..self }
    }

    /// States the broker's `consumer_timeout`, which clients cannot read. A message that is held for half of
    /// it is logged. Default: 30 minutes, as in RabbitMQ.
    pub fn consumer_timeout(self, timeout: Duration) -> Self {
        Self { ack_timeout: timeout, ..self }
    }

    /// Connects once and prepares the queues, without taking a message. Call it to find mistakes at the
    /// start.
    ///
    /// # Errors
    ///
    /// The broker cannot be reached, refuses the login or a declaration, or does not have the queue. Or the
    /// queue would lose messages, because it is a stream or has `auto_delete`.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, some of the queues may have been created.
    pub async fn check(&self) -> Result<(), BrokerError> {
        let connection = self.clone().connect().await?;
        // The queues are prepared, whether or not the broker hears this.
        let _ = answered(async { connection.close(200, "OK".into()).await.map_err(lost) }).await;
        Ok(())
    }

    async fn connect(&mut self) -> Result<Connection, BrokerError> {
        // RabbitMQ would remove line breaks from the names of the queues, but not from the routing keys of
        // retries.
        if self.queue.is_empty() || self.queue.contains(['\r', '\n']) {
            let rule =
                format!("{:?} is not a valid queue name: it is empty or contains a line break", self.queue);
            return Err(BrokerError::Invalid(rule));
        }
        let Self { ref mut broker, ref queue, may_create, policy, .. } = *self;
        let prepare = |connection| async move {
            queues::prepare(&connection, queue, may_create, policy).await?;
            Ok(connection)
        };
        broker.connect(queue, prepare).await
    }
}

impl Source for RabbitSource {
    type Item = Delivery;
    type Kind = Acked;

    async fn fetch(&mut self, batch: &mut SourceBatch<Delivery, Acked>) -> Result<(), BoxError> {
        if self.feed.is_connected() {
            return Ok(self.feed.fetch(batch).await.inspect_err(|_| self.broker.servers.rotate())?);
        }
        let connection = self.connect().await?;
        let session = RabbitSession::open(connection, &self.broker, &self.queue, self.prefetch, self.policy);
        let session = answered(session).await.inspect_err(|_| self.broker.servers.rotate())?;
        self.feed.start(session, self.policy, batch);
        Ok(())
    }

    fn drain(&mut self, _: &mut SourceBatch<Delivery, Acked>) {
        self.feed.stop();
    }

    async fn disconnect(&mut self) {
        self.feed.close(&self.queue).await;
    }

    fn affects_readiness(&self) -> bool {
        true
    }

    fn ack_timeout(&self) -> Option<Duration> {
        Some(self.ack_timeout)
    }

    fn name(&self) -> String {
        format!("rabbitmq {}", self.queue)
    }

    fn unacked_max(&self) -> Option<usize> {
        Some(self.prefetch.into())
    }
}
