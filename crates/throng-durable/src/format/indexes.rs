//! The stored form of index entries, of a process's list of them, and of an index's status.

use std::{borrow::Cow, collections::BTreeMap};

use serde::{Deserialize, Serialize};
use siphasher::sip::SipHasher13;
use throng_codec::ordered::Part;

use super::{Blob, Generation, VERSION};

/// Identifies an index. Another version, or a change of uniqueness, is built again.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct IndexId {
    pub(crate) name: Cow<'static, str>,
    pub(crate) version: u32,
    pub(crate) is_unique: bool,
}

/// An encoded [`IndexId`], followed by an indexed value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct EntryId(pub(crate) Blob);

/// What a process has in the store besides its record, from which release 0.1.2 would drop it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ProcessList {
    /// Its entries, each with the SipHash-1-3 of its summary's sorted canonical form.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) entries: BTreeMap<EntryId, u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) generation: Option<Generation>,
}

/// Whether an index is ready, and how far its last repair has got.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct IndexRecord {
    pub(crate) is_ready: bool,
    pub(crate) is_repairing: bool,
    /// Whether all hosts have had the index since the repair began.
    #[serde(rename = "is_conclusive")]
    pub(crate) is_on_all_hosts: bool,
    /// The last key that the repair has checked.
    pub(crate) after: Option<String>,
    pub(crate) checked: u64,
    /// The keys with a taken value, each with the key that has the value.
    pub(crate) duplicates: Findings,
    /// The keys whose entries cannot be computed, each with the cause.
    pub(crate) skipped: Findings,
    /// The hosts that lack the index.
    pub(crate) lacking: Vec<String>,
    /// The `Persist::VERSION` with which the last repair began, unless that is 1 or unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) state_version: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) drift: Option<Drift>,
    /// Whether the skipped keys fail in this index. Release 0.1.3 also skips those that fail in another.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_own_skips: bool,
}

/// A host computes other entries than are stored. A repair begins when all hosts have the same vote.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Drift {
    /// A key whose entries have differed. It is missing if only the version of the states has changed.
    pub(crate) key: Option<String>,
    /// By host: its `Persist::VERSION`, and a digest of the differences that it finds for the key.
    pub(crate) votes: BTreeMap<String, (u32, u64)>,
}

impl IndexRecord {
    pub(crate) fn is_of_version(&self, state_version: u32) -> bool {
        self.state_version.unwrap_or(1) == state_version
    }

    /// Whether its entries should be those that a program with this `Persist::VERSION` computes.
    pub(crate) fn is_settled(&self, state_version: u32) -> bool {
        self.is_ready && !self.is_repairing && self.drift.is_none() && self.is_of_version(state_version)
    }
}

/// A number of keys, and the first of them with a detail each.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Findings {
    pub(crate) count: u64,
    pub(crate) first: Vec<(String, String)>,
}

/// The parts of a stored entry.
pub(crate) struct IndexEntry<'a> {
    pub(crate) value: &'a [u8],
    pub(crate) key: &'a str,
    pub(crate) summary: &'a [u8],
}

impl IndexId {
    pub(crate) fn encode(&self) -> Vec<u8> {
        [self.name.as_bytes(), &[0], &self.version.to_be_bytes(), &[self.is_unique.into()]].concat()
    }

    /// The id under which its entries are stored. All versions of a unique index share their entries, so that
    /// a value stays taken while another version is built.
    pub(crate) fn of_entries(&self) -> IndexId {
        IndexId { version: if self.is_unique { 1 } else { self.version }, ..self.clone() }
    }

    /// The name in its cursors, which another version refuses.
    pub(crate) fn cursor_name(&self) -> String {
        if self.version == 1 { self.name.to_string() } else { format!("{}\0{}", self.name, self.version) }
    }

    /// The key of its status. That of [`of_entries`](Self::of_entries) is the start of its entries' keys.
    pub(crate) fn prefix(&self, durable: &str) -> Vec<u8> {
        [durable.as_bytes(), &[0], &self.encode()].concat()
    }

    /// A hash of the entries that a key has in this index. Equal entries cancel each other under `^`.
    pub(crate) fn digest(&self, key: &str, entries: &BTreeMap<EntryId, u64>) -> u64 {
        let own = entries.iter().filter(|(id, _)| id.is_of(self));
        own.fold(0, |digest, (id, summary)| {
            digest ^ SipHasher13::new_with_keys(*summary, 0).hash(&[&id.0, key.as_bytes()].concat())
        })
    }

    /// Ignores the bytes after the id.
    pub(crate) fn decode(bytes: &[u8]) -> Option<IndexId> {
        let (name, version, is_unique) = split_id(bytes)?;
        Some(IndexId { name: name.to_owned().into(), version, is_unique })
    }
}

fn split_id(bytes: &[u8]) -> Option<(&str, u32, bool)> {
    let (name, rest) = super::keys::split_name(bytes)?;
    let (version, rest) = rest.split_first_chunk()?;
    Some((name, u32::from_be_bytes(*version), *rest.first()? == 1))
}

impl EntryId {
    pub(crate) fn is_of(&self, index: &IndexId) -> bool {
        split_id(&self.0) == Some((&index.name, index.of_entries().version, index.is_unique))
    }

    pub(crate) fn index_name(&self) -> &str {
        split_id(&self.0).map_or("", |(name, ..)| name)
    }

    pub(crate) fn is_unique(&self) -> bool {
        split_id(&self.0).is_some_and(|(.., is_unique)| is_unique)
    }

    /// The key of a unique entry lacks the process's key, so that two processes conflict.
    pub(crate) fn store_key(&self, durable: &str, key: &str) -> Vec<u8> {
        let key = if self.is_unique() { "" } else { key };
        [durable.as_bytes(), &[0], &self.0, &[0], key.as_bytes()].concat()
    }

    pub(crate) fn store_value(&self, key: &str, summary: &[u8]) -> Vec<u8> {
        let key = if self.is_unique() { key } else { "" };
        [&[VERSION], key.as_bytes(), &[0], summary].concat()
    }
}

impl<'a> IndexEntry<'a> {
    /// `position` is the entry's key after the [prefix](IndexId::prefix).
    pub(crate) fn decode(position: &'a [u8], stored: &'a [u8]) -> Option<IndexEntry<'a>> {
        let mut rest = position;
        while Part::read(&mut rest).is_some() {}
        let value = &position[..position.len() - rest.len()];
        let key = str::from_utf8(rest.strip_prefix(&[0])?).ok()?;
        let (holder, summary) = IndexEntry::split_value(stored)?;
        Some(IndexEntry { value, key: if key.is_empty() { holder } else { key }, summary })
    }

    /// Returns the key that has a unique entry, and the summary.
    pub(crate) fn split_value(stored: &[u8]) -> Option<(&str, &[u8])> {
        super::keys::split_name(stored.strip_prefix(&[VERSION])?)
    }
}
