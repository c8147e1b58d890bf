//! Values in files and databases. Types such as `IpAddr` are always text.
//!
//! ```
//! use throng_codec::stored;
//!
//! let mut bytes = Vec::new();
//! stored::encode(&Some(()), &mut bytes)?;
//! assert_eq!(stored::decode::<Option<()>>(&bytes)?, Some(()));
//! # Ok::<(), throng_codec::Error>(())
//! ```

use std::{panic::resume_unwind, thread};

use serde::{Serialize, de::DeserializeOwned};

use crate::{
    decoder::{self, Limit},
    encoder,
    error::Error,
    form::Form,
    level::LEVELS_MAX,
    trial,
};

/// The limits of a value that was stored without a limit of its depth. They admit what can be decoded on an
/// ordinary stack of 2 MiB, and not much more, because the program clones and drops the value on such a
/// stack.
const DEEP_LEVELS_MAX: usize = 1 << 15;
const DEEP_STACK_BYTES_MAX: usize = 8 << 20;
/// The rest is for the recursion that the decoder does not see, such as that of untagged enums.
const DEEP_THREAD_STACK_BYTES: usize = 4 * DEEP_STACK_BYTES_MAX;

/// Appends a value to `bytes`.
///
/// # Errors
///
/// The value is too deep, it would not be loaded equal, or its `Serialize` fails. `bytes` may then have a
/// part of it.
pub fn encode<T: Serialize + DeserializeOwned>(value: &T, bytes: &mut Vec<u8>) -> Result<(), Error> {
    trial::encode(value, Form::Readable, bytes)
}

/// Appends the plain form of a value. It is for new keys: their form must never change, and the caller can
/// compare the decoded key.
///
/// # Errors
///
/// The value is too deep, or its `Serialize` fails.
pub fn encode_plain(value: &(impl Serialize + ?Sized), bytes: &mut Vec<u8>) -> Result<(), Error> {
    encoder::encode(value, Form::Readable, LEVELS_MAX, bytes).map(drop)
}

/// Appends the plain form of a value of any depth. It is for keys that are stored already, and for measuring.
///
/// # Errors
///
/// The value's `Serialize` fails.
pub fn encode_unlimited(value: &(impl Serialize + ?Sized), bytes: &mut Vec<u8>) -> Result<(), Error> {
    encoder::encode(value, Form::Readable, [usize::MAX; 3], bytes).map(drop)
}

/// Decodes a value of either form. Unknown fields are skipped.
///
/// Files may have values beyond [`DEPTH_MAX`](crate::DEPTH_MAX), from releases that did not count variants,
/// options and newtypes. Such a value is decoded on a thread with a large stack, for which the caller blocks.
///
/// # Errors
///
/// The bytes are malformed, of another type, or too deep even for that stack.
pub fn decode<T: DeserializeOwned + Send>(bytes: &[u8]) -> Result<T, Error> {
    match decoder::decode(bytes, Form::Readable, Limit::NORMAL) {
        Err(error) if error.is_too_deep() => decode_deep(bytes),
        decoded => decoded,
    }
}

/// Whether bytes look like one encoded value. [`decode`] ignores what follows a value.
#[doc(hidden)]
pub fn is_one_value(bytes: &[u8]) -> bool {
    decoder::is_one_value(bytes, Form::Readable)
}

#[cold]
fn decode_deep<T: DeserializeOwned + Send>(bytes: &[u8]) -> Result<T, Error> {
    let mut decoded = None;
    on_large_stack(&mut || {
        let limit = Limit::deep(DEEP_LEVELS_MAX, DEEP_STACK_BYTES_MAX);
        decoded = Some(decoder::decode(bytes, Form::Readable, limit));
    })?;
    decoded.expect("the thread has run")
}

/// It is not generic, so that the start of a thread is not compiled for each stored type.
fn on_large_stack(decode: &mut (dyn FnMut() + Send)) -> Result<(), Error> {
    thread::scope(|scope| {
        let builder = thread::Builder::new().name("throng-codec".into()).stack_size(DEEP_THREAD_STACK_BYTES);
        let thread = builder.spawn_scoped(scope, decode).map_err(|error| {
            Error::other(format_args!("cannot start a thread to decode a deeply nested value: {error}"))
        })?;
        thread.join().unwrap_or_else(|panic| resume_unwind(panic));
        Ok(())
    })
}
