//! The encoded forms of transactions, reads and pages. They are tuples, because a batch has many of them.

use std::ops::Bound;

use serde::{Deserialize, Serialize};
use throng_durable::{
    Change, Condition, FeedPage, KeyRange, Outcome, Revision, SnapshotPage, Space, Transaction, Write,
};

use super::Bytes;

/// The name of a space, and whether it has a feed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SpaceRecord(String, bool);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BatchRecord(Vec<TransactionRecord>);

/// The conditions, the writes, and the purges if there are any.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct TransactionRecord(
    Vec<ConditionRecord>,
    Vec<WriteRecord>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")] Vec<PositionRecord>,
);

/// A feed with a position.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PositionRecord(SpaceRecord, u64);

/// The head of a feed, how far it is purged, and its changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FeedPageRecord(u64, u64, Vec<ChangeRecord>);

/// A key with its revision, or without a key the position of the space.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct ConditionRecord(SpaceRecord, Option<Bytes>, Option<u64>);

/// A key with its value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct WriteRecord(SpaceRecord, Bytes, Option<Bytes>);

/// The revisions of a transaction's writes, or none after a conflict.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OutcomeRecord(Option<Vec<u64>>);

/// A key with its value and its revision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ChangeRecord(Bytes, Option<Bytes>, u64);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PageRecord(SpaceRecord, Vec<ChangeRecord>);

/// A linearizable read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Query {
    Check(BatchRecord),
    Get { space: SpaceRecord, key: Bytes },
    Scan { space: SpaceRecord, range: RangeRecord, limit: usize },
    Feeds { feeds: Vec<PositionRecord>, limit: usize },
    // Release 0.1.2 refuses the next two as invalid. It would ignore a new field of `Scan`.
    ScanReverse { space: SpaceRecord, range: RangeRecord, limit: usize },
    Count { space: SpaceRecord, range: RangeRecord, max: usize },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RangeRecord(Bound<Bytes>, Bound<Bytes>);

impl Query {
    /// The most rows that it returns, counts or checks.
    pub(crate) fn rows_max(&self) -> usize {
        match self {
            Query::Check(BatchRecord(checks)) => checks.iter().map(|check| check.0.len()).sum(),
            Query::Get { .. } => 1,
            Query::Scan { limit, .. } | Query::ScanReverse { limit, .. } | Query::Feeds { limit, .. } => {
                *limit
            }
            Query::Count { max, .. } => *max,
        }
    }
}

impl BatchRecord {
    /// Makes the conditional transactions that remove a key conflict. Returns whether there are any.
    pub(crate) fn refuse_removals(&mut self, space: &Space, key: &[u8]) -> bool {
        let space = SpaceRecord::from(space);
        let is_removal = |WriteRecord(of, written, value): &WriteRecord| {
            value.is_none() && *of == space && written.0 == key
        };
        let mut has_removal = false;
        for TransactionRecord(conditions, writes, _) in &mut self.0 {
            if !conditions.is_empty() && writes.iter().any(is_removal) {
                has_removal = true;
                // A key cannot be both missing and stored.
                for revision in [None, Some(1)] {
                    conditions.push(ConditionRecord(space.clone(), Some(Bytes(key.to_vec())), revision));
                }
            }
        }
        has_removal
    }
}

impl From<&Space> for SpaceRecord {
    fn from(space: &Space) -> Self {
        SpaceRecord(space.name().to_owned(), space.has_feed())
    }
}

impl From<SpaceRecord> for Space {
    fn from(SpaceRecord(name, has_feed): SpaceRecord) -> Self {
        if has_feed { Space::with_feed(name) } else { Space::new(name) }
    }
}

impl From<Vec<Transaction>> for BatchRecord {
    fn from(batch: Vec<Transaction>) -> Self {
        let condition = |condition| match condition {
            Condition::Key { space, key, revision } => {
                ConditionRecord((&space).into(), Some(Bytes(key)), revision.map(|revision| revision.0))
            }
            Condition::Position { space, position } => {
                ConditionRecord((&space).into(), None, Some(position.0))
            }
        };
        let write = |Write { space, key, value }| WriteRecord((&space).into(), Bytes(key), value.map(Bytes));
        let transaction = |Transaction { conditions, writes, purges }| {
            TransactionRecord(
                conditions.into_iter().map(condition).collect(),
                writes.into_iter().map(write).collect(),
                purges.into_iter().map(Into::into).collect(),
            )
        };
        BatchRecord(batch.into_iter().map(transaction).collect())
    }
}

impl From<BatchRecord> for Vec<Transaction> {
    fn from(BatchRecord(batch): BatchRecord) -> Self {
        let condition = |ConditionRecord(space, key, revision)| match key {
            Some(Bytes(key)) => Condition::Key { space: space.into(), key, revision: revision.map(Revision) },
            None => Condition::Position { space: space.into(), position: Revision(revision.unwrap_or(0)) },
        };
        let write = |WriteRecord(space, Bytes(key), value)| Write {
            space: space.into(),
            key,
            value: value.map(|value| value.0),
        };
        let transaction = |TransactionRecord(conditions, writes, purges)| Transaction {
            purges: purges.into_iter().map(Into::into).collect(),
            conditions: conditions.into_iter().map(condition).collect(),
            writes: writes.into_iter().map(write).collect(),
        };
        batch.into_iter().map(transaction).collect()
    }
}

impl From<(Space, Revision)> for PositionRecord {
    fn from((space, position): (Space, Revision)) -> Self {
        PositionRecord((&space).into(), position.0)
    }
}

impl From<PositionRecord> for (Space, Revision) {
    fn from(PositionRecord(space, position): PositionRecord) -> Self {
        (space.into(), Revision(position))
    }
}

impl From<FeedPage> for FeedPageRecord {
    fn from(FeedPage { head, purged, changes }: FeedPage) -> Self {
        FeedPageRecord(head.0, purged.0, changes.into_iter().map(Into::into).collect())
    }
}

impl From<FeedPageRecord> for FeedPage {
    fn from(FeedPageRecord(head, purged, changes): FeedPageRecord) -> Self {
        let changes = changes.into_iter().map(Into::into).collect();
        FeedPage { head: Revision(head), purged: Revision(purged), changes }
    }
}

impl From<Outcome> for OutcomeRecord {
    fn from(outcome: Outcome) -> Self {
        OutcomeRecord(match outcome {
            Outcome::Applied(revisions) => Some(revisions.into_iter().map(|revision| revision.0).collect()),
            Outcome::Conflict => None,
        })
    }
}

impl From<OutcomeRecord> for Outcome {
    fn from(OutcomeRecord(revisions): OutcomeRecord) -> Self {
        revisions.map_or(Outcome::Conflict, |revisions| {
            Outcome::Applied(revisions.into_iter().map(Revision).collect())
        })
    }
}

impl From<Change> for ChangeRecord {
    fn from(Change { key, value, revision }: Change) -> Self {
        ChangeRecord(Bytes(key), value.map(Bytes), revision.0)
    }
}

impl From<ChangeRecord> for Change {
    fn from(ChangeRecord(Bytes(key), value, revision): ChangeRecord) -> Self {
        Change { key, value: value.map(|value| value.0), revision: Revision(revision) }
    }
}

impl From<throng_durable::Entry> for ChangeRecord {
    fn from(throng_durable::Entry { key, value, revision }: throng_durable::Entry) -> Self {
        ChangeRecord(Bytes(key), Some(Bytes(value)), revision.0)
    }
}

impl From<ChangeRecord> for throng_durable::Entry {
    fn from(ChangeRecord(Bytes(key), value, revision): ChangeRecord) -> Self {
        throng_durable::Entry { key, value: value.unwrap_or_default().0, revision: Revision(revision) }
    }
}

impl From<SnapshotPage> for PageRecord {
    fn from(SnapshotPage { space, changes }: SnapshotPage) -> Self {
        PageRecord((&space).into(), changes.into_iter().map(Into::into).collect())
    }
}

impl From<PageRecord> for SnapshotPage {
    fn from(PageRecord(space, changes): PageRecord) -> Self {
        SnapshotPage { space: space.into(), changes: changes.into_iter().map(Into::into).collect() }
    }
}

impl From<KeyRange> for RangeRecord {
    fn from(KeyRange { start, end }: KeyRange) -> Self {
        RangeRecord(start.map(Bytes), end.map(Bytes))
    }
}

impl From<RangeRecord> for KeyRange {
    fn from(RangeRecord(start, end): RangeRecord) -> Self {
        KeyRange { start: start.map(|key| key.0), end: end.map(|key| key.0) }
    }
}
