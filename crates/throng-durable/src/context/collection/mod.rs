//! Collections: ordered maps of one process, whose items are entries of the store (U44).

mod access;
mod items;

pub(crate) use self::access::Access;
pub use self::items::{ItemRange, Items};
