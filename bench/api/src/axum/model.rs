//! The rows of the blog, and the bodies of its requests.

use serde::{Deserialize, Serialize, Serializer};
use sqlx::{Row, postgres::PgRow};

#[derive(Serialize)]
pub(crate) struct Article {
    id: Id,
    author: Id,
    slug: String,
    title: String,
    body: String,
    tags: Vec<String>,
    favorites: i32,
}

impl Article {
    pub(crate) fn from_row(row: &PgRow) -> Result<Self, sqlx::Error> {
        Ok(Self {
            id: Id(row.try_get(0)?),
            author: Id(row.try_get(1)?),
            slug: row.try_get(2)?,
            title: row.try_get(3)?,
            body: row.try_get(4)?,
            tags: row.try_get(5)?,
            favorites: row.try_get(6)?,
        })
    }
}

#[derive(Deserialize)]
pub(crate) struct NewArticle {
    pub(crate) slug: String,
    pub(crate) title: String,
    pub(crate) body: String,
    pub(crate) tags: Vec<String>,
}

#[derive(Serialize)]
pub(crate) struct Comment {
    id: Id,
    article: Id,
    author: Option<Id>,
    text: String,
}

impl Comment {
    pub(crate) fn from_row(row: &PgRow) -> Result<Self, sqlx::Error> {
        Ok(Self {
            id: Id(row.try_get(0)?),
            article: Id(row.try_get(1)?),
            author: row.try_get::<Option<i64>, _>(2)?.map(Id),
            text: row.try_get(3)?,
        })
    }
}

#[derive(Deserialize)]
pub(crate) struct NewComment {
    pub(crate) text: String,
}

/// A key of the database. It is a text in JSON, as the ids of Throng are.
struct Id(i64);

impl Serialize for Id {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}
