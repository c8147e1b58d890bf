//! The contents of objects, version 1: age around zstd around a [`Contents`], as a record of the store.
//!
//! A large point has many objects of a few megabytes. So each is written and checked in memory, and a failed
//! upload leaves no hidden parts in the bucket.

use std::{
    io::{self, Read},
    sync::Arc,
};

use age::DecryptError;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use throng_durable::{
    __private::{Blob, Moment, decode, encode},
    Change, Revision, SnapshotPage, Space, StoreId,
};

use crate::{
    keys::{PrivateKey, PublicKeys},
    name::{Part, Point},
};

/// An object ends with the page that brings its entries to this size.
pub(crate) const ENTRY_BYTES: usize = 4 << 20;
pub(crate) const BYTES_MAX: usize = 64 << 20;
pub(crate) const WRONG_KEY: &str = "is encrypted to another key";
const COMPRESSION_LEVEL: i32 = 1;

#[derive(Serialize, Deserialize)]
pub(crate) struct Contents {
    pub(crate) store: StoreId,
    /// The [stem](Point::stem) of its name.
    pub(crate) name: String,
    /// Only the last object of a point has it, and only for a sharded store.
    pub(crate) moment: Option<Moment>,
    pub(crate) pages: Vec<Page>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Page {
    shard: Arc<str>,
    space: String,
    has_feed: bool,
    /// The key, the value and the revision.
    changes: Vec<(Blob, Option<Blob>, u64)>,
}

impl Contents {
    /// Returns the hash and the bytes of the object. It blocks.
    pub(crate) fn seal(&self, keys: &PublicKeys) -> io::Result<(u64, Vec<u8>)> {
        let plain = encode(self);
        if plain.len() > BYTES_MAX {
            return Err(io::Error::other("an object would be too large to restore"));
        }
        let object = keys.encrypt(&zstd::bulk::compress(&plain, COMPRESSION_LEVEL)?)?;
        Ok((hash(&object), object))
    }

    /// The error continues a sentence about the object. It blocks.
    pub(crate) fn open(
        object: &[u8],
        store: StoreId,
        point: Point,
        part: Part,
        key: &PrivateKey,
    ) -> Result<Contents, String> {
        if hash(object) != part.hash {
            return Err("was changed or replaced after its upload".to_owned());
        }
        let compressed = key.decrypt(object).map_err(|error| match error {
            DecryptError::NoMatchingKeys => WRONG_KEY.to_owned(),
            error => format!("cannot be decrypted ({error})"),
        })?;
        let mut plain = Vec::new();
        zstd::Decoder::with_buffer(&*compressed)
            .and_then(|decoder| decoder.take(BYTES_MAX as u64).read_to_end(&mut plain))
            .map_err(|error| format!("cannot be decompressed ({error})"))?;
        let contents: Contents = decode(&plain).map_err(|error| format!("cannot be decoded ({error})"))?;
        if contents.store != store {
            return Err(format!("belongs to another store, {}", contents.store));
        }
        if contents.name != point.stem(part.number, part.is_last) {
            return Err("was uploaded under another name".to_owned());
        }
        Ok(contents)
    }
}

impl Page {
    pub(crate) fn new(shard: Arc<str>, SnapshotPage { space, changes }: SnapshotPage) -> Page {
        let convert = |Change { key, value, revision }| (key.into(), value.map(Blob::from), revision.0);
        Page {
            shard,
            space: space.name().to_owned(),
            has_feed: space.has_feed(),
            changes: changes.into_iter().map(convert).collect(),
        }
    }

    /// Returns its shard too.
    pub(crate) fn into_parts(self) -> (Arc<str>, SnapshotPage) {
        let space = if self.has_feed { Space::with_feed(self.space) } else { Space::new(self.space) };
        let changes = self.changes.into_iter().map(|(key, value, revision)| Change {
            key: key.to_vec(),
            value: value.map(|value| value.to_vec()),
            revision: Revision(revision),
        });
        (self.shard, SnapshotPage { space, changes: changes.collect() })
    }
}

pub(crate) fn hash(bytes: &[u8]) -> u64 {
    u64::from_be_bytes(*Sha256::digest(bytes).first_chunk().expect("a SHA-256 has 32 bytes"))
}
