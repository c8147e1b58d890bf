//! `ResolvedConflicts`: the merged duplicates that tools show.

use std::{collections::VecDeque, time::SystemTime};

use throng_runtime::MergedDuplicate;

use super::key::Key;

/// Moving processes and merged duplicates that tools list.
pub(super) const LISTED_MAX: usize = 10;

/// The duplicates that have ended, on all nodes.
#[derive(Default)]
pub(super) struct ResolvedConflicts {
    pub(super) latest: VecDeque<MergedDuplicate>,
    pub(super) count: u64,
}

impl ResolvedConflicts {
    pub(super) fn add(&mut self, key: &Key, from: &str, into: &str) {
        self.count += 1;
        self.latest.truncate(LISTED_MAX - 1);
        self.latest.push_front(MergedDuplicate {
            key: key.to_string(),
            from: from.to_owned(),
            into: into.to_owned(),
            at: SystemTime::now(),
        });
    }
}
