//! `Form` as an axum extractor.

use axum::{
    extract::{FromRequest, Request},
    http::{StatusCode, header::CONTENT_TYPE},
};
use futures_util::StreamExt;
use serde::de::DeserializeOwned;

use super::{
    Form, Validate,
    texts::{BYTES_MAX, Origin, Texts},
};

type Rejection = (StatusCode, &'static str);

/// Reads the body of a POST. An invalid or too large form reaches the handler, with its errors. Another
/// content type gets the status 415, and an interrupted body 400. Forged requests are not detected.
impl<T: DeserializeOwned + Validate, S: Sync> FromRequest<S> for Form<T> {
    type Rejection = Rejection;

    async fn from_request(request: Request, _: &S) -> Result<Self, Rejection> {
        receive(request).await.map(Form::read)
    }
}

async fn receive(request: Request) -> Result<Texts, Rejection> {
    if !is_url_encoded(&request) {
        let reason = "a form needs the content type application/x-www-form-urlencoded";
        return Err((StatusCode::UNSUPPORTED_MEDIA_TYPE, reason));
    }
    let mut chunks = request.into_body().into_data_stream();
    let mut body = Vec::new();
    while let Some(chunk) = chunks.next().await {
        let chunk = chunk.map_err(|_| (StatusCode::BAD_REQUEST, "the form did not arrive; send it again"))?;
        body.extend_from_slice(&chunk);
        if body.len() > BYTES_MAX {
            return Ok(Texts::parse(&body, Origin::Post).cut_short());
        }
    }
    Ok(Texts::parse(&body, Origin::Post))
}

fn is_url_encoded(request: &Request) -> bool {
    let header = request.headers().get(CONTENT_TYPE).and_then(|header| header.to_str().ok());
    let media_type = header.and_then(|header| header.split(';').next()).unwrap_or_default();
    media_type.trim().eq_ignore_ascii_case("application/x-www-form-urlencoded")
}
