//! Sessions of pages, read from cookies after a CSRF check.

use std::sync::Arc;

use axum::http::{Extensions, HeaderMap, header};

/// The cookies of a request.
#[derive(Clone, Copy, Debug)]
pub struct Cookies<'a>(&'a HeaderMap);

impl<'a> Cookies<'a> {
    /// The cookies among the headers of a request.
    pub fn new(headers: &'a HeaderMap) -> Cookies<'a> {
        Cookies(headers)
    }

    /// All headers of the request. For throng-live; no part of the API.
    #[doc(hidden)]
    pub fn headers(self) -> &'a HeaderMap {
        self.0
    }

    /// The raw value of a cookie. Cookies that are not UTF-8 are skipped.
    pub fn get(self, name: &str) -> Option<&'a str> {
        let pairs =
            self.0.get_all(header::COOKIE).iter().flat_map(|value| value.as_bytes().split(|b| *b == b';'));
        pairs
            .filter_map(|pair| std::str::from_utf8(pair).ok()?.trim().split_once('='))
            .find_map(|(key, value)| (key == name).then_some(value))
    }
}

/// Reads and verifies the session of a request, with its type erased.
#[derive(Clone)]
pub(crate) struct SessionReader(Arc<Read>);

/// Arguments: the request's headers, the page's CSRF token, and the map that receives the session.
type Read = dyn Fn(&HeaderMap, Option<&str>, &mut Extensions) + Send + Sync;

/// A verified session in [`ConnectInfo`](super::ConnectInfo)'s values. Its own type keeps it apart from
/// constants.
#[derive(Clone)]
pub(super) struct VerifiedSession<S>(pub(super) S);

impl SessionReader {
    pub(super) fn new<S: Clone + Send + Sync + 'static>(
        read: impl Fn(Cookies<'_>) -> Option<S> + Send + Sync + 'static,
        verify: impl Fn(&S, &str) -> bool + Send + Sync + 'static,
    ) -> SessionReader {
        SessionReader(Arc::new(move |headers, csrf_token, values| {
            let Some(csrf_token) = csrf_token else { return };
            if let Some(session) = read(Cookies(headers)).filter(|session| verify(session, csrf_token)) {
                values.insert(VerifiedSession(session));
            }
        }))
    }

    /// The session is a `HeaderMap` with all headers, and needs no token.
    pub(super) fn of_all_headers() -> SessionReader {
        SessionReader(Arc::new(|headers, _, values| drop(values.insert(VerifiedSession(headers.clone())))))
    }

    /// Inserts the session into `values` if the CSRF token is valid.
    pub(super) fn read(&self, headers: &HeaderMap, csrf_token: Option<&str>, values: &mut Extensions) {
        (self.0)(headers, csrf_token, values);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers() -> HeaderMap {
        let mut headers = HeaderMap::new();
        headers.append(header::COOKIE, "theme=dark; session=ada.s3cret".parse().unwrap());
        headers.append(header::COOKIE, "other=1".parse().unwrap());
        headers
    }

    #[test]
    fn cookies_are_found_by_name() {
        let headers = headers();
        let cookies = Cookies(&headers);
        assert_eq!(cookies.get("session"), Some("ada.s3cret"));
        assert_eq!(cookies.get("other"), Some("1"));
        assert_eq!(cookies.get("sess"), None);
    }

    #[test]
    fn an_invalid_cookie_does_not_hide_the_others() {
        for (cookies, session, city) in [
            (&b"city=M\xfcnchen; session=ada"[..], Some("ada"), None),
            (b"session=ada; city=M\xfcnchen", Some("ada"), None),
            ("city=München; session=ada".as_bytes(), Some("ada"), Some("München")),
            (b"\xff\xfe; session=ada;city=Bonn", Some("ada"), Some("Bonn")),
            (b"city\xe9=x;  session=ada ; city=Bonn", Some("ada"), Some("Bonn")),
            (b"session=\xff; session=ada", Some("ada"), None),
            (b"xsession=ada; session", None, None),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert(header::COOKIE, axum::http::HeaderValue::from_bytes(cookies).unwrap());
            let shown = cookies.escape_ascii();
            assert_eq!(Cookies(&headers).get("session"), session, "{shown}");
            assert_eq!(Cookies(&headers).get("city"), city, "{shown}");
        }
    }

    #[test]
    fn c1_9_a_session_needs_its_csrf_token() {
        let reader = SessionReader::new(
            |cookies| {
                cookies.get("session").and_then(|text| text.split_once('.')).map(|(user, _)| user.to_owned())
            },
            |user: &String, token| token == format!("csrf of {user}"),
        );
        let session = |token: Option<&str>, headers: &HeaderMap| {
            let mut values = Extensions::new();
            reader.read(headers, token, &mut values);
            values.get::<VerifiedSession<String>>().map(|session| session.0.clone())
        };
        assert_eq!(session(Some("csrf of ada"), &headers()).as_deref(), Some("ada"));
        assert_eq!(session(Some("csrf of eve"), &headers()), None);
        assert_eq!(session(None, &headers()), None);
        assert_eq!(session(Some("csrf of ada"), &HeaderMap::new()), None);
    }
}
