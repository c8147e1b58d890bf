//! Indexes over the states of durable processes (U35, U39 to U41).
//!
//! ```text
//!   state ──Index──► wanted entries ──┐
//!                                     ├──list update──► writes, in the process's commit or a repair's
//!   store ─────────► stored list ─────┘
//! ```
//!
//! Each process has a stored *list* of its entries. Each commit of entries also writes the list, on condition
//! of the revisions of the list and the record. A repair does not write the record. A process that finds its
//! list changed reads it and commits again, so a repair ends no process.
//! `docs/internals/index-repair.md` follows one repair.

mod build;
pub(crate) mod builder;
pub(crate) mod commit;
pub(crate) mod control;
mod drift;
pub(crate) mod list;
pub(crate) mod readiness;
mod repair;
pub(crate) mod report;
pub(crate) mod status;
