//! The gossip of presences, groups and distributed processes in large clusters.

#![allow(clippy::unwrap_used, reason = "a panic fails the test")]

mod app;
mod convergence;
mod kept_topics;
mod traffic;
