//! Snapshots: the histories as stored between two runs of the program.

mod convert;
mod format;

pub use self::format::SnapshotError;
pub(crate) use self::format::decode;
