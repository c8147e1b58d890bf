//! What the clients of message brokers have in common: messages, errors, and the task that owns a connection.

mod error;
mod feed;
mod message;
mod property;
mod publisher;
mod servers;
mod urls;

pub use self::{
    error::BrokerError,
    message::{Delivery, Outgoing},
    property::MessageProperty,
    publisher::Publisher,
};

/// For `throng-rabbitmq` and `throng-nats`. It may change in any release.
#[doc(hidden)]
pub mod __private {
    pub use throng_runtime::__private::warn_limited;

    pub use super::{
        feed::{Event, Feed, Outlet, Session, Settlement},
        message::{escape_invalid_utf8, headers},
        servers::Servers,
        urls::{invalid_url, split_urls},
    };
}
