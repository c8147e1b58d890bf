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

use openraft_rt::{
    OptionalSend, OptionalSync, Watch, WatchReceiver, WatchSender,
    watch::{RecvError, SendError},
};
use parking_lot::{RwLock, RwLockReadGuard};
use tokio::sync::Notify;

pub(crate) struct OrderedWatch;

pub(crate) struct Sender<T>(Arc<Shared<T>>);

pub(crate) struct Receiver<T> {
    shared: Arc<Shared<T>>,
    seen_version: u64,
    _counted: Arc<()>,
}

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
    pub(crate) fn new(value: T) -> Sender<T> {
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

    pub(crate) fn modify(&self, modify: impl FnOnce(&mut T)) {
        self.modify_if(|value| {
            modify(value);
            true
        });
    }

    pub(crate) fn borrow(&self) -> RwLockReadGuard<'_, T> {
        self.0.value.read()
    }

    /// Waits until `find` returns a value. It is asked after each change.
    pub(crate) async fn until<F>(&self, find: impl Fn(&T) -> Option<F>) -> F {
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
    pub(crate) fn next_change(&self) -> impl Future<Output = ()> {
        self.0.changed.notified()
    }

    fn modify_if(&self, modify: impl FnOnce(&mut T) -> bool) -> bool {
        let mut value = self.0.value.write();
        let is_modified = modify(&mut value);
        if is_modified {
            self.0.version.fetch_add(1, SeqCst);
            drop(value);
            self.0.changed.notify_waiters();
        }
        is_modified
    }
}

impl Watch for OrderedWatch {
    type Sender<T: OptionalSend + OptionalSync> = Sender<T>;
    type Receiver<T: OptionalSend + OptionalSync> = Receiver<T>;
    type Ref<'a, T: OptionalSend + 'a> = RwLockReadGuard<'a, T>;

    fn channel<T: OptionalSend + OptionalSync>(value: T) -> (Sender<T>, Receiver<T>) {
        let sender = Sender::new(value);
        let receiver = sender.subscribe();
        (sender, receiver)
    }
}

impl<T: Send + Sync> WatchSender<OrderedWatch, T> for Sender<T> {
    fn send(&self, value: T) -> Result<(), SendError<T>> {
        if Arc::strong_count(&self.0.receivers) == 1 {
            return Err(SendError(value));
        }
        self.modify(|current| *current = value);
        Ok(())
    }

    fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, modify: F) -> bool {
        self.modify_if(modify)
    }

    fn borrow_watched(&self) -> RwLockReadGuard<'_, T> {
        self.borrow()
    }

    fn subscribe(&self) -> Receiver<T> {
        Receiver {
            shared: self.0.clone(),
            seen_version: self.0.version.load(SeqCst),
            _counted: self.0.receivers.clone(),
        }
    }
}

impl<T: Send + Sync> WatchReceiver<OrderedWatch, T> for Receiver<T> {
    async fn changed(&mut self) -> Result<(), RecvError> {
        loop {
            let changed = self.shared.changed.notified();
            // In this order, so that the last change before the end is not missed.
            let has_senders = self.shared.senders.load(SeqCst) > 0;
            let version = self.shared.version.load(SeqCst);
            if mem::replace(&mut self.seen_version, version) != version {
                return Ok(());
            }
            if !has_senders {
                return Err(RecvError(()));
            }
            changed.await;
        }
    }

    fn borrow_watched(&self) -> RwLockReadGuard<'_, T> {
        self.shared.value.read()
    }

    fn borrow_and_update(&mut self) -> RwLockReadGuard<'_, T> {
        let value = self.shared.value.read();
        self.seen_version = self.shared.version.load(SeqCst);
        value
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
