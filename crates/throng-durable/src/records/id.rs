//! `Id`: the key of a record (U118).

use std::{cmp::Ordering, fmt, hash, marker::PhantomData, str::FromStr};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

pub(super) const BYTES_MAX: usize = 47;

/// The id of a record of the type `T`. It is text in URLs, JSON and SQL.
///
/// A new id is a UUID of version 7 (RFC 9562): its time makes later ids sort higher, and its 62 random bits
/// cannot be guessed. Under a test's paused clock, each run gets the same ids.
///
/// Any 1 to 47 letters, digits, `-` and `_` are an id too, so the keys of a durable process can stay.
///
/// ```
/// # use throng_durable::records::Id;
/// # struct Article;
/// let id: Id<Article> = "0194a3c2-7b1e-7c40-9d5e-3f6a8b2c1d90".parse()?;
/// assert_eq!(format!("/articles/{id}"), "/articles/0194a3c2-7b1e-7c40-9d5e-3f6a8b2c1d90");
/// # Ok::<(), throng_durable::records::InvalidId>(())
/// ```
pub struct Id<T> {
    bytes: [u8; BYTES_MAX],
    length: u8,
    record: PhantomData<fn() -> T>,
}

/// A text is no [`Id`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid id: expected 1 to {BYTES_MAX} letters, digits, `-` and `_`")]
#[non_exhaustive]
pub struct InvalidId;

impl<T> Id<T> {
    /// Its text.
    #[allow(clippy::missing_panics_doc, reason = "the bytes were checked")]
    pub fn as_str(&self) -> &str {
        str::from_utf8(&self.bytes[..self.length.into()]).expect("an id is ASCII")
    }

    pub(super) fn of_uuid(uuid: u128) -> Id<T> {
        let digits = format!("{uuid:032x}");
        let groups = [0..8, 8..12, 12..16, 16..20, 20..32].map(|group| &digits[group]);
        groups.join("-").parse().expect("a UUID is an id")
    }
}

impl<T> FromStr for Id<T> {
    type Err = InvalidId;

    fn from_str(text: &str) -> Result<Id<T>, InvalidId> {
        let is_plain = text.bytes().all(|letter| letter.is_ascii_alphanumeric() || b"-_".contains(&letter));
        if !is_plain || !(1..=BYTES_MAX).contains(&text.len()) {
            return Err(InvalidId);
        }
        let mut bytes = [0; BYTES_MAX];
        bytes[..text.len()].copy_from_slice(text.as_bytes());
        Ok(Id { bytes, length: text.len() as u8, record: PhantomData })
    }
}

impl<T> Serialize for Id<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        super::nested_ids::note_id();
        serializer.serialize_str(self.as_str())
    }
}

impl<'de, T> Deserialize<'de> for Id<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Id<T>, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

impl<T> fmt::Display for Id<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl<T> fmt::Debug for Id<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Id({self})")
    }
}

// A derive would require each of these traits of `T` too.

impl<T> Clone for Id<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Id<T> {}

impl<T> PartialEq for Id<T> {
    fn eq(&self, other: &Self) -> bool {
        self.bytes == other.bytes
    }
}

impl<T> Eq for Id<T> {}

impl<T> PartialOrd for Id<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> Ord for Id<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.bytes.cmp(&other.bytes)
    }
}

impl<T> hash::Hash for Id<T> {
    fn hash<H: hash::Hasher>(&self, state: &mut H) {
        self.as_str().hash(state);
    }
}
