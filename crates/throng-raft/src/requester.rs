//! Where a voter's reply goes: to another node, or to the client of its own node.

use throng_cluster::__private::Responder;
use tokio::sync::oneshot;

use crate::format::{self, Reply};

/// If it is dropped, the client learns that its request is lost.
pub(crate) enum Requester {
    Remote(Responder),
    /// Neither the request nor the reply is encoded.
    Local(oneshot::Sender<Reply>),
}

impl Requester {
    /// The name of the other node.
    pub(crate) fn node(&self) -> Option<&str> {
        match self {
            Requester::Remote(responder) => Some(responder.node()),
            Requester::Local(_) => None,
        }
    }

    pub(crate) fn respond(self, reply: Reply) {
        match self {
            Requester::Remote(responder) => respond(responder, &reply),
            // An error means that the client has given up.
            Requester::Local(client) => drop(client.send(reply)),
        }
    }
}

pub(crate) fn respond(responder: Responder, reply: &Reply) {
    responder.respond(&format::encode_message(reply));
}
