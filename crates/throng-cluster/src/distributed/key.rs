//! `Key`: identifies a distributed process.

use std::{fmt, sync::Arc};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use throng_codec::Canonical;

/// The maximum size of a key. It is small, because every node stores every key.
const KEY_BYTES_MAX: usize = 1_024;
/// The copies that are made of a key with an unknown collection. Each copy of a hash map has its own random order, so
/// two entries pass all trials once in 16 million times.
const ORDER_TRIALS: usize = 24;

/// The key of a process, as [canonical](Canonical) JSON.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Key(pub(super) Arc<str>);

/// A type that has a key.
pub(super) trait ToKey {
    fn to_json(&self) -> Result<String, String>;
}

impl ToKey for str {
    fn to_json(&self) -> Result<String, String> {
        to_json(&self).map(|(json, _)| json)
    }
}

impl<K: Serialize + DeserializeOwned> ToKey for K {
    fn to_json(&self) -> Result<String, String> {
        let (json, has_unknown_order) = to_json(self)?;
        let copy_differs = |_| {
            let copy = serde_json::from_str::<K>(&json).ok();
            copy.is_some_and(|copy| to_json(&copy).is_ok_and(|(other, _)| other != json))
        };
        if has_unknown_order && json.len() <= KEY_BYTES_MAX && (0..ORDER_TRIALS).any(copy_differs) {
            return Err(
                "its key has a map or a set without a fixed order; use `BTreeMap` or `BTreeSet`".to_owned()
            );
        }
        Ok(json)
    }
}

/// Also returns whether the order of some items may differ between equal keys.
fn to_json(key: &impl Serialize) -> Result<(String, bool), String> {
    let key = Canonical::new(key);
    let json =
        serde_json::to_string(&key).map_err(|error| format!("its key cannot be encoded as JSON: {error}"))?;
    Ok((json, key.has_unknown_order()))
}

impl Key {
    /// Equal values give the same key. The error says why the value is no key.
    pub(super) fn encode(key: &(impl ToKey + ?Sized)) -> Result<Key, String> {
        match key.to_json()? {
            json if json.len() > KEY_BYTES_MAX => {
                Err(format!("its key has {} bytes as JSON, and the limit is {KEY_BYTES_MAX}", json.len()))
            }
            json => Ok(Key(json.into())),
        }
    }

    pub(super) fn decode<K: DeserializeOwned>(&self) -> Result<K, String> {
        serde_json::from_str(&self.0).map_err(|error| format!("its key has another type: {error}"))
    }

    /// The JSON, without the quotes of a string.
    pub(super) fn text(&self) -> &str {
        self.0.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(&self.0)
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text())
    }
}

#[cfg(test)]
mod tests {
    use std::{
        collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque},
        net::IpAddr,
        path::PathBuf,
    };

    use super::*;

    #[derive(Serialize, Deserialize)]
    struct Labelled<M> {
        zone: u8,
        app: u8,
        #[serde(flatten)]
        labels: M,
    }

    fn text(key: &impl ToKey) -> String {
        Key::encode(key).unwrap().0.to_string()
    }

    #[test]
    fn equal_keys_have_one_text() {
        for _ in 0..100 {
            assert_eq!(text(&HashSet::from([12, 7])), "[7,12]");
            let nested = Some(vec![HashMap::from([(2, HashSet::from(['b', 'a'])), (1, HashSet::new())])]);
            assert_eq!(text(&nested), r#"[{"1":[],"2":["a","b"]}]"#);
        }
        for path in ["a/b", "a//b", "a/./b/"] {
            assert_eq!(text(&(1, PathBuf::from(path))), r#"[1,"a/b"]"#);
        }
        assert_eq!(text(&-0.0), text(&0.0));
    }

    #[test]
    fn a_key_whose_order_is_random_and_cannot_be_sorted_is_refused() {
        let labels = HashMap::from([("a".to_owned(), 1), ("b".to_owned(), 2), ("c".to_owned(), 3)]);
        let error = Key::encode(&Labelled { zone: 1, app: 2, labels }).unwrap_err();
        assert!(error.contains("use `BTreeMap`"), "{error}");
    }

    #[test]
    fn other_keys_are_their_plain_json() {
        fn check(key: impl Serialize + DeserializeOwned) {
            assert_eq!(text(&key), serde_json::to_string(&key).unwrap());
        }
        check((
            "a//b".to_owned(),
            vec![12, 7],
            VecDeque::from([2, 1]),
            u128::MAX,
            -1.5,
            IpAddr::from([10, 0, 0, 1]),
        ));
        check((BTreeSet::from([-1, 10, 9]), BTreeMap::from([("b".to_owned(), 1), ("aa".to_owned(), 2)])));
        check(Labelled {
            zone: 1,
            app: 2,
            labels: BTreeMap::from([("b".to_owned(), 1), ("aa".to_owned(), 2)]),
        });
        check((HashSet::from([7]), serde_json::json!({ "b": [2, 1], "a": null })));
    }
}
