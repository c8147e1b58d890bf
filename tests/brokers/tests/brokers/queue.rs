//! A queue of RabbitMQ or a stream of NATS, with one interface for both.

use std::{
    ops::Range,
    sync::{
        LazyLock,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use async_nats::{ConnectOptions, jetstream};
use lapin::{
    BasicProperties, Channel, Connection, ConnectionProperties,
    options::QueueDeclareOptions,
    types::{AMQPValue, FieldTable},
};
use throng::{
    Node,
    flow::{Acked, BrokerError, Delivery, Flow, Outgoing, Pipeline, RetryPolicy, SourceKind},
    nats::{Nats, NatsSource},
    rabbitmq::{RabbitMq, RabbitSource},
};
use throng_test_support::{BrokerKind, BrokerServer, eventually, proxy::Proxy};

use crate::program::{Program, Seen};

static RABBITMQ: LazyLock<BrokerServer> = LazyLock::new(|| BrokerServer::start(BrokerKind::RabbitMq));
static NATS: LazyLock<BrokerServer> = LazyLock::new(|| BrokerServer::start(BrokerKind::Nats));

pub(crate) const MILLISECOND: Duration = Duration::from_millis(1);
/// No test waits as long.
pub(crate) const NEVER: Duration = Duration::from_secs(3_600);

#[derive(Clone)]
pub(crate) struct Queue {
    pub(crate) kind: BrokerKind,
    pub(crate) url: String,
    pub(crate) port: u16,
    pub(crate) name: String,
    pub(crate) policy: RetryPolicy,
    pub(crate) prefetch: u16,
    /// The `ack_wait` of NATS, and the `consumer_timeout` that is stated for RabbitMQ.
    pub(crate) ack_timeout: Duration,
}

impl Queue {
    /// A queue on the server that the tests share. It is created at its first use.
    pub(crate) fn new(kind: BrokerKind) -> Self {
        Self::on(if kind == BrokerKind::Nats { &NATS } else { &RABBITMQ })
    }

    pub(crate) fn on(server: &BrokerServer) -> Self {
        static COUNT: AtomicUsize = AtomicUsize::new(0);
        Self {
            kind: server.kind,
            url: server.url(),
            port: server.port,
            name: format!("orders{:03}", COUNT.fetch_add(1, Ordering::Relaxed)),
            policy: RetryPolicy::attempts(3).delay(50 * MILLISECOND),
            prefetch: 64,
            ack_timeout: NEVER,
        }
    }

    /// The same queue behind a proxy that is closed.
    pub(crate) fn behind_proxy(&self) -> (Self, Proxy) {
        let proxy = Proxy::closed(self.port);
        (
            Self { url: self.url.replace(&self.port.to_string(), &proxy.port.to_string()), ..self.clone() },
            proxy,
        )
    }

    fn rabbit_source(&self) -> RabbitSource {
        let source = RabbitMq::new(&self.url).unwrap().queue(&self.name).create();
        source.retry(self.policy).prefetch(self.prefetch).consumer_timeout(self.ack_timeout)
    }

    fn nats_source(&self) -> NatsSource {
        let source =
            Nats::new(&self.url).unwrap().consumer(&self.name, "workers").create_stream([&self.name]);
        source.retry(self.policy).prefetch(self.prefetch).ack_wait(self.ack_timeout)
    }

    pub(crate) async fn check(&self) -> Result<(), BrokerError> {
        match self.kind {
            BrokerKind::RabbitMq => self.rabbit_source().check().await,
            BrokerKind::Nats => self.nats_source().check().await,
        }
    }

    pub(crate) fn flow(&self) -> Flow<Delivery, Acked> {
        match self.kind {
            BrokerKind::RabbitMq => Flow::from_source(self.rabbit_source()),
            BrokerKind::Nats => Flow::from_source(self.nats_source()),
        }
    }

    pub(crate) fn sink(&self, flow: Flow<Outgoing, impl SourceKind>) -> Pipeline {
        match self.kind {
            BrokerKind::RabbitMq => flow.publish_to(RabbitMq::new(&self.url).unwrap().sink()),
            BrokerKind::Nats => flow.publish_to(Nats::new(&self.url).unwrap().sink()),
        }
    }

    /// A message whose body is a number, with an id such as `order-7`.
    pub(crate) fn message(&self, number: u32) -> Outgoing {
        Outgoing::new(&self.name, number.to_string()).with_id(format!("order-{number}"))
    }

    pub(crate) async fn publish(&self, numbers: Range<u32>) {
        self.publish_messages(numbers.map(|number| self.message(number)).collect()).await;
    }

    pub(crate) async fn publish_messages(&self, messages: Vec<Outgoing>) {
        self.check().await.unwrap();
        self.sink(Flow::from_iter(messages).ordered()).run(&Node::new("publisher")).await.unwrap();
    }

    /// Takes at least this many dead letters.
    pub(crate) async fn dead_letters(&self, count: usize) -> Vec<Delivery> {
        let name = &self.name;
        let flow = match self.kind {
            BrokerKind::RabbitMq => {
                Flow::from_source(RabbitMq::new(&self.url).unwrap().queue(format!("{name}.dead")))
            }
            BrokerKind::Nats => Flow::from_source(
                Nats::new(&self.url).unwrap().consumer(format!("{name}-workers-dead"), "readers"),
            ),
        };
        let seen = Seen::new();
        let program = Program::start(seen.sink(flow)).await;
        seen.at_least(count).await;
        program.stop().await;
        seen.values()
    }

    /// The number of messages that are not acknowledged, when no program runs. It may remove them.
    pub(crate) async fn remaining(&self) -> usize {
        if self.kind == BrokerKind::Nats {
            let stream = self.jetstream().await.get_stream(&self.name).await.unwrap();
            let consumer = stream.consumer_info("workers").await.unwrap();
            return consumer.num_pending as usize + consumer.num_ack_pending;
        }
        // RabbitMQ's own count lags. It delivers requeued messages before new ones.
        self.publish(u32::MAX - 1..u32::MAX).await;
        let (seen, last) = (Seen::new(), self.message(u32::MAX - 1));
        let program = Program::start(seen.sink(self.flow().ordered())).await;
        eventually("the last message arrives", || seen.values().iter().any(|other| other.id() == last.id()))
            .await;
        program.stop().await;
        seen.values().len() - 1
    }

    pub(crate) async fn jetstream(&self) -> jetstream::Context {
        let options = ConnectOptions::with_user_and_password("ada".into(), "secret".into());
        let address = self.url.rsplit('@').next().unwrap();
        let mut jetstream = jetstream::new(options.connect(address).await.unwrap());
        jetstream.set_timeout(throng_test_support::HANG);
        jetstream
    }

    pub(crate) async fn channel(&self) -> (Connection, Channel) {
        let connection = Connection::connect(&self.url, ConnectionProperties::default()).await.unwrap();
        let channel = connection.create_channel().await.unwrap();
        (connection, channel)
    }

    /// Deletes the queue or stream whose name has the suffix for its broker.
    pub(crate) async fn delete(&self, rabbit_suffix: &str, nats_suffix: &str) {
        if self.kind == BrokerKind::Nats {
            self.jetstream().await.delete_stream(format!("{}{nats_suffix}", self.name)).await.unwrap();
        } else {
            let (_connection, channel) = self.channel().await;
            channel
                .queue_delete(format!("{}{rabbit_suffix}", self.name).into(), Default::default())
                .await
                .unwrap();
        }
    }

    /// Publishes as another client would, without an id.
    pub(crate) async fn publish_without_id(&self, body: &'static str) {
        self.check().await.unwrap();
        if self.kind == BrokerKind::Nats {
            self.jetstream().await.publish(self.name.clone(), body.into()).await.unwrap().await.unwrap();
        } else {
            self.publish_with(BasicProperties::default(), body).await;
        }
    }

    /// Publishes to RabbitMQ as another client would.
    pub(crate) async fn publish_with(&self, properties: BasicProperties, body: &str) {
        let (_connection, channel) = self.channel().await;
        channel.confirm_select(Default::default()).await.unwrap();
        let queue = self.name.as_str().into();
        let sent = channel.basic_publish("".into(), queue, Default::default(), body.as_bytes(), properties);
        assert!(sent.await.unwrap().await.unwrap().is_ack());
    }

    /// Declares the queue of RabbitMQ whose name has this suffix.
    pub(crate) async fn declare(&self, suffix: &str, arguments: FieldTable) {
        let (_connection, channel) = self.channel().await;
        let options = QueueDeclareOptions { durable: true, ..Default::default() };
        channel.queue_declare(format!("{}{suffix}", self.name).into(), options, arguments).await.unwrap();
    }
}

pub(crate) fn table<const N: usize>(fields: [(&str, AMQPValue); N]) -> FieldTable {
    let mut table = FieldTable::default();
    for (name, value) in fields {
        _ = table.insert(name.into(), value)
    }
    table
}

pub(crate) fn text(bytes: impl Into<Vec<u8>>) -> AMQPValue {
    AMQPValue::LongString(bytes.into().into())
}
