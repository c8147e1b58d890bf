//! The verdicts and the lock file, through the public interface.
#![allow(clippy::unwrap_used, reason = "tests")]

#[macro_use]
mod support;

mod defaults;
mod equality;
mod fields;
mod format;
mod generated;
mod items;
mod keys;
mod lock_files;
mod meanings;
mod recursion;
mod reports;
mod samples;
mod shapes;
mod variants;
mod versions;
