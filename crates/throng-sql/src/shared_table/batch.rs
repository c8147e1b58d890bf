//! Runs the closures of waiting writes on a copy of the contents, and collects their changes.

use std::{
    any::Any,
    collections::HashSet,
    panic::{AssertUnwindSafe, catch_unwind},
    thread,
};

use tokio::sync::oneshot;

use super::{
    SharedKey, SharedValue,
    contents::{Contents, SizeLimits},
    error::SharedTableError,
    format::EncodedChange,
};

/// A batch ends with the write that exceeds this size.
const BATCH_BYTES_MAX: usize = 4 << 20;

/// The result of a closure, whose type only its caller knows.
pub(super) type AnyResult = Box<dyn Any + Send>;
/// The outer error is a panic in the user's code.
pub(super) type Outcome = thread::Result<Result<AnyResult, SharedTableError>>;
pub(super) type UpdateFn<V> = Box<dyn FnMut(&mut Option<V>) -> AnyResult + Send>;

pub(super) struct PendingWrite<K, V> {
    pub(super) key: K,
    pub(super) update: UpdateFn<V>,
    pub(super) reply: oneshot::Sender<Outcome>,
}

impl<K, V> PendingWrite<K, V> {
    pub(super) fn answer(self, outcome: Outcome) {
        // An error means that the caller has stopped waiting.
        let _ = self.reply.send(outcome);
    }
}

/// The uncommitted result of a batch of writes.
pub(super) struct Batch<K: SharedKey, V> {
    pub(super) contents: Contents<K, V>,
    /// The last change of each key, in the order of the writes.
    pub(super) changes: Vec<EncodedChange>,
    /// One for each write that the batch includes.
    pub(super) outcomes: Vec<Outcome>,
}

impl<K: SharedKey, V: SharedValue> Batch<K, V> {
    pub(super) fn new(
        contents: Contents<K, V>,
        writes: &mut [PendingWrite<K, V>],
        limits: SizeLimits,
    ) -> Self {
        let (mut batch, mut bytes) = (Self { contents, changes: Vec::new(), outcomes: Vec::new() }, 0);
        for write in writes {
            let earlier = batch.changes.len();
            let outcome = catch_unwind(AssertUnwindSafe(|| batch.run(write, limits)));
            batch.outcomes.push(outcome);
            bytes += batch.changes.get(earlier).map_or(0, EncodedChange::bytes);
            if bytes > BATCH_BYTES_MAX {
                break;
            }
        }
        let mut keys = HashSet::new();
        batch.changes.reverse();
        batch.changes.retain(|change| keys.insert(change.key.clone()));
        batch.changes.reverse();
        batch.contents.cursor.position += batch.changes.len() as u64;
        batch
    }

    fn run(
        &mut self,
        write: &mut PendingWrite<K, V>,
        limits: SizeLimits,
    ) -> Result<AnyResult, SharedTableError> {
        let mut value = self.contents.get(&write.key).cloned();
        let result = (write.update)(&mut value);
        self.changes.extend(self.contents.write(&write.key, value.as_ref(), limits)?);
        Ok(result)
    }
}
