//! Reads the journal from the leader.

use std::sync::Arc;

use throng_durable::{
    __private::{JournalPage, JournalPosition, LogPosition, ShardAccess},
    StoreError,
};

use super::{Request, unexpected};
use crate::{
    format::{Operation, Reply},
    member::Member,
};

pub(crate) async fn read_journal(
    member: &Arc<Member>,
    since: Option<JournalPosition>,
) -> Result<JournalPage, StoreError> {
    let since = since.map(|JournalPosition { origin, index, .. }| LogPosition { origin, index });
    match Request::new(member, Operation::ReadJournal(since), true).send().await {
        Ok((_, Reply::Journal { keys, position, has_more })) => Ok(JournalPage {
            keys: keys.map(|keys| keys.into_iter().map(|(space, key)| (space, key.0)).collect()),
            position: JournalPosition::at(position.origin, position.index),
            has_more,
        }),
        Ok(_) => Err(unexpected()),
        Err(StoreError::Invalid(reason)) if *reason != *ShardAccess::REFUSAL => Err(StoreError::unavailable(
            "the leader runs a release without mirrors; finish the upgrade of all voters",
        )),
        Err(error) => Err(error),
    }
}
