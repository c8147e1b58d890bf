//! Counts entries or bytes against a limit (Q13).

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use crate::error::WriteError;

pub(crate) struct Usage {
    /// The name of the limit's option.
    option: &'static str,
    limit: usize,
    used: AtomicUsize,
}

/// Space for a write that may still fail. Dropping it gives the space back.
pub(crate) struct Reservation<'a> {
    usage: &'a Usage,
    /// Released on drop.
    added: usize,
    /// Released on commit.
    removed: usize,
}

impl Usage {
    /// `used` may be above the limit: a stored table opens whole.
    pub(crate) fn new(option: &'static str, limit: usize, used: usize) -> Self {
        Self { option, limit, used: AtomicUsize::new(used) }
    }

    /// Reserves the space to replace `old` by `new`. Only growth is refused.
    pub(crate) fn reserve(&self, old: usize, new: usize) -> Result<Reservation<'_>, WriteError> {
        let added = new.saturating_sub(old);
        let removed = old.saturating_sub(new);
        let grow = |used: usize| used.checked_add(added).filter(|total| *total <= self.limit);
        if added > 0 && self.used.fetch_update(Relaxed, Relaxed, grow).is_err() {
            return Err(WriteError::Full { option: self.option, limit: self.limit });
        }
        Ok(Reservation { usage: self, added, removed })
    }

    pub(crate) fn used(&self) -> usize {
        self.used.load(Relaxed)
    }

    /// The used share of the limit.
    pub(crate) fn fill(&self) -> f64 {
        self.used() as f64 / self.limit as f64
    }
}

impl Reservation<'_> {
    pub(crate) fn commit(mut self) {
        self.added = self.removed;
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        if self.added > 0 {
            self.usage.used.fetch_sub(self.added, Relaxed);
        }
    }
}
