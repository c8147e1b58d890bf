//! Registry with unique keys.

use std::{
    any::{TypeId, type_name},
    borrow::Borrow,
    fmt,
    hash::Hash,
    sync::Arc,
};

use super::{
    RegistryKey,
    extras::RegistryExtras,
    listeners::RegistryEvent,
    node_names::is_alive,
    process_keys::ProcessKeys,
    table::{Registration, UniqueTable},
};
use crate::{
    exit::Exit,
    pid::{Pid, ProcessId},
    process::{
        Ctx,
        attachments::{self, OnExit},
    },
    process_table,
    server::{GenServer, Handler},
};

/// A registry with unique keys: one process per key. Clones share the same registry.
///
/// ```
/// # use throng_runtime::{Address, Ctx, GenServer, Handled, Handler, Init, Message, Node};
/// # use throng_runtime::{Registry, StartError};
/// struct Greet;
/// impl Message for Greet {
///     type Reply = String;
/// }
/// struct Room(String);
/// impl GenServer for Room {
///     type Args = String;
///     async fn init(name: String, _: &mut Ctx<Self>) -> Init<Self> {
///         Ok(Room(name))
///     }
/// }
/// impl Handler<Greet> for Room {
///     async fn handle(&mut self, _: Greet, _: &mut Ctx<Self>) -> Handled<Greet> {
///         Ok(format!("welcome to {}", self.0))
///     }
/// }
///
/// # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let node = Node::new("example");
/// let rooms = Registry::<String>::new();
/// let lobby = rooms.via("lobby".to_owned());
/// let room = Room::child("the lobby".to_owned()).via(lobby.clone());
/// let first = node.start(room.clone()).await?;
/// assert_eq!(lobby.call(Greet).await?, "welcome to the lobby");
///
/// // Only one process can register under a key.
/// assert!(matches!(node.start(room).await, Err(StartError::AlreadyStarted { holder, .. }) if holder == first.id()));
/// # Ok(()) }
/// ```
pub struct Registry<K, V = ()> {
    shared: Arc<UniqueTables<K, V>>,
}

struct UniqueTables<K, V> {
    table: UniqueTable<K, V>,
    process_keys: ProcessKeys<K>,
    extras: RegistryExtras<K, V>,
}

impl<K: RegistryKey, V: Clone + Send + Sync + 'static> Registry<K, V> {
    /// Makes an empty registry.
    pub fn new() -> Self {
        let table = UniqueTable::new();
        let process_keys = ProcessKeys::new();
        let extras = RegistryExtras::new();
        Self { shared: Arc::new(UniqueTables { table, process_keys, extras }) }
    }

    /// Registers the calling process under a key, with a value. Visible to all processes when it returns.
    ///
    /// # Errors
    ///
    /// A live process, possibly this one, is registered under the key.
    pub fn register<S: 'static>(&self, ctx: &Ctx<S>, key: K, value: V) -> Result<(), AlreadyRegistered> {
        self.claim(ctx.id(), TypeId::of::<S>(), &key, value).map_err(|pid| AlreadyRegistered { pid })
    }

    /// Removes the calling process' registration; false if there was none.
    pub fn unregister<S>(&self, ctx: &Ctx<S>, key: &K) -> bool {
        self.unregister_if(ctx, key, |_| true)
    }

    /// As [`unregister`](Registry::unregister), if the value matches a predicate.
    pub fn unregister_if<S>(&self, ctx: &Ctx<S>, key: &K, matches: impl FnOnce(&V) -> bool) -> bool {
        let process = ctx.id();
        let shared = &*self.shared;
        // Only its own process changes a value, so the predicate runs without a lock and may use the
        // registry.
        let own =
            |held: &Registration<V>, value: &V| (held.process == process && matches(value)).then_some(());
        if shared.table.read(key, own).is_none() {
            return false;
        }
        let event = || RegistryEvent::Unregistered { key: key.clone(), process };
        let removed = shared.table.release(key, process, |_| true, || shared.extras.listeners.notify(event));
        if removed {
            shared.process_keys.remove(process, key);
        }
        removed
    }

    /// Returns the process registered under a key, and its value; `None` if it is exiting.
    ///
    /// Takes no lock.
    pub fn lookup<Q>(&self, key: &Q) -> Option<(ProcessId, V)>
    where
        K: Borrow<Q>,
        Q: Hash + Eq + ?Sized,
    {
        self.shared.table.read(key, |held, value| Some((held.process, value.clone())))
    }

    /// As [`lookup`](Registry::lookup), if the value matches a predicate. Other values are not cloned.
    pub fn lookup_if<Q>(&self, key: &Q, matches: impl FnOnce(&V) -> bool) -> Option<(ProcessId, V)>
    where
        K: Borrow<Q>,
        Q: Hash + Eq + ?Sized,
    {
        self.shared.table.read(key, |held, value| matches(value).then(|| (held.process, value.clone())))
    }

    /// Returns the process registered under a key, if it is a server of type `S`.
    pub fn whereis<S: GenServer>(&self, key: &K) -> Option<Pid<S>> {
        self.holder_of_type(key, TypeId::of::<S>()).map(Pid::of)
    }

    #[inline]
    pub(super) fn holder_of_type(&self, key: &K, server: TypeId) -> Option<ProcessId> {
        self.shared.table.read(key, |held, _| (held.server == server).then_some(held.process))
    }

    /// Updates the value of the calling process' own registration. Returns the new and the old value; `None`
    /// if it is not registered under this key.
    pub fn update_value<S: 'static>(
        &self,
        ctx: &Ctx<S>,
        key: &K,
        update: impl FnOnce(&V) -> V,
    ) -> Option<(V, V)> {
        // Only its own process changes a value, so it can be read and written in two steps, and `update` runs
        // without a lock.
        let (server, old) = self
            .shared
            .table
            .read(key, |held, value| (held.process == ctx.id()).then(|| (held.server, value.clone())))?;
        let new = update(&old);
        self.shared.table.replace(key, Registration::new(ctx.id(), server, new.clone())).then_some((new, old))
    }

    /// Returns the value of a process under a key.
    pub fn value<Q>(&self, key: &Q, process: impl Into<ProcessId>) -> Option<V>
    where
        K: Borrow<Q>,
        Q: Hash + Eq + ?Sized,
    {
        let process = process.into();
        self.shared.table.read(key, |held, value| (held.process == process).then(|| value.clone()))
    }

    /// Returns the keys of a process, in order of registration.
    pub fn keys(&self, process: impl Into<ProcessId>) -> Vec<K> {
        self.shared.process_keys.keys(process.into())
    }

    /// Returns all registrations, in no particular order. Not an atomic snapshot.
    pub fn entries(&self) -> Vec<(K, ProcessId, V)> {
        self.select(|key, process, value| Some((key.clone(), process, value.clone())))
    }

    /// Filters and maps all registrations with a function, in no particular order. Not an atomic snapshot.
    ///
    /// ```
    /// # use throng_runtime::Registry;
    /// # let accounts = Registry::<String, u64>::new();
    /// let rich: Vec<String> = accounts.select(|name, _, balance| (*balance > 1_000_000).then(|| name.clone()));
    /// # assert!(rich.is_empty());
    /// ```
    pub fn select<R>(&self, pick: impl FnMut(&K, ProcessId, &V) -> Option<R>) -> Vec<R> {
        self.shared.table.select(pick)
    }

    /// Number of registrations.
    pub fn count(&self) -> usize {
        self.shared.table.len()
    }

    /// Calls `f` with the process registered under a key, if there is one.
    pub fn dispatch<Q>(&self, key: &Q, f: impl FnOnce(ProcessId, V))
    where
        K: Borrow<Q>,
        Q: Hash + Eq + ?Sized,
    {
        if let Some((process, value)) = self.lookup(key) {
            f(process, value);
        }
    }

    /// Registers a process that runs `S` under a key.
    pub(crate) fn claim(
        &self,
        process: ProcessId,
        server: TypeId,
        key: &K,
        value: V,
    ) -> Result<(), ProcessId> {
        let shared = &*self.shared;
        let listeners = &shared.extras.listeners;
        let notified_value = value.clone();
        process_table::slot(process).mark_holder(process);
        shared.table.claim(key, Registration::new(process, server, value), |exited| {
            if let Some(process) = exited {
                listeners.notify(|| RegistryEvent::Down { key: key.clone(), process });
            }
            listeners.notify(|| RegistryEvent::Registered {
                key: key.clone(),
                process,
                value: notified_value.clone(),
            });
        })?;
        shared.process_keys.add(process, key.clone());
        // If the process is alive after the exit hook was set, the hook will run. Otherwise it may have run
        // already.
        if !(attachments::on_exit(process, self.shared.clone()) && is_alive(process)) {
            shared.process_keys.remove(process, key);
            shared.remove_exited(key, process);
        }
        Ok(())
    }
}

/// Listeners, metadata and locks, as in [`DuplicateRegistry`](super::DuplicateRegistry).
impl<K: RegistryKey, V: Clone + Send + Sync + 'static> Registry<K, V> {
    /// Sends the calling server an event for each registration and each removal, in order for each key.
    ///
    /// As in OTP, removals at the end of a process are not included; see
    /// [`listen_to_deaths`](Registry::listen_to_deaths).
    ///
    /// A server with a bounded mailbox misses events that do not fit.
    pub fn listen<S: Handler<RegistryEvent<K, V>>>(&self, ctx: &Ctx<S>) {
        self.shared.extras.listeners.add(ctx.me(), false);
        ctx.on_exit(self.shared.clone());
    }

    /// As [`listen`](Registry::listen), including registrations that end with their process.
    ///
    /// [`RegistryEvent::Down`] is sent when the key is free, and before the monitors of the process are
    /// notified.
    pub fn listen_to_deaths<S: Handler<RegistryEvent<K, V>>>(&self, ctx: &Ctx<S>) {
        self.shared.extras.listeners.add(ctx.me(), true);
        ctx.on_exit(self.shared.clone());
    }

    /// Stores a value with the registry, one of each type. Replaces the previous one.
    ///
    /// ```
    /// # use throng_runtime::Registry;
    /// struct Capacity(usize);
    ///
    /// let rooms = Registry::<String>::new();
    /// rooms.put_meta(Capacity(100));
    /// assert_eq!(rooms.meta::<Capacity>().map(|capacity| capacity.0), Some(100));
    /// ```
    pub fn put_meta<T: Send + Sync + 'static>(&self, value: T) {
        self.shared.extras.meta.put(value);
    }

    /// Returns the stored value of a type.
    pub fn meta<T: Send + Sync + 'static>(&self) -> Option<Arc<T>> {
        self.shared.extras.meta.get()
    }

    /// Removes and returns the stored value of a type.
    pub fn take_meta<T: Send + Sync + 'static>(&self) -> Option<Arc<T>> {
        self.shared.extras.meta.remove()
    }

    /// Runs `work` under a lock for this key. Waiting callers run in order of arrival. The key need not be
    /// registered.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future, or a panic in `work`, releases the key.
    pub async fn lock<R>(&self, key: K, work: impl AsyncFnOnce() -> R) -> R {
        self.shared.extras.locks.lock(key, work).await
    }
}

impl<K: RegistryKey, V: Send + Sync + 'static> UniqueTables<K, V> {
    fn remove_exited(&self, key: &K, process: ProcessId) {
        let event = || RegistryEvent::Down { key: key.clone(), process };
        self.table.release(key, process, |_| true, || self.extras.listeners.notify(event));
    }
}

impl<K: RegistryKey, V: Send + Sync + 'static> OnExit for UniqueTables<K, V> {
    fn process_exited(&self, id: ProcessId, _: &Exit) {
        self.extras.listeners.remove(id);
        for (key, _) in self.process_keys.take(id) {
            self.remove_exited(&key, id);
        }
    }
}

impl<K: RegistryKey, V: Clone + Send + Sync + 'static> Default for Registry<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl<K, V> Clone for Registry<K, V> {
    fn clone(&self) -> Self {
        Self { shared: self.shared.clone() }
    }
}

impl<K, V> fmt::Debug for Registry<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Registry<{}, {}>", type_name::<K>(), type_name::<V>())
    }
}

/// Another process is registered under the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the key is already registered by process {pid}")]
pub struct AlreadyRegistered {
    /// The registered process.
    pub pid: ProcessId,
}
