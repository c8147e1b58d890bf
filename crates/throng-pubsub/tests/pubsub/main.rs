//! Tests of the public API. Rule ids are those of the channel rules: §6 broadcasts, §13 topics.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod broadcasts;
mod errors;
mod gaps;
mod history;
mod nodes;
mod official;
mod presence;
mod probe;
mod races;
mod released;
mod stores;
mod subscriptions;
mod typed;
