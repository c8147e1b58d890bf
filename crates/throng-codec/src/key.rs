//! The keys of distributed and durable processes, as [canonical](Canonical) JSON.

use serde::{Serialize, de::DeserializeOwned};

use crate::Canonical;

/// The maximum size of a key. It is small, because every node of a cluster stores every key.
const KEY_BYTES_MAX: usize = 1_024;
/// The copies that are made of a key with an unknown collection. Each copy of a hash map has its own random
/// order, so two entries pass all trials once in 16 million times.
const ORDER_TRIALS: usize = 24;

/// Encodes a key. Equal values give the same text.
///
/// # Errors
///
/// Why the value cannot be a key.
pub fn encode<K: Serialize + DeserializeOwned>(key: &K) -> Result<String, String> {
    let (json, has_unknown_order) = to_json(key)?;
    let copy_differs = |_| {
        let copy = serde_json::from_str::<K>(&json).ok();
        copy.is_some_and(|copy| to_json(&copy).is_ok_and(|(other, _)| other != json))
    };
    if has_unknown_order && (0..ORDER_TRIALS).any(copy_differs) {
        return Err(
            "the key has a map or a set without a fixed order; use `BTreeMap` or `BTreeSet`".to_owned()
        );
    }
    Ok(json)
}

/// Encodes a key that is text.
///
/// # Errors
///
/// As [`encode`].
pub fn encode_text(key: &str) -> Result<String, String> {
    to_json(&key).map(|(json, _)| json)
}

/// Decodes a key.
///
/// # Errors
///
/// Why the text is not a key of this type.
pub fn decode<K: DeserializeOwned>(json: &str) -> Result<K, String> {
    serde_json::from_str(json).map_err(|error| format!("the key does not have the expected type: {error}"))
}

/// The JSON of a key without the quotes of a string, for people.
pub fn text(json: &str) -> &str {
    json.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(json)
}

/// Also returns whether the order of some items may differ between equal keys.
fn to_json(key: &impl Serialize) -> Result<(String, bool), String> {
    let key = Canonical::new(key);
    let json =
        serde_json::to_string(&key).map_err(|error| format!("the key cannot be encoded as JSON: {error}"))?;
    if json.len() > KEY_BYTES_MAX {
        return Err(format!("the key has {} bytes as JSON, and the limit is {KEY_BYTES_MAX}", json.len()));
    }
    Ok((json, key.has_unknown_order()))
}

/// The score of a node for a key, in weighted rendezvous hashing: the node with the highest score gets the
/// key.
///
/// It must never change, because nodes of different releases have to agree.
pub fn rendezvous_score(json: &str, node: &str, weight: u32) -> f64 {
    let uniform = ((hash(node, hash(json, 0)) >> 12) as f64 + 0.5) / (1_u64 << 52) as f64;
    f64::from(weight) / -uniform.ln()
}

/// FNV-1a, mixed as in SplitMix64.
pub(crate) fn hash(text: &str, seed: u64) -> u64 {
    let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3);
    let hash = text.bytes().fold(0xcbf2_9ce4_8422_2325 ^ seed, step);
    let hash = (hash ^ (hash >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let hash = (hash ^ (hash >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    hash ^ (hash >> 31)
}
