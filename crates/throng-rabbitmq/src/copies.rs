//! Publishes the copies of failed messages, to delay queues and as dead letters (B8).
//!
//! Versions of RabbitMQ count requeues differently. So a failed message is copied into a delay queue, with
//! the number of its failures in a header. The original is acknowledged after the broker has confirmed the
//! copy.

use std::{sync::Arc, time::Duration};

use throng_flow::{__private::warn_limited, RetryPolicy};
use tokio::time::sleep;

use crate::{RabbitMq, confirms::ConfirmedPublisher, messages::Publication, queues, transport::Connection};

/// The pause before a list of copies, if the broker has refused a copy of the list before.
const REFUSAL_PAUSE: Duration = Duration::from_secs(1);

/// A copy, with the delivery tag of its original.
pub(crate) type TaggedCopy = (u64, Publication);

/// Publishes the copies of one session.
///
/// A refusal does not end the session. That would return all its messages, and a quorum queue drops a message
/// that returns too often.
pub(crate) struct Copier {
    publisher: ConfirmedPublisher,
    /// The consumer's connection, which an alarm does not block.
    connection: Arc<Connection>,
    queue: String,
    policy: RetryPolicy,
    was_refused: bool,
}

/// The outcome of one list of copies.
pub(crate) struct Copied {
    pub(crate) confirmed_tags: Vec<u64>,
    pub(crate) refused: Vec<TaggedCopy>,
    pub(crate) copier: Copier,
}

impl Copier {
    pub(crate) fn new(
        broker: RabbitMq,
        connection: Arc<Connection>,
        queue: String,
        policy: RetryPolicy,
    ) -> Self {
        Self { publisher: ConfirmedPublisher::new(broker), connection, queue, policy, was_refused: false }
    }

    pub(crate) async fn publish(mut self, copies: Vec<TaggedCopy>) -> Copied {
        if self.was_refused {
            self.recover().await;
        }
        let (tags, mut copies): (Vec<_>, Vec<_>) = copies.into_iter().unzip();
        let frame_max = self.connection.configuration().frame_max();
        for copy in copies.iter_mut().filter(|copy| !copy.fits(frame_max)) {
            let detail = "the properties and headers exceed `frame_max`, or contain a zero byte where AMQP \
                 allows none";
            warn_limited(
                &self.queue,
                "moving a failed message to its retry or dead-letter queue without \
                 its properties and headers",
                &detail,
            );
            copy.reduce();
        }
        let refusals = self.publisher.publish(&"".into(), &copies).await;
        let refusals = refusals.unwrap_or_else(|error| vec![Some(error); copies.len()]);
        let (mut confirmed_tags, mut refused) = (Vec::new(), Vec::new());
        for ((tag, copy), refusal) in tags.into_iter().zip(copies).zip(refusals) {
            match refusal {
                None => confirmed_tags.push(tag),
                Some(reason) => {
                    let detail = format!("`{}`: {reason}", copy.routing_key);
                    warn_limited(
                        &self.queue,
                        "cannot move a failed message to its retry or dead-letter queue, so it stays \
                         unacknowledged; retrying",
                        &detail,
                    );
                    refused.push((tag, copy));
                }
            }
        }
        self.was_refused = !refused.is_empty();
        Copied { confirmed_tags, refused, copier: self }
    }

    /// Pauses, and creates the queues that were deleted.
    async fn recover(&self) {
        sleep(REFUSAL_PAUSE).await;
        if let Err(error) = queues::prepare(&self.connection, &self.queue, false, self.policy).await {
            warn_limited(&self.queue, "failed to declare the retry and dead-letter queues", &error);
        }
    }
}
