//! Addresses from keys of a registry.

use std::{any::TypeId, fmt};

use super::{Registry, RegistryKey};
use crate::{
    address::{Naming, Via},
    pid::{Pid, ProcessId},
    server::GenServer,
};

impl<K, V> Registry<K, V>
where
    K: RegistryKey + fmt::Debug,
    V: Clone + Default + Send + Sync + 'static,
{
    /// Returns a key as an address of a server of type `S`. The process is looked up at each use.
    ///
    /// Passed to [`ChildSpec::via`](crate::ChildSpec::via), it registers the child before `init` runs, with
    /// the default value, which [`update_value`](Registry::update_value) changes.
    pub fn via<S: GenServer>(&self, key: K) -> Via<S> {
        Via::new(InRegistry { registry: self.clone(), key })
    }
}

struct InRegistry<K, V> {
    registry: Registry<K, V>,
    key: K,
}

impl<K, V, S> Naming<S> for InRegistry<K, V>
where
    K: RegistryKey + fmt::Debug,
    V: Clone + Default + Send + Sync + 'static,
    S: GenServer,
{
    fn whereis(&self) -> Option<Pid<S>> {
        self.registry.whereis(&self.key)
    }

    fn claim(&self, pid: Pid<S>) -> Result<(), ProcessId> {
        self.registry.claim(pid.id(), TypeId::of::<S>(), &self.key, V::default())
    }

    fn describe(&self) -> String {
        let words = format!("{:?}", self.key);
        // Text is shown without its quotes, as logs add their own. Escaped characters stay escaped.
        let text = words.strip_prefix('"').and_then(|words| words.strip_suffix('"'));
        text.map_or_else(|| words.clone(), str::to_owned)
    }

    fn any_holder(&self) -> Option<ProcessId> {
        self.registry.lookup(&self.key).map(|(holder, _)| holder)
    }
}
