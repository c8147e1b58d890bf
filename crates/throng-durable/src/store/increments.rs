//! Exports that a later export can continue (U74).

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Snapshot;

/// A place in the sequence of a back end's commits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogPosition {
    /// Tells this sequence from others, such as that of a recovered shard.
    pub origin: u64,
    /// It grows with the commits.
    pub index: u64,
}

/// A whole snapshot, or an increment.
pub struct PositionedExport {
    /// The position of its moment. It is missing if the back end has no increments.
    pub position: Option<LogPosition>,
    /// An increment may repeat a key. A key of which the store has no trace has the revision 0.
    pub pages: Box<dyn Snapshot>,
}

impl fmt::Debug for PositionedExport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PositionedExport").field("position", &self.position).finish_non_exhaustive()
    }
}
