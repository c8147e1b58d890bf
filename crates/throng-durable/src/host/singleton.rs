//! `Singleton`: a durable process that always runs, on one node at a time (U23).
//!
//! The program's code makes a singleton permanent, and not an entry in the store. So a singleton that is
//! removed from the program no longer starts.

use std::fmt;

use throng_runtime::{ChildSpec, GenServer, IntoChild, Pid};

use super::{durable::Durable, migration::MigrateAllError, server::DurableHost};
use crate::{
    calls::{DurableAddress, DurableVia},
    distribution::Hosts,
    format::process_key,
    lease::holder_of,
    process::{DurableOptions, Namespace},
    server::Persist,
    store::{Store, StoreError},
};

/// A durable process that always runs, on one of the nodes that share its store. Cloning gives another
/// handle.
///
/// It is an [exclusive](Durable::exclusive), permanent process with one key. If its node fails, another node
/// starts it after about 3.5 s, with its saved state and timers. Use it to elect a leader, or to run a job
/// once in a cluster.
///
/// ```
/// use throng::{durable::Singleton, prelude::*, store::Store};
///
/// struct Invoices(u64);
///
/// impl GenServer for Invoices {
///     type Args = ();
///     async fn init((): (), ctx: &mut Ctx<Self>) -> Init<Self> {
///         Ok(Invoices(ctx.load().await?))
///     }
/// }
///
/// impl Persist for Invoices {
///     type State = u64;
///     fn state(&self) -> &u64 {
///         &self.0
///     }
/// }
///
/// #[server(durable = "shop.invoices")]
/// impl Invoices {
///     #[call]
///     fn next_number(&mut self) -> u64 {
///         self.0 += 1;
///         self.0
///     }
/// }
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let node = Node::new("shop");
/// let store = Store::in_memory(&node);
/// let invoices = Singleton::<Invoices>::new("invoices", &store, ()); // in a cluster: .distributed(&cluster)
/// node.start(Supervisor::rest_for_one("shop").child(&store).child(&invoices)).await?;
/// assert_eq!(invoices.next_number().await?, 1);
/// # Ok(()) }
/// ```
pub struct Singleton<S: GenServer> {
    durable: Durable<S, String>,
    via: DurableVia<S>,
}

impl<S: Persist<Args: Clone + Sync>> Singleton<S> {
    /// Makes the singleton of a name. Each start of its process gets a clone of `args`.
    ///
    /// Its state and timers are stored under the name, which has 1 to 128 bytes and belongs to no
    /// [`Durable`]. A node takes part while the singleton is a child of a supervisor, after its store.
    pub fn new(name: &str, store: &Store, args: S::Args) -> Self {
        let durable = Durable::with_args(name, store, move |_: String| args.clone()).exclusive();
        // Its name is also its key, so that singletons spread over the nodes.
        let via = durable.via(name.to_owned());
        durable.namespace.settings.write().singletons = Vec::from_iter(via.key.clone());
        Singleton { durable, via }
    }

    /// Lets all nodes of a cluster call the singleton. Call it on each node.
    ///
    /// Without it, programs that share a store still run the process only once, but only its own program can
    /// call it.
    ///
    /// # Panics
    ///
    /// If the singleton runs, or is already distributed.
    #[must_use]
    pub fn distributed(self, cluster: &impl Hosts) -> Self {
        Singleton { durable: self.durable.distributed(cluster), ..self }
    }

    /// Sets the options, for all handles. Set them before the start. A distributed singleton avoids nodes of
    /// weight 0.
    #[must_use]
    pub fn options(self, options: DurableOptions) -> Self {
        Singleton { durable: self.durable.options(options), ..self }
    }

    /// The process, if it runs on this node now.
    pub fn whereis(&self) -> Option<Pid<S>> {
        self.durable.whereis(&self.name())
    }

    /// Asks the store for the node that runs the process. After a failure it names the failed node until the
    /// takeover.
    ///
    /// # Errors
    ///
    /// The store is unavailable.
    ///
    /// # Cancel safety
    ///
    /// A read changes nothing.
    pub async fn node(&self) -> Result<Option<String>, StoreError> {
        let Namespace { store, name, .. } = &*self.via.namespace;
        match (store.backend().is_shared(), &self.via.key) {
            (true, Ok(key)) => holder_of(store, &process_key(name, key)).await,
            _ => Ok(self.whereis().map(|_| store.node().name().to_owned())),
        }
    }

    /// As [`Durable::drain`]: gives the process to another node of the cluster.
    ///
    /// # Cancel safety
    ///
    /// After its first poll, dropping the future only stops waiting.
    pub async fn drain(&self) {
        self.durable.drain().await;
    }

    /// As [`Durable::migrate_all`]: saves the state with this program's version.
    ///
    /// # Errors
    ///
    /// The store fails, or the state was not saved.
    ///
    /// # Cancel safety
    ///
    /// The state may still be saved after the future is dropped.
    pub async fn migrate_all(&self) -> Result<u64, MigrateAllError> {
        self.durable.migrate_all().await
    }

    fn name(&self) -> String {
        self.durable.namespace.name.to_string()
    }
}

impl<S: GenServer> DurableAddress<S> for Singleton<S> {
    fn durable_via(&self) -> &DurableVia<S> {
        &self.via
    }
}

impl<S: GenServer> IntoChild for &Singleton<S> {
    type Server = DurableHost;

    fn into_child(self) -> ChildSpec<DurableHost> {
        self.durable.into_child()
    }
}

impl<S: GenServer> Clone for Singleton<S> {
    fn clone(&self) -> Self {
        Singleton { durable: self.durable.clone(), via: self.via.clone() }
    }
}

impl<S: GenServer> fmt::Debug for Singleton<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Singleton").field(&self.durable.namespace.name).finish()
    }
}
