//! Broadcasts go only to the nodes that want them (K34 to K36).
#![allow(clippy::unwrap_used, reason = "a failure in a test's helper fails the test")]

mod channels;
mod delivery;
mod gaps;
mod nodes;
mod seeds;
