//! Makes a commit durable with one sync in place of two, in the same file format (U65).
//!
//! ```text
//!   redb:   pages, new slot ─► sync ─► the slot becomes current ─► sync
//!   here:   pages, new slot, "verify it" ─► sync ─► the slot becomes current ─► (a later sync)
//! ```
//!
//! After the first sync, the header is that of redb's one-phase commit: every release of redb takes the later
//! slot if its checksums hold. So the commit is durable. The second write of the header is its *seal*, which
//! says that a wrong checksum is damage, and no interrupted write. redb's own one-phase commit has no seal,
//! so it would silently undo a damaged commit, however old.
//!
//! The seal survives a crash of the program at once. It reaches the disk with the next commit or scrub.

use std::sync::Arc;

use parking_lot::Mutex;
use redb::{BackendError, StorageBackend};

use super::commit_slots::{self, HEADER_BYTES, LaterCommit};

/// The file below redb. It outlives connections.
#[derive(Debug)]
pub(super) struct SingleSync {
    storage: Arc<dyn StorageBackend>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    phase: Phase,
    /// The number of the last commit that has had only one sync.
    confirmed: Option<u64>,
}

/// Any other order of writes and syncs returns to `Plain`, where each sync is carried out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Plain,
    /// A commit has begun.
    Expected,
    /// The header has the slot of the commit with this number.
    Written(u64),
    Synced(u64),
    /// The seal is the only write since the sync.
    Sealed(u64),
    /// The same, after redb's second sync was left out.
    Deferred,
}

impl SingleSync {
    pub(super) fn new(storage: Arc<dyn StorageBackend>) -> SingleSync {
        SingleSync { storage, state: Mutex::default() }
    }

    /// Runs a two-phase commit of redb with one sync. No other transaction may commit meanwhile.
    pub(super) fn commit<T>(&self, commit: impl FnOnce() -> T) -> T {
        self.state.lock().phase = Phase::Expected;
        let result = commit();
        let mut state = self.state.lock();
        if state.phase != Phase::Deferred {
            state.phase = Phase::Plain;
        }
        result
    }

    /// Syncs the seal of the last commit, if nothing has been written since.
    pub(super) fn sync_seal(&self) -> Result<(), BackendError> {
        // Writes wait meanwhile. The system reports a failed write to one sync only, which has to be its own.
        let mut state = self.state.lock();
        if state.phase == Phase::Deferred {
            state.phase = Phase::Plain;
            self.storage.sync_data()?;
        }
        Ok(())
    }

    /// Prepares for a new connection, and returns the number of a commit that it must not discard.
    pub(super) fn reset(&self) -> Option<u64> {
        let mut state = self.state.lock();
        state.phase = Phase::Plain;
        state.confirmed
    }

    fn write_header(&self, mut header: [u8; HEADER_BYTES]) -> Result<(), BackendError> {
        let mut state = self.state.lock();
        state.phase = match (state.phase, commit_slots::later_commit(&header)) {
            (Phase::Expected, Some(number)) => {
                LaterCommit::Verify.apply(&mut header);
                Phase::Written(number)
            }
            (Phase::Synced(number), None) if commit_slots::current_commit(&header) == Some(number) => {
                Phase::Sealed(number)
            }
            _ => Phase::Plain,
        };
        drop(state);
        self.storage.write(0, &header)
    }

    fn note_other_change(&self) {
        let mut state = self.state.lock();
        if !matches!(state.phase, Phase::Expected | Phase::Written(_)) {
            state.phase = Phase::Plain;
        }
    }
}

impl StorageBackend for SingleSync {
    fn len(&self) -> Result<u64, BackendError> {
        self.storage.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        self.storage.read(offset, out)
    }

    /// A shorter file may lack pages of the commit that is current until the seal.
    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        self.sync_seal()?;
        self.note_other_change();
        self.storage.set_len(len)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        let mut state = self.state.lock();
        let before = state.phase;
        if let Phase::Sealed(number) = before {
            *state = State { phase: Phase::Deferred, confirmed: Some(number) };
            return Ok(());
        }
        state.phase = Phase::Plain;
        drop(state);
        self.storage.sync_data()?;
        self.state.lock().phase = match before {
            Phase::Written(number) => Phase::Synced(number),
            // redb also syncs when the file grows.
            Phase::Expected => Phase::Expected,
            _ => Phase::Plain,
        };
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        if let (0, Ok(header)) = (offset, data.try_into()) {
            return self.write_header(header);
        }
        self.note_other_change();
        self.storage.write(offset, data)
    }
}
