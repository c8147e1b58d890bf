//! How the load of a node depends on the size of its cluster.
#![allow(clippy::unwrap_used, reason = "a failure in a test's helper fails the test")]

mod gossip;
mod hosts;
mod members;
mod routing;
mod timers;
