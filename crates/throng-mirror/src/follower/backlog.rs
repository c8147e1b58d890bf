//! The keys that a mirror has yet to read (U82).
//!
//! It works in *rounds*. The keys that arrive during one round wait for the next, each of them once. So a
//! busy key cannot keep a round from ending.

use std::{
    collections::BTreeSet,
    mem,
    sync::{Arc, atomic::Ordering::SeqCst},
};

use throng_durable::{
    __private::{Followed, JournalKey, JournalPositions, JournalSpace, Journals},
    StoreError,
};
use tokio::time::Instant;

use crate::{definition::Definition, state::Shared};

/// Further keys stay in the journal.
const ROUND_BYTES_MAX: usize = 32 << 20;
/// What a key takes in memory besides its bytes.
const KEY_OVERHEAD_BYTES: usize = 120;
const PAGES_PER_STEP_MAX: usize = 32;
/// A journal that has more, after those of the step, grows as fast as it is read.
const PAGES_TO_END_MAX: usize = 1_000;
pub(super) const BATCH_KEYS_MAX: usize = 2_000;

pub(super) struct Backlog {
    journals: Journals,
    current: Option<Round>,
    next: Round,
    /// The keys of all calls that were answered before this request are here, or were taken.
    pub(super) filled: u64,
    has_gap: bool,
    has_unread_pages: bool,
}

#[derive(Default)]
pub(super) struct Round {
    changes: BTreeSet<Change>,
    bytes: usize,
    pub(super) positions: JournalPositions,
    /// The last request, and the time, before a read that has reached the end of the journals.
    pub(super) end: Option<(u64, Instant)>,
    pub(super) has_erasure: bool,
}

/// A key that one source has to read again.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Change {
    pub(super) owner: Owner,
    pub(super) source: usize,
    pub(super) key: JournalKey,
}

/// A durable process.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Owner {
    /// The first source that follows its `Durable`.
    pub(super) source: usize,
    pub(super) key: Arc<str>,
}

impl Backlog {
    pub(super) fn new(definition: &Definition, positions: JournalPositions) -> Backlog {
        let names = definition.sources.iter().map(|source| source.followed.name.clone());
        let journals = Journals::new(&definition.store, names.collect(), positions);
        Backlog {
            journals,
            current: None,
            next: Round::default(),
            filled: 0,
            has_gap: false,
            has_unread_pages: false,
        }
    }

    /// Takes new keys from the journals. Returns whether any are missing since its last success.
    pub(super) async fn fill(&mut self, shared: &Shared) -> Result<bool, StoreError> {
        self.read_journals(shared, PAGES_PER_STEP_MAX).await?;
        if let Some((request, _)) = self.next.end {
            self.filled = request;
        }
        Ok(mem::take(&mut self.has_gap))
    }

    /// Begins a round with the waiting keys, unless one is running.
    pub(super) fn begin_round(&mut self) {
        if self.current.is_none() {
            self.current = Some(Round { positions: self.journals.positions(), ..mem::take(&mut self.next) });
        }
    }

    /// Returns whether it now has the keys of each commit that an earlier read of a value can have seen.
    pub(super) async fn read_to_end(&mut self, shared: &Shared) -> Result<bool, StoreError> {
        self.read_journals(shared, PAGES_TO_END_MAX).await?;
        Ok(!self.has_unread_pages)
    }

    /// The owners of the round's next keys.
    pub(super) fn next_owners(&self) -> Vec<Owner> {
        let changes = self.current.iter().flat_map(|round| &round.changes).take(BATCH_KEYS_MAX);
        let mut owners = Vec::from_iter(changes.map(|change| change.owner.clone()));
        owners.dedup();
        owners
    }

    pub(super) fn changes_in_round(&self, owner: &Owner) -> impl Iterator<Item = &Change> {
        self.current.iter().flat_map(move |round| round.changes_of(owner))
    }

    pub(super) fn later_changes(&self, owner: &Owner) -> impl Iterator<Item = &Change> {
        self.next.changes_of(owner)
    }

    /// Whether keys of the `Durable` with this first source wait.
    pub(super) fn has_changes_of(&self, source: usize) -> bool {
        let first = Change::first_of(Owner { source, key: Arc::default() });
        let mut rounds = self.current.iter().chain([&self.next]);
        rounds.any(|round| round.changes.range(&first..).next().is_some_and(|it| it.owner.source == source))
    }

    pub(super) fn all_changes(&self) -> impl Iterator<Item = &Change> {
        self.current.iter().chain([&self.next]).flat_map(|round| &round.changes)
    }

    /// Moves an owner's later changes into the round, and returns them.
    pub(super) fn bring_forward(&mut self, owner: &Owner) -> Vec<Change> {
        let changes = Vec::from_iter(self.later_changes(owner).cloned());
        let round = self.current.as_mut().expect("a batch belongs to a round");
        for change in &changes {
            self.next.changes.remove(change);
            self.next.bytes -= change.bytes();
            round.changes.insert(change.clone());
        }
        changes
    }

    /// The caller has to write the value that it has read for this change.
    pub(super) fn remove(&mut self, change: &Change) {
        let was_waiting = self.current.as_mut().is_some_and(|round| round.changes.remove(change));
        assert!(was_waiting, "a batch has only changes of its round");
    }

    /// Returns the round, if all its keys are taken.
    pub(super) fn finish_round(&mut self) -> Option<Round> {
        self.current.take_if(|round| round.changes.is_empty())
    }

    /// Only a round that begins after this counts as having caught up.
    pub(super) fn forget_ends(&mut self) {
        for round in self.current.iter_mut().chain([&mut self.next]) {
            round.end = None;
        }
    }

    pub(super) fn len(&self) -> usize {
        self.current.iter().chain([&self.next]).map(|round| round.changes.len()).sum()
    }

    /// A few keys of the next round wait for more, unless a query asks for them.
    pub(super) fn has_work(&self) -> bool {
        self.has_unread_pages || self.current.is_some() || self.next.changes.len() >= BATCH_KEYS_MAX
    }

    async fn read_journals(&mut self, shared: &Shared, pages_max: usize) -> Result<(), StoreError> {
        self.has_unread_pages = true;
        for _ in 0..pages_max {
            if !self.has_unread_pages || self.next.bytes > ROUND_BYTES_MAX {
                break;
            }
            let end = (shared.requests.load(SeqCst), Instant::now());
            let pages = self.journals.read().await?;
            self.has_gap |= pages.has_gap;
            self.has_unread_pages = pages.has_more;
            for key in &pages.keys {
                self.next.add(&shared.definition, key);
            }
            if !pages.has_more {
                self.next.end = Some(end);
            }
        }
        Ok(())
    }
}

impl Round {
    fn add(&mut self, definition: &Definition, key: &JournalKey) {
        for (index, source) in definition.sources.iter().enumerate() {
            self.has_erasure |= source.followed.is_erased_by(key);
            if source.followed.depends_on(key) {
                let owner =
                    Owner { source: definition.durable_of(index), key: Followed::owner_of(key).into() };
                let change = Change { owner, source: index, key: key.clone() };
                let bytes = change.bytes();
                if self.changes.insert(change) {
                    self.bytes += bytes;
                }
            }
        }
    }

    fn changes_of<'a>(&'a self, owner: &Owner) -> impl Iterator<Item = &'a Change> + use<'a> {
        let owner = owner.clone();
        self.changes.range(Change::first_of(owner.clone())..).take_while(move |change| change.owner == owner)
    }
}

impl Change {
    /// It sorts before all changes of this owner.
    fn first_of(owner: Owner) -> Change {
        Change { owner, source: 0, key: (JournalSpace::Processes, Vec::new()) }
    }

    fn bytes(&self) -> usize {
        self.key.1.len() + self.owner.key.len() + KEY_OVERHEAD_BYTES
    }
}
