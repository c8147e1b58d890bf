//! Mailboxes: how a message gets from its sender to the process that handles it.
//!
//! ```text
//!   Address::cast ─► Envelope (a typed message: `deliver`) ─► send ─► Mailbox (`queue`) ─► Inbox ─► handler
//!                                                              └─ bounded ─► BoundedQueue, or waits for room
//! ```
//!
//! Messages of one sender arrive in the order in which it sent them, and signals in their place between them.

pub(crate) mod bounded_queue;
mod bounds;
pub(crate) mod deliver;
#[allow(unsafe_code, reason = "type erasure: see its proof")]
mod envelope;
pub(crate) mod inbox;
#[allow(unsafe_code, reason = "the intrusive queue: see its proof")]
pub(crate) mod queue;
mod send;
mod send_all;
mod send_future;

pub(crate) use self::{
    bounded_queue::BoundedQueue,
    envelope::{Deliver, Envelope, Kind, RunningHandler, handle_all},
    queue::{Incoming, Pushed, Queue},
    send::{
        SendWaiter, Unsent, abandon_bounded, push, queue_len, queue_len_besides, redeem_ticket, send,
        send_or_wait, send_signal, set_bounds,
    },
    send_all::send_all,
    send_future::unpack,
};
pub use self::{
    bounds::{Bounds, MailboxFull, Overflow},
    send_future::Sending,
};
