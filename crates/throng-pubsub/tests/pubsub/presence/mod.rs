//! Tests of the public API of presence. Rule ids are those of the channel rules: §12 presence, §14 the
//! tracker.

mod client;
mod crowds;
mod diffs;
mod fetches;
mod limits;
mod many_topics;
mod member;
mod nodes;
mod pools;
mod presences;
mod races;
mod states;
mod tracker;
mod watches;
