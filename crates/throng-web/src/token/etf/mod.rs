//! The Erlang terms that tokens carry, on the codec of `throng-etf`.
//!
//! Functions, references, pids and ports are refused: decoding only creates plain data.

mod decode;
mod encode;
mod term;

pub(crate) use decode::{decode, is_compressed};
pub(crate) use encode::encode;
pub use term::Term;

/// Maximum nesting depth.
const DEPTH_MAX: usize = 16;
/// Maximum size of an inflated term.
const INFLATED_BYTES_MAX: usize = 1 << 20;
/// The tag of a compressed term.
const COMPRESSED: u8 = 80;
