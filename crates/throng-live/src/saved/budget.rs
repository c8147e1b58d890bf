//! Lists the states that one node has saved, and chooses which to evict (pure).

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
    sync::Arc,
};

use super::Time;
use crate::visitor::Visitor;

/// What each state counts for beside its bytes, so that the number of states is bounded too.
const OVERHEAD_BYTES: usize = 512;
/// A page needs one state, but each join that its client has given up leaves another.
const PAGE_STATES_MAX: usize = 8;

#[derive(Debug)]
pub(super) struct Budget<V> {
    by_view: BTreeMap<Arc<str>, Saved<V>>,
    by_expiry: BTreeSet<(Time, Arc<str>)>,
    by_holder: BTreeMap<u64, Holding>,
    bytes: usize,
    bytes_max: usize,
    /// Counts saves and reads.
    uses: u64,
}

/// The states of one person or network.
#[derive(Debug, Default)]
struct Holding {
    by_expiry: BTreeSet<(Time, Arc<str>)>,
    bytes: usize,
}

#[derive(Debug)]
pub(super) struct Saved<V> {
    visitor: Visitor,
    pub(super) view: Arc<str>,
    pub(super) expires: Time,
    bytes: usize,
    last_use: u64,
    value: V,
}

impl<V> Budget<V> {
    pub(super) fn new(bytes_max: usize) -> Budget<V> {
        Budget {
            by_view: BTreeMap::new(),
            by_expiry: BTreeSet::new(),
            by_holder: BTreeMap::new(),
            bytes: 0,
            bytes_max,
            uses: 0,
        }
    }

    /// Adds a state. Returns the view's earlier state, and the oldest states that no longer fit.
    pub(super) fn add(&mut self, state: Saved<V>) -> Vec<Saved<V>> {
        let mut displaced = Vec::from_iter(self.remove(&state.view));
        displaced.extend(self.make_room_in(page_of(&state.view)));
        for (holder, share) in state.visitor.shares(self.bytes_max as u64) {
            while let Some(holding) = self.by_holder.get(&holder)
                && (holding.bytes + state.bytes) as u64 > share
                && let Some((_, oldest)) = holding.by_expiry.first().cloned()
            {
                displaced.extend(self.remove(&oldest));
            }
            let holding = self.by_holder.entry(holder).or_default();
            holding.bytes += state.bytes;
            holding.by_expiry.insert((state.expires, state.view.clone()));
        }
        while self.bytes + state.bytes > self.bytes_max
            && let Some(oldest) = self.remove_oldest()
        {
            displaced.push(oldest);
        }
        self.bytes += state.bytes;
        self.by_expiry.insert((state.expires, state.view.clone()));
        let view = state.view.clone();
        self.by_view.insert(view.clone(), state);
        self.touch(&view);
        displaced
    }

    pub(super) fn remove(&mut self, view: &str) -> Option<Saved<V>> {
        let state = self.by_view.remove(view)?;
        self.by_expiry.remove(&(state.expires, state.view.clone()));
        self.bytes -= state.bytes;
        for holder in [state.visitor.person, state.visitor.network] {
            let holding = self.by_holder.get_mut(&holder).expect("each state is listed for its holders");
            holding.bytes -= state.bytes;
            holding.by_expiry.remove(&(state.expires, state.view.clone()));
            if holding.by_expiry.is_empty() {
                self.by_holder.remove(&holder);
            }
        }
        Some(state)
    }

    pub(super) fn expire(&mut self, now: Time) {
        while self.by_expiry.first().is_some_and(|(expires, _)| *expires <= now) {
            self.remove_oldest();
        }
    }

    /// Notes a use of a state, which then is the last of its page to be displaced.
    pub(super) fn touch(&mut self, view: &str) {
        self.uses += 1;
        if let Some(state) = self.by_view.get_mut(view) {
            state.last_use = self.uses;
        }
    }

    fn make_room_in(&mut self, page: &str) -> Option<Saved<V>> {
        let following = self.by_view.range::<str, _>((Bound::Included(page), Bound::Unbounded));
        let states = following.take_while(|(view, _)| page_of(view) == page);
        if states.clone().count() < PAGE_STATES_MAX {
            return None;
        }
        let (view, _) = states.min_by_key(|(_, state)| state.last_use)?;
        let view = view.clone();
        self.remove(&view)
    }

    fn remove_oldest(&mut self) -> Option<Saved<V>> {
        let (_, view) = self.by_expiry.pop_first()?;
        self.remove(&view)
    }

    pub(super) fn get(&self, view: &str) -> Option<&V> {
        self.by_view.get(view).map(|state| &state.value)
    }
}

impl<V> Saved<V> {
    pub(super) fn new(view: &str, visitor: Visitor, expires: Time, bytes: usize, value: V) -> Saved<V> {
        Saved {
            visitor,
            view: view.into(),
            expires,
            bytes: bytes + view.len() + OVERHEAD_BYTES,
            last_use: 0,
            value,
        }
    }
}

/// The name of a view up to and including its colon.
pub(super) fn page_of(view: &str) -> &str {
    view.split_inclusive(':').next().unwrap_or(view)
}
