//! Links, monitors, exit hooks, deferred replies and timers of a process.
//!
//! Allocated on first use: many processes have none. Each process' own is behind the lock of its slot; no
//! message is sent while that is held.

mod exit_hooks;
mod link;
mod monitor;

use std::{
    collections::BTreeSet,
    sync::{Arc, Weak},
    time::Duration,
};

use self::exit_hooks::ExitHooks;
pub use self::link::NoProcess;
pub(crate) use self::{
    link::{
        is_trapping, link, link_child, note_exited, parent, redeem_exited, remove_link, unlink, unlink_flush,
    },
    monitor::{Watcher, demonitor, demonitor_flush, forget_watcher, monitor, next_reference, redeem_down},
};
use crate::{
    address::call::Unanswered,
    exit::Exit,
    mailbox::{BoundedQueue, Envelope},
    observe::{
        introspect::{Ancestor, ProcessMetadata},
        sys::SystemState,
    },
    pid::{Generation, ProcessId},
    process_table,
    server::{Exited, MonitorRef},
    timer::TimerRef,
    util::small_map::SmallMap,
};

/// Runs code when a process ends: after its state was dropped, before its links and monitors are told.
///
/// Registries use it, so that a process that receives [`Down`](crate::Down) finds the name free.
pub trait OnExit: Send + Sync {
    /// Called by the ending process. It must be short and must not block.
    fn process_exited(&self, id: ProcessId, reason: &Exit);

    /// Whether it runs after the other hooks. For hooks that tell others of the end, who expect everything to
    /// be cleaned up.
    fn is_last(&self) -> bool {
        false
    }
}

/// The attachments of a process; rare ones are in [`RareAttachments`].
#[derive(Default)]
pub(crate) struct Attachments {
    pub(crate) links: SmallMap<ProcessId, ()>,
    /// The process that started and linked it (G17).
    pub(crate) parent: Option<ProcessId>,
    /// The monitors of others on this process.
    pub(crate) watchers: SmallMap<MonitorRef, Watcher>,
    /// The processes that it monitors, until it has handled their `Down`.
    pub(crate) watching: SmallMap<MonitorRef, ProcessId>,
    /// Converts an exit signal into a message; set if the process traps exits.
    pub(crate) trap: Option<fn(Generation, Exited) -> Envelope>,
    pub(crate) hooks: ExitHooks,
    /// The parent, its parent, and so on.
    pub(crate) ancestors: Option<Arc<[Ancestor]>>,
    /// The number of times that its supervisor has started it; zero without a supervisor.
    pub(crate) starts: u32,
    /// The messages of a bounded mailbox.
    pub(crate) bounded: Option<Box<BoundedQueue>>,
    pub(crate) extras: Option<Box<RareAttachments>>,
}

/// Rare attachments, allocated on first use.
#[derive(Default)]
pub(crate) struct RareAttachments {
    /// Linked processes whose exits were trapped and not handled yet.
    exited: BTreeSet<ProcessId>,
    deferred: WhileOpen<Weak<dyn Unanswered>>,
    timers: WhileOpen<TimerRef>,
    pub(crate) metadata: ProcessMetadata,
    /// System requests, and the state of debugging.
    pub(crate) system: Option<Box<SystemState>>,
    pub(crate) hibernate_after: Option<Duration>,
}

impl Attachments {
    /// Adds a call with a deferred reply, which fails if the server ends first.
    pub(crate) fn defer(&mut self, call: Weak<dyn Unanswered>) {
        self.extras().deferred.push(call, |call| call.upgrade().is_some_and(|call| call.needs_outcome()));
    }

    /// The messages that a bounded mailbox has dropped.
    pub(crate) fn dropped(&self) -> u64 {
        self.bounded.as_ref().map_or(0, |bounded| bounded.dropped())
    }

    pub(crate) fn extras(&mut self) -> &mut RareAttachments {
        self.extras.get_or_insert_default()
    }

    /// The approximate size in bytes: tree nodes count as half full.
    pub(crate) fn bytes(&self) -> usize {
        let ids = self.links.len() + self.watching.len();
        size_of::<Self>()
            + self.extras.as_ref().map_or(0, |extras| extras.bytes())
            + 2 * ids * size_of::<(MonitorRef, ProcessId)>()
            + 2 * self.watchers.len() * size_of::<(MonitorRef, Watcher)>()
            + self.hooks.bytes()
    }
}

impl RareAttachments {
    pub(crate) fn deferred(&self) -> Vec<Arc<dyn Unanswered>> {
        self.deferred.items.iter().filter_map(Weak::upgrade).collect()
    }

    pub(crate) fn take_timers(&mut self) -> Vec<TimerRef> {
        std::mem::take(&mut self.timers.items)
    }

    fn bytes(&self) -> usize {
        size_of::<Self>()
            + 2 * self.exited.len() * size_of::<ProcessId>()
            + self.timers.items.capacity() * size_of::<TimerRef>()
    }
}

/// A list of items that expire by themselves.
struct WhileOpen<T> {
    items: Vec<T>,
    prune_at: usize,
}

impl<T> WhileOpen<T> {
    /// Removes expired items whenever the list has doubled: constant amortized cost, and a size proportional
    /// to the open items.
    fn push(&mut self, item: T, is_open: impl Fn(&T) -> bool) {
        if self.items.len() >= self.prune_at {
            self.items.retain(is_open);
            self.prune_at = (self.items.len() * 2).max(8);
        }
        self.items.push(item);
    }
}

impl<T> Default for WhileOpen<T> {
    fn default() -> Self {
        Self { items: Vec::new(), prune_at: 0 }
    }
}

/// Adds an exit hook; adding the same hook again has no effect. False when the process has ended.
pub(crate) fn on_exit(id: ProcessId, hook: Arc<dyn OnExit>) -> bool {
    let Some(mut attachments) = process_table::slot(id).attachments(id) else { return false };
    attachments.get().hooks.add(hook);
    true
}

/// Notes a timer that will send a message to the process. False when the process has ended.
pub(crate) fn expect_timer(id: ProcessId, timer: TimerRef) -> bool {
    let Some(mut attachments) = process_table::slot(id).attachments(id) else { return false };
    attachments.get().extras().timers.push(timer, TimerRef::is_set);
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attachments_fit_into_two_cache_lines() {
        // With the allocator's overhead of eight bytes it is two cache lines.
        assert!(size_of::<Attachments>() <= 120, "it takes {} bytes", size_of::<Attachments>());
    }
}
