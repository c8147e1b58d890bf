//! The wire protocol (§2, §3; pure).
//!
//! Encodes and decodes messages in the two versions that clients speak.
//!
//! ```text
//!    V1  {"topic":"room:1","event":"said","ref":"7","payload":{"words":"hello"}}
//!    V2  ["1","7","room:1","said",{"words":"hello"}]
//!        00 01 01 06 03 1 7 room:1 pic …
//! ```
//!
//! A frame is decoded once, when it arrives. Its payload stays raw JSON until the channel parses it into its
//! own type. What a message does is decided in [`crate::connection`].

mod binary;
mod decode;
pub(crate) mod depth;
mod encode;
mod frame;
mod message;
mod reference;
mod serializer;
mod surrogates;
pub(crate) mod version;

pub(crate) use decode::{DecodeError, DecodeLimits};
pub(crate) use depth::within as nests_within;
pub(crate) use frame::Frame;
pub(crate) use message::{Message, Wire};
pub use reference::Ref;
pub(crate) use serializer::Serializer;
pub(crate) use surrogates::replaced as replace_unpaired_surrogates;
pub(crate) use throng_pubsub::{Payload, PayloadError};

/// Event names with a meaning in the protocol (§2.6).
pub(crate) mod event {
    pub(crate) const JOIN: &str = "phx_join";
    pub(crate) const LEAVE: &str = "phx_leave";
    pub(crate) const HEARTBEAT: &str = "heartbeat";
    pub(crate) const REPLY: &str = "phx_reply";
    pub(crate) const ERROR: &str = "phx_error";
    pub(crate) const CLOSE: &str = "phx_close";
    /// From the client, on the connection's topic: a new token that renews the session (§18.9).
    pub(crate) const ACCESS_TOKEN: &str = "access_token";
    /// From the server: the client's session will expire.
    pub(crate) const TOKEN_EXPIRING: &str = "token_expiring";
}

/// The connection's topic, for heartbeats and tokens (§2.9).
pub(crate) const CONNECTION_TOPIC: &str = "phoenix";
