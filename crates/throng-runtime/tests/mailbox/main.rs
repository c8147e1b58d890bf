//! Mailboxes: length, bounds and overflow policies (P34).
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod bounds;
mod cycle;
mod end;
mod floods;
mod gated_server;
mod soak;
