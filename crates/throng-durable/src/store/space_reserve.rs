//! Decides which transactions a store still takes when its disk is nearly full (U58). Pure.

use super::{Transaction, Write};
use crate::format::{self, EXPIRY, PROCESSES, REPLIES, Record};

/// Their entries are small, and a process needs them to answer a read or to delete itself.
const BOOKKEEPING: [&str; 3] = ["throng.claims", "throng.leases", "throng.locks"];

/// Whether a transaction stores data, and does not just remove some.
pub(super) fn adds_data(transaction: &Transaction) -> bool {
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
