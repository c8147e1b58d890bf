//! Connects a source to the task that owns its connection.
//!
//! ```text
//!   broker ══ Session ── Outlet ──deliveries──► Feed ── Source::fetch
//!                          ▲
//!                          └────settlements──── ack handles
//! ```
//!
//! The task receives, settles and keeps messages alive while the stage of the source waits for space. It also
//! outlives a killed stage until all of its messages are settled. Each connection has its own channels, so
//! the handles of an earlier connection reach nothing (B9). The broker's prefetch count bounds both channels.
//!
//! The task reconnects by itself, and does not rely on the client library for that, because the pipeline has
//! to know of each new connection.

use std::{fmt, future::pending, mem, time::Duration};

use throng_runtime::{__private::warn_limited, Exit};
use tokio::{
    sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
    task::JoinHandle,
};

use super::{BrokerError, Delivery};
use crate::{AckHandle, AckOutcome, Acked, RetryPolicy, SourceBatch, error::is_permanent};

const REASON_LENGTH_MAX: usize = 1_000;

/// A message, or the reason why it cannot be read.
type Arrival = (Result<Delivery, &'static str>, AckHandle);

/// A connection that is ready to consume.
pub trait Session: Send + 'static {
    /// What the session needs to settle one message.
    type Receipt: Send + 'static;

    /// Delivers and settles messages, until the outlet is done and the broker has all settlements.
    ///
    /// # Errors
    ///
    /// The connection has failed.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future ends the connection.
    fn run(self, outlet: Outlet<Self::Receipt>) -> impl Future<Output = Result<(), BrokerError>> + Send;
}

/// What the broker has to do with a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Settlement {
    /// Remove it.
    Ack,
    /// Deliver it again at once.
    Requeue,
    /// Deliver it again after this delay.
    Retry(Duration),
    /// Move it to the dead letters, with this reason.
    DeadLetter(String),
}

impl Settlement {
    /// Decides what follows from the outcome of an attempt (B8).
    pub fn of(outcome: &AckOutcome, attempt: u32, policy: RetryPolicy) -> Self {
        match outcome {
            AckOutcome::Acked => Self::Ack,
            AckOutcome::Requeued => Self::Requeue,
            AckOutcome::Failed(cause) => match policy.delay_after(attempt).filter(|_| !is_permanent(cause)) {
                Some(delay) => Self::Retry(delay),
                None => Self::DeadLetter(one_line(cause)),
            },
        }
    }
}

fn one_line(cause: &Exit) -> String {
    let text = cause.to_string();
    let letters = text.trim_start_matches("error: ").chars().take(REASON_LENGTH_MAX);
    letters.map(|letter| if letter.is_control() { ' ' } else { letter }).collect()
}

/// The session's end of the channels.
#[derive(Debug)]
pub struct Outlet<R> {
    /// It is `None` once the source takes no more messages.
    deliveries: Option<UnboundedSender<Arrival>>,
    settle: UnboundedSender<(R, Settlement)>,
    settlements: UnboundedReceiver<(R, Settlement)>,
    policy: RetryPolicy,
    unsettled: usize,
}

/// What the pipeline tells a session.
#[derive(Debug)]
pub enum Event<R> {
    /// These messages have an outcome.
    Settled(Vec<(R, Settlement)>),
    /// The source takes no more messages. It is sent once.
    Closing,
}

impl<R: Send + 'static> Outlet<R> {
    /// Returns both ends of the channel of deliveries.
    fn new(policy: RetryPolicy) -> (Self, UnboundedReceiver<Arrival>) {
        let (sender, deliveries) = unbounded_channel();
        let (settle, settlements) = unbounded_channel();
        (Self { deliveries: Some(sender), settle, settlements, policy, unsettled: 0 }, deliveries)
    }

    /// Passes a message to the pipeline. After [`Event::Closing`] it is requeued instead.
    pub fn deliver(&mut self, delivery: Delivery, receipt: R, is_redelivered: bool) {
        let attempt = delivery.attempt();
        let handle = self.handle(receipt, attempt).redelivered(is_redelivered || attempt > 1);
        let handle = handle.last_attempt(self.policy.delay_after(attempt).is_none());
        self.send((Ok(delivery), handle));
    }

    /// Makes a dead letter of a message that cannot be read (B18).
    pub fn reject(&mut self, receipt: R, reason: &'static str) {
        let handle = self.handle(receipt, 1);
        self.send((Err(reason), handle));
    }

    /// Dropping a message that the source does not take requeues it.
    fn send(&self, arrival: Arrival) {
        if let Some(deliveries) = &self.deliveries {
            drop(deliveries.send(arrival));
        }
    }

    fn handle(&mut self, receipt: R, attempt: u32) -> AckHandle {
        let settle = self.settle.clone();
        let policy = self.policy;
        self.unsettled += 1;
        AckHandle::new(move |outcome| drop(settle.send((receipt, Settlement::of(&outcome, attempt, policy)))))
    }

    /// Waits for the next event.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses no event.
    pub async fn next(&mut self) -> Event<R> {
        let mut settled = Vec::new();
        tokio::select! {
            biased;
            () = closed(self.deliveries.as_ref()) => {
                // A message that was sent just as the receiver was dropped stays in the channel, unsettled,
                // until the sender is dropped too.
                self.deliveries = None;
                Event::Closing
            }
            count = self.settlements.recv_many(&mut settled, usize::from(u16::MAX)) => {
                self.unsettled -= count;
                Event::Settled(settled)
            }
        }
    }

    /// Whether the source takes no more messages.
    pub fn is_closing(&self) -> bool {
        self.deliveries.is_none()
    }

    /// Whether the source is closing, and all messages have an outcome.
    pub fn is_done(&self) -> bool {
        self.is_closing() && self.unsettled == 0
    }
}

/// Waits until the receiver is dropped. Without a sender it waits forever.
async fn closed(sender: Option<&UnboundedSender<Arrival>>) {
    match sender {
        Some(sender) => sender.closed().await,
        None => pending().await,
    }
}

/// The source's end of the channels. A clone has no connection.
#[derive(Default)]
pub struct Feed(Option<Connected>);

struct Connected {
    deliveries: UnboundedReceiver<Arrival>,
    task: JoinHandle<Result<(), BrokerError>>,
}

impl Feed {
    /// Whether it has a session.
    pub fn is_connected(&self) -> bool {
        self.0.is_some()
    }

    /// Runs a session, and ends this fetch without items, so that the source counts as ready.
    pub fn start<S: Session>(
        &mut self,
        session: S,
        policy: RetryPolicy,
        batch: &mut SourceBatch<Delivery, Acked>,
    ) {
        let (outlet, deliveries) = Outlet::new(policy);
        self.0 = Some(Connected { deliveries, task: tokio::spawn(session.run(outlet)) });
        batch.retry_after(Duration::ZERO);
    }

    /// Waits for messages, and adds them to the batch.
    ///
    /// # Errors
    ///
    /// The session has failed. The feed is then not connected.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses no message.
    pub async fn fetch(&mut self, batch: &mut SourceBatch<Delivery, Acked>) -> Result<(), BrokerError> {
        // The messages that a failed session has left are delivered again, so they are not worth processing.
        if let Some(connected) = self.0.as_mut().filter(|connected| !connected.deliveries.is_closed()) {
            let mut received = Vec::new();
            if connected.deliveries.recv_many(&mut received, batch.room()).await > 0 {
                for (message, handle) in received {
                    match message {
                        Ok(delivery) => batch.push(delivery, handle),
                        Err(reason) => batch.reject(handle, reason),
                    }
                }
                return Ok(());
            }
        }
        self.join().await.and(Err(BrokerError::Disconnected("the consumer has stopped".to_owned())))
    }

    /// Stops receiving, and requeues the messages that the pipeline has not taken.
    pub fn stop(&mut self) {
        if let Some(connected) = &mut self.0 {
            drop(mem::replace(&mut connected.deliveries, unbounded_channel().1));
        }
    }

    /// Stops receiving, and waits until the broker has all settlements.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the session still ends by itself.
    pub async fn close(&mut self, name: &str) {
        self.stop();
        if let Err(error) = self.join().await {
            warn_limited(name, "the last acknowledgements may not have reached the broker", &error);
        }
    }

    async fn join(&mut self) -> Result<(), BrokerError> {
        let Some(connected) = &mut self.0 else { return Ok(()) };
        let result = (&mut connected.task).await;
        self.0 = None;
        result.unwrap_or_else(|panic| Err(BrokerError::Disconnected(panic.to_string())))
    }
}

impl Clone for Feed {
    fn clone(&self) -> Self {
        Self(None)
    }
}

impl fmt::Debug for Feed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Feed").field("is_connected", &self.is_connected()).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use futures_util::FutureExt;

    use super::*;
    use crate::Permanent;

    /// Such a message was never settled. The drain timed out, and the session then held the message forever.
    #[test]
    fn b6_a_message_that_arrives_just_as_the_source_stops_is_requeued() {
        for _ in 0..2_000 {
            let (mut outlet, mut deliveries) = Outlet::new(RetryPolicy::default());
            let source = thread::spawn(move || {
                // The receiver is dropped while the channel is empty, and the next message is on its way.
                drop(deliveries.blocking_recv());
                while deliveries.try_recv().is_ok() {}
            });
            while !source.is_finished() && outlet.unsettled < 200 {
                outlet.deliver(Delivery::new("", "", ""), (), false);
            }
            source.join().unwrap();
            while outlet.next().now_or_never().is_some() {}
            assert!(outlet.is_done(), "{} messages are not settled", outlet.unsettled);
        }
    }

    #[test]
    fn b8_a_failure_is_retried_until_the_last_attempt_unless_it_is_permanent() {
        let policy = RetryPolicy::attempts(2);
        let failed = AckOutcome::Failed(Exit::other("no\r\nstock"));
        assert_eq!(Settlement::of(&failed, 1, policy), Settlement::Retry(Duration::from_secs(1)));
        assert!(
            matches!(Settlement::of(&failed, 2, policy), Settlement::DeadLetter(text) if text.ends_with("no  stock"))
        );
        let permanent = AckOutcome::Failed(Exit::boxed(Permanent::new("bad")));
        assert_eq!(Settlement::of(&permanent, 1, policy), Settlement::DeadLetter("bad".to_owned()));
        assert_eq!(Settlement::of(&AckOutcome::Requeued, 2, policy), Settlement::Requeue);
    }
}
