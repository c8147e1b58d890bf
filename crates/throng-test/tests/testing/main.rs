//! The testing tools, and the rules of clusters on simulated nodes.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

#[cfg(feature = "app")]
mod app;
#[cfg(feature = "channels")]
mod channels;
#[cfg(feature = "app")]
mod early_uses;
#[cfg(feature = "app")]
mod err_replies;
#[cfg(feature = "app")]
mod overdue_timers;
#[cfg(feature = "app")]
mod past_events;
#[cfg(feature = "app")]
mod silent_mistakes;
#[cfg(feature = "cluster")]
mod simulated_cluster;
mod tools;
#[cfg(feature = "app")]
mod unknown_fields;
