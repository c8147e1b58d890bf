//! Errors as problem details (RFC 9457), for clients that do not prefer HTML (X1).

use std::{borrow::Cow, collections::BTreeMap};

use axum::{
    body::{Body, HttpBody, to_bytes},
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::Response,
};
use serde::Serialize;

const CONTENT_TYPE: HeaderValue = HeaderValue::from_static("application/problem+json");
/// A longer body is no message.
const MESSAGE_BYTES_MAX: usize = 64 << 10;

/// What an `HttpError` adds to its response, beyond the status and the message.
#[derive(Clone, Debug, Default)]
pub(super) struct Details {
    pub(super) code: Option<Cow<'static, str>>,
    pub(super) fields: BTreeMap<String, String>,
}

/// The body of an error. Clients rely on its fields and on its codes.
#[derive(Debug, Serialize)]
pub struct Problem {
    r#type: &'static str,
    title: &'static str,
    status: u16,
    code: Cow<'static, str>,
    detail: String,
    /// A message for each field of the request that was refused.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    errors: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    request_id: Option<String>,
}

impl Problem {
    /// Takes the body of an error that is empty or plain text. Any other body stays, and gives `None`.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future loses the body.
    pub async fn take(response: &mut Response) -> Option<Problem> {
        if !is_plain_error(response) {
            return None;
        }
        let message =
            to_bytes(std::mem::take(response.body_mut()), MESSAGE_BYTES_MAX).await.unwrap_or_default();
        let Details { code, fields } = response.extensions_mut().remove().unwrap_or_default();
        let mut problem = Problem::of_status(response.status());
        if !message.is_empty() {
            problem.detail = String::from_utf8_lossy(&message).into_owned();
        }
        Some(Problem { code: code.unwrap_or(problem.code), errors: fields, ..problem })
    }

    /// The problem of an error that says nothing else.
    pub fn of_status(status: StatusCode) -> Problem {
        let title = status.canonical_reason().unwrap_or("Error");
        Problem {
            r#type: "about:blank",
            title,
            status: status.as_u16(),
            code: code_of(status),
            detail: title.to_owned(),
            errors: BTreeMap::new(),
            request_id: None,
        }
    }
}

/// Browsers name HTML first when they load a page.
pub(crate) fn prefers_html(request: &HeaderMap) -> bool {
    request.get(header::ACCEPT).is_some_and(|types| types.as_bytes().starts_with(b"text/html"))
}

/// Replaces the body of an error that is empty or plain text. The status and the other headers stay.
pub(crate) async fn as_problem(mut response: Response, request_id: Option<HeaderValue>) -> Response {
    let Some(mut problem) = Problem::take(&mut response).await else { return response };
    problem.request_id = request_id.and_then(|id| Some(id.to_str().ok()?.to_owned()));
    response.headers_mut().remove(header::CONTENT_LENGTH);
    response.headers_mut().insert(header::CONTENT_TYPE, CONTENT_TYPE);
    response.map(|_| Body::from(serde_json::to_vec(&problem).expect("a problem has only texts and numbers")))
}

fn is_plain_error(response: &Response) -> bool {
    if response.status().as_u16() < 400 {
        return false;
    }
    let headers = response.headers();
    let is_text =
        headers.get(header::CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"text/plain"))
            && !headers.contains_key(header::CONTENT_ENCODING);
    let bytes = response.body().size_hint().exact().unwrap_or(u64::MAX);
    bytes == 0 || (is_text && bytes <= MESSAGE_BYTES_MAX as u64)
}

/// The names of statuses change between RFCs, so these are our own.
fn code_of(status: StatusCode) -> Cow<'static, str> {
    Cow::Borrowed(match status.as_u16() {
        400 => "bad_request",
        401 => "unauthenticated",
        403 => "forbidden",
        404 => "not_found",
        405 => "method_not_allowed",
        409 => "conflict",
        410 => "gone",
        413 => "too_large",
        415 => "unsupported_media_type",
        422 => "invalid",
        429 => "rate_limited",
        500 => "internal",
        503 => "unavailable",
        other => return format!("status_{other}").into(),
    })
}
