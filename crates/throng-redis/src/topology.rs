//! Finds the server to use: the only one, the master that sentinels name, or any member of a cluster.
//!
//! Members of a Redis Cluster forward each message to all others. A node publishes on a single member, so its
//! messages stay in order.

use std::{
    collections::{HashMap, HashSet},
    convert::Infallible,
    future::pending,
    time::Duration,
};

use futures_util::future::join_all;
use parking_lot::Mutex;
use redis::{Cmd, Value, aio::PubSub, cmd, from_redis_value_ref};
use tokio::time::sleep;

use crate::{
    connection::{Connection, Connector},
    failure::Failure,
    redis_url::{Address, Credentials, Mode, RedisUrl},
    traffic::Traffic,
};

/// Time between two questions to a sentinel for the master.
const MASTER_INTERVAL: Duration = Duration::from_secs(1);

/// The servers of a URL, and those that they have named.
pub(crate) struct Topology {
    url: RedisUrl,
    connector: Connector,
    /// The other sentinels, or the members of the cluster.
    learned: Mutex<Vec<Address>>,
}

/// Open connections to the members of a cluster.
#[derive(Default)]
pub(crate) struct Members {
    open: HashMap<Address, Connection>,
    /// Whether the server of a `redis://` URL is a member of a cluster, once it was asked.
    is_member: Option<bool>,
}

impl Topology {
    pub(crate) fn new(url: RedisUrl, connector: Connector) -> Topology {
        Topology { url, connector, learned: Mutex::default() }
    }

    pub(crate) fn is_cluster(&self) -> bool {
        self.url.mode == Mode::Cluster || (self.url.mode == Mode::Single && !self.learned.lock().is_empty())
    }

    /// Opens a connection on which `probe` has succeeded.
    pub(crate) async fn connect(&self, probe: &Cmd) -> Result<(Address, Connection), Failure> {
        first_of(self.servers().await?, |address| async move {
            let connection = self.connector.for_commands(&address, self.url.credentials.as_ref()).await?;
            connection.ask::<()>(probe).await?;
            // An outdated sentinel can name a replica, which accepts messages and does not pass them to its
            // master.
            if matches!(self.url.mode, Mode::Sentinel { .. }) && is_replica(&connection).await {
                return Err(Failure::Refused(format!(
                    "a sentinel reports the replica {address} as the master"
                )));
            }
            Ok(connection)
        })
        .await
    }

    pub(crate) async fn subscribe(
        &self,
        channels: &[String],
    ) -> Result<(Address, (PubSub, Traffic)), Failure> {
        first_of(self.servers().await?, |address| async move {
            self.connector.subscribe(&address, self.url.credentials.as_ref(), channels).await
        })
        .await
    }

    /// Fails when `server` is no longer the master. A former master may keep its clients, which then miss
    /// broadcasts.
    pub(crate) async fn follow_master(&self, server: &Address) -> Result<Infallible, Failure> {
        let Mode::Sentinel { service, credentials } = &self.url.mode else { return pending().await };
        loop {
            sleep(MASTER_INTERVAL).await;
            let Ok((sentinel, mut master)) = self.find_master(service, credentials.as_ref()).await else {
                continue;
            };
            while master == *server {
                sleep(MASTER_INTERVAL).await;
                let Ok(named) = master_of(&sentinel, service).await else { break };
                master = named;
            }
            if master != *server {
                return Err(Failure::Moved);
            }
        }
    }

    /// Asks the member at `server` for the members of its cluster. Without an answer, the known ones stay.
    async fn learn_members(&self, server: &Address, connection: &Connection) {
        let Ok(slots) = connection.send::<Vec<Vec<Value>>>(cmd("CLUSTER").arg("SLOTS")).await else {
            return;
        };
        let nodes = connection.send::<String>(cmd("CLUSTER").arg("NODES")).await.unwrap_or_default();
        let mut members = members_of(&slots, server);
        members.extend(members_without_slots(&nodes, &slots, server));
        *self.learned.lock() = members;
    }

    /// Adds up the subscribers on all members that answer: each counts only its own. Without a cluster it
    /// returns zero. A `redis://` URL can name a member too.
    pub(crate) async fn count_on_members(
        &self,
        server: &Address,
        connection: &Connection,
        members: &mut Members,
        channel: &str,
    ) -> usize {
        if self.url.mode == Mode::Single && members.is_member.is_none() {
            members.is_member = Some(is_member(connection).await);
        }
        if !members.is_member.unwrap_or(self.url.mode == Mode::Cluster) {
            return 0;
        }
        self.learn_members(server, connection).await;
        let addresses = self.learned.lock().clone();
        let counting = addresses.into_iter().map(|address| {
            let open = members.open.remove(&address);
            async move {
                let connection = match open {
                    Some(connection) => connection,
                    None => {
                        self.connector.for_commands(&address, self.url.credentials.as_ref()).await.ok()?
                    }
                };
                let count = match connection.ask::<(String, usize)>(&count_subscribers(channel)).await {
                    Ok((_, count)) => count,
                    Err(Failure::Refused(_)) => 0,
                    Err(_) => return None,
                };
                Some(((address, connection), count))
            }
        });
        let (open, counts): (_, Vec<usize>) = join_all(counting).await.into_iter().flatten().unzip();
        members.open = open;
        counts.into_iter().sum()
    }

    /// The servers to try, in order.
    async fn servers(&self) -> Result<Vec<Address>, Failure> {
        match &self.url.mode {
            Mode::Single => Ok(self.url.addresses.clone()),
            Mode::Cluster => Ok(self.known()),
            Mode::Sentinel { service, credentials } => {
                Ok(vec![self.find_master(service, credentials.as_ref()).await?.1])
            }
        }
    }

    fn known(&self) -> Vec<Address> {
        let (given, learned) = (&self.url.addresses, self.learned.lock());
        given.iter().chain(learned.iter().filter(|address| !given.contains(address))).cloned().collect()
    }

    /// Returns the first sentinel that names a master, and the master.
    async fn find_master(
        &self,
        service: &str,
        own: Option<&Credentials>,
    ) -> Result<(Connection, Address), Failure> {
        // Sentinels have a password of their own, or that of the master, or none.
        let logins: Vec<_> =
            [own, self.url.credentials.as_ref()].into_iter().flatten().map(Some).chain([None]).collect();
        let logins = &logins;
        let found = first_of(self.known(), |address| async move {
            let mut first_refusal = None;
            for credentials in logins {
                match self.ask_sentinel(&address, *credentials, service).await {
                    Err(Failure::Refused(why)) => _ = first_refusal.get_or_insert(why),
                    answer => return answer,
                }
            }
            Err(Failure::Refused(format!("the sentinel {address}: {}", first_refusal.unwrap_or_default())))
        });
        Ok(found.await?.1)
    }

    async fn ask_sentinel(
        &self,
        address: &Address,
        credentials: Option<&Credentials>,
        service: &str,
    ) -> Result<(Connection, Address), Failure> {
        let sentinel = self.connector.for_commands(address, credentials).await?;
        let master = master_of(&sentinel, service).await?;
        let others =
            sentinel.ask::<Vec<HashMap<String, String>>>(cmd("SENTINEL").arg("SENTINELS").arg(service)).await;
        if let Ok(others) = others {
            let others = others
                .iter()
                .filter_map(|other| Some(Address::new(other.get("ip")?, other.get("port")?.parse().ok()?)));
            *self.learned.lock() = others.chain([address.clone()]).collect();
        }
        Ok((sentinel, master))
    }
}

/// Every user may send `HELLO`. Before Redis 6.2 it fails without arguments.
async fn is_member(connection: &Connection) -> bool {
    let fields = connection.send::<HashMap<String, Value>>(&cmd("HELLO")).await.unwrap_or_default();
    matches!(fields.get("mode"), Some(Value::BulkString(mode)) if mode == b"cluster")
}

/// A server that does not allow `ROLE` counts as a master.
async fn is_replica(connection: &Connection) -> bool {
    let role = connection.ask::<Vec<Value>>(&cmd("ROLE")).await;
    role.is_ok_and(|role| matches!(role.first(), Some(Value::BulkString(name)) if name == b"slave"))
}

/// The command whose answer is a channel and the number of its subscribers.
pub(crate) fn count_subscribers(channel: &str) -> Cmd {
    let mut command = cmd("PUBSUB");
    command.arg("NUMSUB").arg(channel);
    command
}

/// Tries one address after the other. If all fail, a refusal says more than another failure.
async fn first_of<T, F>(
    addresses: Vec<Address>,
    attempt: impl Fn(Address) -> F,
) -> Result<(Address, T), Failure>
where
    F: Future<Output = Result<T, Failure>>,
{
    let mut cause = Failure::Closed;
    for address in addresses {
        match attempt(address.clone()).await {
            Ok(opened) => return Ok((address, opened)),
            Err(_) if cause.is_refusal() => {}
            Err(failure) => cause = failure,
        }
    }
    Err(cause)
}

async fn master_of(sentinel: &Connection, service: &str) -> Result<Address, Failure> {
    let master: Option<(String, u16)> =
        sentinel.ask(cmd("SENTINEL").arg("GET-MASTER-ADDR-BY-NAME").arg(service)).await?;
    let unknown = || Failure::Refused("no master found for the URL's `sentinelServiceName`".to_owned());
    master.map(|(host, port)| Address::new(&host, port)).ok_or_else(unknown)
}

/// The addresses in an answer to `CLUSTER SLOTS`: for each range its first and last slot, and its members.
fn members_of(slots: &[Vec<Value>], asked: &Address) -> Vec<Address> {
    let address_of = |member: &Value| {
        let [host, port, ..] = member.as_sequence()? else { return None };
        // A member without a host is reached by the same host as the one that was asked.
        let host = from_redis_value_ref::<String>(host).ok().filter(|host| !["", "?"].contains(&&**host));
        Some(Address::new(host.as_ref().unwrap_or(&asked.host), from_redis_value_ref(port).ok()?))
    };
    let mut members = Vec::new();
    for address in slots.iter().flat_map(|range| range.iter().skip(2)).filter_map(address_of) {
        if !members.contains(&address) {
            members.push(address);
        }
    }
    members
}

/// The members that only `CLUSTER NODES` lists: masters without slots, and new replicas. Its lines begin like
/// `ID 10.0.0.1:6379@16379 myself,master`. `CLUSTER SLOTS` is preferred, because it has the host names for
/// TLS.
fn members_without_slots(nodes: &str, slots: &[Vec<Value>], asked: &Address) -> Vec<Address> {
    let id_of = |member: &Value| from_redis_value_ref::<String>(member.as_sequence()?.get(2)?).ok();
    let known: HashSet<String> = slots.iter().flatten().filter_map(id_of).collect();
    let address_of = |line: &str| {
        let [id, address, flags, ..] = Vec::from_iter(line.split(' '))[..] else { return None };
        if known.contains(id) || flags.split(',').any(|flag| ["fail", "handshake", "noaddr"].contains(&flag))
        {
            return None;
        }
        let (host, port) = address.split('@').next()?.rsplit_once(':')?;
        Some(Address::new(if host.is_empty() { &asked.host } else { host }, port.parse().ok()?))
    };
    nodes.lines().filter_map(address_of).collect()
}
