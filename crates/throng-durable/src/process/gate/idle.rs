//! Decides when a process is passivated: after its idle time, or earlier for the memory budget (U69).
//!
//! A process that has handled only stored messages is passivated after 2 s. Otherwise a million due timers
//! would keep a million processes in memory for `passivate_after`, which is five minutes by default.

use std::{mem, time::Duration};

use throng_runtime::ProcessId;
use tokio::time::Instant;

use super::{GateState, OutputGate};
use crate::process::{memory::MemoryCharge, tasks::Children};

/// A process that has handled only stored messages is passivated after this time.
const DELIVERY_IDLE_MAX: Duration = Duration::from_secs(2);

impl OutputGate {
    /// Detaches the process from its queue if it has been idle for long enough. Otherwise returns how long to
    /// wait.
    pub(in crate::process) fn try_passivate(
        &self,
        after: Duration,
        process: ProcessId,
    ) -> Result<(), Duration> {
        let poll_interval = after.clamp(Duration::from_millis(10), DELIVERY_IDLE_MAX);
        let last_message = self.lock().check_idle_for(after)?;
        let children = Children::of(self.namespace.node(), process);
        let mut state = self.lock();
        if children.others > 0 && !state.is_in_use {
            state.is_in_use = true;
            state.check_idle_for(after)?;
        }
        // A handler may have started a task since the children were counted.
        let is_idle = children.tasks == 0 && state.last_message == last_message && state.session.is_idle();
        // Under the lock of the gate, so that no turn begins in between.
        if state.has_started && is_idle && self.queue.detach_if_empty() { Ok(()) } else { Err(poll_interval) }
    }

    /// Since when the process is idle, if the memory budget may passivate it.
    pub(in crate::process) fn evictable_since(&self) -> Option<Instant> {
        let state = self.lock();
        let is_idle = state.has_started && state.session.is_idle() && state.session.is_committed();
        (is_idle && !self.queue.needs_process()).then_some(state.last_message)
    }

    /// Asks the keeper to passivate the process. Returns the bytes that this frees.
    pub(in crate::process) fn evict(&self) -> usize {
        let Some(process) = self.queue.process() else { return self.lock().memory_bytes() };
        if Children::of(self.namespace.node(), process).tasks > 0 {
            return 0;
        }
        let mut state = self.lock();
        state.is_evicted = true;
        self.queue.notify();
        state.memory_bytes()
    }

    /// Detaches the process from its queue, if it was evicted and is still idle.
    pub(in crate::process) fn try_evict(&self, process: ProcessId) -> bool {
        let is_evicted = mem::take(&mut self.lock().is_evicted);
        is_evicted && self.try_passivate(Duration::ZERO, process).is_ok()
    }
}

impl GateState {
    fn memory_bytes(&self) -> usize {
        self.memory.as_ref().map_or(0, MemoryCharge::bytes)
    }

    /// Returns the time of the last message if that is long enough ago, and otherwise how long to wait.
    fn check_idle_for(&self, after: Duration) -> Result<Instant, Duration> {
        let after = if self.is_in_use { after } else { after.min(DELIVERY_IDLE_MAX) };
        match after.checked_sub(self.last_message.elapsed()) {
            Some(rest) if !rest.is_zero() => Err(rest),
            _ => Ok(self.last_message),
        }
    }
}
