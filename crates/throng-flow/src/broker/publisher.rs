//! The sink that publishes to a broker (B12).

use std::{mem, sync::Arc, time::Duration};

use throng_runtime::{__private::warn_limited, Backoff};
use tokio::time::sleep;

use super::{BrokerError, Outgoing};
use crate::{BoxError, FailedItems, Flow, Pipeline, SourceKind, error::downcast};

/// The most messages that a sink has published, and whose confirms it awaits.
const UNCONFIRMED_MAX: usize = 256;
/// The time for which a message waits for others, to share a round trip with them.
const LINGER: Duration = Duration::from_millis(1);
const RETRY_MIN: Duration = Duration::from_millis(100);
const RETRY_MAX: Duration = Duration::from_secs(10);

/// Publishes messages to a broker, and waits for its confirms.
pub trait Publisher: Send + Sync + 'static {
    /// Publishes the messages in order, and connects first if necessary. The broker has stored all of them,
    /// except those whose indices the result lists, such as messages that no queue takes. A message that the
    /// broker may take later has the cause [`BrokerError::Unavailable`].
    ///
    /// # Errors
    ///
    /// The broker cannot be reached or used. It may have stored any of the messages.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the broker may have stored any of the messages.
    fn publish(&self, messages: &[Outgoing])
    -> impl Future<Output = Result<FailedItems, BrokerError>> + Send;
}

impl<O: SourceKind> Flow<Outgoing, O> {
    /// Publishes each item. It is acked when the broker has confirmed it, and fails if the broker refuses it
    /// or has no queue for it. At most 256 messages are unconfirmed at a time.
    ///
    /// If the broker cannot be reached, or a queue is full, a finite flow fails. Other flows log that, wait,
    /// and publish the unconfirmed messages again, with the same ids.
    #[track_caller]
    pub fn publish_to(self, publisher: impl Publisher) -> Pipeline {
        let publisher = Arc::new(publisher);
        let publish = move |messages| publish_list(publisher.clone(), messages, O::IS_FINITE);
        self.batch(UNCONFIRMED_MAX, LINGER).for_each_named("publish_to", 1, publish)
    }
}

async fn publish_list(
    publisher: Arc<impl Publisher>,
    mut messages: Vec<Outgoing>,
    is_finite: bool,
) -> Result<(), BoxError> {
    if is_finite {
        return Ok(publisher.publish(&messages).await?.into_result()?);
    }
    // The index in the original list of each message that is still unconfirmed.
    let mut indices = Vec::from_iter(0..messages.len());
    let mut failed = FailedItems::new();
    let mut failures = 0;
    loop {
        match publisher.publish(&messages).await {
            Ok(mut refused) => {
                let published = mem::take(&mut indices).into_iter().zip(mem::take(&mut messages));
                for (position, (index, message)) in published.enumerate() {
                    let Some(cause) = refused.0.remove(&position) else { continue };
                    if let Some(error @ BrokerError::Unavailable(_)) = downcast(&cause) {
                        warn_limited(
                            "publish_to",
                            "the broker cannot take a message for now; retrying",
                            error,
                        );
                        indices.push(index);
                        messages.push(message);
                    } else {
                        failed.0.insert(index, cause);
                    }
                }
                // Indices beyond the list are a mistake of the publisher, which the step reports.
                failed.0.append(&mut refused.0);
            }
            Err(error) => warn_limited("publish_to", "failed to publish to the broker; retrying", &error),
        }
        if messages.is_empty() {
            return Ok(failed.into_result()?);
        }
        failures += 1;
        sleep(Backoff::new(RETRY_MIN, RETRY_MAX).delay(failures)).await;
    }
}
