//! The addresses of durable processes, and the calls and casts to them.

mod call;
mod reply;
#[cfg(feature = "schema")]
mod seed;
mod via;

pub use self::{
    call::DurableCall,
    via::{DurableAddress, DurableVia},
};
pub(crate) use self::{call::send_call, via::SyncMessage};
