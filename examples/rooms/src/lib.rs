//! A chat that keeps its messages when a node is killed.
//!
//! ```text
//! browser ── socket ──► channel ──► room ──► store
//!    └────── HTTP ────► routes ──────┘
//! ```
//!
//! Each browser has a channel, on the node that serves it. Each room is one process in the whole cluster.
#![allow(missing_docs, missing_debug_implementations, reason = "an application")]

mod channel;
mod room;
mod routes;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use throng::app::{App, Config, Part};
use throng::web::axum::routing::get;
use throng::{config::include_folder, prelude::*};

use crate::room::Room;

/// What channels and routes use. The application opens, supervises and distributes each field.
#[derive(Clone, Part)]
pub struct Services {
    rooms: Durable<Room>,
    presence: Presence,
    settings: Config<Settings>,
}

/// The section `[app]` of `config/default.toml`.
#[derive(Clone, Serialize, Deserialize)]
struct Settings {
    rooms: BTreeSet<String>,
    name_chars_max: usize,
    text_chars_max: usize,
    page_size: usize,
}

pub fn app() -> App<Services> {
    App::new("rooms")
        .version(env!("CARGO_PKG_VERSION"))
        .defaults(throng::Defaults::V0_1_5)
        .config(include_folder!("../config"))
        .settings::<Settings>()
        .sources(|sources| sources.check("app.page_size", check_page_size))
        .socket("/socket", channel::sockets)
        .route("/settings", get(routes::settings))
        .route("/rooms/{room}/messages", get(routes::history))
        .routes(routes::assets())
}

/// One read of a collection has at most 1,000 rows.
fn check_page_size(size: usize) -> Result<(), &'static str> {
    if (1..=1_000).contains(&size) { Ok(()) } else { Err("expected 1 to 1,000 messages") }
}
