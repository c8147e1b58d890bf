//! The messages of the cluster's process.

use std::{net::SocketAddr, sync::Arc};

use rustls::pki_types::CertificateDer;
use throng_runtime::Message;

use crate::{
    discovery::Lookup,
    link::{
        control::Control,
        hello::{Hello, Refusal},
        network::Socket,
        outbox::Outbox,
    },
    membership::MemberTimer,
    state::ConnectionId,
};

/// The certificate of a node, and those between it and its authority.
pub(super) type Certificates = Vec<CertificateDer<'static>>;

/// What a connection needs to run as a link.
#[derive(Debug)]
pub(crate) struct Link {
    pub(super) outbox: Arc<Outbox>,
    pub(super) control: Arc<Control>,
}

macro_rules! messages {
    ($($(#[$documentation:meta])* $name:ident { $($field:ident: $type:ty),* } -> $reply:ty;)*) => {
        $(
            $(#[$documentation])*
            #[derive(Debug)]
            pub(crate) struct $name {
                $(pub(super) $field: $type,)*
            }

            impl Message for $name {
                type Reply = $reply;
            }
        )*
    };
}

messages! {
    /// A node has opened a connection. The reply is how this one introduces itself.
    Introduced { connection: ConnectionId, hello: Hello, from: SocketAddr, certificates: Certificates } -> Result<Hello, Refusal>;
    /// The node uses the connection that it has opened.
    Confirmed { connection: ConnectionId, node: String } -> Option<Link>;
    /// The node at `address` welcomes a connection of this one.
    Welcomed { connection: ConnectionId, hello: Hello, address: SocketAddr, certificates: Certificates } -> Result<Link, Refusal>;
    /// The node at `address` refuses a connection, which this node has dialed or accepted.
    Refused { address: SocketAddr, refusal: Refusal, is_dialed: bool } -> ();
    /// No node was reached at `address`.
    DialFailed { address: SocketAddr, nothing_listens: bool, error: String } -> ();
    /// A message for the cluster has arrived.
    Arrived { connection: ConnectionId, node: String, kind: u8, message: Vec<u8> } -> ();
    /// A connection was accepted.
    Accepted { stream: Socket, address: SocketAddr } -> ();
    /// A seed was looked up.
    Discovered { seed: String, lookup: Lookup } -> ();
    /// A step of the first search for other nodes has passed.
    SearchStep {} -> ();
    /// A timer of the membership protocol has expired.
    Expired { timer: MemberTimer } -> ();
    /// A node failed a moment ago, and its link may still be open.
    GiveUp { connection: ConnectionId, node: String } -> ();
    /// Comes once a second.
    Tick {} -> ();
}
