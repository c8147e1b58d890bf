//! Keeps a backlog of committed entries out of memory.
//!
//! openraft reads all entries that are to be applied before it applies the first, and after a restart or a
//! stall those can be gigabytes. So beyond a limit it gets *stubs*: entries without their data. The state
//! machine reads those again, a few at a time. A stub cannot be decoded, so it is never applied by mistake.

use std::{io, ops::Range, sync::Arc, vec};

use openraft::EntryPayload;

use crate::{
    format::{Action, Blob, Bytes, Proposal},
    types::Entry,
};

/// The most bytes of data that openraft holds for one call of the state machine.
pub(super) const DATA_BYTES_MAX: usize = 4 << 20;

/// Replaces stubs by their entries.
#[derive(Default)]
pub(super) struct Refiller {
    read_ahead: vec::IntoIter<Entry>,
}

/// Returns a function that passes the first entries on, and makes stubs of the others.
pub(super) fn limit_data() -> impl FnMut(Entry) -> Entry {
    let nothing = Arc::new(Bytes(Vec::new()));
    let mut bytes = 0;
    move |mut entry| {
        if let Some(data) = data_of(&mut entry) {
            bytes += data.0.len();
            if bytes > DATA_BYTES_MAX {
                *data = nothing.clone();
            }
        }
        entry
    }
}

impl Refiller {
    /// `read` returns the first entries of a range of the log.
    pub(super) async fn refill<F: Future<Output = io::Result<Vec<Entry>>>>(
        &mut self,
        mut entry: Entry,
        read: impl FnOnce(Range<u64>) -> F,
    ) -> io::Result<Entry> {
        let is_stub = data_of(&mut entry).is_some_and(|data| data.0.is_empty());
        if !is_stub {
            return Ok(entry);
        }
        let id = entry.log_id;
        if let Some(whole) = self.read_ahead.find(|whole| whole.log_id == id) {
            return Ok(whole);
        }
        self.read_ahead = read(id.index..u64::MAX).await?.into_iter();
        let whole = self.read_ahead.next().filter(|whole| whole.log_id == id);
        whole.ok_or_else(|| io::Error::other(format!("the Raft log lacks the committed entry {}", id.index)))
    }
}

fn data_of(entry: &mut Entry) -> Option<&mut Blob> {
    match &mut entry.payload {
        EntryPayload::Normal(Proposal {
            action: Action::Commit(data) | Action::ImportPage(data), ..
        }) => Some(data),
        _ => None,
    }
}
