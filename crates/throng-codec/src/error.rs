//! The error of encoding and decoding.

use std::fmt::Display;

use serde::{
    de::{self, Expected, Unexpected},
    ser,
};

use crate::{DEPTH_MAX, WRAPPERS_MAX};

/// A long text keeps this many bytes of its start, and as many of its end, where serde says what it expected.
const KEPT_BYTES: usize = 500;

const NAME_BYTES_MAX: usize = 40;

/// Why a value could not be encoded or decoded. Its text is one line of about 1 kB at most, without control
/// characters.
// It is boxed because every level of a nested value returns it, and small results are faster.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct Error(Box<Cause>);

#[derive(Debug, thiserror::Error)]
pub(crate) enum Cause {
    #[error("the value is nested deeper than {DEPTH_MAX} levels")]
    TooDeep,
    #[error("the value's options and newtypes are nested deeper than {WRAPPERS_MAX} levels")]
    TooManyWrappers,
    #[error("the data is truncated")]
    Truncated,
    #[error("unsupported version {0} of the encoding, which needs a later release of Throng")]
    LaterVersion(u8),
    #[error(
        "the value would be decoded as another value; if it has an untagged enum, give the enum a tag or \
         change the order of its variants"
    )]
    Changed,
    #[error(
        "the value cannot be decoded by its own type: {0} (serde does not support 128-bit integers or \
         `RawValue` inside an untagged, internally tagged or flattened type)"
    )]
    Undecodable(Error),
    #[error("{0}")]
    Other(String),
}

impl Error {
    pub(crate) fn is_too_deep(&self) -> bool {
        matches!(*self.0, Cause::TooDeep | Cause::TooManyWrappers)
    }

    /// The text may quote what was stored or received.
    #[cold]
    pub(crate) fn other(text: impl Display) -> Error {
        // It is shortened first so that little has to be escaped, and again because escapes are longer.
        Cause::Other(shorten(escape(shorten(text.to_string())))).into()
    }
}

impl From<Cause> for Error {
    #[cold]
    fn from(cause: Cause) -> Error {
        Error(Box::new(cause))
    }
}

impl ser::Error for Error {
    fn custom<T: Display>(text: T) -> Error {
        Error::other(text)
    }
}

/// These errors reach logs, so they do not quote the value.
impl de::Error for Error {
    fn custom<T: Display>(text: T) -> Error {
        Error::other(without_quotation(text.to_string()))
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Error {
        Error::other(format_args!("invalid type: {}, expected {expected}", kind_of(found)))
    }

    fn invalid_value(found: Unexpected<'_>, expected: &dyn Expected) -> Error {
        Error::other(format_args!("invalid value: {}, expected {expected}", kind_of(found)))
    }

    fn unknown_variant(variant: &str, expected: &'static [&'static str]) -> Error {
        // A string that has become an enum may hold anything.
        let is_name = variant.len() <= NAME_BYTES_MAX
            && variant.starts_with(char::is_alphabetic)
            && variant.chars().all(|character| character.is_alphanumeric() || "_-".contains(character));
        Error::other(de::value::Error::unknown_variant(if is_name { variant } else { "…" }, expected))
    }
}

fn kind_of(found: Unexpected<'_>) -> Unexpected<'_> {
    Unexpected::Other(match found {
        Unexpected::Bool(_) => "boolean",
        Unexpected::Unsigned(_) | Unexpected::Signed(_) => "integer",
        Unexpected::Other(text) if text.starts_with("integer") => "integer",
        Unexpected::Float(_) => "floating point",
        Unexpected::Char(_) => "character",
        Unexpected::Str(_) => "string",
        other => return other,
    })
}

/// Parsers quote their input with `{:?}`. serde puts the names of fields between backticks.
fn without_quotation(mut text: String) -> String {
    if let Some((first, last)) = text.find('"').zip(text.rfind('"'))
        && first < last
    {
        text.replace_range(first + 1..last, "…");
    }
    text
}

/// Quotes and backslashes stay, because serde has escaped some of its quotations already.
fn escape(text: String) -> String {
    if text.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
        return text;
    }
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            ' '..='~' => escaped.push(character),
            _ => escaped.extend(character.escape_debug()),
        }
    }
    escaped
}

fn shorten(text: String) -> String {
    if text.len() <= 2 * KEPT_BYTES {
        return text;
    }
    let (head, tail) =
        (text.floor_char_boundary(KEPT_BYTES), text.ceil_char_boundary(text.len() - KEPT_BYTES));
    format!("{}…{}", &text[..head], &text[tail..])
}
