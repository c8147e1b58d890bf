//! The write buffer between a log and redb's tree (U71).
//!
//! A commit is durable in the log of its folder or voter, and changes only the active layer of the
//! [tables](super::tree::tables). A *checkpoint* freezes that layer, and moves it into the tree in the order
//! of its keys, so that neighbours share their copied pages. It works in parts that fit redb's cache.
//!
//! **Only the last part is durable, and it has the position of the log.** After a crash, the tree is as
//! the last whole checkpoint has left it.
//!
//! Any thread may write the next part. A task in the background usually does, and a writer without room
//! helps. The order of the locks is `checkpointer`, `writer`, `state`; only the last is held by readers.

mod pace;

use std::{
    mem,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Instant,
};

use parking_lot::{Mutex, MutexGuard};
use redb::{Database, Durability, ReadableDatabase, StorageBackend};
use throng_runtime::{__private::MemoryGauge, telemetry::events::STORE_CHECKPOINTED};

use self::pace::{PAGE_BYTES, Pace};
use super::{
    disk::space::DiskSpace,
    format::TableId,
    tree::tables::{Layer, ReadTables},
};

/// A writer may have to wait for a part, which takes some tens of milliseconds.
const PART_BYTES_MAX: usize = 4 << 20;
/// The pages that have left redb's cache are synced on the way, because one long sync would also delay those
/// of the log. The last part still writes up to half of that cache.
const PARTS_PER_SYNC: usize = 4;

#[derive(Debug)]
pub(super) struct WriteBuffer {
    /// The folder, for events.
    location: Arc<str>,
    ids: &'static [TableId],
    /// Whether a part has failed. No further part may then be written.
    checkpointer: Mutex<bool>,
    writer: Mutex<()>,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    tables: ReadTables,
    pace: Pace,
    running: Option<Checkpoint>,
    /// The number of checkpoints that have begun.
    begun: u64,
    saves_position_early: bool,
    gauge: Arc<MemoryGauge>,
}

#[derive(Debug)]
struct Checkpoint {
    rows: usize,
    parts: usize,
    began: Instant,
}

/// Identifies a checkpoint of one buffer.
#[derive(Clone, Copy, Debug)]
pub struct CheckpointId(u64);

/// A buffer with its tree. Its methods block.
#[derive(Clone, Copy, Debug)]
pub struct Buffered<'a> {
    pub(super) buffer: &'a WriteBuffer,
    pub(super) database: &'a Database,
    pub(super) storage: &'a dyn StorageBackend,
}

/// Changes that no reader sees until they are published. Dropping it discards them.
#[derive(Debug)]
pub struct Edit<'a> {
    pub tables: ReadTables,
    state: &'a Mutex<State>,
    _writer: MutexGuard<'a, ()>,
}

impl WriteBuffer {
    pub(super) fn new(
        location: Arc<str>,
        database: &Database,
        ids: &'static [TableId],
        bytes_max: usize,
    ) -> Result<WriteBuffer, redb::Error> {
        let tables = ReadTables::open(&database.begin_read()?, ids)?;
        let pace = Pace::new(bytes_max);
        let state = State {
            tables,
            gauge: MemoryGauge::new("write buffer", &location, pace.bytes_max),
            pace,
            running: None,
            begun: 0,
            saves_position_early: false,
        };
        state.update_gauge();
        Ok(WriteBuffer {
            location,
            ids,
            checkpointer: Mutex::new(false),
            writer: Mutex::default(),
            state: Mutex::new(state),
        })
    }
}

impl<'a> Buffered<'a> {
    /// The rows with all published changes.
    pub fn tables(self) -> ReadTables {
        self.state().tables.clone()
    }

    pub fn edit(self) -> Edit<'a> {
        let writer = self.buffer.writer.lock();
        Edit { tables: self.tables(), state: &self.buffer.state, _writer: writer }
    }

    /// Whether the writer may go on. Otherwise it calls [`make_room`](Self::make_room), and asks again.
    pub fn has_room(self) -> bool {
        let State { tables, pace, running, .. } = &*self.state();
        let left = running.as_ref().map_or(0.0, |all| tables.frozen.rows() as f64 / all.rows.max(1) as f64);
        pace.has_room(&tables.active, 1.0 - left)
    }

    /// Writes one part of a checkpoint, unless another thread makes room meanwhile.
    pub fn make_room(self) -> Result<(), redb::Error> {
        let mut has_failed = self.buffer.checkpointer.lock();
        if self.has_room() {
            return Ok(());
        }
        self.begin_checkpoint();
        self.write_part(&mut has_failed).map(drop)
    }

    /// The buffer shrinks with the free space.
    pub fn note_disk_space(self, space: Option<DiskSpace>) {
        self.state().pace.free_bytes = space.map_or(u64::MAX, |space| space.free);
    }

    /// Is called each second. Returns whether a checkpoint runs or is due.
    pub fn tick(self) -> bool {
        let State { tables, pace, running, .. } = &mut *self.state();
        pace.tick(tables.active.rows(), tables.passed_removals.load(Relaxed)) || running.is_some()
    }

    /// Freezes the active layer, unless a checkpoint runs. Returns the checkpoint that runs now.
    pub fn begin_checkpoint(self) -> CheckpointId {
        let _no_edit = self.buffer.writer.lock();
        let state = &mut *self.state();
        if state.running.is_none() {
            assert_eq!(state.tables.frozen.rows(), 0, "a checkpoint writes all of its rows");
            state.tables.frozen = mem::take(&mut state.tables.active);
            state.tables.passed_removals.store(0, Relaxed);
            let rows = state.tables.frozen.rows();
            tracing::debug!(store = &*self.buffer.location, rows, "a checkpoint begins");
            state.running = Some(Checkpoint { rows, parts: 0, began: Instant::now() });
            state.begun += 1;
            state.pace.ticks = 0;
        }
        CheckpointId(state.begun)
    }

    /// Writes the next part of a checkpoint, and returns whether it has ended.
    pub fn continue_checkpoint(self, CheckpointId(id): CheckpointId) -> Result<bool, redb::Error> {
        let mut has_failed = self.buffer.checkpointer.lock();
        if self.state().begun != id {
            return Ok(true);
        }
        self.write_part(&mut has_failed)
    }

    pub(super) fn has_finished_checkpoint(self) -> bool {
        let state = self.state();
        state.begun > u64::from(state.running.is_some())
    }

    /// Makes all changes durable in the tree. The caller admits no writer meanwhile.
    pub fn flush(self) -> Result<(), redb::Error> {
        while !self.is_empty() {
            self.continue_checkpoint(self.begin_checkpoint())?;
        }
        Ok(())
    }

    /// Plants a fault, for Throng's own tests: the first part of each checkpoint saves the position.
    pub fn plant_early_position(self) {
        self.state().saves_position_early = true;
    }

    fn is_empty(self) -> bool {
        let state = self.state();
        state.running.is_none() && state.tables.active.rows() == 0 && !state.tables.active.clears_data
    }

    fn write_part(self, has_failed: &mut bool) -> Result<bool, redb::Error> {
        let mut state = self.state();
        let Some(running) = &mut state.running else { return Ok(true) };
        running.parts += 1;
        let is_sync_due = running.parts.is_multiple_of(PARTS_PER_SYNC);
        let mut rest = state.tables.frozen.clone();
        drop(state);

        // It stays set after an error or a panic.
        if mem::replace(has_failed, true) {
            return Err(redb::Error::PreviousIo);
        }
        let is_last = self.commit_part(&mut rest)?;
        if is_sync_due && !is_last {
            self.storage.sync_data().map_err(std::io::Error::other)?;
        }
        let mut tree = ReadTables::open(&self.database.begin_read()?, self.buffer.ids)?.tree;
        *has_failed = false;

        // The written rows are freed outside of the lock.
        let mut state = self.state();
        mem::swap(&mut state.tables.frozen, &mut rest);
        mem::swap(&mut state.tables.tree, &mut tree);
        state.update_gauge();
        let ended = state.running.take_if(|_| is_last);
        drop(state);
        if let Some(Checkpoint { rows, parts, began }) = ended {
            tracing::debug!(store = &*self.buffer.location, rows, parts, "a checkpoint is synced");
            STORE_CHECKPOINTED.emit([began.elapsed().as_secs_f64(), rows as f64], [&self.buffer.location]);
        }
        Ok(is_last)
    }

    fn commit_part(self, rest: &mut Layer) -> Result<bool, redb::Error> {
        let mut room = (self.state().pace.bytes_max / 2).min(PART_BYTES_MAX);
        let fits = |bytes: usize| {
            let had_room = room > 0;
            room = room.saturating_sub(bytes + PAGE_BYTES);
            had_room
        };
        let mut transaction = self.database.begin_write()?;
        let is_last = rest.move_into(&transaction, &TableId::DATA, fits)?;
        if is_last || self.state().saves_position_early {
            rest.move_into(&transaction, &[TableId::Header, TableId::Replica, TableId::Sessions], |_| true)?;
            // This saves redb's allocator, in two phases. So a start after a crash need not read the file.
            transaction.set_quick_repair(true);
        } else {
            transaction.set_durability(Durability::None)?;
        }
        assert!(!is_last || rest.rows() == 0, "the part with the position of the log leaves no row behind");
        transaction.commit()?;
        Ok(is_last)
    }

    fn state(self) -> MutexGuard<'a, State> {
        self.buffer.state.lock()
    }
}

impl Edit<'_> {
    /// Shows the changes to readers. The log must have them.
    pub fn publish(mut self) {
        let mut state = self.state.lock();
        mem::swap(&mut state.tables.active, &mut self.tables.active);
        state.update_gauge();
    }
}

impl State {
    fn update_gauge(&self) {
        self.gauge.set(self.tables.active.bytes + self.tables.frozen.bytes);
    }
}
