//! Merges the unsent changes of a stream.
//!
//! The client applies a diff in a fixed order: the reset, the deletions, and then the rows one by one.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde_json::{Value, json};

#[derive(Debug)]
pub(super) struct Pending<T> {
    pub(super) limit: Option<usize>,
    /// Counts the changes.
    pub(super) version: i64,
    /// Whether `inserts` is the whole list. There are no updates or deletions then.
    is_reset: bool,
    /// The rows in the order of the list. A row's rank is its version, negated for [`End::First`].
    inserts: BTreeMap<i64, Row<T>>,
    ranks: HashMap<String, i64>,
    updates: BTreeMap<String, Row<T>>,
    deletions: BTreeSet<String>,
    /// What the client has got since the last reset.
    history: History,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum History {
    NoRows,
    Rows,
    /// The server does not know whether a row is left.
    Deletions,
}

#[derive(Debug)]
pub(super) struct Row<T> {
    pub(super) id: String,
    pub(super) value: T,
    /// Where the row is added if the client lacks it. `None` for an update.
    end: Option<End>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum End {
    First,
    Last,
}

impl<T> Pending<T> {
    pub(super) fn new() -> Self {
        Pending {
            limit: None,
            version: 0,
            is_reset: true,
            inserts: BTreeMap::new(),
            ranks: HashMap::new(),
            updates: BTreeMap::new(),
            deletions: BTreeSet::new(),
            history: History::NoRows,
        }
    }

    pub(super) fn insert(&mut self, id: String, value: T, end: End) {
        if self.ranks.contains_key(&id) {
            return self.update(id, value);
        }
        self.version += 1;
        let rank = match end {
            End::First => -self.version,
            End::Last => self.version,
        };
        self.updates.remove(&id);
        self.ranks.insert(id.clone(), rank);
        self.inserts.insert(rank, Row { id, value, end: Some(end) });
        while self.limit.is_some_and(|limit| self.inserts.len() > limit) {
            self.evict(end);
        }
    }

    pub(super) fn update(&mut self, id: String, value: T) {
        self.version += 1;
        if let Some(row) = self.ranks.get(&id).and_then(|rank| self.inserts.get_mut(rank)) {
            row.value = value;
        } else if !self.is_reset && !self.deletions.contains(&id) {
            self.updates.insert(id.clone(), Row { id, value, end: None });
        }
    }

    pub(super) fn delete(&mut self, id: String) {
        self.version += 1;
        if let Some(rank) = self.ranks.remove(&id) {
            self.inserts.remove(&rank);
        }
        self.updates.remove(&id);
        if !self.is_reset {
            self.deletions.insert(id);
            self.history = History::Deletions;
        }
    }

    pub(super) fn reset(&mut self) {
        *self = Pending { limit: self.limit, version: self.version + 1, ..Pending::new() };
    }

    /// Drops the changes that a diff has sent. If more were made since its render, all are sent again.
    pub(super) fn forget(&mut self, rendered_version: i64) {
        if self.version == rendered_version {
            let history = match self.history {
                History::NoRows if !self.inserts.is_empty() => History::Rows,
                history => history,
            };
            self.reset();
            self.is_reset = false;
            self.history = history;
        }
    }

    /// Whether the client should have rows from earlier diffs.
    pub(super) fn has_sent_rows(&self) -> bool {
        self.history == History::Rows
    }

    /// The inserted rows alone exceed the limit, so they have pushed out the rows that the client has.
    fn evict(&mut self, inserted_at: End) {
        self.is_reset = true;
        self.updates.clear();
        self.deletions.clear();
        let evicted = match inserted_at {
            End::First => self.inserts.pop_last(),
            End::Last => self.inserts.pop_first(),
        };
        if let Some((_, row)) = evicted {
            self.ranks.remove(&row.id);
        }
    }

    pub(super) fn len(&self) -> usize {
        self.inserts.len() + self.updates.len() + self.deletions.len()
    }

    /// Returns a whole list in its order, as a page without JavaScript shows it. Other rows are in the order
    /// of their inserts, which the client repeats.
    pub(super) fn rows(&self) -> impl Iterator<Item = &Row<T>> {
        let mut inserts: Vec<_> = self.inserts.iter().collect();
        if !self.is_reset {
            inserts.sort_by_key(|(rank, _)| rank.abs());
        }
        self.updates.values().chain(inserts.into_iter().map(|(_, row)| row))
    }

    /// Returns the member `stream` of a diff, or `None` if nothing has changed.
    pub(super) fn instructions(&self, reference: u64) -> Option<String> {
        if !self.is_reset && self.len() == 0 {
            return None;
        }
        let rows = self.rows().map(|row| self.instruction(row)).collect();
        let mut items = vec![json!(format!("{reference:x}")), rows, json!(self.deletions)];
        // The client resets the list for any fourth item, even for `false`.
        if self.is_reset {
            items.push(json!(true));
        }
        Some(Value::Array(items).to_string())
    }

    /// Returns `[id, position, limit, update only]`. A negative limit keeps the last rows.
    fn instruction(&self, row: &Row<T>) -> Value {
        let limit = self.limit.and_then(|limit| i64::try_from(limit).ok());
        match row.end {
            None => json!([row.id, -1, null, true]),
            Some(_) if self.is_reset => json!([row.id, -1, null, false]),
            Some(End::First) => json!([row.id, 0, limit, false]),
            Some(End::Last) => json!([row.id, -1, limit.map(|limit| -limit), false]),
        }
    }
}
