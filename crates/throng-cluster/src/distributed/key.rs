//! `Key`: identifies a distributed process.

use std::{fmt, sync::Arc};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use throng_codec::key;

/// The key of a process, as [canonical JSON](key).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Key(pub(super) Arc<str>);

/// A type that has a key.
pub(super) trait ToKey {
    fn to_json(&self) -> Result<String, String>;
}

impl ToKey for str {
    fn to_json(&self) -> Result<String, String> {
        key::encode_text(self)
    }
}

impl<K: Serialize + DeserializeOwned> ToKey for K {
    fn to_json(&self) -> Result<String, String> {
        key::encode(self)
    }
}

impl Key {
    /// Equal values give the same key. The error says why the value is no key.
    pub(super) fn encode(key: &(impl ToKey + ?Sized)) -> Result<Key, String> {
        key.to_json().map(|json| Key(json.into()))
    }

    pub(super) fn decode<K: DeserializeOwned>(&self) -> Result<K, String> {
        key::decode(&self.0)
    }

    /// The JSON, without the quotes of a string.
    pub(super) fn text(&self) -> &str {
        key::text(&self.0)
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
