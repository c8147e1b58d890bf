//! Backups and restores (U8).

mod copies;
mod damage;
mod files;
mod support;
