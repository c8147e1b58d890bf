//! Listeners of a registry, which receive its events as messages.

use std::sync::Arc;

use super::node_names::is_alive;
use crate::{
    address::Address,
    pid::{Pid, ProcessId},
    server::{Handler, Message},
    sync::RwLock,
};

/// Event of a registry, sent to the servers that [listen](super::Registry::listen).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RegistryEvent<K, V> {
    /// A process registered.
    Registered {
        /// The key of the registration.
        key: K,
        /// The registered process.
        process: ProcessId,
        /// The value of the registration.
        value: V,
    },
    /// A process removed its registration.
    Unregistered {
        /// The key of the registration.
        key: K,
        /// The process that was registered.
        process: ProcessId,
    },
    /// A registration was removed at the end of its process. Only sent to servers that [listen to
    /// deaths](super::Registry::listen_to_deaths).
    Down {
        /// The key of the registration.
        key: K,
        /// The process that was registered.
        process: ProcessId,
    },
}

impl<K: Send + 'static, V: Send + 'static> Message for RegistryEvent<K, V> {
    type Reply = ();
}

pub(super) struct Listeners<K, V> {
    /// Replaced as a whole, so that no lock is held while events are sent.
    list: RwLock<Arc<Vec<Listener<K, V>>>>,
}

struct Listener<K, V> {
    process: ProcessId,
    hears_deaths: bool,
    send: Arc<dyn Fn(RegistryEvent<K, V>) + Send + Sync>,
}

impl<K: Send + 'static, V: Send + 'static> Listeners<K, V> {
    pub(super) fn new() -> Self {
        Self { list: RwLock::default() }
    }

    /// Adds a listener, or changes whether it receives `Down` events. Each listener receives an event once.
    pub(super) fn add<S: Handler<RegistryEvent<K, V>>>(&self, listener: Pid<S>, hears_deaths: bool) {
        let send = Arc::new(move |event| drop(listener.cast(event)));
        let process = listener.id();
        self.replace(process, Some(Listener { process, hears_deaths, send }));
        // It may have ended before it was added, in which case its exit hook has already run.
        if !is_alive(process) {
            self.remove(process);
        }
    }

    pub(super) fn remove(&self, process: ProcessId) {
        if self.list.read().iter().any(|known| known.process == process) {
            self.replace(process, None);
        }
    }

    /// Sends an event to the listeners. Without listeners no event is made.
    pub(super) fn notify(&self, event: impl Fn() -> RegistryEvent<K, V>) {
        if self.list.read().is_empty() {
            return;
        }
        let list = self.list.read().clone();
        for listener in list.iter() {
            let event = event();
            if listener.hears_deaths || !matches!(event, RegistryEvent::Down { .. }) {
                (listener.send)(event);
            }
        }
    }

    fn replace(&self, process: ProcessId, by: Option<Listener<K, V>>) {
        let mut list = self.list.write();
        let others = list.iter().filter(|known| known.process != process).cloned();
        *list = Arc::new(others.chain(by).collect());
    }
}

impl<K, V> Clone for Listener<K, V> {
    fn clone(&self) -> Self {
        Self { process: self.process, hears_deaths: self.hears_deaths, send: self.send.clone() }
    }
}
