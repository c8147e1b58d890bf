//! The uncommitted changes of a table: the last change of each key, in the order of the writes. Pure.

use std::collections::HashMap;

use super::EncodedChange;

#[derive(Default)]
pub(super) struct Changes {
    /// A change that a later change has replaced is `None`.
    ordered: Vec<Option<EncodedChange>>,
    /// The index in `ordered` of each key's change.
    indexes: HashMap<Vec<u8>, usize>,
    bytes: usize,
}

impl Changes {
    pub(super) fn push(&mut self, change: EncodedChange) {
        if let Some(earlier) = self.indexes.insert(change.key.clone(), self.ordered.len()) {
            self.bytes -= self.ordered[earlier].take().map_or(0, |replaced| replaced.bytes());
        }
        self.bytes += change.bytes();
        self.ordered.push(Some(change));
    }

    pub(super) fn append(&mut self, later: Changes) {
        if self.is_empty() {
            *self = later;
        } else {
            for change in later.ordered.into_iter().flatten() {
                self.push(change);
            }
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.indexes.is_empty()
    }

    /// Their size in a commit, where each change also has the name of its table.
    pub(super) fn bytes(&self, name_bytes: usize) -> usize {
        self.bytes + self.indexes.len() * name_bytes
    }

    pub(super) fn into_vec(self) -> Vec<EncodedChange> {
        self.ordered.into_iter().flatten().collect()
    }
}
