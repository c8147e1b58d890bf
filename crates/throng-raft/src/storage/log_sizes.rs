//! The sizes of a log's parts, to purge it by bytes. Pure.
//!
//! A limit on the number of entries would not do, because their sizes differ by a factor of ten thousand.

use std::collections::VecDeque;

/// Entries are counted in groups of about this size.
const GROUP_BYTES: u64 = 16 << 10;

#[derive(Debug, Default)]
pub(super) struct LogSizes {
    /// The last index of each group, and its size.
    groups: VecDeque<(u64, u64)>,
}

impl LogSizes {
    pub(super) fn push(&mut self, index: u64, bytes: usize) {
        match self.groups.back_mut() {
            Some(last) if last.1 < GROUP_BYTES => *last = (index, last.1 + bytes as u64),
            _ => self.groups.push_back((index, bytes as u64)),
        }
    }

    pub(super) fn truncate(&mut self, first_removed: u64) {
        while self.groups.pop_back_if(|(last, _)| *last >= first_removed).is_some() {}
    }

    pub(super) fn purge(&mut self, last_removed: u64) {
        while self.groups.pop_front_if(|(last, _)| *last <= last_removed).is_some() {}
    }

    /// The last index that has to be removed, so that at most this many bytes remain.
    pub(super) fn excess(&self, bytes_max: u64) -> Option<u64> {
        let mut kept = 0;
        let is_too_much = |(_, bytes): &&(u64, u64)| {
            kept += bytes;
            kept > bytes_max
        };
        self.groups.iter().rev().find(is_too_much).map(|(last, _)| *last)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_excess_leaves_the_newest_entries_within_the_limit() {
        let mut sizes = LogSizes::default();
        for index in 1..=10 {
            sizes.push(index, GROUP_BYTES as usize / 2);
        }
        assert_eq!([5, 2, 0].map(|groups| sizes.excess(groups * GROUP_BYTES)), [None, Some(6), Some(10)]);
        sizes.purge(6);
        assert_eq!(sizes.excess(2 * GROUP_BYTES), None);
        sizes.truncate(9);
        assert_eq!(sizes.excess(0), Some(8));
    }
}
