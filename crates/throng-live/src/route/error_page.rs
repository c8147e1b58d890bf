//! Shows the error of a route as a page in the layout, if a browser has asked for a page (LV20).

use axum::{
    body::{HttpBody, to_bytes},
    http::{HeaderMap, HeaderName, header, request::Parts},
    response::Response,
};

use super::{AccessCheck, Layout};
use crate::language::translate;

/// A longer body is no message.
const MESSAGE_BYTES_MAX: usize = 4 << 10;

pub(super) fn wants_page(request: &Parts) -> bool {
    begins_with(&request.headers, header::ACCEPT, "text/html")
        && request.extensions.get::<AccessCheck>().is_none()
}

/// Replaces the body of an error that is empty or plain text. Other responses stay as they are.
pub(super) async fn wrap(request: &Parts, response: Response) -> Response {
    if !is_plain_error(&response) {
        return response;
    }
    let Ok(layout) = Layout::of(request) else { return response };
    let (parts, body) = response.into_parts();
    let message = to_bytes(body, MESSAGE_BYTES_MAX).await.unwrap_or_default();
    show(&layout, Response::from_parts(parts, ()), &String::from_utf8_lossy(&message))
}

/// Keeps the status and the headers of the error.
pub(super) fn show<B>(layout: &Layout, mut error: Response<B>, message: &str) -> Response {
    let title = translate(error.status().canonical_reason().unwrap_or("Error"));
    let content = crate::html! { <h1>{title}</h1><p if={!message.is_empty()}>{translate(message)}</p> };
    let (page, body) = layout.page(&title, content).into_parts();
    let headers = error.headers_mut();
    headers.remove(header::CONTENT_LENGTH);
    headers.remove(header::CONTENT_TYPE);
    for (name, value) in &page.headers {
        headers.append(name, value.clone());
    }
    error.map(|_| body)
}

fn is_plain_error(response: &Response) -> bool {
    let headers = response.headers();
    let is_text = begins_with(headers, header::CONTENT_TYPE, "text/plain")
        && !headers.contains_key(header::CONTENT_ENCODING);
    let bytes = response.body().size_hint().exact().unwrap_or(u64::MAX);
    response.status().as_u16() >= 400 && (bytes == 0 || (is_text && bytes <= MESSAGE_BYTES_MAX as u64))
}

fn begins_with(headers: &HeaderMap, name: HeaderName, prefix: &str) -> bool {
    headers.get(name).is_some_and(|value| value.as_bytes().starts_with(prefix.as_bytes()))
}
