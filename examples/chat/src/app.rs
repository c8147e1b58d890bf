//! The supervision tree of the chat, and its endpoint.
//!
//! ```text
//! chat (rest for one)
//!  ├─ cluster     the connections to other nodes, if there are any; or redis
//!  ├─ history     recent messages, saved over a restart
//!  ├─ presence
//!  ├─ rooms (dynamic) ── room, room, …   each by its name in a registry; in a cluster, distributed
//!  ├─ listener ── connections ── channels, each monitoring its room
//!  └─ announcement
//! ```
//!
//! It stops in reverse order: the listener disconnects the clients, then the rooms end, and the history is saved after the last
//! message.

use std::{sync::Arc, time::Duration};

use throng::{
    ChildSpec, GenServer, Node, Supervisor,
    cluster::{Cluster, ClusterError},
    pubsub::{FileStore, History, HistoryOptions, Presence, PubSub},
    redis::{RedisError, RedisTransport},
    web::{Endpoint, EndpointError, Limits, LongPoll, Quota, Refusal, SocketRouter, Tokens},
};

use crate::{
    announcement::Announcement,
    cluster_rooms::ClusterRooms,
    config::Config,
    directory_channel::DirectoryChannel,
    guest::Guest,
    http,
    log::Log,
    room_channel::{RoomChannel, Visitor},
    rooms::Rooms,
    secret,
};

/// Makes the supervision tree.
///
/// # Errors
///
/// [`AppError`].
pub(crate) fn tree(node: &Node, config: &Config, log: &Log) -> Result<ChildSpec<Supervisor>, AppError> {
    let tokens = Arc::new(secret::tokens(config.secret_key_base.as_ref())?);
    let history = history(config);
    let (tree, pubsub, cluster) = connect(node, config)?;
    let pubsub = pubsub.with_history(&history);
    let presence = Presence::new("chat", &pubsub);
    let rooms = Rooms::new(node, &pubsub, &presence, config.into());
    let cluster = cluster.map(|cluster| ClusterRooms::new(node, &cluster, &rooms));
    let mut endpoint = Endpoint::builder(node, &pubsub)
        .socket("/socket", sockets(&tokens, &rooms, cluster.clone()))
        .routes(http::routes(&tokens))
        .trusted_proxies(config.trusted_proxies.iter().map(String::as_str))
        .limits(limits());
    if config.behind_tls {
        endpoint = endpoint.behind_tls();
    }
    let endpoint = endpoint.build()?;
    let tree = tree.child(&history).child(&presence);
    let tree = match cluster {
        Some(cluster) => tree.child(cluster.distributed),
        None => tree.child(rooms.supervisor()),
    };
    Ok(tree.child(endpoint.listen(config.addr())).child(Announcement::child((endpoint, log.clone()))))
}

/// The beginning of the tree, with the connections to other nodes, and the topics that all nodes share.
fn connect(
    node: &Node,
    config: &Config,
) -> Result<(ChildSpec<Supervisor>, PubSub, Option<Cluster>), AppError> {
    let tree = Supervisor::rest_for_one("chat");
    if let Some(options) = &config.cluster {
        let cluster = Cluster::new(node, options.clone())?;
        return Ok((tree.child(&cluster), PubSub::over(cluster.clone()), Some(cluster)));
    }
    if let Some(url) = &config.redis_url {
        let redis = RedisTransport::new(url.expose(), node.name())?;
        return Ok((tree.child(&redis), PubSub::over(redis), None));
    }
    Ok((tree, PubSub::new(), None))
}

/// The recent messages of each room. A client receives all of them when it joins, together with new ones, so both have to fit into
/// the outbound queue of a connection.
pub(crate) fn history(config: &Config) -> History {
    let options = HistoryOptions::default().with(|options| {
        options.messages_max = config.history_max;
        options.bytes_max = 256 << 10;
        options.age_max = Duration::from_secs(3600);
    });
    let history = History::builder().topics("room:*", options);
    match &config.state_file {
        Some(file) => history.store(FileStore::new(file)).build(),
        None => history.build(),
    }
}

fn sockets(tokens: &Arc<Tokens>, rooms: &Rooms, cluster: Option<ClusterRooms>) -> SocketRouter<Visitor> {
    let state = (tokens.clone(), rooms.clone(), cluster);
    SocketRouter::with_state(state, async |(tokens, rooms, cluster), info| {
        let token = info.params.text("user_token").unwrap_or_default();
        let guest = Guest::verify(&tokens, token).map_err(|_| Refusal::FORBIDDEN)?;
        Ok(Visitor { guest, rooms, cluster })
    })
    .id(|visitor| Some(format!("guest:{}", visitor.guest.id)))
    // For clients whose network blocks WebSockets.
    .longpoll(LongPoll::default())
    .channel::<RoomChannel>("room:*")
    .channel::<DirectoryChannel>(DirectoryChannel::TOPIC)
}

/// People do not type faster than this, and a frame holds a message of two thousand characters.
fn limits() -> Limits {
    Limits::default().with(|limits| {
        limits.frame_bytes_max = 16 << 10;
        limits.channels_per_connection_max = 16;
        limits.message_rate = Quota::new(10, 40);
        limits.join_rate = Quota::new(5, 20);
    })
}

/// Why the tree could not be made.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AppError {
    #[error(transparent)]
    Secret(#[from] secret::SecretError),
    #[error(transparent)]
    Endpoint(#[from] EndpointError),
    #[error(transparent)]
    Redis(#[from] RedisError),
    #[error(transparent)]
    Cluster(#[from] ClusterError),
}
