//! Permanent processes: the stored list of their keys, and the starter, which keeps them running (U23).

use std::{collections::BTreeSet, mem, sync::Arc};

use tokio::{sync::Notify, time::timeout};

use crate::{
    format::{PERMANENT, name_prefix, process_key},
    lease::IdlePoll,
    process::{Keeper, Namespace, scan_interval},
    store::{KeyRange, Revision, StoreError, Transaction},
};

const PAGE_ENTRIES: usize = 1_000;

struct Starter {
    namespace: Arc<Namespace>,
    keys: BTreeSet<Arc<str>>,
    /// The revision of the entry that each change of the list rewrites.
    revision: Option<Revision>,
}

/// Adds a key to the stored list, or removes it.
pub(crate) async fn store(namespace: &Namespace, key: &str, is_permanent: bool) -> Result<(), StoreError> {
    let list = Transaction::new().put(&PERMANENT, &*namespace.name, []);
    let entry = process_key(&namespace.name, key);
    let change = if is_permanent { list.put(&PERMANENT, entry, []) } else { list.remove(&PERMANENT, entry) };
    namespace.store.commit(change).await?;
    IdlePoll::announce(&namespace.store, &PERMANENT, &namespace.name);
    wake(namespace);
    Ok(())
}

#[derive(Default)]
pub(crate) struct StarterWakeup(Notify);

/// Wakes the starter after a change of the permanent keys, or of their owners.
pub(crate) fn wake(namespace: &Namespace) {
    namespace.extension::<StarterWakeup>().0.notify_one();
}

/// Runs the starter.
pub(crate) async fn run(namespace: Arc<Namespace>) {
    let singletons = namespace.settings.read().singletons.clone();
    let keys = singletons.iter().cloned().collect();
    let mut starter = Starter { namespace: namespace.clone(), keys, revision: None };
    let mut read_digest = None;
    let mut poll = IdlePoll::new(&PERMANENT, &namespace.name);
    loop {
        let digest = namespace.lists_digest();
        let is_current = if digest.is_some() { digest == read_digest } else { !poll.begin(&namespace.store) };
        if !is_current && singletons.is_empty() && namespace.host().is_none_or(|host| host.is_active()) {
            // The deliverer reports the errors of the store.
            read_digest = starter.read_list().await.ok().and(digest);
        }
        for key in starter.keys.iter() {
            starter.keep_if_own(key);
        }
        if timeout(scan_interval(&namespace), namespace.extension::<StarterWakeup>().0.notified())
            .await
            .is_ok()
        {
            read_digest = None;
            poll.reset();
        }
    }
}

impl Starter {
    /// Reads the list if it has changed, and ends the processes that have left it.
    async fn read_list(&mut self) -> Result<(), StoreError> {
        let Namespace { store, name, directory, .. } = &*self.namespace;
        let revision = store.get(&PERMANENT, name.as_bytes()).await?.map(|entry| entry.revision);
        if revision == self.revision {
            return Ok(());
        }
        let mut range = KeyRange::prefix(name_prefix(name));
        let mut keys = BTreeSet::new();
        while let page = store.scan(&PERMANENT, range.clone(), PAGE_ENTRIES).await?
            && let Some(last) = page.last()
        {
            range = range.after(last.key.clone());
            keys.extend(
                page.iter().map(|entry| Arc::from(String::from_utf8_lossy(&entry.key[name.len() + 1..]))),
            );
        }
        let before = mem::replace(&mut self.keys, keys);
        for queue in before.difference(&self.keys).filter_map(|key| directory.find(key)) {
            queue.stop();
        }
        self.revision = revision;
        Ok(())
    }

    fn keep_if_own(&self, key: &Arc<str>) {
        let namespace = &self.namespace;
        let processes_max = self.namespace.options().processes_max;
        if namespace.host().is_some_and(|host| !host.delivers_to(key)) {
            if let Some(queue) = namespace.directory.find(key) {
                queue.set_permanent(false);
            }
            return;
        }
        if let Ok((queue, is_new)) = namespace.directory.find_or_add(key, processes_max) {
            queue.set_permanent(true);
            if is_new {
                Keeper::spawn(namespace.clone(), queue);
            }
        }
    }
}
