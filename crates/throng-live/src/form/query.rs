//! Reads the query of a URL as a form is read.

use axum::{
    extract::FromRequestParts,
    http::{StatusCode, request::Parts},
};
use serde::de::DeserializeOwned;
use throng_web::HttpError;

use super::{
    passes,
    texts::{Origin, Texts},
};

/// An extractor for the query of a URL, with the [types of a form](super::Form#types).
///
/// Unlike axum's, it takes `?page=` as no page, and `?tag=a` or `?tag=a&tag=b` as a list. An invalid value
/// gets the status 400, with its name and a message for the user.
///
/// ```
/// #[derive(serde::Deserialize)]
/// struct Filter {
///     page: Option<u32>,
///     tag: Vec<String>,
/// }
///
/// async fn list(throng_live::Query(filter): throng_live::Query<Filter>) {}
/// ```
#[derive(Clone, Copy, Debug, Default)]
pub struct Query<T>(pub T);

impl<T: DeserializeOwned, S: Sync> FromRequestParts<S> for Query<T> {
    type Rejection = HttpError;

    async fn from_request_parts(request: &mut Parts, _: &S) -> Result<Self, HttpError> {
        let texts = Texts::parse(request.uri.query().unwrap_or_default().as_bytes(), Origin::Post);
        let mut value = None;
        let errors = passes::run(&texts, &[], &mut |reader| {
            value = Some(T::deserialize(reader)?);
            Ok(())
        });
        if let Some((name, message)) = texts.limit_errors().iter().chain(errors.iter()).next() {
            let separator = if name.is_empty() { "" } else { ": " };
            return Err(HttpError::new(StatusCode::BAD_REQUEST, format!("{name}{separator}{message}")));
        }
        Ok(Query(value.expect("reading gives a value or an error")))
    }
}
