//! The error of encoding and decoding.

use std::fmt::Display;

use serde::{de, ser};

use crate::{DEPTH_MAX, WRAPPERS_MAX};

/// Why a value could not be encoded or decoded.
// It is boxed because every level of a nested value returns it, and small results are faster.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct Error(Box<Cause>);

#[derive(Debug, thiserror::Error)]
pub(crate) enum Cause {
    #[error("it is nested deeper than {DEPTH_MAX} levels")]
    TooDeep,
    #[error("its options and newtypes are nested deeper than {WRAPPERS_MAX} levels")]
    TooManyWrappers,
    #[error("its bytes end too early")]
    Truncated,
    #[error("it has version {0} of the encoding, which needs a later release of Throng")]
    LaterVersion(u8),
    #[error(
        "it would be decoded as another value; if it has an untagged enum, give the enum a tag or change the order \
         of its variants"
    )]
    Changed,
    #[error(
        "its own type cannot decode it: {0} (serde reads no 128-bit integer and no `RawValue` inside an untagged, \
         internally tagged or flattened type)"
    )]
    Undecodable(Error),
    #[error("{0}")]
    Other(String),
}

impl Error {
    pub(crate) fn is_too_deep(&self) -> bool {
        matches!(*self.0, Cause::TooDeep | Cause::TooManyWrappers)
    }

    #[cold]
    pub(crate) fn other(text: impl Display) -> Error {
        Cause::Other(text.to_string()).into()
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

impl de::Error for Error {
    fn custom<T: Display>(text: T) -> Error {
        Error::other(text)
    }
}
