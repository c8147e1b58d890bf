//! `Json`: the body of a request or a response (X2, X4).

mod buffered;
mod error;
mod other_types;
mod query;
mod reader;
mod writer;

use std::ops::Deref;

use schemars::JsonSchema;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::value::RawValue;
use throng_live::{FormErrors, Validate};
use throng_web::{
    __private::is_json_within_depth,
    HttpError,
    axum::{
        body::Bytes,
        extract::{FromRequest, Request},
        http::{HeaderMap, StatusCode, header},
        response::{IntoResponse, Response},
    },
};

pub use self::query::Query;
pub(crate) use self::{
    buffered::Buffered,
    error::ReadError,
    reader::{Members, Reader, Source},
};

/// The largest integer that JavaScript tells from its neighbours.
pub(crate) const SAFE_INTEGER_MAX: i64 = (1 << 53) - 1;
const DEPTH_MAX: usize = 64;

/// A body in JSON: an extractor, and a response with the status 200.
///
/// A request gets 422 with the name of the field if a value has the wrong type, breaks a rule of
/// [`Validate`], or belongs to no field. It gets 400 for invalid JSON or more than 64 levels, 413 beyond
/// axum's `DefaultBodyLimit` of 2 MiB, and 415 for another `Content-Type`.
///
/// JavaScript would round an integer beyond 2^53. So such an integer is a string of digits in both
/// directions.
///
/// ```
/// use throng::api::schemars::{self, JsonSchema};
/// use throng::api::{FormErrors, Json, Validate};
///
/// #[derive(serde::Deserialize, JsonSchema)]
/// struct Question {
///     text: String,
/// }
///
/// impl Validate for Question {
///     fn validate(&self, errors: &mut FormErrors) {
///         errors.check("text", self.text.ends_with('?'), "End with a question mark.");
///     }
/// }
///
/// async fn ask(Json(question): Json<Question>) -> Json<bool> {
///     Json(question.text.contains("Rust"))
/// }
/// # let _ = throng::app::App::<()>::new("oracle").api("/api/questions", throng::api::post(ask));
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Json<T>(pub T);

/// A response in [`Json`] with the status 201.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Created<T>(pub T);

impl<T> Deref for Json<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: DeserializeOwned + JsonSchema + Validate, S: Sync> FromRequest<S> for Json<T> {
    type Rejection = HttpError;

    /// # Cancel safety
    ///
    /// Dropping the future drops the request.
    async fn from_request(request: Request, _: &S) -> Result<Json<T>, HttpError> {
        let body = read_body(request).await?;
        let value = Reader::new(body.get(), Source::Request).read::<T>().map_err(ReadError::into_errors)?;
        FormErrors::of(&value)?;
        Ok(Json(value))
    }
}

impl<T: Serialize> IntoResponse for Json<T> {
    fn into_response(self) -> Response {
        match writer::to_vec(&self.0) {
            Ok(body) => ([(header::CONTENT_TYPE, "application/json")], body).into_response(),
            Err(error) => HttpError::from(error).into_response(),
        }
    }
}

impl<T: Serialize> IntoResponse for Created<T> {
    fn into_response(self) -> Response {
        let mut response = Json(self.0).into_response();
        if response.status().is_success() {
            *response.status_mut() = StatusCode::CREATED;
        }
        response
    }
}

/// The body of a request, if it is JSON within the limits.
pub(crate) async fn read_body(request: Request) -> Result<Box<RawValue>, HttpError> {
    if !has_json(request.headers()) {
        let message = "send JSON, with the header `Content-Type: application/json`";
        return Err(HttpError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, message));
    }
    let bytes = Bytes::from_request(request, &()).await;
    let bytes = bytes.map_err(|rejection| HttpError::new(rejection.status(), rejection.body_text()))?;
    let invalid = |message: String| HttpError::new(StatusCode::BAD_REQUEST, message).code("invalid_json");
    let text = str::from_utf8(&bytes).map_err(|_| invalid("the body is not in UTF-8".to_owned()))?;
    if !is_json_within_depth(text, DEPTH_MAX) {
        return Err(invalid(format!("the body has more than {DEPTH_MAX} levels")));
    }
    // Some tools on Windows begin a file with a byte order mark.
    let text = text.trim_start_matches('\u{feff}');
    serde_json::from_str(text).map_err(|error| invalid(format!("the body is no valid JSON: {error}")))
}

fn has_json(headers: &HeaderMap) -> bool {
    let content_type = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let essence = content_type.unwrap_or_default().split(';').next().unwrap_or_default();
    let essence = essence.trim().to_ascii_lowercase();
    essence == "application/json" || (essence.starts_with("application/") && essence.ends_with("+json"))
}
