//! Finds the open sessions of a key that an item belongs to (V6, pure).

use std::{collections::VecDeque, ops::Range};

use crate::{
    graph::{KeyHasher, KeyMap},
    kind::Key,
};

pub(super) struct SessionIndex<K> {
    gap: i64,
    keys: KeyMap<K, KeySessions>,
    /// The keys whose last session has ended, with that end, in that order.
    ended: VecDeque<(i64, K)>,
}

struct KeySessions {
    /// An earlier item might overlap a session that was emitted.
    time_min: i64,
    /// The spans and ids of the open sessions, in the order of time. They do not overlap.
    open: VecDeque<(Range<i64>, i64)>,
}

/// Where an item belongs.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Session {
    /// It would change a session that is complete, or make one.
    Complete,
    New,
    Open(i64),
    /// It joins two open sessions.
    Between(i64, i64),
}

impl<K: Key> SessionIndex<K> {
    pub(super) fn new(gap: i64, hasher: KeyHasher) -> Self {
        Self { gap, keys: KeyMap::with_hasher(hasher), ended: VecDeque::new() }
    }

    /// Notes the span of a session, which replaces the sessions that it overlaps.
    pub(super) fn set(&mut self, key: K, id: i64, span: Range<i64>, complete_until: i64) {
        // The sessions of a key that was forgotten had ended by then.
        let time_min = complete_until.saturating_sub(self.gap);
        let sessions = self.keys.entry(key).or_insert(KeySessions { time_min, open: VecDeque::new() });
        let overlapped = sessions.overlapping(&span);
        sessions.open.drain(overlapped.clone());
        sessions.open.insert(overlapped.start, (span, id));
    }

    /// Notes that a session is complete.
    pub(super) fn end(&mut self, key: &K, span: &Range<i64>) {
        let Some(sessions) = self.keys.get_mut(key) else { return };
        sessions.open.drain(sessions.overlapping(span));
        sessions.time_min = sessions.time_min.max(span.end);
        if sessions.open.is_empty() {
            self.ended.push_back((span.end, key.clone()));
        }
    }

    /// Forgets the keys whose sessions no item can overlap any more.
    pub(super) fn forget_ended(&mut self, complete_until: i64) {
        let before = complete_until.saturating_sub(self.gap);
        while let Some((_, key)) = self.ended.pop_front_if(|(end, _)| *end <= before) {
            if self
                .keys
                .get(&key)
                .is_some_and(|sessions| sessions.open.is_empty() && sessions.time_min <= before)
            {
                self.keys.remove(&key);
            }
        }
    }

    /// `span` is the session of the item alone.
    pub(super) fn find(&self, key: &K, span: &Range<i64>, complete_until: i64) -> Session {
        let sessions = self.keys.get(key);
        let ids = sessions.into_iter().flat_map(|sessions| sessions.open.range(sessions.overlapping(span)));
        let mut ids = ids.map(|(_, id)| *id);
        match (ids.next(), ids.next()) {
            _ if sessions.is_some_and(|sessions| span.start < sessions.time_min) => Session::Complete,
            (Some(first), Some(second)) => Session::Between(first, second),
            (Some(id), None) => Session::Open(id),
            _ if span.end <= complete_until => Session::Complete,
            _ => Session::New,
        }
    }
}

impl KeySessions {
    fn overlapping(&self, span: &Range<i64>) -> Range<usize> {
        let first = self.open.partition_point(|(other, _)| other.end <= span.start);
        first..self.open.partition_point(|(other, _)| other.start < span.end).max(first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn v6_a_key_is_remembered_for_one_gap_after_its_last_session() {
        let mut index = SessionIndex::new(10, KeyHasher::fixed());
        index.set('a', 1, 0..10, 0);
        index.set('a', 2, 12..22, 0);
        assert_eq!(index.find(&'a', &(5..15), 0), Session::Between(1, 2));
        index.end(&'a', &(0..10));
        assert_eq!(
            [5..15, 10..20].map(|span| index.find(&'a', &span, 12)),
            [Session::Complete, Session::Open(2)]
        );
        index.end(&'a', &(12..22));
        index.forget_ended(30);
        assert_eq!(index.find(&'a', &(21..31), 30), Session::Complete);
        index.forget_ended(32);
        assert!(index.keys.is_empty());
    }
}
