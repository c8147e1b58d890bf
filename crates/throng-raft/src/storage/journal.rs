//! The journal of a replicated store is its log (U81).

use std::io;

use openraft::EntryPayload;
use throng_durable::__private::{LogPosition, journal_keys};

use super::{Log, Replica, increment::continues};
use crate::format::{self, Action, BatchRecord, Bytes, LogIdRecord, Reply};

/// The caller has made sure that the replica is current.
pub(crate) async fn read_journal(
    replica: &Replica,
    log: &Log,
    since: Option<LogPosition>,
) -> io::Result<Reply> {
    let applied = replica.last_applied().ok_or_else(|| io::Error::other("the store is being created"))?;
    let end = LogIdRecord::from(applied).position();
    let gap = Reply::Journal { keys: None, position: end, has_more: false };
    let mut position = match since {
        Some(since) if since == end => {
            return Ok(Reply::Journal { keys: Some(Vec::new()), position: end, has_more: false });
        }
        Some(since) if since.index < end.index && continues(log, since).await? => since,
        _ => return Ok(gap),
    };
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
        position = LogIdRecord::from(entry.log_id).position();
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
    Ok(Reply::Journal { keys: Some(keys), position, has_more: position != end })
}
