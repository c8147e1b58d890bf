//! Trial copies: restored stores that do not repeat the effects of their original (U78).
//!
//! Their messages are left out, so a deliverer need not ask the home. The records still list the timers, so
//! an `init` that sets a missing timer finds none missing.

use std::mem;

use super::BACKUPS;
use crate::{
    format::{FAILING, MESSAGES},
    store::{BackendFuture, Change, Revision, Snapshot, SnapshotPage, Store, StoreError},
};

const MARKER_KEY: &[u8] = b"trial";

struct TrialCopy {
    original: Box<dyn Snapshot>,
    has_ended: bool,
}

/// Turns the snapshot of a restore into that of a trial copy.
pub fn trial_copy(original: Box<dyn Snapshot>) -> Box<dyn Snapshot> {
    Box::new(TrialCopy { original, has_ended: false })
}

/// Whether a store was restored as a trial copy.
///
/// # Errors
///
/// The store fails.
///
/// # Cancel safety
///
/// A read changes nothing.
pub async fn is_trial_copy(store: &Store) -> Result<bool, StoreError> {
    Ok(store.get(&BACKUPS, MARKER_KEY).await?.is_some())
}

impl Snapshot for TrialCopy {
    fn next_page(&mut self) -> BackendFuture<'_, Option<SnapshotPage>> {
        Box::pin(async {
            while !self.has_ended
                && let Some(page) = self.original.next_page().await?
            {
                if ![&MESSAGES, &FAILING, &BACKUPS].contains(&&page.space) {
                    return Ok(Some(page));
                }
            }
            if mem::replace(&mut self.has_ended, true) {
                return Ok(None);
            }
            let marker = Change { key: MARKER_KEY.into(), value: Some(Vec::new()), revision: Revision(1) };
            Ok(Some(SnapshotPage { space: BACKUPS.clone(), changes: vec![marker] }))
        })
    }
}
