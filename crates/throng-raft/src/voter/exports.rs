//! The exports that nodes read from this voter.

use std::{collections::BTreeMap, time::Duration};

use parking_lot::Mutex;
use throng_durable::Snapshot;
use tokio::time::Instant;

use super::serve::{Served, text};
use crate::format::Reply;

const EXPORTS_MAX: usize = 16;
/// An export keeps the replica from reusing pages, so that of a node that has failed has to end.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// Mirrors read each second, and save their positions every five.
const JOURNAL_WINDOW: Duration = Duration::from_secs(10);

type Export = Box<dyn Snapshot>;

#[derive(Default)]
pub(super) struct Exports {
    /// The exports by id, with the times of their last use.
    open: Mutex<BTreeMap<u64, (Export, Instant)>>,
    /// The next increment of a continuous backup needs the entries after this index.
    pub(super) backed_up: Mutex<Option<u64>>,
    /// The lowest index after which a mirror has read since this time.
    journal_read: Mutex<Option<(u64, Instant)>>,
}

impl Exports {
    pub(super) fn note_journal_read(&self, index: u64) {
        let mut read = self.journal_read.lock();
        if read.is_none_or(|(lowest, since)| index < lowest || since.elapsed() > JOURNAL_WINDOW) {
            *read = Some((index, Instant::now()));
        }
    }

    /// Backups or mirrors still need the entries after this index.
    pub(super) fn needed_after(&self) -> Option<u64> {
        let read = self.journal_read.lock().filter(|(_, since)| since.elapsed() < IDLE_TIMEOUT);
        self.backed_up.lock().into_iter().chain(read.map(|(index, _)| index)).min()
    }

    pub(super) fn begin(&self, id: u64, export: Export) -> Result<u64, String> {
        let mut exports = self.open.lock();
        if exports.len() >= EXPORTS_MAX {
            return Err(format!("the limit of {EXPORTS_MAX} concurrent exports or backups is reached"));
        }
        exports.insert(id, (export, Instant::now()));
        Ok(id)
    }

    pub(super) async fn next_page(&self, id: u64) -> Served {
        let taken = self.open.lock().remove(&id);
        let (mut export, _) =
            taken.ok_or_else(|| format!("the export timed out after {IDLE_TIMEOUT:?} without a read"))?;
        let page = export.next_page().await.map_err(text)?;
        if page.is_some() {
            self.open.lock().insert(id, (export, Instant::now()));
        }
        Ok(Reply::Page(page.map(Into::into)))
    }

    pub(super) fn end(&self, id: u64) -> Reply {
        self.open.lock().remove(&id);
        Reply::Done
    }

    pub(super) fn end_idle(&self) {
        self.open.lock().retain(|_, (_, used_at)| used_at.elapsed() < IDLE_TIMEOUT);
    }
}
