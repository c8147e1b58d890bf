//! Clusters of several sizes: how their traffic grows, and a rolling restart.
#![allow(clippy::unwrap_used, reason = "a failure in a test's helper fails the test")]

mod growth;
mod rolling_restart;
