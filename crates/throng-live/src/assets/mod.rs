//! Serves the files of a folder, with digests in their URLs (LV22).
//!
//! The digest is in the query, so that the relative URLs in a stylesheet or a module need no rewriting.

mod file;

use std::{
    collections::BTreeMap,
    fmt, fs,
    sync::{Arc, OnceLock},
};

use axum::{
    Router,
    extract::Path,
    http::{StatusCode, request::Parts},
    routing::get,
};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use throng_runtime::__private::warn_limited;

pub(crate) use self::file::StaticFile;

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-').remove(b'_');

type Embedded = &'static [(&'static str, &'static [u8])];

/// The [`Assets`](crate::Assets) in a folder beside the calling crate's `Cargo.toml`.
///
/// A release build embeds the files. A build with debug assertions reads them at each use, so an edit needs
/// only a reload. Names that begin with a dot are left out.
///
/// ```
/// # use throng_live::{Assets, Html, assets, html};
/// static ASSETS: Assets = assets!("src/client");
///
/// let routes: axum::Router = ASSETS.routes();
/// let head: Html = html! { <script defer src={ASSETS.url("boot/start.js")}></script> };
/// assert!(head.to_string().contains("/assets/boot/start.js?v="));
/// ```
#[macro_export]
macro_rules! assets {
    ($folder:literal) => {{
        #[cfg(debug_assertions)]
        let files = ::core::option::Option::None;
        #[cfg(not(debug_assertions))]
        let files = ::core::option::Option::Some($crate::__include_folder!($folder) as &[_]);
        $crate::Assets::__new(::core::concat!(::core::env!("CARGO_MANIFEST_DIR"), "/", $folder), files)
    }};
}

/// Files of any type that are served below `/assets/`, from [`assets!`](crate::assets!).
pub struct Assets {
    folder: &'static str,
    embedded: Option<Embedded>,
    files: OnceLock<BTreeMap<&'static str, Arc<StaticFile>>>,
}

impl Assets {
    #[doc(hidden)]
    pub const fn __new(folder: &'static str, embedded: Option<Embedded>) -> Assets {
        Assets { folder, embedded, files: OnceLock::new() }
    }

    /// The URL of a file, such as `images/logo.png`. It changes with the content, and is cached for a year.
    ///
    /// # Panics
    ///
    /// In a build with debug assertions, if there is no such file. A release build logs a warning.
    #[track_caller]
    pub fn url(&self, name: &str) -> String {
        let name = name.trim_start_matches('/');
        let path = utf8_percent_encode(name, ESCAPED);
        if let Some(file) = self.find(name) {
            return format!("/assets/{path}?v={}", file.digest);
        }
        let cause = format!("there is no file {name:?} in {}", self.folder);
        assert!(self.embedded.is_some(), "{cause}");
        warn_limited("live views", "an asset was missing when the program was built", &cause);
        format!("/assets/{path}")
    }

    /// The route `/assets/…`, with compression, revalidation and ranges.
    pub fn routes<S: Clone + Send + Sync + 'static>(&'static self) -> Router<S> {
        let serve = async move |Path(name): Path<String>, request: Parts| {
            self.find(&name).map(|file| file.serve(&request)).ok_or(StatusCode::NOT_FOUND)
        };
        Router::new().route("/assets/{*name}", get(serve))
    }

    fn find(&self, name: &str) -> Option<Arc<StaticFile>> {
        let Some(embedded) = self.embedded else { return self.read(name).map(Arc::new) };
        let files = self.files.get_or_init(|| {
            embedded
                .iter()
                .map(|&(name, bytes)| (name, Arc::new(StaticFile::new(name, bytes.into()))))
                .collect()
        });
        files.get(name).cloned()
    }

    fn read(&self, name: &str) -> Option<StaticFile> {
        if name.split(['/', '\\']).any(|segment| segment.is_empty() || segment.starts_with('.')) {
            return None;
        }
        let bytes = fs::read(format!("{}/{name}", self.folder)).ok()?;
        Some(StaticFile::new(name, bytes.into()))
    }
}

impl fmt::Debug for Assets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Assets").field(&self.folder).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::io::read_to_string;

    use axum::{
        body::{Body, to_bytes},
        http::Request,
    };
    use flate2::read::GzDecoder;
    use tower::ServiceExt;

    use super::*;

    static READ: Assets = assets!("src/client");
    static EMBEDDED: Assets = Assets::__new("", Some(crate::__include_folder!("src/client") as &[_]));
    const SCRIPT: &str = include_str!("../client/boot/start.js");

    #[tokio::test]
    async fn lv22_files_are_compressed_cached_by_their_digests_and_served_in_ranges() {
        for assets in [&READ, &EMBEDDED] {
            let fetch = async |url: &str, name: &str, value: &str| {
                let request = Request::get(url).header(name, value).body(Body::empty()).unwrap();
                let (parts, body) = assets.routes::<()>().oneshot(request).await.unwrap().into_parts();
                (parts.status.as_u16(), parts.headers, to_bytes(body, usize::MAX).await.unwrap())
            };
            let url = assets.url("boot/start.js");
            let (_, headers, body) = fetch(&url, "accept-encoding", "br, gzip").await;
            assert_eq!(read_to_string(GzDecoder::new(&*body)).unwrap(), SCRIPT);
            assert_eq!(headers["content-type"], "text/javascript; charset=utf-8");
            assert_eq!(headers["cache-control"], "public, max-age=31536000, immutable");
            assert_eq!(fetch(&url, "if-none-match", headers["etag"].to_str().unwrap()).await.0, 304);

            // During a deploy, a page can ask a node of another version.
            let (_, headers, body) = fetch("/assets/boot/start.js?v=0", "accept-encoding", "gzip;q=0").await;
            assert_eq!(headers["cache-control"], "no-cache");
            assert_eq!(body, SCRIPT);

            let (status, _, body) = fetch(&url, "range", "bytes=3-10").await;
            assert_eq!((status, &*body), (206, &SCRIPT.as_bytes()[3..=10]));
            for name in ["boot", "missing.css", "../lib.rs", "%2e%2e%2flib.rs"] {
                assert_eq!(fetch(&format!("/assets/{name}"), "accept", "*/*").await.0, 404);
            }
        }
    }

    #[test]
    #[should_panic = "there is no file \"strat.js\""]
    fn lv22_a_misspelled_asset_fails_a_test() {
        READ.url("strat.js");
    }
}
