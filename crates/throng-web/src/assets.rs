//! Static text files built into the program, and security headers for pages.

use std::hash::{DefaultHasher, Hash, Hasher};

use axum::{
    Router,
    http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
    routing::get,
};

/// A text file built into the program, with the path where it is served.
///
/// ```
/// # use throng_web::{Asset, JS_CLIENT, axum::Router, serve_assets};
/// const PAGE: &[Asset] = &[
///     Asset::new("/", "<!doctype html><title>Shop</title><script type=module src=/shop.js></script>"),
///     Asset::new("/shop.js", r#"import { Socket } from "./client/index.js";"#),
/// ];
/// let routes: Router = serve_assets(PAGE).merge(serve_assets(JS_CLIENT));
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Asset {
    path: &'static str,
    text: &'static str,
}

/// The JavaScript client of this project; its entry module is `/client/index.js`.
pub const JS_CLIENT: &[Asset] = &[
    Asset::new("/client/index.js", include_str!("../client/index.js")),
    Asset::new("/client/backoff.js", include_str!("../client/backoff.js")),
    Asset::new("/client/channel.js", include_str!("../client/channel.js")),
    Asset::new("/client/close.js", include_str!("../client/close.js")),
    Asset::new("/client/error.js", include_str!("../client/error.js")),
    Asset::new("/client/heartbeat.js", include_str!("../client/heartbeat.js")),
    Asset::new("/client/listeners.js", include_str!("../client/listeners.js")),
    Asset::new("/client/position.js", include_str!("../client/position.js")),
    Asset::new("/client/presence.js", include_str!("../client/presence.js")),
    Asset::new("/client/protocol.js", include_str!("../client/protocol.js")),
    Asset::new("/client/push.js", include_str!("../client/push.js")),
    Asset::new("/client/socket.js", include_str!("../client/socket.js")),
    Asset::new("/client/timers.js", include_str!("../client/timers.js")),
    Asset::new("/client/watches.js", include_str!("../client/watches.js")),
];

/// Content security policy: resources come from the same server only, and inline scripts do not run.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
     base-uri 'none'; form-action 'self'; frame-ancestors 'none'";

/// Routes that serve each file.
///
/// Browsers revalidate a file on every request, so a new build takes effect at once. All responses have
/// [security headers](secure_headers).
pub fn serve_assets(assets: &'static [Asset]) -> Router {
    assets.iter().fold(Router::new(), |router, asset| {
        let tag = asset.tag();
        let serve = async move |headers: HeaderMap| asset.serve(&tag, &headers);
        router.route(asset.path, get(serve))
    })
}

/// Adds security headers to the response of a page.
///
/// The page loads resources from its own server only, and runs no inline scripts. Other sites can neither
/// frame it, load it as a resource, nor learn its address as the referrer.
pub fn secure_headers(answer: impl IntoResponse) -> Response {
    let headers = [
        (header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY)),
        (header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
        (header::REFERRER_POLICY, HeaderValue::from_static("no-referrer")),
        (HeaderName::from_static("cross-origin-opener-policy"), HeaderValue::from_static("same-origin")),
        (HeaderName::from_static("cross-origin-resource-policy"), HeaderValue::from_static("same-origin")),
    ];
    (headers, answer).into_response()
}

impl Asset {
    /// A file served at this path. The extension determines the content type; without one it is HTML.
    pub const fn new(path: &'static str, text: &'static str) -> Asset {
        Asset { path, text }
    }

    /// The path where it is served.
    pub const fn path(&self) -> &'static str {
        self.path
    }

    /// The content.
    pub const fn text(&self) -> &'static str {
        self.text
    }

    fn serve(&self, tag: &HeaderValue, request: &HeaderMap) -> Response {
        let common =
            [(header::ETAG, tag.clone()), (header::CACHE_CONTROL, HeaderValue::from_static("no-cache"))];
        if names_tag(request, tag) {
            return secure_headers((StatusCode::NOT_MODIFIED, common));
        }
        secure_headers((common, [(header::CONTENT_TYPE, self.content_type())], self.text))
    }

    fn content_type(&self) -> &'static str {
        match self.path.rsplit_once('.').map(|(_, ending)| ending) {
            Some("css") => "text/css; charset=utf-8",
            Some("js") => "text/javascript; charset=utf-8",
            Some("svg") => "image/svg+xml",
            _ => "text/html; charset=utf-8",
        }
    }

    /// The entity tag: a hash of the content.
    fn tag(&self) -> HeaderValue {
        let mut hasher = DefaultHasher::new();
        self.text.hash(&mut hasher);
        let tag = format!("\"{:016x}\"", hasher.finish());
        HeaderValue::try_from(tag).unwrap_or(HeaderValue::from_static("\"\""))
    }
}

/// Whether `If-None-Match` matches a tag, compared weakly (RFC 9110 §13.1.2).
fn names_tag(request: &HeaderMap, tag: &HeaderValue) -> bool {
    let values = request.get_all(header::IF_NONE_MATCH).iter();
    // A tag may contain a comma, but ours does not: the parts of a split tag lack a quote and never match.
    let mut sent =
        values.flat_map(|value| value.as_bytes().split(|byte| *byte == b',')).map(<[u8]>::trim_ascii);
    sent.any(|sent| sent == b"*" || sent.strip_prefix(b"W/").unwrap_or(sent) == tag.as_bytes())
}

#[cfg(test)]
mod tests {
    use axum::{body::Body, http::Request};
    use tower::ServiceExt;

    use super::*;

    const PAGE: &[Asset] = &[Asset::new("/", "<p>"), Asset::new("/page.css", "p {}")];

    async fn fetch(path: &str, tag: Option<&HeaderValue>) -> Response {
        let mut request = Request::get(path).body(Body::empty()).unwrap();
        if let Some(tag) = tag {
            request.headers_mut().insert(header::IF_NONE_MATCH, tag.clone());
        }
        serve_assets(PAGE).merge(serve_assets(JS_CLIENT)).oneshot(request).await.unwrap()
    }

    #[tokio::test]
    async fn every_file_is_served_with_its_type_and_security_headers() {
        for (path, content_type) in [
            ("/", "text/html; charset=utf-8"),
            ("/page.css", "text/css; charset=utf-8"),
            ("/client/index.js", "text/javascript; charset=utf-8"),
        ] {
            let response = fetch(path, None).await;
            assert_eq!(response.status(), StatusCode::OK, "{path}");
            let headers = response.headers();
            assert_eq!(headers[header::CONTENT_TYPE], content_type);
            assert_eq!(headers[header::X_CONTENT_TYPE_OPTIONS], "nosniff");
            assert!(
                headers[header::CONTENT_SECURITY_POLICY].to_str().unwrap().starts_with("default-src 'none'")
            );
        }
    }

    #[tokio::test]
    async fn an_unchanged_file_is_answered_with_304() {
        let first = fetch("/", None).await;
        let again = fetch("/", Some(&first.headers()[header::ETAG])).await;
        assert_eq!(again.status(), StatusCode::NOT_MODIFIED);
        let other = fetch("/page.css", Some(&first.headers()[header::ETAG])).await;
        assert_eq!(other.status(), StatusCode::OK);
    }

    #[tokio::test]
    async fn tags_match_in_a_list_and_as_weak_tags() {
        // RFC 9110 §13.1.2: the tags are compared weakly.
        let tag = fetch("/", None).await.headers()[header::ETAG].to_str().unwrap().to_owned();
        let status =
            async |sent: &str| fetch("/", Some(&HeaderValue::from_str(sent).unwrap())).await.status();
        for sent in [
            tag.clone(),
            format!("W/{tag}"),
            format!("\"other\", {tag}"),
            format!("W/\"other\",W/{tag},\"more\""),
            format!("\"a,b\" ,\t{tag}"),
            "*".to_owned(),
        ] {
            assert_eq!(status(&sent).await, StatusCode::NOT_MODIFIED, "{sent}");
        }
        let bare = tag.trim_matches('"');
        for sent in ["\"other\"", "W/", "", bare, &format!("\"x{bare}\""), &format!("w/{tag}"), "\"*\""] {
            assert_eq!(status(sent).await, StatusCode::OK, "{sent}");
        }
    }

    /// Fails if a module was added to the client but not to `JS_CLIENT`.
    #[test]
    fn every_imported_module_of_the_client_is_served() {
        for asset in JS_CLIENT {
            // Types in comments name modules as well, and these exist too.
            let imports =
                asset.text().lines().filter_map(|line| line.split("from \"./").nth(1)?.split('"').next());
            for import in imports {
                let path = format!("/client/{import}");
                assert!(
                    JS_CLIENT.iter().any(|other| other.path() == path),
                    "{} imports {path}",
                    asset.path()
                );
            }
        }
    }
}
