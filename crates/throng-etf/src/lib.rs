//! Erlang's external term format: [`Term`], its encoding, and conversions from and to Rust types.
//!
//! The format is described under "External Term Format" in the ERTS user's guide. Ids in parentheses in
//! comments, such as `(E13)`, refer to `docs/internals/erlang-rules.md`.
//!
//! ```
//! use throng_etf::{Term, tuple};
//!
//! let term = tuple![Term::atom("take"), 2];
//! let mut bytes = Vec::new();
//! throng_etf::encode(&term, &mut bytes);
//! assert_eq!(throng_etf::decode(&bytes), Ok((term, &[][..])));
//! ```
#![forbid(unsafe_code)]

mod check;
#[cfg(feature = "serde")]
mod convert;
mod decode;
mod display;
mod encode;
mod error;
mod identifiers;
mod order;
mod struct_text;
mod tag;
mod term;

#[cfg(feature = "serde")]
pub use self::convert::{from_fields, from_term, to_term};
pub use self::{
    check::check,
    decode::{DecodeError, decode, decode_tuple_start},
    encode::encode,
    error::TermError,
    identifiers::{ErlangPid, Reference},
    tag::VERSION,
    term::{Atom, Opaque, Term},
};

/// How deep terms may be nested.
pub const DEPTH_MAX: usize = 128;
/// The most characters of an atom.
pub const ATOM_CHARS_MAX: usize = 255;

/// Makes a tuple of values that convert into terms.
#[macro_export]
macro_rules! tuple {
    ($($item:expr),* $(,)?) => {
        $crate::Term::Tuple(::std::vec![$($crate::Term::from($item)),*])
    };
}

/// What Throng's own crates share with this crate. Not public API: it may change in any release.
#[doc(hidden)]
pub mod __private {
    pub use crate::struct_text::{DecimalForm, struct_text};
}
