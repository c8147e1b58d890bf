//! Cursors, version 1: Base64 of the version, a checksum, and the position of a page's last row (U38). Pure.

use std::{fmt, hash::Hasher};

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use serde::{Deserialize, Serialize};
use siphasher::sip::SipHasher13;

use super::error::QueryError;
use crate::store::KEY_BYTES_MAX;

const VERSION: u8 = 1;

/// Where the next [page](crate::queries::Page) begins: URL-safe text that works on every node, and never
/// expires.
///
/// Make it from any text, such as a parameter of a URL. A query checks it, and stays within its own range. An
/// empty cursor means the first page. A cursor is not encrypted, and contains the value and the key of the
/// last row.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Cursor(String);

impl Cursor {
    /// `list` is the name of the index or the collection.
    pub(super) fn new(list: &str, position: &[u8]) -> Cursor {
        Cursor(BASE64_URL_SAFE_NO_PAD.encode([&header(list, position), position].concat()))
    }

    /// Its text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.trim().is_empty()
    }

    pub(super) fn position(&self, list: &str) -> Result<Option<Vec<u8>>, QueryError> {
        let bytes = match self.0.trim() {
            "" => return Ok(None),
            text if text.len() > 2 * KEY_BYTES_MAX => return Err(QueryError::InvalidCursor),
            text => BASE64_URL_SAFE_NO_PAD.decode(text).map_err(|_| QueryError::InvalidCursor)?,
        };
        match bytes.split_first_chunk() {
            Some((found, position)) if *found == header(list, position) => Ok(Some(position.to_vec())),
            _ => Err(QueryError::InvalidCursor),
        }
    }
}

fn header(list: &str, position: &[u8]) -> [u8; 5] {
    let mut hasher = SipHasher13::new();
    hasher.write(list.as_bytes());
    hasher.write(position);
    let [a, b, c, d, ..] = hasher.finish().to_be_bytes();
    [VERSION, a, b, c, d]
}

impl From<String> for Cursor {
    fn from(text: String) -> Cursor {
        Cursor(text)
    }
}

impl From<&str> for Cursor {
    fn from(text: &str) -> Cursor {
        Cursor(text.to_owned())
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
