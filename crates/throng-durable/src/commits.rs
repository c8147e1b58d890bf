//! How processes, tables and leases commit: what is allowed on a nearly full disk (U58), and after a suspend
//! (U55).

use std::time::Duration;

use crate::{
    format::{self, EXPIRY, PROCESSES, REPLIES, Record},
    store::{
        CommitLane, CommitPolicy, Condition, Outcome, Rank, Revision, Store, StoreError, Transaction, Write,
    },
};

/// The commit of a process without a record is not sent after a suspend of this length. Meanwhile another
/// node may have created the record, done the same work, and removed the record again (U55).
const SUSPEND_MAX: Duration = Duration::from_secs(25);

/// Their entries are small, and a process needs them to answer a read or to delete itself.
const BOOKKEEPING: [&str; 4] = ["throng.claims", "throng.cleanup", "throng.leases", "throng.locks"];

impl Store {
    /// As [`commit`](Store::commit), but waits while the queue is full. Each caller has one transaction at a
    /// time.
    pub(crate) fn commit_in_turn(
        &self,
        transaction: Transaction,
    ) -> impl Future<Output = Result<Vec<Revision>, StoreError>> {
        // No `async fn`: each such layer would add a copy of the transaction to the future of each commit.
        self.commit_in_lane(CommitLane::Admitted, transaction)
    }

    /// As [`commit_in_turn`](Store::commit_in_turn), for a caller with many transactions at a time.
    pub(crate) fn commit_in_lane(
        &self,
        lane: CommitLane,
        transaction: Transaction,
    ) -> impl Future<Output = Result<Vec<Revision>, StoreError>> {
        let policy = CommitPolicy { lane, adds_data, ..reserve_policy(&transaction) };
        self.commit_by(transaction, policy)
    }

    /// As [`commit`](Store::commit), but waits while the queue is full, and also commits during a
    /// [shortage](Store::shortage). It is for libraries that finish work which has begun, or remove data.
    ///
    /// # Errors
    ///
    /// As [`commit`](Store::commit), without a full queue or a shortage.
    ///
    /// # Cancel safety
    ///
    /// Once it is queued, the transaction is committed even if the future is dropped.
    pub async fn commit_from_reserve(&self, transaction: Transaction) -> Result<Vec<Revision>, StoreError> {
        let lane = Rank::current().lane(CommitLane::Admitted);
        let policy = CommitPolicy { lane, ..reserve_policy(&transaction) };
        self.commit_by(transaction, policy).await
    }

    /// Commits a transaction that must wait neither for the queue nor for the locks of others. Its future may
    /// be dropped at any time.
    pub(crate) async fn commit_urgently(
        &self,
        transaction: Transaction,
    ) -> Result<Vec<Revision>, StoreError> {
        if !self.backend().commits_in_parallel() {
            // A batch of its own would wait as long, and delay the others.
            return self.commit_in_lane(CommitLane::Urgent, transaction).await;
        }
        transaction.validate()?;
        match self.commit_batch(vec![transaction]).await?.pop() {
            Some(Outcome::Applied(revisions)) => Ok(revisions),
            _ => Err(StoreError::Conflict),
        }
    }
}

fn reserve_policy(transaction: &Transaction) -> CommitPolicy {
    let can_expire = transaction.conditions.iter().any(requires_missing_record);
    CommitPolicy { suspend_max: can_expire.then_some(SUSPEND_MAX), ..CommitPolicy::FROM_RESERVE }
}

fn requires_missing_record(condition: &Condition) -> bool {
    matches!(condition, Condition::Key { space, revision: None, .. } if *space == PROCESSES)
}

/// Whether a transaction stores data, and does not just remove some.
fn adds_data(transaction: &Transaction) -> bool {
    let is_deletion = transaction.writes.first().is_some_and(leaves_no_state);
    let is_allowed = |Write { space, value, .. }: &Write| {
        let is_reply = [&PROCESSES, &REPLIES, &EXPIRY].contains(&space);
        value.is_none() || BOOKKEEPING.contains(&space.name()) || (is_deletion && is_reply)
    };
    !transaction.writes.iter().all(is_allowed)
}

/// A deleted process keeps a record of its last calls for a minute.
fn leaves_no_state(write: &Write) -> bool {
    let has_only_calls =
        |value: &[u8]| format::decode(value).is_ok_and(|record: Record| record.has_only_calls());
    write.space == PROCESSES && write.value.as_deref().is_none_or(has_only_calls)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::MESSAGES;

    #[test]
    fn u58_a_deleted_process_may_store_its_reply_but_post_no_message() {
        let deletion = || Transaction::new().remove(&PROCESSES, "key");
        assert!(!adds_data(&deletion().remove(&MESSAGES, "timer").put(&REPLIES, "key", "reply")));
        assert!(adds_data(&deletion().put(&MESSAGES, "posted", "body")));
        assert!(adds_data(&Transaction::new().put(&REPLIES, "key", "reply")));
    }
}
