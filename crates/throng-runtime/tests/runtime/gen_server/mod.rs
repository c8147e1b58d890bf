//! Servers: start, calls, continues, idle timeouts, ends (rules G), a test or more for each rule.

mod actor;

mod callers;
mod calls;
mod ends;
mod idle;
mod many;
mod names;
mod order;
mod races;
mod recipients;
mod reports;
mod requests;
mod spawn;
mod start;
mod turns;
