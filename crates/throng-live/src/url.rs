//! Checks and encodes the URLs of navigation.

use std::fmt::Write;

use throng_runtime::__private::warn_limited;

/// The path and query of a URL that a client has sent.
pub(crate) fn target(url: &str) -> Option<String> {
    let local = match after_scheme(url) {
        Some(rest) => &rest[rest.find('/')?..],
        None => url,
    };
    let target = local.split_once('#').map_or(local, |(target, _)| target);
    target.starts_with('/').then(|| encode(target))
}

/// A target without its query.
fn path(target: &str) -> &str {
    target.split_once('?').map_or(target, |(path, _)| path)
}

/// A destination on this site: a path, or a query for the path of `current`. Anything else becomes `/`,
/// because destinations often come from a parameter that a stranger has chosen.
pub(crate) fn local(to: &str, current: &str) -> String {
    let base = if to.starts_with('?') { path(current) } else { "" };
    let to = encode(&format!("{base}{to}"));
    if to.starts_with('/') && !to.starts_with("//") {
        return to;
    }
    refused("begin it with one `/` or with `?`, or use `redirect_external`")
}

/// A destination on any site. Other schemes than HTTP and HTTPS become `/`.
pub(crate) fn external(url: &str) -> String {
    match after_scheme(url) {
        Some(_) => encode(url),
        None => refused("begin it with `https://` or `http://`"),
    }
}

fn refused(advice: &str) -> String {
    warn_limited("live views", "an invalid destination was replaced by `/`", &advice);
    "/".to_owned()
}

fn after_scheme(url: &str) -> Option<&str> {
    let (scheme, rest) = url.split_once("://")?;
    (scheme.eq_ignore_ascii_case("https") || scheme.eq_ignore_ascii_case("http")).then_some(rest)
}

/// Encodes the bytes that browsers would drop or read as a slash, or that a header cannot hold.
fn encode(url: &str) -> String {
    let mut encoded = String::with_capacity(url.len());
    for byte in url.bytes() {
        if byte.is_ascii_graphic() && !b"\"<>\\`{}^|".contains(&byte) {
            encoded.push(char::from(byte));
        } else {
            // Writing to a string cannot fail.
            let _ = write!(encoded, "%{byte:02X}");
        }
    }
    encoded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lv12_a_local_destination_never_leaves_the_site() {
        for (to, expected) in [
            ("/orders?q=grüner tee#top", "/orders?q=gr%C3%BCner%20tee#top"),
            ("?page=2", "/list?page=2"),
            ("//example.com", "/"),
            ("/\\example.com", "/%5Cexample.com"),
            ("/\t/example.com", "/%09/example.com"),
            ("https://example.com", "/"),
            ("javascript:alert(1)", "/"),
            ("", "/"),
        ] {
            assert_eq!(local(to, "/list?page=1"), expected);
        }
        assert_eq!(local("?page=2", "//example.com"), "/");
        assert_eq!(external("javascript://%0Aalert(1)"), "/");
    }

    #[test]
    fn a_target_has_neither_host_nor_fragment() {
        assert_eq!(target("https://example.com:8/a?b=http://c/d#e").as_deref(), Some("/a?b=http://c/d"));
        assert_eq!(target("/a?b=http://c/d").as_deref(), Some("/a?b=http://c/d"));
        assert_eq!(target("a"), None);
    }
}
