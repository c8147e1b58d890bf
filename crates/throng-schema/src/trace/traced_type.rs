//! A Rust type as a value, and the types that a migration decodes.

use std::{any::type_name, cell::RefCell, marker::PhantomData, panic::catch_unwind};

use serde::{Serialize, de::DeserializeOwned};

use super::probe::Probe;
use crate::value::Value;

thread_local! {
    /// The types that the running conversion has decoded.
    static DECODED: RefCell<Option<Vec<TracedType>>> = const { RefCell::new(None) };
}

/// A type that can be traced.
#[derive(Clone, Copy, Debug)]
pub struct TracedType {
    pub(super) name: &'static str,
    /// Decodes the input of a probe. If that succeeds and the type has `Serialize`, it encodes the result.
    pub(super) run: fn(Probe<'_>, Encoding) -> Option<Result<Value, String>>,
    pub(super) default: fn() -> Option<Value>,
}

#[derive(Clone, Copy)]
pub(super) enum Encoding {
    Plain,
    /// With sorted hash sets, for a value that is locked.
    Canonical,
}

impl TracedType {
    /// A type that is written and read.
    pub fn of<T: Serialize + DeserializeOwned>() -> TracedType {
        TracedType {
            name: type_name::<T>(),
            run: |probe, encoding| {
                let value = probe.decode(PhantomData::<T>).ok()?;
                Some(match encoding {
                    Encoding::Plain => Value::encoded(&value),
                    Encoding::Canonical => Value::of(&value),
                })
            },
            default: || None,
        }
    }

    /// A type whose default stands for a value that is not stored.
    pub fn with_default<T: Default + Serialize + DeserializeOwned>() -> TracedType {
        TracedType { default: || Value::of(&T::default()).ok(), ..TracedType::of::<T>() }
    }

    /// The type that a conversion decodes first. `None` means that it refuses the version.
    pub(super) fn converted_by(convert: fn(u32) -> bool, version: u32) -> Option<TracedType> {
        DECODED.set(Some(Vec::new()));
        let has_succeeded = catch_unwind(|| convert(version)).unwrap_or(false);
        let decoded = DECODED.take().unwrap_or_default();
        decoded.first().copied().or(has_succeeded.then(TracedType::read_only::<serde::de::IgnoredAny>))
    }

    fn read_only<T: DeserializeOwned>() -> TracedType {
        TracedType {
            name: type_name::<T>(),
            run: |probe, _| probe.decode(PhantomData::<T>).ok().and(None),
            default: || None,
        }
    }
}

/// Tells the tracer which type a [conversion](crate::Versions::convert) decodes. Otherwise it does nothing.
pub fn note_decoding<T: DeserializeOwned>() {
    note(TracedType::read_only::<T>());
}

fn note(traced: TracedType) {
    DECODED.with_borrow_mut(|decoded| {
        if let Some(decoded) = decoded {
            decoded.push(traced);
        }
    });
}
