//! The handlers of the API.

use std::time::Duration;

use throng::{
    accounts::User,
    api::{Created, Json, New},
    mirror::query,
    records::{Id, WithId},
    web::{
        HttpError,
        axum::extract::{Path, State},
    },
};

use crate::{
    Services,
    model::{Article, Comment, DurableArticleClient},
};

pub(crate) async fn article(
    _: User,
    services: State<Services>,
    Path(slug): Path<String>,
) -> Result<Json<WithId<Article>>, HttpError> {
    let article = query!(services.mirror, WithId<Article>, "SELECT * FROM articles WHERE slug = ?", slug);
    Ok(Json(article.optional().await?.ok_or_else(not_found)?))
}

pub(crate) async fn article_by_id(
    _: User,
    services: State<Services>,
    Path(id): Path<Id<Article>>,
) -> Result<Json<WithId<Article>>, HttpError> {
    Ok(Json(WithId { id, record: services.articles.get(id).await? }))
}

pub(crate) async fn comments(
    _: User,
    services: State<Services>,
    Path(slug): Path<String>,
) -> Result<Json<Vec<WithId<Comment>>>, HttpError> {
    let comments = query!(
        services.mirror,
        WithId<Comment>,
        "SELECT c.* FROM comments c JOIN articles a ON a.id = c.article
         WHERE a.slug = ? ORDER BY c.id LIMIT 50",
        slug,
    );
    Ok(Json(comments.all().await?.rows))
}

pub(crate) async fn comment(
    user: User,
    services: State<Services>,
    Path(slug): Path<String>,
    new: New<Comment>,
) -> Result<Created<WithId<Comment>>, HttpError> {
    let article = find(&services, slug).await?;
    let record = new.with("article", article).with("author", user.account()).build()?;
    let id = services.comments.create(record).await?;
    Ok(Created(WithId { id, record: services.comments.get(id).await? }))
}

pub(crate) async fn favorite(
    user: User,
    services: State<Services>,
    Path(slug): Path<String>,
) -> Result<Json<WithId<Article>>, HttpError> {
    let id = find(&services, slug).await?;
    let record = services.articles.via(id).favorite(user.account()).await?;
    Ok(Json(WithId { id, record }))
}

pub(crate) async fn publish(
    user: User,
    services: State<Services>,
    new: New<Article>,
) -> Result<Created<WithId<Article>>, HttpError> {
    let record = new.with("author", user.account()).with("favorites", 0).build()?;
    let id = services.articles.create(record).await?;
    Ok(Created(WithId { id, record: services.articles.get(id).await? }))
}

pub(crate) async fn constant() -> Json<&'static str> {
    Json("Hello")
}

/// The numbers of different articles, comments and favourites.
pub(crate) async fn totals(services: State<Services>) -> Result<Json<(u32, u32, u32)>, HttpError> {
    let totals = query!(
        services.mirror,
        (u32, u32, u32),
        "SELECT count(DISTINCT slug), (SELECT count(DISTINCT text) FROM comments), coalesce(sum(favorites), 0)
         FROM articles",
    );
    Ok(Json(totals.timeout(Duration::from_secs(60)).one().await?))
}

async fn find(services: &Services, slug: String) -> Result<Id<Article>, HttpError> {
    let id = query!(services.mirror, Id<Article>, "SELECT id FROM articles WHERE slug = ?", slug);
    id.optional().await?.ok_or_else(not_found)
}

fn not_found() -> HttpError {
    HttpError::not_found("There is no such article.")
}
