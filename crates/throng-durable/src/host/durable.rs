//! `Durable`: the handle of the durable processes of one name.

use std::{any::TypeId, fmt, marker::PhantomData, sync::Arc, time::Duration};

use serde::{Serialize, de::DeserializeOwned};
use throng_codec::key;
use throng_runtime::{
    __private::warn_of_erased_options,
    __private::{catch, spawn_gated},
    ChildSpec, Exit, GenServer, IntoChild, Pid, StartError,
};

use super::{
    migration::{self, MigrateAllError},
    permanent,
    server::{DurableHost, NAME_BYTES_MAX},
    wiring::{Wiring, new_namespace},
};
use crate::{
    calls::{DurableVia, SyncMessage},
    distribution::{Distribution, Hosts},
    erasure::{EraseError, ProjectorWait, erase},
    indexes::readiness::Indexes,
    process::{DurableOptions, Namespace, OutputGate, ServerType, Started},
    server::{AcceptedMessages, Entries, MessageNames, Persist, dispatch, migrated, types},
    store::{Store, StoreError},
};

/// Durable processes of one type, by key: a reply means that the state is saved. Cloning gives another
/// handle.
///
/// The first message for a key starts its process, which loads its state. After each handler the state is
/// committed, and only then does the reply leave. An idle process ends, and costs no memory until its next
/// message or timer.
///
/// ```
/// use std::time::Duration;
///
/// use throng::{prelude::*, store::Store};
///
/// struct Cart(Vec<String>);
///
/// impl GenServer for Cart {
///     type Args = String; // the key
///     async fn init(_customer: String, ctx: &mut Ctx<Self>) -> Init<Self> {
///         Ok(Cart(ctx.load().await?)) // empty for a new key
///     }
/// }
///
/// impl Persist for Cart {
///     type State = Vec<String>;
///     fn state(&self) -> &Self::State {
///         &self.0
///     }
/// }
///
/// #[server(durable = "shop.cart")]
/// impl Cart {
///     #[call]
///     fn add(&mut self, item: String, ctx: &mut Ctx<Self>) -> usize {
///         self.0.push(item);
///         ctx.schedule("expiry", Duration::from_secs(86_400), Expire);
///         self.0.len() // sent when the state and the timer are saved
///     }
///
///     #[cast]
///     fn expire(&mut self, ctx: &mut Ctx<Self>) {
///         ctx.delete();
///     }
/// }
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let node = Node::new("shop");
/// let store = Store::in_memory(&node); // on disk: throng::store::folder::open(&node, "data").await?
/// let carts = Durable::<Cart>::new("carts", &store);
/// node.start(Supervisor::rest_for_one("shop").child(&store).child(&carts)).await?;
///
/// let alice = carts.via("alice".into());
/// assert_eq!(alice.add("tea".into()).idempotency_key("click-17").await?, 1);
/// assert_eq!(alice.add("tea".into()).idempotency_key("click-17").await?, 1);
/// # Ok(()) }
/// ```
pub struct Durable<S: GenServer, K = <S as GenServer>::Args> {
    pub(crate) namespace: Arc<Namespace>,
    types: PhantomData<fn(K) -> S>,
}

impl<S: Persist<Args: Serialize + DeserializeOwned>> Durable<S> {
    /// Makes the durable processes of a name, whose keys are the arguments of `init`.
    ///
    /// States and timers are stored under the name, so it has to stay. It has 1 to 128 bytes. The processes
    /// run while the `Durable` is a child of a supervisor, after its store.
    pub fn new(name: &str, store: &Store) -> Self {
        Durable::with_args(name, store, |key| key)
    }
}

impl<S: Persist, K: Serialize + DeserializeOwned + 'static> Durable<S, K> {
    /// As [`new`](Durable::new), for a server whose `init` needs more than its key. `args` makes the
    /// arguments at each start.
    pub fn with_args(name: &str, store: &Store, args: impl Fn(K) -> S::Args + Send + Sync + 'static) -> Self {
        const { assert!(S::VERSION_MAX >= S::VERSION, "`VERSION_MAX` is lower than `VERSION`") };
        let AcceptedMessages { handlers, names, .. } = AcceptedMessages::<S>::of_server();
        let MessageNames { tickets, from_json, read_only, repeated } = names;
        let indexes = Vec::from_iter(S::INDEXES.iter().map(|index| index.declaration()));
        let server = ServerType {
            start: Box::new(move |key, gate| start::<S, K>(key, &args, gate)),
            to_key: types::to_key::<K>,
            key_type: TypeId::of::<K>(),
            is_record: S::IS_RECORD,
            relations: S::RELATIONS,
            handlers: Box::new(handlers),
            tickets,
            from_json,
            read_only,
            sync_ticket: dispatch::send_ticket::<S, SyncMessage>,
            migrated: migrated::<S>,
            version: S::VERSION,
            version_max: S::VERSION_MAX,
            repeated_message: repeated,
            indexes: indexes.iter().map(|index| index.id.clone()).collect(),
            collections: S::COLLECTIONS.iter().map(|collection| collection.declaration()).collect(),
        };
        store.declare_processes(name, types::of_server::<S, K>());
        let namespace = new_namespace(name, store, server, Indexes::new(indexes, Entries::of_stored::<S>));
        Durable { namespace, types: PhantomData }
    }

    /// Spreads the processes over the nodes of a cluster, which all need the same store. Call it on each
    /// node.
    ///
    /// A key belongs to one of the nodes on which this `Durable` runs, by their
    /// [weights](DurableOptions::weight). Every node can call every key. If the key's node fails, the call is
    /// retried on another within its timeout, and takes effect once. In the supervision tree, the cluster
    /// comes first, then the store, then the `Durable`.
    ///
    /// ```
    /// # use throng::{durable::hosts::Hosts, prelude::*, store::Store};
    /// # struct Cart(Vec<String>);
    /// # impl GenServer for Cart {
    /// #     type Args = String;
    /// #     async fn init(_: String, ctx: &mut Ctx<Self>) -> Init<Self> { Ok(Cart(ctx.load().await?)) }
    /// # }
    /// # impl Persist for Cart { type State = Vec<String>; fn state(&self) -> &Self::State { &self.0 } }
    /// # #[server(durable = "shop.cart")]
    /// # impl Cart { #[call] fn add(&mut self, item: String) { self.0.push(item) } }
    /// # async fn example(node: Node, cluster: impl Hosts, store: Store) -> Result<(), Box<dyn std::error::Error>> {
    /// let carts = Durable::<Cart>::new("carts", &store).distributed(&cluster);
    /// node.start(Supervisor::rest_for_one("shop").child(&store).child(&carts)).await?;
    /// carts.via("alice".into()).add("tea".into()).await?; // on the node that owns "alice"
    /// # Ok(()) }
    /// ```
    ///
    /// # Panics
    ///
    /// If the `Durable` runs, or is already distributed.
    #[must_use]
    pub fn distributed(self, cluster: &impl Hosts) -> Self {
        let Namespace { name, directory, hosts, .. } = &*self.namespace;
        // The start refuses a longer name.
        let port = cluster.port(&name[..name.floor_char_boundary(NAME_BYTES_MAX)]);
        let distribution = Distribution::new(port, &self.namespace, &Wiring);
        let is_set = !directory.is_open() && hosts.set(Box::new(distribution)).is_ok();
        assert!(is_set, "call `distributed` once, before the Durable {name:?} starts");
        self
    }

    /// Lets a rebalance spread the keys over the shards of a [sharded store](Store::sharded). Call it on each
    /// node, before the start. It also works on a store that has no shards yet.
    ///
    /// No commit spans two shards. So the start refuses unique indexes and [`exclusive`](Durable::exclusive),
    /// and handlers cannot write to shared tables: [post](crate::DurableCtx::post) to a process that is not
    /// sharded.
    ///
    /// Until the first of its slots moves, the start of a program without this call undoes it. Afterwards the
    /// limits also apply to such a program.
    #[must_use]
    pub fn sharded(self) -> Self {
        self.namespace.settings.write().is_sharded = true;
        self
    }

    /// Makes the processes exclusive: no two nodes run the same key at a time. Call it on each node, before
    /// the start.
    ///
    /// Two processes of one key never both commit, so this is needed only if *running* twice does harm, as
    /// with a connection to a device. A start then costs a commit, and the keys of a failed node wait about
    /// 3.5 s for its lease. A node that cannot renew its lease for 2.7 s kills its exclusive processes. See
    /// [`DurableCtx::fencing_token`](crate::DurableCtx::fencing_token).
    ///
    /// The processes that an exclusive process starts with a link end with it, also after `Exit::Normal`. Its
    /// successor waits for them. They are killed after the
    /// [`shutdown_timeout`](DurableOptions::shutdown_timeout), or with the lease.
    #[must_use]
    pub fn exclusive(self) -> Self {
        self.namespace.settings.write().is_exclusive = true;
        self
    }

    /// Sets the options, for all handles. Set them before the start.
    ///
    /// An earlier [`passivate_after`](Durable::passivate_after) stays if the options have the default for it.
    #[must_use]
    pub fn options(self, mut options: DurableOptions) -> Self {
        if let Some(idle) = self.namespace.settings.read().passivate_after
            && options.passivate_after == DurableOptions::default().passivate_after
        {
            options.passivate_after = idle;
        }
        let mut settings = self.namespace.settings.write();
        warn_of_erased_options("Durable::options", &settings.options, &options);
        settings.options = options;
        drop(settings);
        self
    }

    /// Sets [`DurableOptions::passivate_after`].
    #[must_use]
    pub fn passivate_after(self, idle: Duration) -> Self {
        let mut settings = self.namespace.settings.write();
        settings.passivate_after = Some(idle);
        settings.options.passivate_after = idle;
        drop(settings);
        self
    }

    /// The address of a key's process. It starts nothing.
    ///
    /// A key is identified by its JSON, of at most 1 KiB. Messages to a value that is no key are not
    /// accepted.
    pub fn via(&self, key: K) -> DurableVia<S> {
        DurableVia::new(self.namespace.clone(), key::encode(&key))
    }

    /// Makes the process of a key permanent: it runs without messages, also after the end of all nodes.
    ///
    /// This returns when that is stored, and the process starts within a second. It is never passivated.
    /// Whenever it ends, it starts again, after a pause that grows to 5 s while it keeps ending.
    ///
    /// # Errors
    ///
    /// The value is no key, or the store fails.
    ///
    /// # Cancel safety
    ///
    /// After its first poll, the key is stored even if the future is dropped.
    pub fn start_permanent(
        &self,
        key: &K,
    ) -> impl Future<Output = Result<(), StoreError>> + Send + use<S, K> {
        self.set_permanent(key, true)
    }

    /// Undoes [`start_permanent`](Durable::start_permanent). The process ends within a second, and keeps its
    /// state.
    ///
    /// # Errors
    ///
    /// The value is no key, or the store fails.
    ///
    /// # Cancel safety
    ///
    /// After its first poll, the key is removed even if the future is dropped.
    pub fn stop_permanent(&self, key: &K) -> impl Future<Output = Result<(), StoreError>> + Send + use<S, K> {
        self.set_permanent(key, false)
    }

    /// The process of a key, if it runs on this node now.
    ///
    /// Replies of handlers to calls for this id also wait for their commit. But such messages are not
    /// retried, and do not start the process again.
    pub fn whereis(&self, key: &K) -> Option<Pid<S>> {
        let process = self.namespace.directory.find(&key::encode(key).ok()?)?.process()?;
        self.namespace.node().pid_of(process)
    }

    /// The name of the node on which the process of a key runs or would start, as this node sees it.
    ///
    /// It is `None` while no node takes keys, and until this `Durable` has started and heard the other nodes.
    /// A state that is too new for that node runs on a node with a higher [`Persist::VERSION_MAX`].
    pub fn node_of(&self, key: &K) -> Option<String> {
        let key = key::encode(key).ok()?;
        match self.namespace.host() {
            Some(host) => host.owner(&key, 0).map(|node| node.to_string()),
            None => self.namespace.directory.is_open().then(|| self.namespace.node().name().to_owned()),
        }
    }

    /// Gives the keys of this node to the other nodes, and waits until its processes have committed and
    /// ended.
    ///
    /// The node can still call all keys. It takes keys again when the `Durable` restarts. A stop drains by
    /// itself. A `Durable` that is not [distributed](Durable::distributed) keeps its processes, and this
    /// returns at once.
    ///
    /// # Cancel safety
    ///
    /// After its first poll, dropping the future only stops waiting.
    pub async fn drain(&self) {
        if let Some(host) = self.namespace.host() {
            host.begin_drain();
            self.namespace.directory.until_empty().await;
        }
    }

    /// Saves each state of an older version with this program's [`VERSION`](Persist::VERSION), and returns
    /// their number. Afterwards `migrate` need not convert older versions.
    ///
    /// Call it on one node, when all nodes run this version. It briefly starts the processes of those keys,
    /// 64 at a time, while they serve as usual. It logs its progress.
    ///
    /// # Errors
    ///
    /// The store fails, or some states were not saved. Calling it again continues with the remaining states.
    ///
    /// # Cancel safety
    ///
    /// The states that were saved stay saved.
    pub fn migrate_all(&self) -> impl Future<Output = Result<u64, MigrateAllError>> + Send + use<S, K> {
        migration::migrate_all(self.namespace.clone(), Box::new(drop))
    }

    /// Ends the process of a key, and removes its state, index entries, items, timers, waiting messages and
    /// idempotency keys. It returns when all are gone. The key then starts anew.
    ///
    /// The state is not decoded. Messages that were sent before are handled first, but the last of them is
    /// ended after 30 s. Backups, logs, free disk pages and copies in other processes are not reached.
    ///
    /// # Errors
    ///
    /// [`EraseError`]: the `Durable` does not run, the key's node has not answered within a minute, or the
    /// store fails.
    ///
    /// # Cancel safety
    ///
    /// An erasure that has begun continues, also after a crash.
    pub fn erase(&self, key: &K) -> impl Future<Output = Result<(), EraseError>> + Send + use<S, K> {
        erase(self.namespace.clone(), key::encode(key), ProjectorWait::default())
    }

    /// The number of keys whose processes run on this node.
    pub fn count(&self) -> usize {
        self.namespace.directory.len()
    }

    fn set_permanent(
        &self,
        key: &K,
        is_permanent: bool,
    ) -> impl Future<Output = Result<(), StoreError>> + Send + use<S, K> {
        let namespace = self.namespace.clone();
        let key = key::encode(key).map_err(StoreError::invalid);
        async move { permanent::store(&namespace, &key?, is_permanent).await }
    }
}

impl<S: GenServer, K> IntoChild for &Durable<S, K> {
    type Server = DurableHost;

    fn into_child(self) -> ChildSpec<DurableHost> {
        DurableHost::child_of(self.namespace.clone())
    }
}

impl<S: GenServer, K> Clone for Durable<S, K> {
    fn clone(&self) -> Self {
        Durable { namespace: self.namespace.clone(), types: PhantomData }
    }
}

impl<S: GenServer, K> fmt::Debug for Durable<S, K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Durable").field("name", &self.namespace.name).finish_non_exhaustive()
    }
}

fn start<S: Persist, K: DeserializeOwned>(
    key: &str,
    args: &impl Fn(K) -> S::Args,
    gate: Arc<OutputGate>,
) -> Result<Started, Exit> {
    let namespace = gate.namespace.clone();
    let spec = catch(|| key::decode(key).map(|key| S::child(args(key))))?.map_err(Exit::other)?;
    let (process, ended) =
        spawn_gated(namespace.node(), spec.id(namespace.label(key)), gate).map_err(StartError::into_exit)?;
    Ok((process, Box::pin(ended)))
}
