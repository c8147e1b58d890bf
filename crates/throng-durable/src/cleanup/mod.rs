//! Removes what has expired or was deleted, in the background.

mod erasures;
pub(crate) mod events;
mod expiry_clock;
pub(crate) mod files;
pub(crate) mod sweeper;
pub(crate) mod tasks;
