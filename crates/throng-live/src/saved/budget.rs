//! Lists the states that one node has saved, and chooses which to evict (pure).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::Time;

/// What each state counts for beside its bytes, so that the number of states is bounded too.
const OVERHEAD_BYTES: usize = 512;

#[derive(Debug)]
pub(super) struct Budget<V> {
    by_page: BTreeMap<Arc<str>, Saved<V>>,
    by_expiry: BTreeSet<(Time, Arc<str>)>,
    bytes: usize,
    bytes_max: usize,
}

#[derive(Debug)]
pub(super) struct Saved<V> {
    pub(super) page: Arc<str>,
    pub(super) expires: Time,
    bytes: usize,
    value: V,
}

impl<V> Budget<V> {
    pub(super) fn new(bytes_max: usize) -> Budget<V> {
        Budget { by_page: BTreeMap::new(), by_expiry: BTreeSet::new(), bytes: 0, bytes_max }
    }

    /// Adds a state. Returns the page's earlier state, and the oldest states that no longer fit.
    pub(super) fn add(&mut self, state: Saved<V>) -> Vec<Saved<V>> {
        let mut displaced = Vec::from_iter(self.remove(&state.page));
        while self.bytes + state.bytes > self.bytes_max
            && let Some(oldest) = self.remove_oldest()
        {
            displaced.push(oldest);
        }
        self.bytes += state.bytes;
        self.by_expiry.insert((state.expires, state.page.clone()));
        self.by_page.insert(state.page.clone(), state);
        displaced
    }

    pub(super) fn remove(&mut self, page: &str) -> Option<Saved<V>> {
        let state = self.by_page.remove(page)?;
        self.by_expiry.remove(&(state.expires, state.page.clone()));
        self.bytes -= state.bytes;
        Some(state)
    }

    pub(super) fn expire(&mut self, now: Time) {
        while self.by_expiry.first().is_some_and(|(expires, _)| *expires <= now) {
            self.remove_oldest();
        }
    }

    fn remove_oldest(&mut self) -> Option<Saved<V>> {
        let (_, page) = self.by_expiry.pop_first()?;
        self.remove(&page)
    }

    pub(super) fn get(&self, page: &str) -> Option<&V> {
        self.by_page.get(page).map(|state| &state.value)
    }
}

impl<V> Saved<V> {
    pub(super) fn new(page: &str, expires: Time, bytes: usize, value: V) -> Saved<V> {
        Saved { page: page.into(), expires, bytes: bytes + page.len() + OVERHEAD_BYTES, value }
    }
}
