//! The records of the blog.

use serde::{Deserialize, Serialize};
use throng::{
    accounts::Account,
    api::{
        FormErrors, Validate, Writable,
        schemars::{self, JsonSchema},
    },
    mirror::Table,
    prelude::*,
    records::{Id, Item, Record, methods},
};

#[derive(Clone, PartialEq, Serialize, Deserialize, JsonSchema, Record, Table)]
#[record("articles", collection(fans: Id<Account> => Favorite))]
pub(crate) struct Article {
    #[record(on_delete = delete)]
    author: Id<Account>,
    #[record(unique)]
    slug: String,
    title: String,
    body: String,
    tags: Vec<String>,
    favorites: u32,
}

#[methods]
impl Article {
    /// Counts each user once.
    #[call]
    pub(crate) async fn favorite(&mut self, by: Id<Account>, ctx: &mut Ctx<Self>) -> Result<Article, Halt> {
        if ctx.collection(&Article::FANS).get(&by).await?.is_none() {
            ctx.collection(&Article::FANS).insert(by, Favorite {});
            self.favorites += 1;
        }
        Ok(self.clone())
    }
}

impl Writable for Article {
    const FIELDS: &[&str] = &["slug", "title", "body", "tags"];
}

impl Validate for Article {
    fn validate(&self, errors: &mut FormErrors) {
        errors.check("title", !self.title.is_empty(), "Enter a title.");
    }
}

/// Its key is the user who has marked the article.
#[derive(Serialize, Deserialize, Item)]
pub(crate) struct Favorite {}

#[derive(Clone, PartialEq, Serialize, Deserialize, JsonSchema, Record, Table)]
#[record("comments")]
pub(crate) struct Comment {
    #[record(on_delete = delete)]
    article: Id<Article>,
    #[record(on_delete = clear)]
    author: Option<Id<Account>>,
    text: String,
}

impl Writable for Comment {
    const FIELDS: &[&str] = &["text"];
}

impl Validate for Comment {
    fn validate(&self, errors: &mut FormErrors) {
        errors.check("text", !self.text.is_empty(), "Enter a text.");
    }
}
