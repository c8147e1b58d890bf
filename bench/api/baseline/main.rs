//! The articles of the blog in release 0.1.4 (commit fd02889f), for the comparison of memory.
//!
//! That release has no records, accounts or allocator. So an article is a durable process under its slug,
//! and no token is checked. It needs `throng` with the features `app` and `mirror`, serde and serde_json.

use std::process::ExitCode;

use serde::{Deserialize, Serialize};
use throng::{
    app::{App, Part},
    mirror::{Mirror, MirrorBuilder},
    prelude::*,
    web::{
        HttpError,
        axum::{
            Json,
            extract::{Path, State},
            routing::{get, post},
        },
    },
};

const SCHEMA: &str = "
    CREATE TABLE articles (id TEXT, author TEXT, slug TEXT, title TEXT, body TEXT, tags TEXT, favorites INTEGER);
    CREATE INDEX articles_id ON articles (id);
    CREATE INDEX articles_author ON articles (author);
    CREATE INDEX articles_slug ON articles (slug);";

/// It is as long as the id of an account.
const AUTHOR: &str = "00000000-0000-7000-8000-000000000000";

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
struct Article {
    id: String,
    author: String,
    slug: String,
    title: String,
    body: String,
    tags: Vec<String>,
    favorites: u32,
}

#[durable("articles")]
impl Article {
    #[call]
    fn publish(&mut self, article: Article) {
        *self = article;
    }

    #[call]
    fn read(&mut self) -> Article {
        self.clone()
    }
}

#[derive(Clone, Part)]
struct Services {
    articles: Durable<Article>,
    mirror: Mirror,
}

fn main() -> ExitCode {
    App::<Services>::new("blog")
        .mirror(tables)
        .route("/users/{email}", post(async || "token"))
        .route("/api/articles", post(publish))
        .route("/api/ids/{id}", get(article_by_id))
        .route("/api/totals", get(totals))
        .run()
}

fn tables(articles: Durable<Article>) -> MirrorBuilder {
    Mirror::builder("blog", SCHEMA).states(&articles, |id, article, rows| {
        let Article { author, slug, title, body, tags, favorites, .. } = article;
        let tags = serde_json::json!(tags).to_string();
        rows.insert("articles", (id, author, slug, title, body, tags, favorites));
    })
}

async fn publish(services: State<Services>, Json(new): Json<Article>) -> Result<Json<Article>, HttpError> {
    let process = services.articles.via(new.slug.clone());
    process.publish(Article { id: new.slug.clone(), author: AUTHOR.into(), ..new }).await?;
    Ok(Json(process.read().await?))
}

async fn article_by_id(
    services: State<Services>,
    Path(id): Path<String>,
) -> Result<Json<Article>, HttpError> {
    Ok(Json(services.articles.via(id).read().await?))
}

async fn totals(services: State<Services>) -> Result<Json<(u32, u32, u32)>, HttpError> {
    let articles = services.mirror.query::<u32>("SELECT count(DISTINCT slug) FROM articles", ());
    Ok(Json((articles.all().await?[0], 0, 0)))
}
