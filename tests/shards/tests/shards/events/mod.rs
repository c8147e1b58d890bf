//! Sharded aggregates and their projectors (Z6).

#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

mod aggregates;
mod erasure;
mod fixture;
mod link;
#[cfg(unix)]
mod postgres;
mod projectors;
