//! Responses of the long-poll routes, whose JSON body has the actual status.

use axum::{
    body::Body,
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::Response,
};

/// The `status` field of a response body.
///
/// The HTTP status is 200 because phoenix.js reconnects after a POST with any other. For a poll it knows the
/// body's statuses 200, 204, 403, 410 and 500, and throws an error for others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    /// The messages were accepted, or the response contains some.
    Ok,
    /// No message arrived within the poll window.
    NoContent,
    /// A message was malformed; the session has ended.
    Malformed,
    /// The client may not connect.
    Forbidden,
    /// The session was too busy to accept a message in time.
    Timeout,
    /// The session does not exist, or a new one was opened.
    Gone,
    /// A message or the body was too large; the session has ended.
    TooLarge,
    /// An internal error; the client retries.
    Error,
}

impl Status {
    pub(super) fn code(self) -> u16 {
        match self {
            Status::Ok => 200,
            Status::NoContent => 204,
            Status::Malformed => 400,
            Status::Forbidden => 403,
            Status::Timeout => 408,
            Status::Gone => 410,
            Status::TooLarge => 413,
            Status::Error => 500,
        }
    }
}

/// Messages of one response: a JSON array of strings, one per text frame, and of objects for binary frames.
#[derive(Debug)]
pub(super) struct Messages(Vec<u8>);

impl Messages {
    /// An empty array.
    pub(super) fn none() -> Messages {
        Messages(vec![b'['])
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.len() == 1
    }

    /// The number of messages.
    #[cfg(test)]
    pub(super) fn count(&self) -> usize {
        let json = [self.0.as_slice(), b"]"].concat();
        serde_json::from_slice::<Vec<serde_json::Value>>(&json).unwrap().len()
    }

    /// Adds a text message, given as parts that are each valid UTF-8.
    pub(super) fn push<'a>(&mut self, parts: impl IntoIterator<Item = &'a [u8]>) {
        self.separate();
        self.0.push(b'"');
        for part in parts {
            escape(part, &mut self.0);
        }
        self.0.push(b'"');
    }

    /// Adds a binary message, given in base64.
    pub(super) fn push_binary(&mut self, base64: &str) {
        self.separate();
        self.0.extend_from_slice(format!(r#"{{"binary":"{base64}"}}"#).as_bytes());
    }

    /// Writes the comma between two messages.
    fn separate(&mut self) {
        if !self.is_empty() {
            self.0.push(b',');
        }
    }
}

/// The response to a POST, and to a client that is refused or cannot be served.
pub(super) fn status(status: Status) -> Response {
    json(format!(r#"{{"status":{}}}"#, status.code()))
}

/// The response to a poll. The token needs no escaping: the server made it.
pub(super) fn poll(status: Status, token: &str, messages: &Messages) -> Response {
    let rest = format!(r#"],"status":{},"token":"{token}"}}"#, status.code());
    json([br#"{"messages":"#, messages.0.as_slice(), rest.as_bytes()].concat())
}

/// The response to a CORS preflight request.
pub(super) fn preflight(request: &HeaderMap) -> Response {
    let mut response = Response::new(Body::empty());
    let headers = response.headers_mut();
    for value in request.get_all(header::ACCESS_CONTROL_REQUEST_HEADERS) {
        headers.append(header::ACCESS_CONTROL_ALLOW_HEADERS, value.clone());
    }
    headers.insert(header::ACCESS_CONTROL_ALLOW_METHODS, HeaderValue::from_static("get, post, options"));
    headers.insert(header::ACCESS_CONTROL_MAX_AGE, HeaderValue::from_static("3600"));
    allow_any_origin(response)
}

/// The response to unsupported methods.
pub(super) fn bad_request() -> Response {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::BAD_REQUEST;
    allow_any_origin(response)
}

fn json(body: impl Into<Body>) -> Response {
    let mut response = Response::new(body.into());
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json; charset=utf-8"));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    allow_any_origin(response)
}

/// Lets pages of every origin read a response: the origin was checked before, and sessions do not depend on
/// cookies.
fn allow_any_origin(mut response: Response) -> Response {
    let any = HeaderValue::from_static("*");
    response.headers_mut().insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, any);
    response
}

/// Appends text to a JSON string, with escapes.
fn escape(text: &[u8], out: &mut Vec<u8>) {
    out.reserve(text.len() + text.len() / 8);
    let mut plain = 0;
    for (index, byte) in text.iter().enumerate() {
        let escaped: &[u8] = match byte {
            b'"' => b"\\\"",
            b'\\' => b"\\\\",
            // Messages are JSON themselves and contain no other control characters.
            0..0x20 => b"",
            _ => continue,
        };
        out.extend_from_slice(&text[plain..index]);
        plain = index + 1;
        if escaped.is_empty() {
            out.extend_from_slice(format!("\\u{byte:04x}").as_bytes());
        } else {
            out.extend_from_slice(escaped);
        }
    }
    out.extend_from_slice(&text[plain..]);
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::*;

    fn messages(texts: &[&str]) -> Messages {
        let mut messages = Messages::none();
        for text in texts.iter() {
            messages.push([text.as_bytes()]);
        }
        messages
    }

    async fn body(response: Response) -> Value {
        let bytes = axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap();
        serde_json::from_slice(&bytes).unwrap()
    }

    #[tokio::test]
    async fn c9_5_messages_are_strings() {
        let answer = poll(Status::Ok, "t", &messages(&[r#"["1",null]"#, "[]"]));
        let expected = json!({ "status": 200, "token": "t", "messages": [r#"["1",null]"#, "[]"] });
        assert_eq!(body(answer).await, expected);
        let answer = poll(Status::NoContent, "t", &messages(&[]));
        assert_eq!(body(answer).await, json!({ "status": 204, "token": "t", "messages": [] }));
    }

    #[tokio::test]
    async fn c9_1_the_http_status_is_always_200() {
        for status_of_body in [Status::Forbidden, Status::Gone, Status::Timeout, Status::Error] {
            let answer = status(status_of_body);
            assert_eq!(answer.status(), 200);
            for (name, value) in [
                ("content-type", "application/json; charset=utf-8"),
                ("access-control-allow-origin", "*"),
                ("cache-control", "no-store"),
            ] {
                assert_eq!(answer.headers()[name], value);
            }
            assert_eq!(body(answer).await, json!({ "status": status_of_body.code() }));
        }
    }

    proptest! {
        #[test]
        fn a_text_in_parts_is_read_as_a_whole(parts in prop::collection::vec(any::<String>(), 0..5)) {
            let mut messages = Messages::none();
            messages.push(parts.iter().map(String::as_bytes));
            let read: Vec<String> = serde_json::from_slice(&[messages.0.as_slice(), b"]"].concat()).unwrap();
            prop_assert_eq!(read, vec![parts.concat()]);
        }
    }
}
