//! A value whose changes wake its receivers in the order in which they began to wait.
//!
//! tokio's `watch` wakes them in a random order, so a simulation would not repeat.

use std::{
    mem,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering::SeqCst},
    },
};

use parking_lot::{RwLock, RwLockReadGuard};
use tokio::sync::Notify;

/// Changes the value. The watch is closed when the last sender is dropped.
#[derive(Debug)]
pub struct Sender<T>(Arc<Shared<T>>);

/// Reads the value, and waits for its changes.
#[derive(Debug)]
pub struct Receiver<T> {
    shared: Arc<Shared<T>>,
    seen_version: u64,
    _counted: Arc<()>,
}

#[derive(Debug)]
struct Shared<T> {
    value: RwLock<T>,
    /// It changes under the write lock.
    version: AtomicU64,
    senders: AtomicUsize,
    /// Each receiver has a clone.
    receivers: Arc<()>,
    changed: Notify,
}

impl<T> Sender<T> {
    /// Makes a watch without receivers.
    pub fn new(value: T) -> Sender<T> {
        let version = AtomicU64::new(0);
        let senders = AtomicUsize::new(1);
        let receivers = Arc::default();
        Sender(Arc::new(Shared {
            value: RwLock::new(value),
            version,
            senders,
            receivers,
            changed: Notify::new(),
        }))
    }

    /// Replaces the value.
    pub fn set(&self, value: T) {
        self.modify(|current| *current = value);
    }

    /// Changes the value.
    pub fn modify(&self, modify: impl FnOnce(&mut T)) {
        self.modify_if(|value| {
            modify(value);
            true
        });
    }

    /// Wakes the receivers only if `modify` returns true, and returns the same.
    pub fn modify_if(&self, modify: impl FnOnce(&mut T) -> bool) -> bool {
        let mut value = self.0.value.write();
        let is_modified = modify(&mut value);
        if is_modified {
            self.0.version.fetch_add(1, SeqCst);
            drop(value);
            self.0.changed.notify_waiters();
        }
        is_modified
    }

    /// The current value.
    pub fn borrow(&self) -> RwLockReadGuard<'_, T> {
        self.0.value.read()
    }

    /// Waits until `find` returns a value. It is asked after each change.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn until<F>(&self, find: impl Fn(&T) -> Option<F>) -> F {
        loop {
            let changed = self.0.changed.notified();
            let found = find(&self.borrow());
            match found {
                Some(found) => return found,
                None => changed.await,
            }
        }
    }

    /// Ends at the first change after this call.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub fn next_change(&self) -> impl Future<Output = ()> {
        self.0.changed.notified()
    }

    /// Makes a receiver that has seen the current value.
    pub fn subscribe(&self) -> Receiver<T> {
        Receiver {
            shared: self.0.clone(),
            seen_version: self.0.version.load(SeqCst),
            _counted: self.0.receivers.clone(),
        }
    }

    /// Whether a receiver exists.
    pub fn has_receivers(&self) -> bool {
        Arc::strong_count(&self.0.receivers) > 1
    }
}

impl<T> Receiver<T> {
    /// Waits for a value that it has not seen. Returns false if the watch is closed instead.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn wait_for_change(&mut self) -> bool {
        loop {
            let changed = self.shared.changed.notified();
            // In this order, so that the last change before the end is not missed.
            let is_closed = self.is_closed();
            let version = self.shared.version.load(SeqCst);
            if mem::replace(&mut self.seen_version, version) != version {
                return true;
            }
            if is_closed {
                return false;
            }
            changed.await;
        }
    }

    /// The current value, which then counts as seen.
    pub fn borrow_and_update(&mut self) -> RwLockReadGuard<'_, T> {
        let value = self.shared.value.read();
        self.seen_version = self.shared.version.load(SeqCst);
        value
    }

    /// The current value.
    pub fn borrow(&self) -> RwLockReadGuard<'_, T> {
        self.shared.value.read()
    }

    /// Whether all senders are gone.
    pub fn is_closed(&self) -> bool {
        self.shared.senders.load(SeqCst) == 0
    }
}

impl<T: Clone> Receiver<T> {
    /// Returns the value once it is wanted, or once the watch is closed.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn wait_for(mut self, is_wanted: impl Fn(&T) -> bool) -> T {
        loop {
            let value = self.borrow_and_update().clone();
            if is_wanted(&value) || !self.wait_for_change().await {
                return value;
            }
        }
    }

    /// Returns the value once the watch is closed.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future only stops waiting.
    pub async fn last(self) -> T {
        self.wait_for(|_| false).await
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Sender<T> {
        self.0.senders.fetch_add(1, SeqCst);
        Sender(self.0.clone())
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        if self.0.senders.fetch_sub(1, SeqCst) == 1 {
            self.0.changed.notify_waiters();
        }
    }
}

impl<T> Clone for Receiver<T> {
    fn clone(&self) -> Receiver<T> {
        Receiver {
            shared: self.shared.clone(),
            seen_version: self.seen_version,
            _counted: self.shared.receivers.clone(),
        }
    }
}
