//! The dashboard's base path (pure).
//!
//! It is the root of the dashboard's own server, or any path of an application's router.

use maud::html;
use serde::Deserialize;

/// The relative path from a page to the dashboard's root, without a trailing slash: `..` for `/admin/dashboard/processes/7.1`.
///
/// Empty if the dashboard is at the root of the server. It is relative so that it works behind proxies that strip a prefix of the path.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub(crate) struct BasePath(pub(crate) String);

impl BasePath {
    /// The base path of a request: `whole` is its full path, and `path` the part below the dashboard's root.
    pub(crate) fn of_request(whole: &str, path: &str) -> BasePath {
        BasePath(match path.matches('/').count() {
            _ if whole == path => String::new(),
            // A browser resolves links relative to the last slash, and this path has none at its end.
            1 if path == "/" && !whole.ends_with('/') => {
                format!("./{}", whole.rsplit('/').next().unwrap_or_default())
            }
            0 | 1 => ".".to_owned(),
            slashes => vec![".."; slashes - 1].join("/"),
        })
    }

    /// Rewrites absolute links so that they start at this path. Text in the page is escaped, so only real attributes match.
    pub(crate) fn rebase(&self, html: String) -> String {
        if self.0.is_empty() {
            return html;
        }
        let root = html! { (self.0) }.into_string();
        // Some routers do not match their root with a trailing slash.
        let mut html = html.replace("href=\"/\"", &format!("href=\"{root}/overview\""));
        for attribute in ["href", "src", "action"] {
            html = html.replace(&format!("{attribute}=\"/"), &format!("{attribute}=\"{root}/"));
        }
        html
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_base_path_leads_from_a_page_to_the_root() {
        for (whole, path, root) in [
            ("/", "/", ""),
            ("/processes/7.1", "/processes/7.1", ""),
            ("/admin/dashboard", "/", "./dashboard"),
            ("/admin/dashboard/", "/", "."),
            ("/admin/dashboard/tree", "/tree", "."),
            ("/admin/dashboard/processes/7.1", "/processes/7.1", ".."),
        ] {
            assert_eq!(BasePath::of_request(whole, path).0, root, "{whole}");
        }
    }

    #[test]
    fn only_absolute_links_are_rewritten() {
        let html =
            r#"<a href="/">a</a><a href="/tree">href=&quot;/</a><img src="/i.svg"><input value="/tree">"#;
        assert_eq!(BasePath::default().rebase(html.to_owned()), html);
        let odd = BasePath("./a\"b".to_owned()).rebase(r#"<a href="/tree">"#.to_owned());
        assert_eq!(odd, r#"<a href="./a&quot;b/tree">"#);
        assert_eq!(
            BasePath("..".to_owned()).rebase(html.to_owned()),
            r#"<a href="../overview">a</a><a href="../tree">href=&quot;/</a><img src="../i.svg"><input value="/tree">"#
        );
    }
}
