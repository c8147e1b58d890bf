//! The error type of HTTP handlers.

use std::{borrow::Cow, error::Error, fmt, panic::AssertUnwindSafe, time::Duration};

use axum::{
    Extension,
    http::{StatusCode, header},
    response::{IntoResponse, Response},
};
use futures_util::FutureExt;
use serde::Serialize;
use serde_json::Value;
use throng_runtime::{__private::warn_limited, Exit};

use super::{cause, problem::Details};
use crate::overload::OverloadMark;

/// The error of an HTTP handler: a status, and a message that any client may read.
///
/// Under the new defaults, a client that does not prefer HTML gets it as problem details (RFC 9457), with a
/// [code](HttpError::code). Otherwise the body is the message in plain text.
///
/// `?` converts every error. The response never contains that error's text; with a status from 500 it is
/// logged instead. The warnings for 503 have a rate limit.
///
/// | cause | status | `Retry-After` |
/// |---|---|---|
/// | a timeout, an overload, a stopped process, a lost node, an unavailable store, a conflict of commits, an index that is building, a node that lacks a method | 503 | 1 s |
/// | a rate limit | 429 | until the quota allows it |
/// | an idempotency key whose first call is in progress | 409 | 1 s |
/// | an idempotency key that was used with other arguments; a key, message, state or job that is too large | 422 | |
/// | a taken value of a unique index, a job that cannot be retried | 409 | |
/// | an invalid cursor | 400 | |
/// | an unknown job | 404 | |
/// | an erased aggregate | 410 | |
/// | a crash, damaged data, any other error | 500 | |
///
/// An error of the application counts as its [`source`](Error::source).
///
/// ```
/// use axum::{Json, extract::State};
/// # use throng_runtime::CallError;
/// # use throng_web::HttpError;
/// # struct Stock;
/// # impl Stock { async fn count(&self, _: &str) -> Result<Option<u32>, CallError> { Ok(None) } }
///
/// async fn teas(State(stock): State<Stock>) -> Result<Json<u32>, HttpError> {
///     let count = stock.count("tea").await?;
///     count.map(Json).ok_or(HttpError::not_found("we sell no tea"))
/// }
/// ```
#[derive(Clone, Debug)]
pub struct HttpError {
    status: StatusCode,
    message: Cow<'static, str>,
    retry_after: Option<Duration>,
    pub(super) is_overload: bool,
    /// For the log only.
    cause: Option<Exit>,
    details: Option<Box<Details>>,
}

impl HttpError {
    /// A refusal with this status. The client gets the message.
    pub fn new(status: StatusCode, message: impl Into<Cow<'static, str>>) -> HttpError {
        HttpError {
            status,
            message: message.into(),
            retry_after: None,
            is_overload: false,
            cause: None,
            details: None,
        }
    }

    /// Status 403: this user may not do that.
    pub fn forbidden(message: impl Into<Cow<'static, str>>) -> HttpError {
        HttpError::new(StatusCode::FORBIDDEN, message)
    }

    /// Status 404. It also suits what belongs to another user, because it does not reveal what exists.
    pub fn not_found(message: impl Into<Cow<'static, str>>) -> HttpError {
        HttpError::new(StatusCode::NOT_FOUND, message)
    }

    /// Status 409: the current state does not allow the request.
    pub fn conflict(message: impl Into<Cow<'static, str>>) -> HttpError {
        HttpError::new(StatusCode::CONFLICT, message)
    }

    /// Status 422: a value of the request is invalid.
    pub fn invalid(message: impl Into<Cow<'static, str>>) -> HttpError {
        HttpError::new(StatusCode::UNPROCESSABLE_ENTITY, message)
    }

    /// Status 409 for an error of the application. Its text is the message, and its variant the
    /// [code](HttpError::code).
    ///
    /// ```
    /// # use throng_web::HttpError;
    /// #[derive(Debug, serde::Serialize, thiserror::Error)]
    /// enum OrderError {
    ///     #[error("Only {left} are left.")]
    ///     OutOfStock { left: u32 },
    /// }
    ///
    /// let ordered: Result<(), _> = Err(OrderError::OutOfStock { left: 2 });
    /// let error = ordered.map_err(HttpError::refusal).unwrap_err(); // its code is `out_of_stock`
    /// assert_eq!((error.status().as_u16(), error.to_string()), (409, "Only 2 are left.".into()));
    /// ```
    pub fn refusal(error: impl fmt::Display + Serialize) -> HttpError {
        let refusal = HttpError::conflict(error.to_string());
        match serde_json::to_value(&error).ok().and_then(code_of_variant) {
            Some(code) => refusal.code(code),
            None => refusal,
        }
    }

    /// Converts a boxed error, such as those of `anyhow`, as `?` converts the others.
    pub fn boxed(error: impl Into<Box<dyn Error + Send + Sync>>) -> HttpError {
        let error = error.into();
        let refusal = cause::refusal(&*error);
        HttpError { cause: Some(Exit::boxed(error)), ..refusal }
    }

    /// Adds the header `Retry-After`, rounded up to whole seconds.
    #[must_use]
    pub fn retry_after(self, time: Duration) -> HttpError {
        HttpError { retry_after: Some(time), ..self }
    }

    /// Sets the code by which programs tell this error from others, such as `out_of_stock`. Otherwise it
    /// follows from the status.
    #[must_use]
    pub fn code(mut self, code: impl Into<Cow<'static, str>>) -> HttpError {
        self.details.get_or_insert_default().code = Some(code.into());
        self
    }

    /// Adds the message for one field of the request, such as `email` or `lines[0][count]`.
    #[must_use]
    pub fn field(mut self, name: impl Into<String>, message: impl Into<String>) -> HttpError {
        self.details.get_or_insert_default().fields.insert(name.into(), message.into());
        self
    }

    /// Replaces the status.
    #[must_use]
    pub fn with_status(self, status: StatusCode) -> HttpError {
        HttpError { status, ..self }
    }

    /// The status of the response.
    pub fn status(&self) -> StatusCode {
        self.status
    }
}

impl<E: Error + Send + Sync + 'static> From<E> for HttpError {
    fn from(error: E) -> HttpError {
        HttpError::boxed(error)
    }
}

/// For `main` and tests. `HttpError` itself cannot implement `Error`, because it converts from every error.
impl From<HttpError> for Box<dyn Error> {
    fn from(error: HttpError) -> Box<dyn Error> {
        match &error.cause {
            Some(cause) => cause.to_string().into(),
            None => error.message.into(),
        }
    }
}

/// Writes the message for the client.
impl fmt::Display for HttpError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl IntoResponse for HttpError {
    fn into_response(self) -> Response {
        if let Some(cause) = self.cause {
            // As a string field it is escaped, which matters because it can quote the client's text.
            let cause = cause.to_string();
            match self.status.as_u16() {
                503 if self.is_overload => warn_limited("status 503", "an HTTP request was refused", &cause),
                503 => warn_limited("status 503", "an HTTP request failed", &cause),
                status @ 500.. => tracing::error!(status, cause, "an HTTP request failed"),
                status => tracing::debug!(status, cause, "an HTTP request was refused"),
            }
        }
        // Rounded up, because a client that retries too early is refused again.
        let seconds = self.retry_after.map(|time| time.as_nanos().div_ceil(1_000_000_000));
        let retry_after = seconds.map(|seconds| [(header::RETRY_AFTER, seconds.to_string())]);
        let mark = self.is_overload.then_some(Extension(OverloadMark));
        let details = self.details.map(|details| Extension(*details));
        (self.status, retry_after, mark, details, self.message).into_response()
    }
}

/// Turns the panic of a handler into the status 500. The panic hook has logged its message and its place.
///
/// # Cancel safety
///
/// Dropping the future drops that of the handler.
pub async fn answer_panic(response: impl Future<Output = Response>) -> Response {
    let response = AssertUnwindSafe(response).catch_unwind().await;
    response.unwrap_or_else(|_| HttpError::boxed("its handler has panicked").into_response())
}

/// The name of an enum's variant, in snake case. serde writes it as a text, as a tag, or as the only key of a
/// map.
fn code_of_variant(error: Value) -> Option<String> {
    let tag = ["code", "type", "kind", "tag", "error"].into_iter().find_map(|tag| error.get(tag)?.as_str());
    let name = match error {
        _ if let Some(tag) = tag => tag.to_owned(),
        Value::String(name) => name,
        Value::Object(members) if members.len() == 1 => members.into_iter().next()?.0,
        _ => return None,
    };
    if name.is_empty() || !name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_') {
        return None;
    }
    let mut code = String::new();
    let mut follows_lower_case = false;
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && follows_lower_case {
            code.push('_');
        }
        follows_lower_case = letter.is_ascii_lowercase();
        code.push(letter.to_ascii_lowercase());
    }
    Some(code)
}
