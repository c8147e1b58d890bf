//! Answers the reads of a replica.

use throng_durable::{Condition, FeedPage, KeyRange, Outcome, Revision, Space, Transaction};
use throng_store::__private::ReadTables;

use crate::format::{Query, Reply};

pub(super) fn answer(tables: &ReadTables, query: Query) -> Result<Reply, redb::Error> {
    Ok(match query {
        Query::Check(checks) => {
            let outcomes = Vec::from(checks).into_iter().map(|check| tables.check(&check).map(Into::into));
            Reply::Outcomes(outcomes.collect::<Result<_, _>>()?)
        }
        Query::Get { space, key } => changes(tables.get(&space.into(), &key.0)?),
        Query::Scan { space, range, limit } => {
            changes(tables.scan(&Space::from(space), &KeyRange::from(range), limit)?)
        }
        Query::ScanReverse { space, range, limit } => {
            changes(tables.scan_reverse(&space.into(), &range.into(), limit)?)
        }
        Query::Count { space, range, max } => {
            Reply::Count(tables.count(&space.into(), &range.into(), max)?)
        }
        Query::Feeds { feeds, limit } => {
            let pages = tables.read_feeds(&Vec::from_iter(feeds.into_iter().map(Into::into)), limit)?;
            Reply::Feeds(pages.into_iter().map(Into::into).collect())
        }
    })
}

fn changes(found: impl IntoIterator<Item: Into<crate::format::ChangeRecord>>) -> Reply {
    Reply::Changes(found.into_iter().map(Into::into).collect())
}

pub(super) fn answer_as_empty(query: Query) -> Reply {
    let checks = match query {
        Query::Check(checks) => checks,
        Query::Feeds { feeds, .. } => return Reply::Feeds(vec![FeedPage::default().into(); feeds.len()]),
        Query::Count { .. } => return Reply::Count(0),
        Query::Get { .. } | Query::Scan { .. } | Query::ScanReverse { .. } => {
            return Reply::Changes(Vec::new());
        }
    };
    let holds = |condition: &Condition| match condition {
        Condition::Key { revision, .. } => revision.is_none(),
        Condition::Position { position, .. } => *position == Revision(0),
    };
    let outcome = |check: Transaction| match check.conditions.iter().all(holds) {
        true => Outcome::Applied(Vec::new()).into(),
        false => Outcome::Conflict.into(),
    };
    Reply::Outcomes(Vec::from(checks).into_iter().map(outcome).collect())
}
