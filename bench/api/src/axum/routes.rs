//! The handlers of the API.

use axum::{
    Json,
    extract::{Path, State},
    http::StatusCode,
};
use sqlx::{PgPool, query, query_as};

use crate::{
    error::ApiError,
    model::{Article, Comment, NewArticle, NewComment},
    session::Session,
};

pub(crate) async fn article(
    mut session: Session,
    Path(slug): Path<String>,
) -> Result<Json<Article>, ApiError> {
    let select = query("SELECT * FROM articles WHERE slug = $1").bind(slug);
    let row = select.fetch_one(&mut *session.connection).await?;
    Ok(Json(Article::from_row(&row)?))
}

pub(crate) async fn article_by_id(
    mut session: Session,
    Path(id): Path<i64>,
) -> Result<Json<Article>, ApiError> {
    let select = query("SELECT * FROM articles WHERE id = $1").bind(id);
    let row = select.fetch_one(&mut *session.connection).await?;
    Ok(Json(Article::from_row(&row)?))
}

pub(crate) async fn comments(
    mut session: Session,
    Path(slug): Path<String>,
) -> Result<Json<Vec<Comment>>, ApiError> {
    const SQL: &str = "
        SELECT * FROM comments WHERE article = (SELECT id FROM articles WHERE slug = $1) ORDER BY id LIMIT 50";
    let rows = query(SQL).bind(slug).fetch_all(&mut *session.connection).await?;
    Ok(Json(rows.iter().map(Comment::from_row).collect::<Result<_, _>>()?))
}

pub(crate) async fn comment(
    mut session: Session,
    Path(slug): Path<String>,
    Json(new): Json<NewComment>,
) -> Result<(StatusCode, Json<Comment>), ApiError> {
    const SQL: &str = "
        INSERT INTO comments (article, author, text) SELECT id, $2, $3 FROM articles WHERE slug = $1
        RETURNING *";
    let insert = query(SQL).bind(slug).bind(session.user).bind(new.text);
    let row = insert.fetch_one(&mut *session.connection).await?;
    Ok((StatusCode::CREATED, Json(Comment::from_row(&row)?)))
}

/// Counts each user once.
pub(crate) async fn favorite(
    mut session: Session,
    Path(slug): Path<String>,
) -> Result<Json<Article>, ApiError> {
    const SQL: &str = "
        WITH added AS (
            INSERT INTO favorites SELECT id, $2 FROM articles WHERE slug = $1 ON CONFLICT DO NOTHING RETURNING 1
        )
        UPDATE articles SET favorites = favorites + (SELECT count(*) FROM added) WHERE slug = $1 RETURNING *";
    let row = query(SQL).bind(slug).bind(session.user).fetch_one(&mut *session.connection).await?;
    Ok(Json(Article::from_row(&row)?))
}

pub(crate) async fn publish(
    mut session: Session,
    Json(new): Json<NewArticle>,
) -> Result<(StatusCode, Json<Article>), ApiError> {
    const SQL: &str =
        "INSERT INTO articles (author, slug, title, body, tags) VALUES ($1, $2, $3, $4, $5) RETURNING *";
    let insert = query(SQL).bind(session.user).bind(new.slug).bind(new.title).bind(new.body).bind(new.tags);
    let row = insert.fetch_one(&mut *session.connection).await?;
    Ok((StatusCode::CREATED, Json(Article::from_row(&row)?)))
}

/// The numbers of different articles, comments and favourites.
pub(crate) async fn totals(pool: State<PgPool>) -> Result<Json<(i64, i64, i64)>, ApiError> {
    const SQL: &str = "
        SELECT count(DISTINCT slug), (SELECT count(DISTINCT text) FROM comments), coalesce(sum(favorites), 0)
        FROM articles";
    Ok(Json(query_as(SQL).fetch_one(&*pool).await?))
}
