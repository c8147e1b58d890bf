//! Mailboxes: length, bounds and overflow policies (P34).

mod bounds;
mod cycle;
mod end;
mod floods;
mod gated_server;
mod soak;
