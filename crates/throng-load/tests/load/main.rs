//! The workloads of the generator, against a server in a program of its own.
#![allow(clippy::unwrap_used, reason = "a test that cannot do what it needs has failed")]

mod overload;
mod storms;
mod support;
