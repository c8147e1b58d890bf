//! `Query`: the parameters of a URL, read as a body is (X2).

use std::{collections::BTreeMap, ops::Deref};

use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_json::Value;
use throng_web::{
    HttpError,
    axum::{extract::FromRequestParts, http::request::Parts},
};

use super::{ReadError, Reader, Source};

/// Extracts a struct from the query of a URL. A list repeats its name: `?tags=a&tags=b`.
///
/// An invalid or unknown parameter gets 422 with its name, as in [`Json`](super::Json). A name that begins
/// with `_` is ignored, because clients add those to bypass caches.
///
/// ```
/// use throng::api::schemars::{self, JsonSchema};
/// use throng::api::{Json, Query};
///
/// #[derive(serde::Deserialize, JsonSchema)]
/// struct Filter {
///     #[serde(default)]
///     tags: Vec<String>,
/// }
///
/// async fn count(Query(filter): Query<Filter>) -> Json<usize> {
///     Json(filter.tags.len())
/// }
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Query<T>(pub T);

impl<T> Deref for Query<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: DeserializeOwned + JsonSchema, S: Sync> FromRequestParts<S> for Query<T> {
    type Rejection = HttpError;

    /// # Cancel safety
    ///
    /// It never waits.
    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Query<T>, HttpError> {
        let json = to_json(parts.uri.query().unwrap_or_default());
        Ok(Query(Reader::new(&json, Source::Query).read().map_err(ReadError::into_errors)?))
    }
}

/// An object with a string for each parameter, or a list of strings for one that is repeated.
fn to_json(query: &str) -> String {
    let mut parameters = BTreeMap::<String, Vec<Value>>::new();
    for (name, text) in form_urlencoded::parse(query.as_bytes()).filter(|(name, _)| !name.starts_with('_')) {
        parameters.entry(name.trim_end_matches("[]").to_owned()).or_default().push(text.into());
    }
    let value = |mut texts: Vec<Value>| if texts.len() == 1 { texts.remove(0) } else { texts.into() };
    Value::from_iter(parameters.into_iter().map(|(name, texts)| (name, value(texts)))).to_string()
}
