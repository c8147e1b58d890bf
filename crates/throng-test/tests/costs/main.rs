//! Guards of memory and of instructions. A program of its own, because it counts all allocations.
#![cfg(feature = "app")]
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod chat;
mod counter;
mod instructions;
mod memory;
