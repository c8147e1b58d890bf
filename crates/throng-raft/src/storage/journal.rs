//! The journal of a replicated store is its log (U81).

use std::io;

use openraft::EntryPayload;
use throng_durable::__private::{LogPosition, journal_keys};

use super::{Log, Replica};
use crate::{
    format::{self, Action, BatchRecord, Bytes, LogIdRecord, Reply},
    types::Entry,
};

/// The bits of a position's origin that depend on the entry's proposal.
const PROPOSAL_BITS: u64 = 0xffff_ffff << 32;

/// The caller has made sure that the replica is current.
pub(crate) async fn read_journal(
    replica: &Replica,
    log: &Log,
    since: Option<LogPosition>,
) -> io::Result<Reply> {
    let applied = replica.last_applied().ok_or_else(|| io::Error::other("the store is being created"))?;
    let end = match read_entry(log, applied.index).await? {
        Some(entry) => position_of(&entry),
        None => LogIdRecord::from(applied).position(),
    };
    let gap = Reply::Journal { keys: None, position: end, has_more: false };
    let mut position = match since {
        Some(since) if since == end => since,
        Some(since) if since.index <= end.index && continues(log, since).await? => since,
        _ => return Ok(gap),
    };
    if position.index == end.index {
        return Ok(Reply::Journal { keys: Some(Vec::new()), position: end, has_more: false });
    }
    let entries = log.read_part(position.index + 1..end.index + 1).await?;
    if entries.is_empty() {
        return Ok(gap);
    }
    let mut keys = Vec::new();
    for entry in entries {
        // A purge has overtaken the read.
        if entry.log_id.index != position.index + 1 {
            return Ok(gap);
        }
        position = position_of(&entry);
        let EntryPayload::Normal(proposal) = entry.payload else { continue };
        match proposal.action {
            Action::Commit(batch) => {
                let batch = Vec::from(format::decode::<BatchRecord>(&batch.0)?);
                keys.extend(journal_keys(&batch).map(|(space, key)| (space, Bytes(key))));
            }
            Action::EndImport => return Ok(gap),
            _ => {}
        }
    }
    Ok(Reply::Journal { keys: Some(keys), position, has_more: position.index != end.index })
}

/// Two copies of a voter's folder go on with the same leader, terms and indexes. The session of a proposal
/// is random, so it tells their entries apart.
fn position_of(entry: &Entry) -> LogPosition {
    let mut position = LogIdRecord::from(entry.log_id).position();
    if let EntryPayload::Normal(proposal) = &entry.payload {
        position.origin ^= proposal.session & PROPOSAL_BITS;
    }
    position
}

/// Whether the position is of this log, and the log has all entries after it.
async fn continues(log: &Log, since: LogPosition) -> io::Result<bool> {
    if let Some(entry) = read_entry(log, since.index).await? {
        // The positions of release 0.1.4 lack the proposal.
        return Ok(since == position_of(&entry) || since == LogIdRecord::from(entry.log_id).position());
    }
    let Some(purged) = log.purged() else { return Ok(false) };
    let purged = LogIdRecord::from(purged).position();
    Ok(purged.index == since.index && (purged.origin ^ since.origin) & !PROPOSAL_BITS == 0)
}

/// Returns `None` for an entry that was purged.
async fn read_entry(log: &Log, index: u64) -> io::Result<Option<Entry>> {
    Ok(log.read_part(index..index + 1).await?.pop())
}
