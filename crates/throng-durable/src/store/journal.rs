//! The journal of a back end: the keys that its recent commits have written, without values (U81).
//!
//! The back end keeps it, so it has the commits of all programs, whatever their release.

use std::collections::VecDeque;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::{Transaction, limits::PAGE_BYTES};
use crate::random::random_u64;

const MEMORY_BYTES_MAX: usize = 16 << 20;

/// The spaces whose keys are in a journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[allow(missing_docs, reason = "each variant is named after its space")]
pub enum JournalSpace {
    Processes,
    Items,
    Cleanup,
    Slots,
}

/// A key that was written or removed.
pub type JournalKey = (JournalSpace, Vec<u8>);

/// How far a journal has been read. Only its back end interprets it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalPosition {
    /// Tells this journal from others, such as that of a restored store.
    pub origin: u64,
    /// It grows with the commits.
    pub index: u64,
    /// In PostgreSQL: the unread transactions below `index`.
    pub pending: Vec<u64>,
    /// In PostgreSQL: the number of purges before the journal was last read to its end.
    pub purges: u64,
}

/// The next keys of a journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JournalPage {
    /// They may repeat, and include the keys of conflicts. `None` is a *gap*: the journal does not have the
    /// keys before `position`, which is then its end.
    pub keys: Option<Vec<JournalKey>>,
    /// Where the next page begins.
    pub position: JournalPosition,
    /// Otherwise the pages so far have all commits that were acknowledged before this read.
    pub has_more: bool,
}

/// A journal in memory. It keeps nothing until it is first read.
#[derive(Debug, Default)]
pub struct MemoryJournal(Mutex<Option<RecentKeys>>);

#[derive(Debug, Default)]
struct RecentKeys {
    origin: u64,
    first_index: u64,
    keys: VecDeque<JournalKey>,
    /// The keys of the batch that is being committed.
    announced: Vec<JournalKey>,
    bytes: usize,
}

impl JournalSpace {
    /// The space without a feed that has this name.
    pub fn named(name: &str) -> Option<JournalSpace> {
        match name {
            "throng.processes" => Some(JournalSpace::Processes),
            "throng.items" => Some(JournalSpace::Items),
            "throng.cleanup" => Some(JournalSpace::Cleanup),
            "throng.slots" => Some(JournalSpace::Slots),
            _ => None,
        }
    }
}

/// The keys of a batch that belong into a journal.
pub fn journal_keys(batch: &[Transaction]) -> impl Iterator<Item = JournalKey> {
    let writes = batch.iter().flat_map(|transaction| &transaction.writes);
    writes.filter_map(|write| Some((JournalSpace::named(write.space.name())?, write.key.clone())))
}

impl JournalPosition {
    /// A position in a journal whose commits have one order.
    pub fn at(origin: u64, index: u64) -> JournalPosition {
        JournalPosition { origin, index, ..JournalPosition::default() }
    }
}

impl JournalPage {
    /// A gap that reaches to the end of the journal.
    pub fn gap(end: JournalPosition) -> JournalPage {
        JournalPage { keys: None, position: end, has_more: false }
    }
}

impl MemoryJournal {
    /// Adds the keys of a batch to each last page, until it is pushed. A back end whose values can be read
    /// before that calls it first, so that a reader of a value can find the other keys of its commit.
    pub fn announce(&self, batch: &[Transaction]) {
        if let Some(recent) = &mut *self.0.lock() {
            recent.announced = journal_keys(batch).collect();
        }
    }

    /// Adds a batch before it is acknowledged. A reader of its keys has to see its values.
    pub fn push(&self, batch: &[Transaction]) {
        let Some(recent) = &mut *self.0.lock() else { return };
        recent.announced.clear();
        for key in journal_keys(batch) {
            recent.bytes += memory_of(&key);
            recent.keys.push_back(key);
        }
        while recent.bytes > MEMORY_BYTES_MAX
            && let Some(key) = recent.keys.pop_front()
        {
            recent.bytes -= memory_of(&key);
            recent.first_index += 1;
        }
    }

    /// Gives all readers a gap, after a change that was no commit.
    pub fn reset(&self) {
        *self.0.lock() = None;
    }

    /// As [`Backend::read_journal`](super::Backend::read_journal).
    pub fn read(&self, since: Option<JournalPosition>) -> JournalPage {
        let mut recent = self.0.lock();
        let recent =
            recent.get_or_insert_with(|| RecentKeys { origin: random_u64(), ..RecentKeys::default() });
        let end = recent.first_index + recent.keys.len() as u64;
        let is_known = |since: &JournalPosition| {
            since.origin == recent.origin && (recent.first_index..=end).contains(&since.index)
        };
        let Some(mut position) = since.filter(is_known) else {
            return JournalPage::gap(JournalPosition::at(recent.origin, end));
        };
        let mut keys = Vec::new();
        let mut bytes = 0;
        while position.index < end && bytes < PAGE_BYTES {
            let key = &recent.keys[(position.index - recent.first_index) as usize];
            bytes += memory_of(key);
            keys.push(key.clone());
            position.index += 1;
        }
        if position.index == end {
            keys.extend_from_slice(&recent.announced);
        }
        JournalPage { keys: Some(keys), has_more: position.index < end, position }
    }
}

fn memory_of((_, key): &JournalKey) -> usize {
    2 * size_of::<JournalKey>() + key.len()
}

#[cfg(test)]
mod tests {
    use super::{super::Space, *};

    #[test]
    fn u81_keys_beyond_the_limit_leave_a_gap() {
        let batch = [Transaction::new().remove(&Space::new("throng.items"), vec![0; MEMORY_BYTES_MAX / 2])];
        let journal = MemoryJournal::default();
        let first = journal.read(None).position;
        journal.push(&batch);
        let second = journal.read(Some(first.clone())).position;
        journal.push(&batch);
        assert!(journal.read(Some(first)).keys.is_none());
        assert_eq!(journal.read(Some(second)).keys.map(|keys| keys.len()), Some(1));
    }
}
