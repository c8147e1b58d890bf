//! The sink that publishes to an exchange.

use std::{fmt, sync::Arc};

use throng_flow::{BrokerError, FailedItems, Outgoing, Permanent, Publisher};
use tokio::sync::Mutex;

use crate::{RabbitMq, broker::short, confirms::ConfirmedPublisher, messages::Publication};

/// Publishes persistent messages with publisher confirms, for
/// [`Flow::publish_to`](throng_flow::Flow::publish_to). Clones share one connection, and take turns. During a
/// memory or disk alarm of the broker it waits, and logs that.
#[derive(Clone)]
pub struct RabbitSink {
    broker: RabbitMq,
    exchange: String,
    publisher: Arc<Mutex<ConfirmedPublisher>>,
}

impl RabbitSink {
    pub(crate) fn new(broker: RabbitMq, exchange: String) -> Self {
        let publisher = Arc::new(Mutex::new(ConfirmedPublisher::new(broker.clone())));
        Self { broker, exchange, publisher }
    }
}

impl Publisher for RabbitSink {
    async fn publish(&self, messages: &[Outgoing]) -> Result<FailedItems, BrokerError> {
        let exchange = short("the name of an exchange", &self.exchange)?;
        let mut failed = FailedItems::new();
        let mut indices = Vec::new();
        let mut valid = Vec::new();
        for (index, message) in messages.iter().enumerate() {
            match Publication::of(message) {
                Ok(publication) => {
                    indices.push(index);
                    valid.push(publication);
                }
                Err(error) => failed.push(index, Permanent::new(error)),
            }
        }
        let refusals = self.publisher.lock().await.publish(&exchange, &valid).await?;
        for (index, refusal) in indices.into_iter().zip(refusals) {
            if let Some(reason) = refusal {
                failed.push(index, reason);
            }
        }
        Ok(failed)
    }
}

impl fmt::Debug for RabbitSink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RabbitSink").field("broker", &self.broker).field("exchange", &self.exchange).finish()
    }
}
