//! The blog in Throng, as the guide teaches it to a new project: records write, and a mirror reads.

mod accounts;
mod blank;
mod model;
mod routes;

use std::process::ExitCode;

use throng::{
    Defaults,
    api::{get, post},
    app::{App, Part},
    mirror::Mirror,
    records::Records,
};

use crate::model::{Article, Comment};

#[global_allocator]
static ALLOCATOR: throng::Allocator = throng::Allocator::new();

#[derive(Clone, Part)]
struct Services {
    accounts: accounts::Accounts,
    articles: Records<Article>,
    comments: Records<Comment>,
    mirror: Mirror,
}

fn main() -> ExitCode {
    App::<Services>::new("blog")
        .defaults(Defaults::V0_1_5)
        .with(accounts::add)
        .mirror_records::<Article>()
        .mirror_records::<Comment>()
        .api("/api/articles", post(routes::publish))
        .api("/api/articles/{slug}", get(routes::article))
        .api("/api/articles/{slug}/comments", get(routes::comments).post(routes::comment))
        .api("/api/articles/{slug}/favorite", post(routes::favorite))
        .api("/api/ids/{id}", get(routes::article_by_id))
        .api("/api/constant", get(routes::constant))
        .api("/api/totals", get(routes::totals))
        .run()
}
