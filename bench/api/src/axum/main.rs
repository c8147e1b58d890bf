//! The blog in axum, sqlx and PostgreSQL. Without `DATABASE_URL` it serves only the constant.
//!
//! A request takes one connection, and runs two prepared statements on it: one for its token, and one for all
//! its work. There are no layers, no logs and no explicit transactions.

mod error;
mod model;
mod routes;
mod session;

use std::{env, error::Error};

use axum::{
    Json, Router,
    routing::{delete, get, post},
    serve::ListenerExt,
};
use mimalloc::MiMalloc;
use sqlx::postgres::PgPoolOptions;
use tokio::net::TcpListener;

#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// Commits of several connections share a sync, so the pool is larger than the number of cores suggests.
const POOL_SIZE: u32 = 32;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut router = Router::new().route("/api/constant", get(async || Json("Hello")));
    router = router.route("/health/ready", get(async || ()));
    if let Ok(url) = env::var("DATABASE_URL") {
        router = router.merge(blog(&url).await?);
    }
    let listener = TcpListener::bind(("127.0.0.1", env::var("PORT")?.parse()?)).await?;
    let listener = listener.tap_io(|stream| drop(stream.set_nodelay(true)));
    Ok(axum::serve(listener, router.into_make_service()).await?)
}

async fn blog(url: &str) -> Result<Router, sqlx::Error> {
    let options = PgPoolOptions::new().min_connections(POOL_SIZE).max_connections(POOL_SIZE);
    let pool = options.test_before_acquire(false).connect(url).await?;
    sqlx::raw_sql(include_str!("schema.sql")).execute(&pool).await?;
    let router = Router::new()
        .route("/api/articles", post(routes::publish))
        .route("/api/articles/{slug}", get(routes::article))
        .route("/api/articles/{slug}/comments", get(routes::comments).post(routes::comment))
        .route("/api/articles/{slug}/favorite", post(routes::favorite))
        .route("/api/ids/{id}", get(routes::article_by_id))
        .route("/api/totals", get(routes::totals))
        .route("/users/{email}", post(session::add_user))
        .route("/tokens", delete(session::revoke_tokens));
    Ok(router.with_state(pool))
}
