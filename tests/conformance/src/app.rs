//! The endpoint with its two mounts, and the supervision tree.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use serde_json::json;
use throng::{
    cluster::{Cluster, ClusterError},
    prelude::*,
    pubsub::{Extras, PayloadError, PresenceOptions, Presences},
    web::{
        CheckOrigin, Compress, EndpointError, Limits, LongPoll, Mount, OriginPatternError, Quota, Tokens,
        WeakSecret,
    },
};

use crate::{
    client::{Client, Services},
    connect::{answer_to_refusal, connect},
    http,
    lobby::Lobby,
    presence_channel::PresenceChannel,
    room::RoomChannel,
    settings::{Periods, Settings},
};

/// Allowed origins of both mounts.
const ORIGINS: [&str; 4] = ["//localhost", "//127.0.0.1", "https://example.com", "//*.wild.test"];

/// The supervision tree of the application, and its endpoint.
///
/// # Errors
///
/// [`AppError`].
pub fn tree(node: &Node, settings: &Settings) -> Result<(ChildSpec<Supervisor>, Endpoint), AppError> {
    let cluster = settings.cluster.clone().map(|options| Cluster::new(node, options)).transpose()?;
    let pubsub = cluster.clone().map_or_else(PubSub::new, PubSub::over);
    let presence = presence(&pubsub, settings.presence);
    let services = Arc::new(Services { tokens: Tokens::new(settings.secret_key_base())?, presence });
    let this_endpoint = Arc::new(OnceLock::new());
    let endpoint = Endpoint::builder(node, &pubsub)
        .check_origin(CheckOrigin::list(ORIGINS)?)
        .limits(limits())
        .error_handler(answer_to_refusal)
        .without_health()
        .socket(default_mount(), socket(&services))
        .socket(strict_mount(), socket_fast(&services))
        .routes(http::routes(this_endpoint.clone()))
        .build()?;
    let _ = this_endpoint.set(endpoint.clone());
    let mut tree = Supervisor::rest_for_one("conformance");
    if let Some(cluster) = cluster {
        tree = tree.child(cluster);
    }
    Ok((tree.child(&services.presence).child(endpoint.listen(settings.addr())), endpoint))
}

/// A presence tracker that adds a user's name to each key.
fn presence(pubsub: &PubSub, periods: Periods) -> Presence {
    let fetch = async |_: Arc<str>, presences: Presences| {
        let mut extras = Extras::new();
        for key in presences.keys() {
            extras.insert(key, json!({ "user": { "name": format!("User {key}") } }))?;
        }
        Ok::<_, PayloadError>(extras)
    };
    let options = PresenceOptions::default().with(|options| {
        options.broadcast_period = periods.broadcast_period;
        options.down_periods = periods.down_periods;
        options.permdown_periods = periods.permdown_periods;
    });
    Presence::builder("conformance", pubsub).options(options).fetch(fetch).build()
}

/// `/socket`, with the default timeouts and limits.
fn default_mount() -> Mount {
    Mount::at("/socket").auth_token().longpoll(LongPoll::default())
}

/// `/socket_fast`, with short timeouts and small limits, for tests of these.
fn strict_mount() -> Mount {
    let longpoll = LongPoll::default().with(|longpoll| longpoll.window = Duration::from_millis(500));
    Mount::at("/socket_fast").longpoll(longpoll).limits(|limits| {
        limits.idle_timeout = Duration::from_secs(1);
        limits.frame_bytes_max = 65_536;
        limits.channels_per_connection_max = 5;
    })
}

/// The socket with all channels.
fn socket(services: &Arc<Services>) -> SocketRouter<Client> {
    clients(services)
        .compress(Compress::default())
        .channel::<RoomChannel>("room:*")
        .channel::<PresenceChannel>("presence:*")
        .channel::<Lobby>("lobby")
}

/// The socket with rooms only.
fn socket_fast(services: &Arc<Services>) -> SocketRouter<Client> {
    clients(services).channel::<RoomChannel>("room:*")
}

fn clients(services: &Arc<Services>) -> SocketRouter<Client> {
    SocketRouter::with_state(services.clone(), connect).id(Client::socket_id)
}

/// High limits where Phoenix has none, because protocol tests send more than usual clients.
fn limits() -> Limits {
    Limits::default().with(|limits| {
        limits.frame_bytes_max = 8 << 20;
        limits.outbound_bytes_max = 32 << 20;
        limits.message_rate = Quota::new(1_000_000, 1_000_000);
        limits.join_rate = Quota::new(1_000_000, 1_000_000);
        limits.connections_per_peer_max = limits.connections_max;
    })
}

/// Why the application could not be built.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AppError {
    /// The secret is too short.
    #[error("SECRET_KEY_BASE: {0}")]
    Secret(#[from] WeakSecret),
    /// An origin pattern is invalid.
    #[error(transparent)]
    Origin(#[from] OriginPatternError),
    /// The cluster cannot be made.
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    /// The endpoint cannot be built.
    #[error(transparent)]
    Endpoint(#[from] EndpointError),
}
