//! One builder for an application: begin with [`App`].
//!
//! ```text
//!   settings ─► cluster, store ─► parts ─► worker ─► endpoint
//! ```
//!
//! They start from left to right, and stop in reverse. All is built from the public API of the other
//! crates, which programs that embed Throng use directly.
//!
//! The guide is `docs/app.md`.
#![forbid(unsafe_code)]

#[cfg(feature = "accounts")]
mod accounts;
#[cfg(feature = "api")]
mod api;
mod assembly;
mod backups;
mod builder;
mod command_node;
mod commands;
#[cfg(feature = "sql")]
mod database;
mod development_key;
mod durable;
mod empty_database;
#[cfg(feature = "files")]
mod files;
mod launcher;
mod local_nodes;
mod log_format;
mod log_output;
#[cfg(feature = "mail")]
mod mail;
#[cfg(feature = "mirror")]
mod mirror;
mod monitoring;
mod part;
mod records;
mod routes;
mod scratch;
mod serve;
mod settings;
mod singleton;
mod store;
mod table;
mod undeclared;

pub use self::{
    builder::App,
    durable::{DurablePart, PartCtx},
    part::{AppError, Config, Part, Parts},
};

/// For `throng-test`, and for our programs that are wired by hand. Not public API.
#[doc(hidden)]
pub mod __private {
    pub use crate::assembly::{Assembly, assemble_for_test};
    pub use crate::launcher::{AfterExit, Launcher};
}
