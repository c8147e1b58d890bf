//! One view for each group of rules.

mod account;
mod book;
mod busy;
mod counter;
mod entries;
mod files;
mod lists;
mod profile;
mod record;
mod text;
mod tree;

use std::path::Path;

use throng::{
    live::{Flash, Layout, LiveView, html},
    prelude::*,
    web::axum::{Router, middleware::map_response, response::Response, routing::get},
};

pub(crate) fn routes(pubsub: &PubSub, presence: &Presence, uploads: &Path) -> Router {
    Router::new()
        .route("/book", book::Book::route())
        .route("/busy", busy::Busy::route())
        .route("/lists", lists::Lists::route())
        .route("/profile", profile::Editor::route())
        .route("/records", record::Records::route())
        .route("/text", text::Places::route())
        .route("/tree", tree::Tree::route())
        .route("/plain", get(async |layout: Layout| layout.page("Plain", html! { <h1>"Plain"</h1> })))
        .route("/welcome", get(async |layout: Layout| layout.redirect("/book", Flash::info("Welcome"))))
        .merge(account::routes(pubsub))
        .merge(counter::routes(presence))
        .merge(entries::routes())
        .merge(files::routes(uploads))
        .layer(map_response(async |response: Response| ([("x-layer", "seen")], response)))
}
