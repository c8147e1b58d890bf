//! Continuous backups, undo and export, as people use them (U74 to U80).

mod bank;
mod bucket;
mod copies;
mod files;
mod formats;
mod restores;
pub(crate) mod support;
mod undo;
mod uploads;
