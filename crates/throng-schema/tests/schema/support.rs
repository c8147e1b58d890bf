//! Describes small programs, and asserts verdicts.

use serde::{Serialize, de::DeserializeOwned};
use throng_schema::{Description, Item, ItemKind, Part, Role, Samples, TracedType, Versions, compare};

pub(crate) use self::Verdict::{Safe, Unchanged, Unsafe};

/// Derives serde's traits for each type.
macro_rules! types {
    ($($item:item)*) => {$(
        #[derive(serde::Serialize, serde::Deserialize)]
        #[allow(dead_code, reason = "the types are only traced")]
        $item
    )*};
}

/// Asserts the verdict of each change, for the programs that a function such as [`value`] makes.
macro_rules! verdicts {
    ($program:ident: $($old:ty => $new:ty: $verdict:expr;)*) => {$(
        println!("{} => {}", stringify!($old), stringify!($new));
        assert_change(&$program::<$old>(), &$program::<$new>(), $verdict);
    )*};
}

pub(crate) trait Serde: Serialize + DeserializeOwned + Send {}

impl<T: Serialize + DeserializeOwned + Send> Serde for T {}

/// A verdict, with a part of its report.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Verdict {
    Unchanged,
    Safe(&'static str),
    Unsafe(&'static str),
}

pub(crate) fn program(kind: ItemKind, name: &str, parts: impl Into<Vec<Part>>) -> Description {
    let item = Item { kind, name: name.to_owned(), parts: parts.into(), versions: None };
    Description { items: vec![item], samples: Vec::new() }
}

pub(crate) fn value<T: Serde>() -> Description {
    program(ItemKind::Table, "stock", [Part::of::<T>(Role::Value, "")])
}

pub(crate) fn sampled<T: Serde>(values: impl IntoIterator<Item = T>) -> Description {
    Description { samples: vec![Samples::of(values)], ..value::<T>() }
}

pub(crate) fn state<T: Serde + Default>() -> Description {
    versioned::<T>(1, 1, |_| false)
}

pub(crate) fn versioned<T: Serde + Default>(current: u32, max: u32, convert: fn(u32) -> bool) -> Description {
    let mut program = program(ItemKind::Durable, "orders", []);
    let traced = TracedType::with_default::<T>();
    program.items[0].versions = Some(Versions { role: Role::State, traced, current, max, convert });
    program
}

/// A conversion that decodes each version as `T`.
pub(crate) fn reads<T: DeserializeOwned>(_version: u32) -> bool {
    throng_schema::note_decoding::<T>();
    false
}

#[track_caller]
pub(crate) fn lock(program: &Description) -> String {
    record("format 1", program, Safe("was added"))
}

/// A lock file as the releases without `#:` lines read and write it.
pub(crate) fn without_behavior(locked: &str) -> String {
    locked.split_inclusive('\n').filter(|line| !line.trim_start().starts_with("#:")).collect()
}

#[track_caller]
pub(crate) fn assert_change(old: &Description, new: &Description, verdict: Verdict) {
    record(&lock(old), new, verdict);
}

/// Asserts the verdict, and that the program passes after recording. Returns the new lock file.
#[track_caller]
pub(crate) fn record(locked: &str, program: &Description, verdict: Verdict) -> String {
    let changes = compare(program, Some(locked)).unwrap();
    let is_expected = match verdict {
        Unchanged => changes.is_unchanged(),
        Safe(text) => changes.is_safe() && changes.to_string().contains(text),
        Unsafe(text) => !changes.is_safe() && changes.to_string().contains(text),
    };
    assert!(is_expected, "expected {verdict:?}, and found:\n{changes}");
    let again = compare(program, Some(changes.lock_text())).unwrap();
    assert!(again.is_unchanged(), "after recording:\n{again}");
    assert_eq!(again.lock_text(), changes.lock_text());
    changes.lock_text().to_owned()
}
