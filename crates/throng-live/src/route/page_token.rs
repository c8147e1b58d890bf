//! Page tokens: they bind a page to its browser and its user.

use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq;
use throng_web::{Cookies, TokenError};
use xxhash_rust::xxh3::xxh3_64;

use crate::{
    token::{ID_LENGTH, open, seal},
    view::Shared,
};

/// The cookie with the browser's id.
pub(super) const COOKIE: &str = "throng_live";
const SALT: &str = "throng live page 1";

/// The content of a page token.
#[derive(PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PageToken {
    /// The id of the view's container, which stays the same through live navigation.
    pub(crate) page: String,
    pub(super) browser: String,
    pub(super) socket_id: Option<String>,
}

impl PageToken {
    pub(super) fn open(shared: &Shared, text: &str) -> Result<PageToken, TokenError> {
        open(&shared.tokens, SALT, text, shared.options.token_max_age)
    }

    pub(super) fn seal(&self, shared: &Shared) -> String {
        seal(&shared.tokens, SALT, self)
    }

    /// The name of a second cookie with the browser's id. The first tabs of a browser can get different ids,
    /// and only the last one stays in [`COOKIE`].
    pub(super) fn own_cookie(&self) -> String {
        format!("{COOKIE}_{:04x}", xxh3_64(self.browser.as_bytes()) as u16)
    }

    pub(super) fn is_for(&self, browser: &str) -> bool {
        self.browser.as_bytes().ct_eq(browser.as_bytes()).into()
    }
}

/// The id in the browser's cookie.
pub(super) fn browser_id(cookies: Cookies<'_>) -> Option<&str> {
    cookies.get(COOKIE).filter(|id| id.len() == ID_LENGTH)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use throng_web::Tokens;

    use super::*;

    #[test]
    fn lv13_a_page_token_of_version_1_opens() {
        let tokens = Tokens::new("a secret key base for this test").unwrap();
        let fixture = r#"{"page":"p","browser":"b","socket_id":"user:7"}"#;
        let text = tokens.encrypt("throng live page 1", fixture).unwrap();
        let token: PageToken = open(&tokens, SALT, &text, Duration::from_hours(1)).unwrap();
        assert_eq!((token.page.as_str(), token.socket_id.as_deref()), ("p", Some("user:7")));
        assert!(token.is_for("b") && !token.is_for("c"));
    }
}
