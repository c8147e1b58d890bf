//! Serves the JavaScript client from the application's `node_modules` (LV18).

mod macros;

use std::{env, fmt, fs, path::Path, sync::Arc};

use axum::{
    Router,
    http::request::Parts,
    routing::{MethodRouter, get},
};
use bytes::Bytes;
use serde_json::Value;
use throng_web::secure_headers;

use crate::{assets::StaticFile, language::translate};

const BOOT: &str = concat!(
    "(() => {\n'use strict';\n",
    include_str!("boot/confirm.js"),
    include_str!("boot/forms.js"),
    include_str!("boot/limits.js"),
    include_str!("boot/messages.js"),
    include_str!("boot/navigation.js"),
    include_str!("boot/notices.js"),
    include_str!("boot/rejoins.js"),
    include_str!("boot/transport.js"),
    include_str!("boot/typing.js"),
    include_str!("boot/uploads.js"),
    include_str!("boot/start.js"),
    "})();\n",
);
const CONFIRM: &str =
    concat!("(() => {\n", include_str!("boot/confirm.js"), "askForConfirmations();\n})();\n");
pub(crate) const BUSY: &str = "The server is busy. Please try again in a moment.";
/// The texts of `boot/notices.js`.
const TEXTS: [&str; 4] = [
    BUSY,
    "The server is busy. This page will continue in a moment.",
    "The connection is lost. Reconnecting…",
    "Your last action may not have been saved. Check it, and try again.",
];
const DEVELOPMENT: &str = include_str!("development.js");
const NOT_INSTALLED: &str = include_str!("not_installed.js");

/// The texts of `package.json` and the script of `phoenix`, and then the same of `phoenix_live_view`. A
/// missing file is empty.
type PackageFiles<'a> = [&'a str; 4];

/// The JavaScript that a page needs, from [`client!`](crate::client!).
#[derive(Clone)]
pub struct Client(Result<Bytes, ClientError>);

/// The npm packages of the client are missing, or have other versions. The message has the command to run.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ClientError(&'static str);

impl Client {
    /// The supported version of the npm package `phoenix_live_view`.
    pub const VERSION: &str = crate::__client!(version phoenix_live_view);

    #[doc(hidden)]
    pub fn __new(files: PackageFiles<'_>, message: &'static str) -> Client {
        if !Client::__is_supported(files) {
            return Client(Err(ClientError(message)));
        }
        let [_, phoenix, _, live_view] = files;
        let mut scripts = vec![phoenix, live_view, BOOT];
        // `throng dev` sets the variable.
        if cfg!(debug_assertions) && env::var_os("THRONG_LIVE_RELOAD").is_some() {
            scripts.push(DEVELOPMENT);
        }
        Client(Ok(scripts.join("\n;").into()))
    }

    #[doc(hidden)]
    pub fn __read(folder: &str, path: &str) -> String {
        fs::read_to_string(Path::new(folder).join(path)).unwrap_or_default()
    }

    #[doc(hidden)]
    pub const fn __is_supported(files: PackageFiles<'_>) -> bool {
        let [phoenix_manifest, phoenix, live_view_manifest, live_view] = files;
        has_version(phoenix_manifest, crate::__client!(version phoenix))
            && has_version(live_view_manifest, Client::VERSION)
            && !phoenix.is_empty()
            && !live_view.is_empty()
    }

    /// Checks that the client is installed, for a program that should not start without it.
    ///
    /// # Errors
    ///
    /// A package is missing or has another version. In a release build that is a compile error instead.
    pub fn check(&self) -> Result<(), ClientError> {
        self.0.clone().map(drop)
    }

    /// Serves `/live/client.js`. Without the packages, the script shows the error on the page.
    pub(crate) fn routes(&self) -> Router {
        let script = self.0.clone().unwrap_or_else(|error| {
            NOT_INSTALLED.replace("MESSAGE", &Value::from(error.0).to_string()).into()
        });
        Router::new().route("/live/client.js", serve(script)).route("/live/confirm.js", serve(CONFIRM.into()))
    }
}

/// The translations that the start script needs, as JSON.
pub(crate) fn translated_texts() -> Option<String> {
    let pairs = TEXTS.map(|text| (text, translate(text)));
    pairs.iter().any(|(text, translation)| text != translation).then(|| Value::from_iter(pairs).to_string())
}

/// Lets `data-confirm` work on a page without the client.
pub(crate) fn add_confirm_script(document: &mut String) {
    if document.contains(" data-confirm=\"") && !document.contains("src=\"/live/client.js\"") {
        let end_of_head = document.find("</head>").unwrap_or(document.len());
        document.insert_str(end_of_head, r#"<script src="/live/confirm.js"></script>"#);
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Client").field(&self.check()).finish()
    }
}

/// Browsers revalidate the script on each page load, so a deploy takes effect at once.
fn serve(script: Bytes) -> MethodRouter {
    let file = Arc::new(StaticFile::new("script.js", script));
    get(async move |request: Parts| secure_headers(file.serve(&request)))
}

/// Whether the first `"version"` of a `package.json` has this value. It also runs in the compiler.
const fn has_version(manifest: &str, version: &str) -> bool {
    let mut rest = manifest.as_bytes();
    while let [_, tail @ ..] = rest {
        if let Some(value) = strip_prefix(rest, b"\"version\":") {
            let [b'"', value @ ..] = value.trim_ascii_start() else { return false };
            return matches!(strip_prefix(value, version.as_bytes()), Some([b'"', ..]));
        }
        rest = tail;
    }
    false
}

const fn strip_prefix<'a>(bytes: &'a [u8], prefix: &[u8]) -> Option<&'a [u8]> {
    match (bytes, prefix) {
        (_, []) => Some(bytes),
        ([byte, bytes @ ..], [expected, prefix @ ..]) if *byte == *expected => strip_prefix(bytes, prefix),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use axum::{
        body::{Body, to_bytes},
        http::{Request, Response, StatusCode, header},
    };
    use tower::ServiceExt;

    use super::*;

    const INSTALLED: PackageFiles<'_> =
        [r#"{"version":"1.8.16"}"#, "a()", r#"{ "version": "1.2.12" }"#, "b()"];

    async fn fetch(client: &Client, cached_tag: &str) -> Response<String> {
        let request = Request::get("/live/client.js").header(header::IF_NONE_MATCH, cached_tag);
        let response = client.routes().oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
        let (parts, body) = response.into_parts();
        let body = to_bytes(body, usize::MAX).await.unwrap();
        Response::from_parts(parts, String::from_utf8(body.into()).unwrap())
    }

    #[test]
    fn lv18_only_complete_packages_of_the_supported_versions_are_accepted() {
        const { assert!(Client::__is_supported(INSTALLED)) };
        let other_versions = [(0, r#"{"version": "1.8.1"}"#), (2, r#"{"version": "1.2.12-rc.1"}"#)];
        for (index, text) in (0..4).map(|index| (index, "")).chain(other_versions) {
            let mut files = INSTALLED;
            files[index] = text;
            assert!(!Client::__is_supported(files), "{files:?}");
        }
    }

    #[tokio::test]
    async fn lv18_the_script_has_both_packages_and_is_sent_only_if_it_has_changed() {
        let client = Client::__new(INSTALLED, "");
        let response = fetch(&client, "\"earlier\"").await;
        assert_eq!(*response.body(), format!("a()\n;b()\n;{BOOT}"));
        let tag = response.headers()[header::ETAG].to_str().unwrap();
        assert_eq!(fetch(&client, tag).await.status(), StatusCode::NOT_MODIFIED);
    }

    #[tokio::test]
    async fn lv18_without_the_packages_the_error_and_the_script_have_the_command() {
        let client = crate::client!();
        let folder = env!("CARGO_MANIFEST_DIR");
        let command =
            format!("npm install --prefix '{folder}' --save-exact phoenix@1.8.16 phoenix_live_view@1.2.12");
        assert!(client.check().unwrap_err().to_string().contains(&command));
        assert!(fetch(&client, "").await.body().contains(&command));
    }
}
