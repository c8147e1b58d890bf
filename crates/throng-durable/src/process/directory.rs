//! The directory: the queues of the keys that are in use on this node.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
};

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::queue::{KeyQueue, Refusal};

#[derive(Default)]
pub(crate) struct Directory {
    state: Mutex<DirectoryState>,
    emptied: Notify,
    /// The keys whose records are being removed.
    reserved: Mutex<BTreeSet<Arc<str>>>,
    released: Notify,
}

/// Keeps a new process of a key from loading its record.
pub(crate) struct Reservation<'a> {
    directory: &'a Directory,
    key: Arc<str>,
}

#[derive(Default)]
struct DirectoryState {
    is_open: bool,
    queues: BTreeMap<Arc<str>, Arc<KeyQueue>>,
}

impl Directory {
    pub(crate) fn open(&self) {
        self.state.lock().is_open = true;
    }

    /// Returns the queue of a key, and whether it is new. A new queue needs a keeper.
    pub(crate) fn find_or_add(
        &self,
        key: &Arc<str>,
        keys_max: usize,
    ) -> Result<(Arc<KeyQueue>, bool), Refusal> {
        let mut state = self.state.lock();
        match state.queues.get(key) {
            _ if !state.is_open => Err(Refusal::NotRunning),
            Some(queue) => Ok((queue.clone(), false)),
            None if state.queues.len() >= keys_max => Err(Refusal::Overloaded),
            None => {
                let queue = Arc::new(KeyQueue::new(key.clone()));
                state.queues.insert(key.clone(), queue.clone());
                Ok((queue, true))
            }
        }
    }

    /// Closes and removes a queue.
    pub(crate) fn remove(&self, queue: &Arc<KeyQueue>) {
        let mut state = self.state.lock();
        queue.close();
        self.unlist(&mut state, queue);
    }

    /// Closes and removes a queue that has no requests. Returns whether it did.
    pub(super) fn remove_if_empty(&self, queue: &Arc<KeyQueue>) -> bool {
        let mut state = self.state.lock();
        let is_closed = queue.close_if_empty();
        if is_closed {
            self.unlist(&mut state, queue);
        }
        is_closed
    }

    fn unlist(&self, state: &mut DirectoryState, queue: &Arc<KeyQueue>) {
        // After a restart of the host, the key may have another queue.
        if state.queues.get(&queue.key).is_some_and(|listed| Arc::ptr_eq(listed, queue)) {
            state.queues.remove(&queue.key);
        }
        if state.queues.is_empty() {
            self.emptied.notify_waiters();
        }
    }

    /// Refuses further requests, and waits until the processes have handled and committed the others.
    pub(crate) async fn drain(&self) {
        let queues: Vec<_> = {
            let mut state = self.state.lock();
            state.is_open = false;
            state.queues.values().cloned().collect()
        };
        for queue in queues {
            queue.stop();
        }
        self.until_empty().await;
    }

    pub(crate) async fn until_empty(&self) {
        let emptied = self.emptied.notified();
        if self.len() > 0 {
            emptied.await;
        }
    }

    /// Closes all queues, whose keepers then kill their processes.
    pub(crate) fn close(&self) {
        let DirectoryState { queues, .. } = mem::take(&mut *self.state.lock());
        for queue in queues.values() {
            queue.close();
        }
        self.emptied.notify_waiters();
    }

    /// Reserves a key, unless it is in use or reserved.
    pub(crate) fn reserve(&self, key: &str) -> Option<Reservation<'_>> {
        let state = self.state.lock();
        let is_free = !state.queues.contains_key(key) && self.reserved.lock().insert(key.into());
        is_free.then(|| Reservation { directory: self, key: key.into() })
    }

    /// Waits until a key in the directory has no reservation.
    pub(crate) async fn until_released(&self, key: &str) {
        loop {
            let released = self.released.notified();
            if !self.reserved.lock().contains(key) {
                return;
            }
            released.await;
        }
    }

    pub(crate) fn find(&self, key: &str) -> Option<Arc<KeyQueue>> {
        self.state.lock().queues.get(key).cloned()
    }

    pub(crate) fn queues(&self) -> Vec<Arc<KeyQueue>> {
        self.state.lock().queues.values().cloned().collect()
    }

    pub(crate) fn len(&self) -> usize {
        self.state.lock().queues.len()
    }

    pub(crate) fn is_open(&self) -> bool {
        self.state.lock().is_open
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.directory.reserved.lock().remove(&self.key);
        self.directory.released.notify_waiters();
    }
}
