//! What the guide promises of all crates together.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod one_dependency;
mod settings;
