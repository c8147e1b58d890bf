//! What processes of this node do with the processes of peers.

mod address;
mod call;
mod link;
mod rpc;

pub use self::{address::ErlangAddress, call::ErlangCall, link::ErlangLink};
