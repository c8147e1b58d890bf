//! The connection that publishes this node's messages.

use std::{
    collections::HashMap,
    convert::Infallible,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use fred::{
    clients::Client,
    error::{Error, ErrorKind},
    interfaces::PubsubInterface,
};
use tokio::time::{Instant, sleep, timeout};

use crate::{
    connection::{Connection, TIMEOUT, reconnect_delays},
    link_state::Half,
    outbox::{Destination, OutgoingMessage},
    publish_timeout::{TIMEOUT_MAX, next_timeout},
    transport::Shared,
};

/// How long messages wait after an outage until the other nodes are connected again: for several of their attempts.
const OTHERS_TIMEOUT: Duration = Duration::from_secs(5);
/// After this time without a message, Redis is asked how many nodes are connected, which also shows whether it is there.
const ASK_AFTER: Duration = Duration::from_secs(1);
/// Time between two questions for the number of connected nodes.
const OTHERS_INTERVAL: Duration = Duration::from_millis(50);

/// Publishes messages as long as the node runs, over one connection after the other.
pub(crate) async fn run(shared: Arc<Shared>) {
    let (delays, mut failures) = (reconnect_delays(), 0);
    let mut batch_timeout = TIMEOUT;
    loop {
        let error = match Connection::open(&shared.config, TIMEOUT_MAX).await {
            Err(error) => error,
            Ok(connection) => {
                wait_for_nodes(&connection.redis, &shared).await;
                shared.state.connected(Half::Publisher);
                failures = 0;
                let Err(error) = publish_all(&connection.redis, &shared, &mut batch_timeout).await;
                error
            }
        };
        shared.state.lost(Half::Publisher, &error);
        failures += 1;
        sleep(delays.delay(failures)).await;
        shared.state.dropped(shared.outbox.take_dropped());
    }
}

/// Waits after an outage until as many nodes are connected as before, so that they receive the messages that were kept for them.
async fn wait_for_nodes(redis: &Client, shared: &Shared) {
    let (before, until) = (shared.nodes.load(Ordering::Relaxed), Instant::now() + OTHERS_TIMEOUT);
    while Instant::now() < until && count_nodes(redis, shared).await.is_ok_and(|nodes| nodes < before) {
        sleep(OTHERS_INTERVAL).await;
    }
}

async fn count_nodes(redis: &Client, shared: &Shared) -> Result<usize, Error> {
    let counts: HashMap<String, usize> =
        within(TIMEOUT, redis.pubsub_numsub(shared.channel_of_all())).await?;
    Ok(counts.into_values().sum())
}

/// Publishes batch after batch until the connection fails.
async fn publish_all(
    redis: &Client,
    shared: &Shared,
    batch_timeout: &mut Duration,
) -> Result<Infallible, Error> {
    loop {
        let Ok(batch) = timeout(ASK_AFTER, shared.outbox.take()).await else {
            match count_nodes(redis, shared).await {
                Ok(nodes) => shared.nodes.store(nodes, Ordering::Relaxed),
                // This user may not ask.
                Err(error) if matches!(error.kind(), ErrorKind::Auth | ErrorKind::InvalidCommand) => {}
                Err(error) => return Err(error),
            }
            continue;
        };
        let started = Instant::now();
        let published = within(*batch_timeout, publish(redis, shared, &batch)).await;
        *batch_timeout = next_timeout(started.elapsed());
        match published {
            Ok(receivers) => {
                let of_all =
                    batch.iter().zip(receivers).rfind(|(message, _)| message.to == Destination::AllNodes);
                if let Some((_, nodes)) = of_all {
                    shared.nodes.store(nodes, Ordering::Relaxed);
                }
                shared.outbox.finish();
            }
            Err(error) => {
                // Some may have arrived. Their numbers tell receivers so when they come again.
                shared.outbox.put_back(batch);
                return Err(error);
            }
        }
        shared.state.dropped(shared.outbox.take_dropped());
    }
}

/// Publishes messages in one round trip, and returns how many subscribers each had.
async fn publish(redis: &Client, shared: &Shared, batch: &[OutgoingMessage]) -> Result<Vec<usize>, Error> {
    let pipeline = redis.pipeline();
    for message in batch {
        let () = pipeline.publish(shared.channel(&message.to), message.bytes.clone()).await?;
    }
    // The answer to a single command is no list.
    if batch.len() == 1 { Ok(vec![pipeline.last().await?]) } else { pipeline.all().await }
}

async fn within<T>(limit: Duration, request: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    let late = |_| Error::new(ErrorKind::Timeout, format!("Redis did not answer within {limit:.0?}"));
    timeout(limit, request).await.map_err(late)?
}
