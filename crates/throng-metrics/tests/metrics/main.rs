//! The metrics for Prometheus. A program has only one recorder, so each test runs in a program of its own.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod requests;
mod scraped;
mod stores;
mod text;
