//! `QueueDelivery`: has the process of a key started, and sends it the messages that wait.

use std::sync::Arc;

use super::{
    key::Key,
    namespace::{Namespace, NamespaceState},
    protocol::Failure,
};
use crate::remote::Destination;

/// Empties the queue of one key. Dropping it fails the messages that still wait.
pub(super) struct QueueDelivery<F> {
    namespace: Arc<Namespace>,
    /// Finds the process of the key.
    destination: F,
    key: Key,
    /// `None` when it has been emptied.
    failure: Option<Failure>,
}

impl<F: Fn(&NamespaceState, &Key) -> Option<Destination> + Send + Sync + 'static> QueueDelivery<F> {
    pub(super) fn start(namespace: Arc<Namespace>, key: Key, destination: F) {
        let node = namespace.runtime().clone();
        let delivery = QueueDelivery { namespace, destination, key, failure: Some(Failure::NoProcess) };
        node.spawn(move |_| delivery.run());
    }

    async fn run(mut self) {
        self.failure = self.namespace.locate(&self.key, || self.deliver()).await.err();
    }

    /// Returns false if the key has no process.
    fn deliver(&self) -> bool {
        let mut state = self.namespace.state.write();
        let Some(to) = (self.destination)(&state, &self.key) else { return false };
        for waiting in state.queues.take(&self.key) {
            waiting(Ok(&to));
        }
        true
    }
}

impl<F> Drop for QueueDelivery<F> {
    fn drop(&mut self) {
        if let Some(failure) = &self.failure {
            let all = self.namespace.state.write().queues.take(&self.key);
            for waiting in all {
                waiting(Err(failure));
            }
        }
    }
}
