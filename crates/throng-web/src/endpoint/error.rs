//! `EndpointError`: the mistakes in an endpoint's configuration.

use std::fmt;

#[cfg(doc)]
use super::{EndpointBuilder, Limits};
use crate::topic_pattern::TopicPatternError;

/// Why an endpoint could not be built.
///
/// `Debug` prints the same text as `Display`, as it is what a `main` that returns an error shows.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EndpointError {
    /// A socket's path is invalid.
    #[error("the socket path {path:?} is invalid: {why}")]
    Path {
        /// The path.
        path: String,
        /// What is wrong with it.
        why: String,
    },
    /// Two sockets have the same path, or paths that differ only in the names of their parameters.
    #[error("the socket path {path:?} conflicts with the existing route {with:?}")]
    PathTaken {
        /// The path of the later one.
        path: String,
        /// The route that uses the path already.
        with: String,
    },
    /// [`EndpointBuilder::allow_cross_origin`] has got something other than a path.
    #[error("invalid path {0:?} for `allow_cross_origin`: expected a plain prefix, such as /api")]
    CrossOriginPath(String),
    /// [`EndpointBuilder::origins`] has got something other than one origin.
    // The errors of settings hide each occurrence of the value, so the advice repeats no usual mistake.
    #[error(
        "invalid origin {0:?}: expected one scheme and host, with a port unless it is the default, such as \
         https://app.example.com. An asterisk may stand for subdomains; alone it would let every site act for \
         your users"
    )]
    Origin(String),
    /// The endpoint's URL is invalid or has no host.
    #[error("invalid endpoint URL {0:?}: expected a scheme and a host, such as https://example.com")]
    Url(String),
    /// A socket checks origins against the endpoint's URL, which is not set.
    #[error(
        "the socket at {path:?} checks origins against the endpoint's URL, which is not set; call \
         `EndpointBuilder::url`"
    )]
    NoUrl {
        /// Where the socket is mounted.
        path: String,
    },
    /// The long-poll window is not shorter than [`Limits::request_timeout`], which would cut polls off.
    #[error("`LongPoll::window` of the socket at {path:?} must be shorter than `Limits::request_timeout`")]
    Window {
        /// Where the socket is mounted.
        path: String,
    },
    /// The network of a trusted proxy is invalid.
    #[error("invalid trusted proxy {0:?}: expected an IP address or a network such as 10.0.0.0/8")]
    Network(String),
    /// The system returned no random bytes for the secret of long-polling.
    #[error("failed to get random bytes from the operating system for the long-polling secret: {0}")]
    Random(String),
    /// A channel's topic pattern is invalid.
    #[error("the socket at {path:?} has an invalid channel route: {mistake}")]
    Pattern {
        /// Where the socket is mounted.
        path: String,
        /// What is wrong with the pattern.
        mistake: TopicPatternError,
    },
}

impl fmt::Debug for EndpointError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
