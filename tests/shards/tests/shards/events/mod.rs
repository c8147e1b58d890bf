//! Sharded aggregates and their projectors (Z6).

mod aggregates;
mod erasure;
mod fixture;
mod link;
#[cfg(unix)]
mod postgres;
mod projectors;
