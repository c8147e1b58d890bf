//! Private decoders for fuzzers, and an echo server for conformance suites.
//!
//! Not part of the API: the feature `fuzzing` and this module may change at any time.

mod decoders;
mod echo;

pub use self::{
    decoders::{TARGETS, Target},
    echo::echo,
};

/// Runs the decoder of that name on the bytes.
///
/// # Panics
///
/// When there is no decoder of that name, or a check of its result fails.
pub fn run(name: &str, bytes: &[u8]) {
    let target = TARGETS.iter().find(|target| target.name == name);
    let target = target.unwrap_or_else(|| panic!("there is no target {name}"));
    (target.run)(bytes);
}
