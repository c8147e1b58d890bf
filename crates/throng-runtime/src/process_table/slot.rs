//! A slot: the mailbox, future and status of one process.
//!
//! The methods that wake and poll the process are in `scheduler/run.rs`.

use std::{
    num::NonZero,
    sync::atomic::{AtomicBool, AtomicU8, AtomicU32, Ordering},
};

use super::{free_list, key_holders, origin};
use crate::{
    mailbox::queue::AtomicMailbox,
    pid::{Generation, ProcessId},
    process::{self, attachments::Attachments},
    scheduler::cell::ProcessCell,
    sync::{Mutex, MutexGuard},
};

/// The fixed part of a process: 64 bytes, one cache line.
#[repr(align(64))]
pub(crate) struct Slot {
    pub(crate) mailbox: AtomicMailbox,
    pub(crate) cell: ProcessCell,
    generation: AtomicU32,
    /// Messages that were pushed and are not being handled yet. Never reset: every message that was added is
    /// also subtracted, even when its process has ended, and a reset could race with a late push.
    queued: AtomicU32,
    /// When the next timer wakes the process, in milliseconds since the program started; zero for never.
    alarm: AtomicU32,
    status: AtomicU8,
    flags: AtomicU8,
    /// System requests wait in the attachments.
    system_requests: AtomicBool,
    /// A kill signal is in the mailbox: messages sent from now on are not handled.
    killed: AtomicBool,
    attachments: Mutex<Option<Box<Attachments>>>,
}

/// The mailbox is bounded.
const BOUNDED: u8 = 1;
/// The process is a server, which answers system requests.
const SERVER: u8 = 2;
/// The process' code waits for something other than messages.
const AWAITING: u8 = 4;
/// The process holds keys of registries, or did.
const HOLDER: u8 = 8;
/// The server hibernates when it has been idle.
const HIBERNATES: u8 = 16;
/// The process is a supervisor.
const SUPERVISOR: u8 = 32;
/// The server's `init` is done.
const SERVING: u8 = 64;
/// The server has been asked to stop, or stops by itself.
const STOPPING: u8 = 128;

/// A slot with this generation is never used again.
const USED_UP: Generation = Generation::MAX;

/// The status of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum SlotStatus {
    Alive = 0,
    /// It exits: observers see it as dead (P32), its links and monitors have not been told yet.
    Exiting = 1,
    /// Its links and monitors are being told. A monitor that is added now is told `NoProcess`, after them.
    Notifying = 2,
    /// Its links and monitors have been told: no more can be added.
    Dead = 3,
}

impl Slot {
    /// A slot that no process has used.
    pub(crate) fn vacant(index: u32) -> Self {
        Self {
            mailbox: AtomicMailbox::closed(),
            cell: ProcessCell::vacant(index),
            generation: AtomicU32::new(1),
            queued: AtomicU32::new(0),
            alarm: AtomicU32::new(0),
            status: AtomicU8::new(SlotStatus::Dead as u8),
            flags: AtomicU8::new(0),
            system_requests: AtomicBool::new(false),
            killed: AtomicBool::new(false),
            attachments: Mutex::new(None),
        }
    }

    /// Gives the slot to a new process and returns its id.
    pub(crate) fn open(&self) -> ProcessId {
        self.cell.set_pool(0);
        self.flags.store(0, Ordering::Relaxed);
        self.system_requests.store(false, Ordering::Relaxed);
        self.killed.store(false, Ordering::Relaxed);
        // First: a sender that finds the process alive can send it a signal.
        self.mailbox.open();
        // Release: a reader of this status also sees the new generation, and that no pool is set.
        self.status.store(SlotStatus::Alive as u8, Ordering::Release);
        self.id()
    }

    /// The id of the process that uses the slot, or of the next one.
    #[inline]
    pub(crate) fn id(&self) -> ProcessId {
        ProcessId::new(self.index(), self.generation.load(Ordering::Acquire))
    }

    /// The number of queued messages, including those that the process has taken and not subtracted yet. For
    /// observers, see [`queue_len`](crate::mailbox::queue_len).
    #[inline]
    pub(crate) fn queue_len(&self) -> usize {
        self.queued.load(Ordering::Relaxed) as usize
    }

    /// Marks the mailbox as bounded, before the process id is known to others.
    pub(crate) fn mark_bounded(&self) {
        self.mark(BOUNDED);
    }

    #[inline]
    pub(crate) fn is_bounded(&self) -> bool {
        self.flags.load(Ordering::Relaxed) & BOUNDED != 0
    }

    /// Marks the process as a server, before its id is known to others.
    pub(crate) fn mark_server(&self) {
        self.mark(SERVER);
    }

    /// Marks the server as one that hibernates, before its id is known to others.
    pub(crate) fn mark_hibernating(&self) {
        self.mark(HIBERNATES);
    }

    /// Marks the process as a supervisor, before its id is known to others.
    pub(crate) fn mark_supervisor(&self) {
        self.mark(SUPERVISOR);
    }

    pub(crate) fn is_supervisor(&self) -> bool {
        self.flags.load(Ordering::Relaxed) & SUPERVISOR != 0
    }

    /// Notes that `init` is done. For the process itself.
    pub(crate) fn mark_serving(&self) {
        self.flags.fetch_or(SERVING, Ordering::Relaxed);
    }

    /// Whether this server is still in `init`.
    pub(crate) fn is_in_init(&self, id: ProcessId) -> bool {
        self.flags.load(Ordering::Relaxed) & (SERVER | SERVING) == SERVER && self.is_alive(id)
    }

    /// Notes that the server will stop. For the process itself.
    pub(crate) fn mark_stopping(&self) {
        self.flags.fetch_or(STOPPING, Ordering::Relaxed);
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.flags.load(Ordering::Relaxed) & STOPPING != 0
    }

    pub(crate) fn hibernates(&self) -> bool {
        self.flags.load(Ordering::Relaxed) & HIBERNATES != 0
    }

    /// Not atomic: only before the process id is known to others.
    fn mark(&self, bit: u8) {
        self.flags.store(self.flags.load(Ordering::Relaxed) | bit, Ordering::Relaxed);
    }

    /// Notes that a kill signal was sent.
    pub(crate) fn mark_killed(&self, id: ProcessId) {
        // The lock keeps the slot from being given to another process.
        let attachments = self.attachments(id);
        if attachments.is_some() {
            self.killed.store(true, Ordering::Release);
        }
    }

    #[inline]
    pub(crate) fn is_killed(&self) -> bool {
        self.killed.load(Ordering::Acquire)
    }

    pub(crate) fn is_server(&self) -> bool {
        self.flags.load(Ordering::Relaxed) & SERVER != 0
    }

    /// Has [`is_alive_key_holder`](super::is_alive_key_holder) return true for the process until it exits. If
    /// another thread calls this while the process exits, until its links and monitors are told.
    pub(crate) fn mark_holder(&self, id: ProcessId) {
        if self.flags.load(Ordering::Relaxed) & HOLDER != 0 {
            return;
        }
        // The lock keeps the process from completing its exit, and the slot from being given to another
        // process.
        let attachments = self.attachments(id);
        if attachments.is_some() && self.is_alive(id) {
            self.flags.fetch_or(HOLDER, Ordering::Relaxed);
            key_holders::note(self.index(), id.generation());
        }
    }

    /// Notes that system requests wait.
    pub(crate) fn mark_system_request(&self) {
        self.system_requests.store(true, Ordering::Release);
    }

    #[inline]
    pub(crate) fn has_system_requests(&self) -> bool {
        self.system_requests.load(Ordering::Acquire)
    }

    /// Notes that the system requests are being taken, under their lock.
    pub(crate) fn clear_system_requests(&self) {
        self.system_requests.store(false, Ordering::Relaxed);
    }

    #[inline]
    pub(crate) fn count_queued(&self) {
        self.count_all_queued(1);
    }

    #[inline]
    pub(crate) fn count_all_queued(&self, messages: u32) {
        self.queued.fetch_add(messages, Ordering::Relaxed);
    }

    #[inline]
    pub(crate) fn count_taken(&self, messages: u32) {
        self.queued.fetch_sub(messages, Ordering::Relaxed);
    }

    /// Notes whether the process' code waits for something other than messages. For the process itself.
    #[inline]
    pub(crate) fn set_awaiting(&self, is: bool) {
        // Written only on a change: senders use the same cache line.
        if self.is_awaiting() != is {
            self.flags.fetch_xor(AWAITING, Ordering::Relaxed);
        }
    }

    /// Whether the process' code waits for something other than messages.
    #[inline]
    pub(crate) fn is_awaiting(&self) -> bool {
        self.flags.load(Ordering::Relaxed) & AWAITING != 0
    }

    /// The time of the next timer; see [`Slot::set_alarm`].
    pub(crate) fn alarm(&self) -> Option<NonZero<u32>> {
        NonZero::new(self.alarm.load(Ordering::Acquire))
    }

    /// Set by the process, and reset by the timer that wakes it.
    pub(crate) fn set_alarm(&self, at: Option<NonZero<u32>>) {
        self.alarm.store(at.map_or(0, NonZero::get), Ordering::Release);
    }

    /// Whether this process is in the slot and has not begun to exit.
    #[inline]
    pub(crate) fn is_alive(&self, id: ProcessId) -> bool {
        // The status first: if another process takes the slot in between, the generation differs.
        self.status() == SlotStatus::Alive && self.is(id)
    }

    /// Whether this process has ended, or will end without handling a message that is sent now.
    pub(crate) fn is_ending(&self, id: ProcessId) -> bool {
        self.is_stopping() || self.is_killed() || !self.is_alive(id)
    }

    /// Whether this process is in the slot, and its links and monitors have not been told of its end.
    #[inline]
    pub(crate) fn is_reachable(&self, id: ProcessId) -> bool {
        matches!(self.status(), SlotStatus::Alive | SlotStatus::Exiting) && self.is(id)
    }

    /// Whether this process exits and still has the slot.
    pub(crate) fn is_exiting(&self, id: ProcessId) -> bool {
        self.status() != SlotStatus::Alive && self.is(id)
    }

    #[inline]
    pub(crate) fn is(&self, id: ProcessId) -> bool {
        self.generation.load(Ordering::Acquire) == id.generation()
    }

    pub(crate) fn begin_exit(&self) {
        // First: an observer that sees the process exit must not find it in a registry (P32).
        self.forget_holder();
        self.status.store(SlotStatus::Exiting as u8, Ordering::Release);
    }

    /// The process' links, monitors and hooks; `None` when the process is dead.
    pub(crate) fn attachments(&self, id: ProcessId) -> Option<AttachmentsGuard<'_>> {
        let guard = self.attachments.lock();
        (self.status() != SlotStatus::Dead && self.is(id)).then_some(AttachmentsGuard(guard))
    }

    /// Marks the process dead if it has no attachments; true if so.
    pub(crate) fn seal_if_bare(&self) -> bool {
        let guard = self.attachments.lock();
        let is_bare = guard.is_none();
        if is_bare {
            self.forget_holder();
            self.status.store(SlotStatus::Dead as u8, Ordering::Release);
        }
        is_bare
    }

    /// Takes the attachments of an exiting process, to tell links and monitors. More can be added until
    /// [`Slot::seal`].
    pub(crate) fn take_attachments(&self) -> Option<Box<Attachments>> {
        let mut guard = self.attachments.lock();
        self.forget_holder();
        self.status.store(SlotStatus::Notifying as u8, Ordering::Release);
        guard.take()
    }

    /// Whether links and monitors are being told. For holders of the lock.
    pub(crate) fn is_notifying(&self) -> bool {
        self.status() == SlotStatus::Notifying
    }

    /// Marks the process dead and takes its attachments. None can be added afterwards.
    pub(crate) fn seal(&self) -> Option<Box<Attachments>> {
        let mut guard = self.attachments.lock();
        self.forget_holder();
        self.status.store(SlotStatus::Dead as u8, Ordering::Release);
        guard.take()
    }

    /// Invalidates the id of a process that has ended. Its future may still have to be dropped; then the slot
    /// is [freed](Slot::clear).
    pub(crate) fn retire(&self) {
        origin::forget(self.index());
        let used = self.generation.load(Ordering::Relaxed);
        self.generation.store(used + 1, Ordering::Release);
        free_list::count_freed();
    }

    /// Frees the slot for the next process, once this one's future was dropped. Ends the process if it had
    /// not ended.
    pub(crate) fn clear(&self, id: ProcessId) {
        if self.is(id) {
            process::abandon(id);
        }
        if self.generation.load(Ordering::Relaxed) != USED_UP {
            free_list::put_back(self.index());
        }
    }

    /// The pool of threads that runs the process.
    #[inline]
    pub(crate) fn pool(&self) -> u16 {
        self.cell.pool()
    }

    #[inline]
    pub(crate) fn index(&self) -> u32 {
        self.cell.index()
    }

    fn forget_holder(&self) {
        if self.flags.load(Ordering::Relaxed) & HOLDER != 0 {
            key_holders::forget(self.index());
        }
    }

    #[inline]
    pub(crate) fn status(&self) -> SlotStatus {
        match self.status.load(Ordering::Acquire) {
            0 => SlotStatus::Alive,
            1 => SlotStatus::Exiting,
            2 => SlotStatus::Notifying,
            _ => SlotStatus::Dead,
        }
    }
}

/// Locks the [`Attachments`] of a process.
pub(crate) struct AttachmentsGuard<'a>(MutexGuard<'a, Option<Box<Attachments>>>);

impl AttachmentsGuard<'_> {
    /// The attachments, if there are any.
    pub(crate) fn existing(&mut self) -> Option<&mut Attachments> {
        self.0.as_deref_mut()
    }

    pub(crate) fn get(&mut self) -> &mut Attachments {
        self.0.get_or_insert_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::process_table::{InitialCall, Origin, acquire, slot};

    #[test]
    fn a_slot_is_one_cache_line() {
        assert_eq!(size_of::<Slot>(), 64);
    }

    #[test]
    fn p9_a_slot_without_generations_left_is_not_reused() {
        let born = || Origin::new(1, InitialCall { name: || "test", bytes: 0 });
        let first = acquire(born());
        slot(first).generation.store(USED_UP - 1, Ordering::Relaxed);
        let last = slot(first).id();
        slot(last).clear(last);
        for _ in 0..(if cfg!(miri) { 50 } else { 5_000 }) {
            let id = acquire(born());
            assert_ne!(id.index(), last.index());
            slot(id).clear(id);
        }
        assert!(!slot(last).is(last));
        slot(last).cell.set_pool(1);
        slot(last).wake();
    }
}
