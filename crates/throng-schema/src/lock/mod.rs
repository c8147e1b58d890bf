//! The contents of a lock file, format version 1.
//!
//! ```text
//! format 1
//!
//! durable orders                                  an item
//!   key: string                                   a part: its role, its label and its shape
//!   state 1: Order current default {"lines": []}
//!
//! job mail
//!   queue default                                 a setting: a part without a shape
//!
//! struct Order                                    a definition
//!   field lines: list<string> optional            a member
//!   removed coupon
//! ```
//!
//! A name that is not a plain word is a JSON string. Values are JSON, with any keys, and bytes as `0x00ff`.
//! Lines that begin with `#:` have the [`behavior`] of the types.

mod behavior;
mod parse;
mod tokens;
mod write;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use self::behavior::{Behavior, Behaviors, accepted_line};
use crate::value::Value;

const FORMAT_VERSION: u32 = 1;

#[derive(Debug, Default)]
pub(crate) struct Lock {
    pub(crate) items: BTreeMap<(ItemKind, String), Parts>,
    pub(crate) definitions: BTreeMap<String, Definition>,
    /// Whether the parsed file has the behavior of its types. Otherwise, a missing property says nothing.
    pub(crate) has_behavior: bool,
    /// The ids of the changes that are accepted, and not yet recorded.
    pub(crate) accepted: BTreeSet<String>,
}

/// The parts of an item, by role and label.
pub(crate) type Parts = BTreeMap<(Role, String), LockedPart>;

#[derive(Debug)]
pub(crate) struct LockedPart {
    pub(crate) shape: Shape,
    /// Whether it is the version that is written.
    pub(crate) is_current: bool,
    pub(crate) default: Option<Value>,
}

/// The name of a definition, a scalar such as `u32`, or `option`, `list`, `map` or `tuple` with arguments.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Shape {
    pub(crate) name: String,
    pub(crate) arguments: Vec<Shape>,
    pub(crate) behavior: Behavior,
}

#[derive(Debug)]
pub(crate) struct Definition {
    pub(crate) kind: DefinitionKind,
    /// Whether it refuses unknown fields or variants.
    pub(crate) is_closed: bool,
    /// The fields or the variants, in their order. A newtype has the field `0`.
    pub(crate) members: Vec<Member>,
    /// The names of earlier fields, which stored values may still have.
    pub(crate) removed: BTreeSet<String>,
    pub(crate) samples: BTreeMap<Value, Behaviors>,
}

#[derive(Debug, Default)]
pub(crate) struct Member {
    /// The name that is written.
    pub(crate) name: String,
    pub(crate) aliases: Vec<String>,
    /// It is missing for a variant without traced data.
    pub(crate) shape: Option<Shape>,
    /// Whether a value without this field can be decoded.
    pub(crate) is_optional: bool,
    /// Whether the tracer could not find out if the field is optional. The file does not have this.
    pub(crate) is_assumed_required: bool,
    /// Whether a field may be left out of the encoding, or a variant cannot be encoded.
    pub(crate) is_skipped: bool,
}

macro_rules! keywords {
    ($(#[$about:meta])* $visibility:vis enum $name:ident {
        $($(#[$doc:meta])* $variant:ident = $word:literal,)*
    }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        $visibility enum $name { $($(#[$doc])* $variant,)* }

        impl $name {
            pub(crate) fn keyword(self) -> &'static str {
                match self { $(Self::$variant => $word,)* }
            }

            fn from_keyword(word: &str) -> Option<Self> {
                match word { $($word => Some(Self::$variant),)* _ => None }
            }
        }
    };
}

keywords! {
    /// What an [`Item`](crate::Item) is.
    pub enum ItemKind {
        /// Durable processes, or a singleton.
        Durable = "durable",
        /// An index, as `durable/index`. The labels of its parts have its version.
        Index = "index",
        /// A collection, as `durable/collection`.
        Collection = "collection",
        /// The aggregates of one kind.
        Aggregate = "aggregate",
        /// A projector or an event handler.
        Projector = "projector",
        /// A shared table.
        Table = "table",
        /// The jobs of one type.
        Job = "job",
        /// A type that the program has added, such as a broadcast.
        Other = "type",
        /// The samples of a type that is traced too, or that no other item has.
        Samples = "samples",
    }
}

keywords! {
    /// What an item uses a type for.
    pub enum Role {
        /// The queue of a job, as a label without a type.
        Queue = "queue",
        /// The version of a job, as a label without a type.
        Version = "version",
        /// The key of a process or of a table's entry.
        Key = "key",
        /// A version of a process's state.
        State = "state",
        /// A version of an aggregate's events.
        Event = "event",
        /// The state of an aggregate. Its label has the schemas with which it is stored.
        Snapshot = "snapshot",
        /// The value of a table's entry, or an added type.
        Value = "value",
        /// The arguments of a method or a job.
        Arguments = "arguments",
        /// The reply of a method.
        Reply = "reply",
        /// The result of a job.
        Result = "result",
        /// The value of a job's signal.
        Signal = "signal",
        /// The result of a job's step.
        Step = "step",
    }
}

keywords! {
    pub(crate) enum DefinitionKind {
        Struct = "struct",
        Enum = "enum",
        Newtype = "newtype",
        Untraced = "untraced",
    }
}

keywords! {
    /// One part of a [`Behavior`].
    pub(crate) enum Property {
        /// The names of the tried values that a part of a sample reads and writes unchanged.
        Keeps = "keeps",
        /// The names of the tried values that a traced type reads, and writes differently.
        Alters = "alters",
        /// The least and the greatest integer. Large bounds have only their first digit.
        Range = "range",
        /// The greatest length of a string.
        Length = "length",
        /// The unit of a time.
        Unit = "unit",
        /// The Rust types of a tuple's items.
        Items = "items",
        /// A field of a sample may be missing.
        Optional = "optional",
        /// The value of a missing field.
        Default = "default",
        /// A field of a sample is left out if it has its default.
        Skipped = "skipped",
        /// A traced field may be left out although it differs from its default.
        Drops = "drops",
        /// A traced field has serde's `with` or `deserialize_with`.
        Converted = "converted",
        /// A struct in a sample ignores unknown fields.
        Open = "open",
        /// A sample is decoded as another variant.
        Misread = "misread",
    }
}

impl Role {
    pub(crate) fn is_setting(self) -> bool {
        matches!(self, Role::Queue | Role::Version)
    }
}

impl Shape {
    /// The shape of a reader that takes every value.
    pub(crate) const IGNORED: &str = "ignored";

    /// Only built-in shapes begin in lower case.
    pub(crate) fn is_built_in(name: &str) -> bool {
        name.starts_with(|first: char| first.is_ascii_lowercase())
    }

    pub(crate) fn named(name: impl Into<String>) -> Shape {
        Shape::of(name, [])
    }

    pub(crate) fn of(name: impl Into<String>, arguments: impl Into<Vec<Shape>>) -> Shape {
        Shape { name: name.into(), arguments: arguments.into(), behavior: Behavior::new() }
    }
}

impl Definition {
    pub(crate) fn new(kind: DefinitionKind) -> Definition {
        let is_closed = kind.has_variants();
        Definition {
            kind,
            is_closed,
            members: Vec::new(),
            removed: BTreeSet::new(),
            samples: BTreeMap::new(),
        }
    }

    /// The member that reads this name.
    pub(crate) fn member(&self, name: &str) -> Option<&Member> {
        self.members.iter().find(|member| member.reads(name))
    }
}

impl DefinitionKind {
    pub(crate) fn has_variants(self) -> bool {
        matches!(self, DefinitionKind::Enum | DefinitionKind::Untraced)
    }

    pub(crate) fn member_keyword(self) -> &'static str {
        if self.has_variants() { "variant" } else { "field" }
    }

    /// The attribute of serde that changes what it does with unknown names.
    pub(crate) fn attribute(self) -> &'static str {
        if self.has_variants() { "other" } else { "deny_unknown_fields" }
    }
}

impl Member {
    pub(crate) fn named(name: &str) -> Member {
        Member { name: name.to_owned(), ..Member::default() }
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        [&self.name].into_iter().chain(&self.aliases)
    }

    pub(crate) fn reads(&self, name: &str) -> bool {
        self.names().any(|own| own == name)
    }
}

/// Names a part for people: `durable "orders", reply of status`.
pub(crate) fn part_name((kind, name): &(ItemKind, String), role: Role, label: &str) -> String {
    let part = match role {
        Role::State | Role::Event => format!("{} of version {label}", role.keyword()),
        Role::Arguments if *kind == ItemKind::Job => role.keyword().to_owned(),
        Role::Signal | Role::Step | Role::Queue | Role::Version => format!("{} `{label}`", role.keyword()),
        Role::Arguments | Role::Reply => format!("{} of `{label}`", role.keyword()),
        Role::Key if *kind == ItemKind::Index => "indexed value".to_owned(),
        Role::Value if *kind == ItemKind::Index => "summary".to_owned(),
        Role::Key | Role::Snapshot | Role::Value | Role::Result => role.keyword().to_owned(),
    };
    format!("{} {name:?}, {part}", kind.keyword())
}
