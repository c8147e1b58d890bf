//! The connection that publishes this node's messages.

use std::{
    convert::Infallible,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use redis::{Cmd, Pipeline, ServerErrorKind, Value, cmd};
use tokio::time::{Instant, sleep, timeout};

use crate::{
    connection::{Connection, TIMEOUT},
    failure::Failure,
    frame::Frame,
    link_state::Half,
    outbox::{Destination, OutgoingMessage},
    pacing::{Window, release_backlog},
    publish_timeout::{next_timeout, transfer_time},
    reconnect::Reconnect,
    redis_url::Address,
    topology::{Members, count_subscribers},
    transport::Shared,
};

/// How long messages wait after an outage until the other nodes are connected again: for several of their
/// attempts.
const OTHERS_TIMEOUT: Duration = Duration::from_secs(5);
/// Time between two questions for the number of connected nodes, while messages wait for them.
const OTHERS_INTERVAL: Duration = Duration::from_millis(50);
/// Time between two questions for the number of connected nodes otherwise.
const COUNT_INTERVAL: Duration = Duration::from_secs(1);

/// Publishes messages as long as the node runs, over one connection after the other.
pub(crate) async fn run(shared: Arc<Shared>) {
    let mut reconnect = Reconnect::default();
    let mut memory = Memory { timeout: TIMEOUT, may_count: true };
    loop {
        let failure = match shared.topology.connect(&probe(&shared)).await {
            Err(failure) => failure,
            Ok((server, connection)) => {
                let publisher = Publisher { shared: &shared, server, connection };
                publisher.wait_for_nodes().await;
                let since = Instant::now();
                let Err(failure) = publisher.serve(&mut memory).await;
                reconnect.lasted(since.elapsed());
                failure
            }
        };
        shared.state.lost(Half::Publisher, &failure);
        sleep(reconnect.delay(&failure)).await;
        shared.state.dropped(shared.outbox.take_dropped());
    }
}

/// An empty message of the node to itself, which shows that it may publish.
fn probe(shared: &Shared) -> Cmd {
    let frame = Frame { node: shared.node(), incarnation: shared.incarnation, number: 0, message: b"" };
    let mut command = cmd("PUBLISH");
    command.arg(shared.own_channel()).arg(frame.encode());
    command
}

/// What outlasts a connection.
struct Memory {
    /// How long Redis may be silent during the next batch.
    timeout: Duration,
    /// Whether Redis answered the last question for the number of nodes.
    may_count: bool,
}

struct Publisher<'a> {
    shared: &'a Shared,
    server: Address,
    connection: Connection,
}

/// A batch that goes back to the outbox unless it was published, also when its future is dropped.
struct InFlight<'a> {
    shared: &'a Shared,
    batch: Vec<OutgoingMessage>,
}

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        // Some may have arrived. Their numbers tell receivers so when they come again.
        match std::mem::take(&mut self.batch) {
            batch if batch.is_empty() => self.shared.outbox.finish(),
            batch => self.shared.outbox.put_back(batch),
        }
    }
}

impl Publisher<'_> {
    /// Waits after an outage until as many nodes are connected as before, so that they receive the backlog.
    async fn wait_for_nodes(&self) {
        let before = self.shared.nodes.load(Ordering::Relaxed);
        let mut members = Members::default();
        let waiting = async {
            while before > 0 && self.count_nodes(&mut members).await.is_ok_and(|nodes| nodes < before) {
                sleep(OTHERS_INTERVAL).await;
            }
        };
        let _ = timeout(OTHERS_TIMEOUT, waiting).await;
    }

    /// Uses the connection until it fails.
    async fn serve(&self, memory: &mut Memory) -> Result<Infallible, Failure> {
        self.connection.ask::<()>(&probe(self.shared)).await?;
        self.shared.outbox.hold_backlog();
        self.shared.state.connected(Half::Publisher);
        tokio::select! {
            failed = self.publish_all(&mut memory.timeout) => failed,
            failed = self.keep_counting(&mut memory.may_count) => failed,
            failed = self.shared.topology.follow_master(&self.server) => failed,
            never = release_backlog(self.shared) => Ok(never),
        }
    }

    async fn keep_counting(&self, may_count: &mut bool) -> Result<Infallible, Failure> {
        let mut members = Members::default();
        loop {
            match self.count_nodes(&mut members).await {
                Ok(nodes) => self.shared.nodes.store(nodes, Ordering::Relaxed),
                Err(Failure::Refused(_)) if std::mem::take(may_count) => tracing::warn!(
                    "Redis refuses PUBSUB NUMSUB, so after an outage this node sends its queued messages \
                     without waiting for other nodes to resubscribe; grant the Redis user `+pubsub|numsub`"
                ),
                Err(Failure::Refused(_)) => {}
                Err(failure) => return Err(failure),
            }
            sleep(COUNT_INTERVAL).await;
        }
    }

    /// Has no timeout, since the question may wait behind a batch.
    async fn count_nodes(&self, members: &mut Members) -> Result<usize, Failure> {
        let topology = &self.shared.topology;
        let channel = self.shared.channel_of_all();
        let on_members = topology.count_on_members(&self.server, &self.connection, members, channel).await;
        let (_, here): (String, usize) = self.connection.send(&count_subscribers(channel)).await?;
        Ok(here.max(on_members))
    }

    async fn publish_all(&self, timeout: &mut Duration) -> Result<Infallible, Failure> {
        let shared = self.shared;
        let mut window = Window::default();
        let ping = cmd("PING");
        loop {
            let next = async {
                window.wait_for_room(shared).await;
                shared.outbox.take(Window::bytes_max(shared)).await
            };
            let mut in_flight = tokio::select! {
                biased;
                batch = next => InFlight { shared, batch },
                failed = self.connection.traffic.keep_alive(|| self.connection.send(&ping)) => return failed,
            };
            window.add(&in_flight.batch, shared);
            let started = Instant::now();
            let answers = self.publish(&in_flight.batch, *timeout).await;
            *timeout = next_timeout(started.elapsed());
            self.check_answers(&in_flight.batch, answers?).await?;
            in_flight.batch.clear();
            shared.state.dropped(shared.outbox.take_dropped());
        }
    }

    /// Publishes messages in one round trip.
    async fn publish(&self, batch: &[OutgoingMessage], timeout: Duration) -> Result<Vec<Value>, Failure> {
        let mut pipeline = Pipeline::new();
        let mut redis = self.connection.redis.clone();
        for message in batch {
            pipeline.cmd("PUBLISH").arg(self.shared.channel(&message.to)).arg(&message.bytes[..]);
        }
        let timeout = timeout + transfer_time(batch.iter().map(|message| message.bytes.len()).sum());
        let sending = redis.send_packed_commands(&pipeline, 0, batch.len());
        Ok(self.connection.traffic.unless_silent(timeout, sending).await??)
    }

    /// Fails if the batch has to be published again. Each answer is an error or a number of subscribers.
    async fn check_answers(&self, batch: &[OutgoingMessage], answers: Vec<Value>) -> Result<(), Failure> {
        let (mut refused, mut refusal) = (0, None);
        for (message, answer) in batch.iter().zip(answers) {
            let is_for_all = message.to == Destination::AllNodes;
            match answer {
                Value::ServerError(error) if !is_for_all && error.kind() == Some(ServerErrorKind::NoPerm) => {
                    (refused, refusal) = (refused + 1, Some(error));
                }
                Value::ServerError(error) => return Err(redis::RedisError::from(error).into()),
                Value::Int(nodes) if is_for_all && !self.shared.topology.is_cluster() => {
                    self.shared.nodes.store(nodes.try_into().unwrap_or(0), Ordering::Relaxed);
                }
                _ => {}
            }
        }
        if let Some(refusal) = refusal {
            // If only the channel of one node is forbidden, its messages must not hold up all others.
            self.connection.ask::<()>(&probe(self.shared)).await?;
            self.shared.state.refused(refused, &redis::RedisError::from(refusal).into());
        }
        Ok(())
    }
}
