//! Page tokens: they bind a page to its browser and its user.
//!
//! A token is encrypted JSON. The version of its format is part of the salt.

use std::time::Duration;

use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use subtle::ConstantTimeEq;
use throng_web::{Cookies, TokenError, Tokens};

use crate::live::Shared;

/// The cookie with the browser's id.
pub(super) const COOKIE: &str = "throng_live";
const SALT: &str = "throng live page 1";
/// The length of the id of a page, a view or a browser: 96 random bits in base64.
const ID_LENGTH: usize = 16;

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

    pub(super) fn is_for(&self, browser: &str) -> bool {
        self.browser.as_bytes().ct_eq(browser.as_bytes()).into()
    }
}

/// The id in the browser's cookie.
pub(super) fn browser_id(cookies: Cookies<'_>) -> Option<&str> {
    cookies.get(COOKIE).filter(|id| id.len() == ID_LENGTH)
}

pub(crate) fn is_id(text: &str) -> bool {
    text.len() == ID_LENGTH && URL_SAFE_NO_PAD.decode(text).is_ok()
}

pub(crate) fn random_id() -> String {
    let mut bytes = [0; ID_LENGTH / 4 * 3];
    getrandom::fill(&mut bytes).expect("the operating system has random bytes");
    // The id then begins with a letter, so that it is valid in a CSS selector.
    bytes[0] &= 0x7f;
    URL_SAFE_NO_PAD.encode(bytes)
}

pub(crate) fn seal(tokens: &Tokens, salt: &str, content: &impl Serialize) -> String {
    let json = serde_json::to_string(content).expect("the content of a token is text");
    tokens.encrypt(salt, json).expect("short text can be encrypted")
}

pub(crate) fn open<T: DeserializeOwned>(
    tokens: &Tokens,
    salt: &str,
    text: &str,
    max_age: Duration,
) -> Result<T, TokenError> {
    let term = tokens.decrypt(salt, text, max_age.into())?;
    let json = term.as_str().ok_or(TokenError::Invalid)?;
    serde_json::from_str(json).map_err(|_| TokenError::Invalid)
}

#[cfg(test)]
mod tests {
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
