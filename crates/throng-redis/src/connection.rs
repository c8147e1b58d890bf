//! Opens connections to Redis.

use std::time::Duration;

use fred::{
    clients::Client,
    error::Error,
    interfaces::ClientLike,
    types::{Builder, ConnectHandle, config::Config},
};
use throng_runtime::Backoff;

/// How long Redis may take to accept a connection or to answer; a batch may take longer.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(2);
/// The longest delay between two attempts to connect.
const RECONNECT_MAX: Duration = Duration::from_secs(1);
/// Received messages that wait to be passed on. Further ones are lost, and counted.
const RECEIVED_MAX: usize = 10_000;

/// Delays between attempts to connect. Nodes that lost Redis at the same moment do not all come back at the same moment.
pub(crate) fn reconnect_delays() -> Backoff {
    Backoff::new(Duration::from_millis(50), RECONNECT_MAX).jitter(0.5)
}

/// An open connection. It closes when this value is dropped; fred keeps that of a dropped client open.
pub(crate) struct Connection {
    pub(crate) redis: Client,
    /// Ends with the connection.
    pub(crate) task: ConnectHandle,
}

impl Connection {
    pub(crate) async fn open(config: &Config, command_timeout: Duration) -> Result<Connection, Error> {
        let redis = client(config, command_timeout)?;
        let task = redis.init().await?;
        Ok(Connection { redis, task })
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// A client that does not connect again by itself: messages that were not published are put back first.
fn client(config: &Config, command_timeout: Duration) -> Result<Client, Error> {
    Builder::from_config(config.clone())
        .with_connection_config(|connection| {
            connection.connection_timeout = TIMEOUT;
            connection.internal_command_timeout = TIMEOUT;
            connection.max_command_attempts = 1;
        })
        .with_performance_config(|performance| {
            performance.default_command_timeout = command_timeout;
            performance.broadcast_channel_capacity = RECEIVED_MAX;
        })
        .build()
}
