//! Limits of connections, and options of a graceful shutdown.

use std::{num::NonZeroU32, time::Duration};

use serde::{Deserialize, Deserializer};
use throng_runtime::overload::Quota;

/// Limits of an endpoint and its connections. A mount may [change them](super::Mount::limits).
///
/// Each field's documentation states its default. In settings, a rate is written as
/// `{ per_second = 50, burst = 500 }`.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Limits {
    /// Maximum size of a frame and of a reassembled message: 64 KiB. A larger one closes the connection
    /// with 1009.
    pub frame_bytes_max: usize,
    /// Maximum number of topics that one connection joins: 100.
    ///
    /// As many channels again may still be ending, because the client left or rejoined. Beyond that the
    /// endpoint stops reading the connection until some have ended.
    pub channels_per_connection_max: usize,
    /// Maximum number of open sockets: 65,536. Further connects get 503.
    pub sockets_max: usize,
    /// Maximum number of sockets per IPv4 address or IPv6 /64 network: 32,768. Further connects get 429.
    ///
    /// The default is half of `sockets_max`, so that one client cannot lock all others out. It applies only
    /// if the server in use provides the peer's address.
    pub sockets_per_peer_max: usize,
    /// Maximum number of open HTTP connections, not counting sockets: 65,536. Further ones wait in the
    /// kernel's queue. It applies to listening endpoints.
    ///
    /// A connection in the last eighth of this limit, or of `connections_per_peer_max`, is closed after one
    /// response. That leaves room for health checks.
    pub connections_max: usize,
    /// Maximum number of HTTP connections per IPv4 address or IPv6 /64 network: 4,096. Further ones are
    /// closed.
    ///
    /// Behind a proxy all connections have its address: name it in
    /// [`trusted_proxies`](super::EndpointBuilder::trusted_proxies), or set this to `connections_max` and let
    /// the proxy limit its clients.
    pub connections_per_peer_max: usize,
    /// Maximum number of bytes queued for one client: 1 MiB. Beyond it the connection is closed with 1013.
    ///
    /// A single frame counts for at most a quarter of it, so four frames of any size may wait: one large
    /// state does not make a client slow.
    pub outbound_bytes_max: usize,
    /// How long one write may block because the client does not read: 30 s.
    pub write_timeout: Duration,
    /// How long the client may take to read the last frames and the close frame, and then to hang up: 2 s
    /// each.
    pub close_timeout: Duration,
    /// How long a client may send nothing: 60 s. Every message counts, also a ping.
    ///
    /// The rest of a message must arrive within the same time after its first byte, in however many
    /// fragments.
    pub idle_timeout: Duration,
    /// How long before its token expires a client is notified: 30 s. Zero disables the notice.
    pub expiry_notice: Duration,
    /// Maximum number of events that the channels of one connection have yet to handle: 128.
    ///
    /// Beyond it the endpoint stops reading the connection. If that lasts for `idle_timeout`, it closes it
    /// with 1013.
    pub events_in_flight_max: usize,
    /// Maximum size of these events: 1 MiB, plus the event that exceeds it. Beyond it the same happens.
    pub bytes_in_flight_max: usize,
    /// How long a push may wait for its channel: 5 s. With [the new defaults](throng_runtime::Defaults), a
    /// push that has waited longer gets the error `overloaded`, and no handler runs for it.
    ///
    /// After that, the channel's limit is a tenth of this, until no push has been late for the whole time.
    pub push_wait_max: Duration,
    /// Message rate of one connection, including pings and pongs: 1,000 per second, with bursts of 5,000.
    ///
    /// Messages beyond it get an error reply, and the connection is closed with 1008 if they continue.
    /// Continuation frames have a separate quota of the same size, and exceeding it closes the connection at
    /// once. A client above the steady rate is read with short pauses, so that others are served meanwhile.
    #[serde(deserialize_with = "quota")]
    pub message_rate: Quota,
    /// Join rate of one connection: 50 per second, with bursts of 500.
    #[serde(deserialize_with = "quota")]
    pub join_rate: Quota,
    /// How long a channel may take to end after its connection has ended or another join has replaced it:
    /// 5 s. Then it is killed.
    pub channel_grace: Duration,
    /// How long a request's headers may take, from their first byte: 10 s. A new connection must send its
    /// first byte within the same time. It applies to listening endpoints.
    pub header_timeout: Duration,
    /// How long a connection may be idle between two requests: 75 s.
    ///
    /// Load balancers reuse idle connections, often for 60 s. They must close them before the server does, or
    /// requests are lost.
    pub keep_alive_timeout: Duration,
    /// How long a request may take, from the end of its headers until its response is written: 30 s. Then the
    /// connection is closed.
    ///
    /// Time in which its body or response keeps [a minimum rate](Limits::transfer_bytes_per_second_min) does
    /// not count. Sockets are not affected: the request ends with the upgrade.
    pub request_timeout: Duration,
    /// Each transfer of this many bytes gives a request one used second of its timeout back: 4 KiB.
    pub transfer_bytes_per_second_min: u32,
    /// How long the application's connect function may take, and then the upgrade: 10 s each.
    pub upgrade_timeout: Duration,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            frame_bytes_max: 64 << 10,
            channels_per_connection_max: 100,
            sockets_max: 1 << 16,
            sockets_per_peer_max: 1 << 15,
            connections_max: 1 << 16,
            connections_per_peer_max: 4_096,
            outbound_bytes_max: 1 << 20,
            write_timeout: Duration::from_secs(30),
            close_timeout: Duration::from_secs(2),
            idle_timeout: Duration::from_secs(60),
            expiry_notice: Duration::from_secs(30),
            events_in_flight_max: 128,
            bytes_in_flight_max: 1 << 20,
            push_wait_max: Duration::from_secs(5),
            message_rate: Quota::new(1_000, 5_000),
            join_rate: Quota::new(50, 500),
            channel_grace: Duration::from_secs(5),
            header_timeout: Duration::from_secs(10),
            keep_alive_timeout: Duration::from_secs(75),
            request_timeout: Duration::from_secs(30),
            transfer_bytes_per_second_min: 4 << 10,
            upgrade_timeout: Duration::from_secs(10),
        }
    }
}

fn quota<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Quota, D::Error> {
    #[derive(Deserialize)]
    struct Rate {
        per_second: NonZeroU32,
        burst: u32,
    }
    Rate::deserialize(deserializer).map(|rate| Quota::new(rate.per_second.get(), rate.burst))
}

/// Options of a graceful shutdown.
#[derive(Clone, Debug, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Drain {
    /// Delay between refusing new clients and closing the first batch: none.
    ///
    /// `/health/ready` fails during this time. Load balancers need some of it to notice; otherwise they send
    /// clients back to this node. It applies also if no socket is connected, but not to
    /// [`listen_on`](crate::Endpoint::listen_on).
    pub notice: Duration,
    /// Number of connections closed at once: 10,000. Zero counts as one.
    pub batch_size: usize,
    /// Delay between two batches: 2 s.
    pub batch_interval: Duration,
    /// Range of the random retry delay that each client is told: 2 s. phoenix.js ignores it.
    pub retry_spread: Duration,
    /// How long to wait for the last connections and channels to end: 10 s.
    pub patience: Duration,
    /// How long HTTP requests in progress may take after that: 12 s.
    ///
    /// That is enough for two calls that take their whole default timeout, such as one for the session and
    /// one for the work. The wait ends with the last request.
    pub request_grace: Duration,
    /// How long connections of [`listen_on`](crate::Endpoint::listen_on) may take to send their first
    /// request: 2 s, and at most `request_grace`. No connection is accepted during this time.
    pub first_request_grace: Duration,
}

impl Default for Drain {
    fn default() -> Drain {
        Drain {
            notice: Duration::ZERO,
            batch_size: 10_000,
            batch_interval: Duration::from_secs(2),
            retry_spread: Duration::from_secs(2),
            patience: Duration::from_secs(10),
            request_grace: 2 * throng_runtime::DEFAULT_CALL_TIMEOUT + Duration::from_secs(2),
            first_request_grace: Duration::from_secs(2),
        }
    }
}

impl Limits {
    /// Changes some of the limits.
    ///
    /// ```
    /// # use throng_web::Limits;
    /// let limits = Limits::default().with(|limits| limits.frame_bytes_max = 1 << 20);
    /// assert_eq!(limits.frame_bytes_max, 1_048_576);
    /// ```
    #[must_use]
    pub fn with(mut self, change: impl FnOnce(&mut Limits)) -> Limits {
        change(&mut self);
        self
    }
}

impl Drain {
    /// Changes some of the options.
    #[must_use]
    pub fn with(mut self, change: impl FnOnce(&mut Drain)) -> Drain {
        change(&mut self);
        self
    }
}
