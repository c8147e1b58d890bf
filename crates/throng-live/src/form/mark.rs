//! The name of a record in the page, which tells whether an event still fits the view's record. Version 1.

use std::{
    hash::{BuildHasher, RandomState},
    sync::LazyLock,
};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use super::names::{Values, is_in_row, parent_and_key};

/// Random, because a page could otherwise guess hidden fields from the hash.
static SEED: LazyLock<RandomState> = LazyLock::new(RandomState::new);

#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(super) struct Mark {
    /// A hash of the whole record. It differs between nodes.
    content: u64,
    /// A hash of its field `id`, or 0.
    pub(super) id: u64,
    /// A hash of the names and ids in its lists.
    pub(super) rows: u64,
    pub(super) fields: u64,
}

impl Mark {
    pub(super) fn of(json: &str, values: &Values) -> Mark {
        let mut rows = Xxh3::new();
        for (name, texts) in values.iter().filter(|(name, _)| is_in_row(name)) {
            rows.update(name.as_bytes());
            if parent_and_key(name).1 == "id" {
                rows.update(texts.concat().as_bytes());
            }
        }
        let id = values.get("id").map(|id| id.concat()).filter(|id| !id.is_empty());
        let id = id.map_or(0, |id| xxh3_64(id.as_bytes()));
        Mark { content: SEED.hash_one(json), id, rows: rows.digest(), fields: values.len() as u64 }
    }
}

impl From<Mark> for String {
    fn from(Mark { content, id, rows, fields }: Mark) -> String {
        format!("{content:016x}-{id:x}-{rows:x}-{fields:x}")
    }
}

impl TryFrom<String> for Mark {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Mark, &'static str> {
        let mut numbers = text.split('-').map(|number| u64::from_str_radix(number, 16).ok());
        let mut next = || numbers.next().flatten().ok_or("invalid mark of a record");
        Ok(Mark { content: next()?, id: next()?, rows: next()?, fields: next()? })
    }
}
