//! One connection of a source: it receives messages, and settles them.

use std::{mem, sync::Arc, time::Duration};

use futures_util::{StreamExt, future::BoxFuture, future::try_join_all, stream::FuturesUnordered};
use lapin::{
    Channel, Consumer,
    options::{BasicAckOptions, BasicCancelOptions, BasicConsumeOptions, BasicNackOptions, BasicQosOptions},
    types::FieldTable,
};
use throng_flow::{
    __private::{Event, Outlet, Session, Settlement, warn_limited},
    BrokerError, RetryPolicy,
};
use tokio::time::{Instant, MissedTickBehavior, interval_at};

use crate::{
    RabbitMq,
    broker::{answered, lost},
    consumers,
    copies::{Copied, Copier, TaggedCopy},
    grouped_acks::GroupedAcks,
    messages::Received,
    queues::{dead_letter_queue, delay_queue},
    transport::Connection,
};

/// This many deliveries without an outcome count as a failed attempt. RabbitMQ 4 would drop the message after
/// 20, and a message that kills its program must not do so forever.
const UNSETTLED_DELIVERIES_MAX: u32 = 10;
/// A queue that has delivered nothing in such an interval is probed. A server that is cut off from its
/// cluster goes on sending heartbeats.
const PROBE_INTERVAL: Duration = Duration::from_secs(10);
const MALFORMED_REASON: &str = "the message is malformed: its routing key, a property or the name of a header \
                                is not UTF-8, or its headers cannot be parsed";

pub(crate) struct RabbitSession {
    queue: String,
    policy: RetryPolicy,
    connection: Arc<Connection>,
    channel: Channel,
    consumer: Consumer,
    prefetch: u16,
    acks: GroupedAcks,
    /// Whether a message has arrived in this probe interval.
    has_received: bool,
    /// At most one probe is unanswered.
    probing: FuturesUnordered<BoxFuture<'static, Result<(), BrokerError>>>,
    /// The copies for delay queues and dead letters that wait for their turn.
    copies: Vec<TaggedCopy>,
    /// At most one list of copies is unconfirmed.
    copying: FuturesUnordered<BoxFuture<'static, Copied>>,
    /// `None` while it publishes a list.
    copier: Option<Copier>,
}

impl RabbitSession {
    pub(crate) async fn open(
        connection: Connection,
        broker: &RabbitMq,
        queue: &str,
        prefetch: u16,
        policy: RetryPolicy,
    ) -> Result<Self, BrokerError> {
        let (channel, consumer) = consumers::start(&connection, queue, prefetch).await?;
        let connection = Arc::new(connection);
        let copier = Copier::new(broker.clone(), connection.clone(), queue.to_owned(), policy);
        Ok(Self {
            queue: queue.to_owned(),
            policy,
            connection,
            channel,
            consumer,
            prefetch,
            acks: GroupedAcks::default(),
            has_received: false,
            probing: FuturesUnordered::new(),
            copies: Vec::new(),
            copying: FuturesUnordered::new(),
            copier: Some(copier),
        })
    }

    async fn work(&mut self, outlet: &mut Outlet<(u64, Received)>) -> Result<(), BrokerError> {
        let mut probes = interval_at(Instant::now() + PROBE_INTERVAL, PROBE_INTERVAL);
        probes.set_missed_tick_behavior(MissedTickBehavior::Delay);
        while !(outlet.is_done() && self.copying.is_empty()) {
            let is_consuming = !outlet.is_closing();
            tokio::select! {
                biased;
                event = outlet.next() => match event {
                    Event::Settled(settled) => self.settle(settled).await?,
                    Event::Closing => self.cancel().await?,
                },
                Some(copied) = self.copying.next() => {
                    self.copier = Some(copied.copier);
                    // At the end, the original of a refused copy returns to the queue when the channel
                    // closes.
                    if is_consuming {
                        self.copies.extend(copied.refused);
                    }
                    self.ack(&copied.confirmed_tags).await?;
                }
                Some(answer) = self.probing.next() => answer?,
                delivery = self.consumer.next(), if is_consuming => match delivery {
                    Some(delivery) => self.receive(delivery.map_err(lost)?, outlet),
                    None => return Err(BrokerError::Disconnected(format!(
                        "RabbitMQ cancelled the consumer of `{}`; the queue may have been deleted, or a \
                         message was held for longer than `consumer_timeout`",
                        self.queue
                    ))),
                },
                _ = probes.tick(), if is_consuming => self.probe_if_idle(),
            }
            self.publish_copies();
        }
        Ok(())
    }

    /// With all its prefetched messages unsettled, the source expects no delivery.
    fn probe_if_idle(&mut self) {
        let is_idle =
            !mem::take(&mut self.has_received) && self.acks.unsettled_count() < self.prefetch.into();
        if is_idle && self.probing.is_empty() {
            let connection = self.connection.clone();
            let queue = self.queue.clone();
            self.probing.push(Box::pin(async move { answered(consumers::probe(&connection, &queue)).await }));
        }
    }

    fn receive(&mut self, delivery: lapin::message::Delivery, outlet: &mut Outlet<(u64, Received)>) {
        let (tag, is_redelivered) = (delivery.delivery_tag, delivery.redelivered);
        let message = Received {
            routing_key: delivery.routing_key,
            properties: delivery.properties,
            body: delivery.data,
        };
        self.acks.deliver(tag);
        self.has_received = true;
        if message.is_malformed() {
            return outlet.reject((tag, message), MALFORMED_REASON);
        }
        if message.given_id().is_none() {
            let detail =
                "using a hash of the routing key and body as the id, so equal messages have the same id";
            warn_limited(&self.queue, "a message has no `message_id`", &detail);
        }
        // In a first delivery, the count is a header that the publisher has copied from another queue.
        if !is_redelivered || message.unsettled_deliveries() < UNSETTLED_DELIVERIES_MAX {
            return outlet.deliver(message.delivery(), (tag, message), is_redelivered);
        }
        let reason =
            format!("the message was delivered {UNSETTLED_DELIVERIES_MAX} times without being acknowledged");
        warn_limited(
            &self.queue,
            "a message was redelivered too often; moving it to its retry or dead-letter queue",
            &reason,
        );
        let copy = match self.policy.delay_after(message.attempt()) {
            Some(delay) => message.after_failure(&delay_queue(&self.queue, delay), None),
            None => message.after_failure(&dead_letter_queue(&self.queue), Some(&reason)),
        };
        self.copies.push((tag, copy));
    }

    async fn settle(&mut self, settled: Vec<((u64, Received), Settlement)>) -> Result<(), BrokerError> {
        let (mut acked, mut requeued) = (Vec::new(), Vec::new());
        for ((tag, message), settlement) in settled {
            match settlement {
                Settlement::Ack => acked.push(tag),
                Settlement::Requeue => requeued.push(tag),
                Settlement::Retry(delay) => {
                    self.copies.push((tag, message.after_failure(&delay_queue(&self.queue, delay), None)));
                }
                Settlement::DeadLetter(reason) => {
                    self.copies
                        .push((tag, message.after_failure(&dead_letter_queue(&self.queue), Some(&reason))));
                }
            }
        }
        let options = BasicNackOptions { multiple: false, requeue: true };
        try_join_all(requeued.iter().map(|tag| self.channel.basic_nack(*tag, options)))
            .await
            .map_err(lost)?;
        for tag in requeued {
            self.acks.requeue(tag);
        }
        self.ack(&acked).await
    }

    async fn ack(&mut self, tags: &[u64]) -> Result<(), BrokerError> {
        let frames = self.acks.ack(tags).into_iter();
        let sent = frames.map(|(tag, multiple)| self.channel.basic_ack(tag, BasicAckOptions { multiple }));
        try_join_all(sent).await.map(drop).map_err(lost)
    }

    /// Messages that arrive until the broker has answered return to the queue when the channel closes.
    async fn cancel(&mut self) -> Result<(), BrokerError> {
        self.channel.basic_cancel(self.consumer.tag(), BasicCancelOptions::default()).await.map_err(lost)
    }

    /// The channel of a busy quorum queue holds acknowledgements back until the queue has applied the earlier
    /// ones, and drops them when it closes. The start and the end of a consumer each wait for the queue, so
    /// they flush them. The one message that this consumer may get returns to the queue.
    async fn flush_acks(&mut self) -> lapin::Result<()> {
        self.channel.basic_qos(1, BasicQosOptions::default()).await?;
        let (options, arguments) = (BasicConsumeOptions::default(), FieldTable::default());
        let consumer =
            self.channel.basic_consume(self.queue.as_str().into(), "".into(), options, arguments).await?;
        self.channel.basic_cancel(consumer.tag(), BasicCancelOptions::default()).await
    }

    /// An original is acknowledged only after the broker has confirmed its copy (B8).
    fn publish_copies(&mut self) {
        if let Some(copier) = self.copier.take_if(|_| !self.copies.is_empty()) {
            self.copying.push(Box::pin(copier.publish(mem::take(&mut self.copies))));
        }
    }
}

impl Session for RabbitSession {
    type Receipt = (u64, Received);

    async fn run(mut self, mut outlet: Outlet<Self::Receipt>) -> Result<(), BrokerError> {
        self.work(&mut outlet).await?;
        self.flush_acks().await.map_err(lost)?;
        self.channel.close(200, "OK".into()).await.map_err(lost)?;
        self.connection.close(200, "OK".into()).await.map_err(lost)
    }
}
