//! `DurableCtx`: what a handler adds to its commit, and the end of its turn.

mod collection;
mod commit_part;
mod ctx;
mod tables;
mod turn;
mod unknown_fields;

pub(crate) use self::collection::Access;
pub use self::{
    collection::{ItemRange, Items},
    commit_part::{CommitPart, part_with_cause},
    ctx::{DurableCtx, handler_effect_id, handler_key},
};
