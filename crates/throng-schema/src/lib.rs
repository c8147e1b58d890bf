//! Compares the types of a program with its lock file, and judges each change (U52, U53).
//!
//! ```text
//!   Description ──trace──► Lock ──┐
//!                                 ├──compare──► Comparison: changes, verdicts, recipes, and the new text
//!   text ─────────parse──► Lock ──┘
//! ```
//!
//! Only tests compile this crate. Programs use `throng_test::assert_schema`; this API may change in any
//! release.

#![forbid(unsafe_code)]

mod compare;
mod description;
mod error;
mod lock;
mod trace;
mod value;

use self::lock::Lock;
pub use self::{
    compare::Comparison,
    description::{Description, Item, Part, Samples, Versions},
    error::SchemaError,
    lock::{ItemKind, Role},
    trace::{TracedType, note_decoding},
};

/// Compares a program's types with the text of its lock file, if it has one.
///
/// # Errors
///
/// The text is no lock file, or a type needs samples.
pub fn compare(description: &Description, locked: Option<&str>) -> Result<Comparison, SchemaError> {
    let old = locked.map(Lock::parse).transpose()?.unwrap_or_default();
    let new = trace::trace(description, &old)?;
    let mut comparison = Comparison::new(&old, new);
    if locked.is_some() && !old.has_behavior {
        comparison.note_missing_behavior();
    }
    Ok(comparison)
}
