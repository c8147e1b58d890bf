//! Backups and restores (U8).
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod copies;
mod damage;
mod files;
mod support;
