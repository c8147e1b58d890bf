//! Shards on real back ends, for the tests of several packages.
//!
//! They are not in `tests/support`, because every test program would then depend on all of `throng`.
#![allow(missing_docs, reason = "only tests use these items")]
#![allow(
    clippy::unwrap_used,
    clippy::missing_panics_doc,
    reason = "a helper that cannot do its work fails the test"
)]

pub mod access;
pub mod servers;
