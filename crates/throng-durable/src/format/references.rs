//! What the layers below the records know of their references (U119, U120).

use std::{collections::BTreeSet, fmt};

use serde::{Deserialize, Serialize};

use super::Blob;

/// The index of a record's references. Its value is a [`Target`], and its summary whether that deletes the
/// record. Its version is a hash of the declared references.
pub(crate) const REFERENCES_INDEX: &str = "throng.references";
/// The idempotency key under which a record remembers its creation. An erasure leaves it.
pub(crate) const CREATION_KEY: &str = "throng.create";

/// The name of a kind of records, and an id.
pub type Target = (String, String);

/// The references that a server declares.
#[derive(Clone, Copy, Debug)]
pub struct Relations {
    /// Whether records can refer to its keys.
    pub is_target: bool,
    /// Those of the state.
    pub fields: &'static [ReferenceField],
    /// Those of its collections.
    pub collections: &'static [ItemRelations],
}

/// A field that refers to records.
#[derive(Clone, Copy, Debug)]
pub struct ReferenceField {
    /// The name by which serde knows it.
    pub name: &'static str,
    /// The name of the records.
    pub target: &'static str,
    /// Whether the deletion of a target deletes the holder. Otherwise it clears the field.
    pub deletes: bool,
    /// Reads the row of a target, from the version and the bytes of its state.
    pub row_of_target: RowOfState,
}

/// What the derived table of a record or an item says of one value.
#[derive(Debug, Default)]
pub struct Row {
    /// Where its tenant is, if the table has one.
    pub tenant: Option<Tenant>,
    /// The fields whose values do not fit their columns, each with a text of its value.
    pub misfits: Vec<(&'static str, String)>,
    /// The fields that may refer to the records of other tenants.
    pub shared_references: &'static [&'static str],
}

/// The value of a tenant's column.
#[derive(Debug)]
pub enum Tenant {
    /// The text of a field. It is empty for `None`.
    Field(String),
    /// The position among the parts of the record's key, which those of an item's key follow.
    KeyPart(usize),
}

/// A written item, as its record checks it.
#[derive(Debug)]
pub struct CheckedItem {
    pub(crate) key: serde_json::Value,
    pub(crate) references: Vec<Reference>,
    pub(crate) row: Row,
}

/// One id in a field.
#[derive(Debug)]
pub struct Reference {
    pub(crate) field: ReferenceField,
    pub(crate) target: Target,
}

/// The references of one collection, as functions over encoded keys and items.
#[derive(Clone, Copy)]
pub struct ItemRelations {
    /// The name of the collection.
    pub name: &'static str,
    /// The ids in its keys.
    pub key: &'static [ReferenceField],
    /// The ids in its items.
    pub fields: &'static [ReferenceField],
    /// Returns the references of a key and its item.
    pub find: FindInItem,
    /// Returns all that is checked before a key and its item are saved.
    pub check: CheckItem,
    /// Returns the item without its references to these targets.
    pub clear: ClearInItem,
}

type FindInItem = fn(&[u8], &[u8]) -> Result<Vec<Reference>, String>;
type CheckItem = fn(&[u8], &[u8]) -> Result<CheckedItem, String>;
type RowOfState = fn(u32, &[u8]) -> Result<Row, String>;
type ClearInItem = fn(&[u8], &BTreeSet<Target>) -> Result<Blob, String>;

/// Tells a record to delete or clear what refers to those of these targets that are missing.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Settle {
    pub(crate) targets: BTreeSet<Target>,
    /// The collections and the keys of the items to look at. The state is always looked at.
    pub(crate) items: BTreeSet<(String, Blob)>,
}

impl Settle {
    pub(crate) const NAME: &str = "record.settle";
}

impl Relations {
    /// Those of an ordinary durable process.
    pub const NONE: Relations = Relations { is_target: false, fields: &[], collections: &[] };

    pub(crate) fn refers_to(&self, target: &str) -> bool {
        self.fields.iter().any(|field| field.target == target) || self.has_items_for(target)
    }

    pub(crate) fn has_items_for(&self, target: &str) -> bool {
        self.collections.iter().any(|collection| collection.refers_to(target))
    }

    pub(crate) fn collection(&self, name: &str) -> Option<&ItemRelations> {
        self.collections.iter().find(|collection| collection.name == name)
    }

    /// Whether the state or an item can refer to anything.
    pub const fn has_references(&self) -> bool {
        let mut index = 0;
        while index < self.collections.len() {
            if self.collections[index].has_references() {
                return true;
            }
            index += 1;
        }
        !self.fields.is_empty()
    }

    /// It changes with the declarations, so deletions wait until all nodes know a new reference.
    pub(crate) const fn index_version(&self) -> u32 {
        let mut hash = hash_fields(FNV_BASIS, self.fields);
        let mut index = 0;
        while index < self.collections.len() {
            let collection = &self.collections[index];
            hash = hash_fields(hash_fields(hash, collection.key), collection.fields);
            index += 1;
        }
        hash
    }
}

impl ItemRelations {
    pub(crate) fn refers_to(&self, target: &str) -> bool {
        self.key.iter().chain(self.fields).any(|field| field.target == target)
    }

    const fn has_references(&self) -> bool {
        !self.key.is_empty() || !self.fields.is_empty()
    }
}

impl fmt::Debug for ItemRelations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ItemRelations").field(&self.name).finish()
    }
}

const FNV_BASIS: u32 = 0x811c_9dc5;
const FNV_PRIME: u32 = 0x0100_0193;

const fn hash_fields(mut hash: u32, fields: &[ReferenceField]) -> u32 {
    let mut index = 0;
    while index < fields.len() {
        let ReferenceField { name, target, deletes, .. } = fields[index];
        hash = hash_bytes(hash, name.as_bytes());
        hash = hash_bytes(hash, &[0, deletes as u8]);
        hash = hash_bytes(hash, target.as_bytes());
        index += 1;
    }
    hash
}

/// FNV-1a. The result is stored, so it must never change.
const fn hash_bytes(mut hash: u32, mut bytes: &[u8]) -> u32 {
    while let [byte, rest @ ..] = bytes {
        hash = (hash ^ *byte as u32).wrapping_mul(FNV_PRIME);
        bytes = rest;
    }
    hash
}

#[cfg(test)]
mod tests {
    use throng_codec::stored;

    use super::*;
    use crate::format::Cleanup;

    #[test]
    fn u120_the_task_the_message_and_the_index_of_version_1_keep_their_bytes() {
        assert_eq!(Cleanup::references_key("users", "\"a\""), b"users\0\"a\"\0r");

        let message = b"\x82\xa7targets\x91\x92\xa5users\xa1a\xa5items\x91\x92\xa5likes\xc4\x01\x07";
        let Settle { targets, items } = stored::decode(message).unwrap();
        assert_eq!(Vec::from_iter(targets), [("users".to_owned(), "a".to_owned())]);
        assert_eq!(Vec::from_iter(items), [("likes".to_owned(), vec![7].into())]);

        const AUTHOR: ReferenceField = ReferenceField {
            name: "author",
            target: "users",
            deletes: true,
            row_of_target: |_, _| Ok(Row::default()),
        };
        assert_eq!(Relations { fields: &[AUTHOR], ..Relations::NONE }.index_version(), 0xd419_2caf);
    }
}
