//! State machines (rules F), a test or more for each rule. The order of events as such is tested where it is
//! decided.

mod player;

mod ends;
mod events;
mod races;
mod sys;
mod timeouts;
mod trees;
