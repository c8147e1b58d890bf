//! The part of a schema that only the lock file needs.

use std::collections::BTreeMap;

use serde::{Serialize, de::DeserializeOwned};
use throng_schema::{Description, Item, ItemKind, Part, Role, Samples};

use super::{
    ProcessTypes, Schema, TracedTypes,
    jobs::{JobPart, JobTypes},
};
use crate::format::references::REFERENCES_INDEX;

/// What the program has added to the types of its store.
#[derive(Clone, Default)]
pub(super) struct Additions {
    types: BTreeMap<String, TracedTypes>,
    samples: Vec<Samples>,
}

/// These methods exist with the feature `schema` of `throng-test`.
impl Schema {
    /// Adds values of a type that cannot be traced, such as an enum with serde's `untagged` or `tag`.
    ///
    /// The lock file keeps their encoding. Give a value of each variant, with all fields set.
    pub fn samples<T>(mut self, values: impl IntoIterator<Item = T>) -> Schema
    where
        T: Serialize + DeserializeOwned + Send,
    {
        self.additions.samples.push(Samples::of(values));
        self
    }

    /// Lets a type that cannot be traced pass without samples. For a state, it also leaves out the default.
    pub fn unchecked<T>(mut self) -> Schema {
        self.additions.samples.push(Samples::unchecked::<T>());
        self
    }

    #[doc(hidden)]
    pub fn description(&self) -> Description {
        let processes = self.processes.iter().map(|(name, types)| (name, &types.traced));
        let tables = self.tables.iter().map(|(name, types)| (name, &types.traced));
        let items = processes.chain(tables).chain(&self.additions.types).map(|(name, types)| {
            let TracedTypes { kind, parts, versions } = types.clone();
            Item { kind, name: name.clone(), parts, versions }
        });
        let lists = self.processes.iter().flat_map(|(name, types)| indexes_and_collections(name, types));
        let jobs = self.jobs.iter().map(|(name, types)| job(name, types));
        Description {
            items: items.chain(lists).chain(jobs).collect(),
            samples: self.additions.samples.clone(),
        }
    }
}

impl Additions {
    pub(super) fn add<T: Serialize + DeserializeOwned>(&mut self, name: &str) {
        let parts = vec![Part::of::<T>(Role::Value, "")];
        let earlier =
            self.types.insert(name.to_owned(), TracedTypes { kind: ItemKind::Other, parts, versions: None });
        assert!(earlier.is_none(), "two types were added to the schema with the name {name:?}");
    }
}

fn job(name: &str, types: &JobTypes) -> Item {
    let mut parts = vec![
        Part::setting(Role::Queue, types.queue),
        Part::setting(Role::Version, &types.version.to_string()),
    ];
    for ((part, label), value) in &types.values {
        let role = match part {
            JobPart::Arguments => Role::Arguments,
            JobPart::Result => Role::Result,
            JobPart::Signal => Role::Signal,
            JobPart::Step => Role::Step,
        };
        parts.push(Part { role, label: label.clone(), traced: value.traced });
    }
    Item { kind: ItemKind::Job, name: name.to_owned(), parts, versions: None }
}

fn indexes_and_collections(durable: &str, types: &ProcessTypes) -> Vec<Item> {
    let item = |kind, name: &str, label: &str, [key, value]: [_; 2]| {
        let part = |role, traced| Part { role, label: label.to_owned(), traced };
        let parts = vec![part(Role::Key, key), part(Role::Value, value)];
        Item { kind, name: format!("{durable}/{name}"), parts, versions: None }
    };
    let mut items = Vec::new();
    // Deletions wait for the index of references by themselves, so each change of it is safe.
    for index in types.indexes.iter().filter(|index| index.id.name != REFERENCES_INDEX) {
        let label = format!("{}{}", index.id.version, if index.id.is_unique { ".unique" } else { "" });
        items.push(item(ItemKind::Index, &index.id.name, &label, index.traced));
    }
    for collection in &types.collections {
        items.push(item(ItemKind::Collection, collection.name, "", collection.traced));
    }
    items
}
