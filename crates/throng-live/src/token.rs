//! Random ids, and tokens of encrypted JSON. The version of a token's format is part of its salt.

use std::time::Duration;

use base64::{Engine, engine::general_purpose::URL_SAFE_NO_PAD};
use serde::{Serialize, de::DeserializeOwned};
use throng_web::{TokenError, Tokens};

/// The length of the id of a page, a view or a browser: 96 random bits in base64.
pub(crate) const ID_LENGTH: usize = 16;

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
