//! The tasks that wait at one end of a buffer, in order of arrival.

use std::{collections::VecDeque, task::Waker};

#[derive(Default)]
pub(super) struct Waiters {
    /// Sorted by id.
    list: VecDeque<(u64, Waker)>,
    next_id: u64,
}

impl Waiters {
    /// Adds a waiter, or renews its waker if it is still listed. Returns its id.
    pub(super) fn register(&mut self, id: Option<u64>, waker: &Waker) -> u64 {
        if let Some((id, index)) = id.and_then(|id| Some((id, self.find(id)?))) {
            self.list[index].1.clone_from(waker);
            return id;
        }
        self.next_id += 1;
        self.list.push_back((self.next_id, waker.clone()));
        self.next_id
    }

    #[inline]
    pub(super) fn remove(&mut self, id: Option<u64>) {
        if let Some(index) = id.and_then(|id| self.find(id)) {
            self.list.remove(index);
        }
    }

    /// Removes the first waiter, to be woken when the buffer is unlocked.
    #[inline]
    pub(super) fn pop(&mut self) -> Option<Waker> {
        self.list.pop_front().map(|(_, waker)| waker)
    }

    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    fn find(&self, id: u64) -> Option<usize> {
        self.list.binary_search_by_key(&id, |(id, _)| *id).ok()
    }
}
