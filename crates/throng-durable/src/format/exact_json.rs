//! Writes a stored value of any type as JSON, whole and in its order (U80). Pure.
//!
//! It makes text. A `Value` would sort the entries of maps, and overflow the stack when a deep one is
//! dropped.

use std::{collections::BTreeSet, fmt, iter};

use serde::{
    Deserialize, Deserializer,
    de::{Error, MapAccess, SeqAccess, Visitor},
};
use serde_json::Value;
use throng_codec::stored;

use super::json::hexadecimal;

struct Text(String);

struct TextVisitor;

/// Returns the JSON of a stored value, or `None` if the bytes are no such value.
pub fn to_exact_json(bytes: &[u8]) -> Option<String> {
    stored::decode(bytes).ok().map(|Text(json)| json)
}

impl<'de> Deserialize<'de> for Text {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Text, D::Error> {
        deserializer.deserialize_any(TextVisitor).map(Text)
    }
}

impl<'de> Visitor<'de> for TextVisitor {
    type Value = String;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_unit<E: Error>(self) -> Result<String, E> {
        Ok("null".to_owned())
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<String, E> {
        Ok(value.to_string())
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<String, E> {
        Ok(number.to_string())
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<String, E> {
        Ok(number.to_string())
    }

    fn visit_f32<E: Error>(self, number: f32) -> Result<String, E> {
        Ok(if number.is_finite() { format!("{number:?}") } else { format!("\"{number}\"") })
    }

    fn visit_f64<E: Error>(self, number: f64) -> Result<String, E> {
        Ok(if number.is_finite() { format!("{number:?}") } else { format!("\"{number}\"") })
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<String, E> {
        Ok(Value::from(text).to_string())
    }

    /// An integer of 128 bits is stored as 16 bytes, so those get all three readings.
    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<String, E> {
        let digits = hexadecimal(bytes);
        Ok(match bytes.try_into().map(u128::from_be_bytes) {
            Ok(wide) => {
                format!(r#"{{"$i128":"{}","$u128":"{wide}","$bytes":"{digits}"}}"#, wide.cast_signed())
            }
            Err(_) => format!(r#"{{"$bytes":"{digits}"}}"#),
        })
    }

    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<String, D::Error> {
        Ok(format!(r#"{{"Some":{}}}"#, deserializer.deserialize_any(self)?))
    }

    fn visit_newtype_struct<D: Deserializer<'de>>(self, deserializer: D) -> Result<String, D::Error> {
        deserializer.deserialize_any(self)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<String, A::Error> {
        let mut texts = Vec::new();
        while let Some(Text(item)) = items.next_element()? {
            texts.push(item);
        }
        Ok(format!("[{}]", texts.join(",")))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<String, A::Error> {
        iter::from_fn(|| entries.next_entry().transpose()).collect::<Result<_, _>>().map(map)
    }
}

/// An object if each key has a text of its own, and otherwise a list of pairs.
fn map(entries: Vec<(Text, Text)>) -> String {
    let names = Vec::from_iter(entries.iter().map_while(|(Text(key), _)| match key.chars().next()? {
        '"' => Some(key.clone()),
        '[' | '{' | 'n' => None,
        _ => Some(format!("\"{key}\"")),
    }));
    if BTreeSet::from_iter(&names).len() == entries.len() {
        let fields = names.iter().zip(entries).map(|(name, (_, Text(value)))| format!("{name}:{value}"));
        return format!("{{{}}}", Vec::from_iter(fields).join(","));
    }
    let pairs = entries.into_iter().map(|(Text(key), Text(value))| format!("[{key},{value}]"));
    format!("[{}]", Vec::from_iter(pairs).join(","))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::{Serialize, de::DeserializeOwned};

    use super::*;

    fn exported<T: Serialize + DeserializeOwned>(value: T) -> String {
        let mut bytes = Vec::new();
        stored::encode(&value, &mut bytes).unwrap();
        to_exact_json(&bytes).unwrap()
    }

    #[test]
    fn u80_no_value_is_cut_rounded_or_sorted() {
        assert!(exported(-5_i128).starts_with(r#"{"$i128":"-5","#));
        assert!(exported(u128::MAX).contains(&format!(r#""$u128":"{}""#, u128::MAX)));
        assert_eq!(
            exported((u64::MAX, 0.1_f32, 1e300, f64::NAN)),
            r#"[18446744073709551615,0.1,1e300,"NaN"]"#
        );
        assert_eq!(exported([None, Some(None), Some(Some('\n'))]), r#"[null,{"Some":null},"\n"]"#);
        assert_eq!(exported(BTreeMap::from([((1, 2), 3)])), "[[[1,2],3]]");
        assert_eq!(to_exact_json(&[0x82, 9, 1, 3, 2]).unwrap(), r#"{"9":1,"3":2}"#);
        let deep = [vec![0x91; 500], vec![7]].concat();
        assert_eq!(to_exact_json(&deep).unwrap(), format!("{}7{}", "[".repeat(500), "]".repeat(500)));
    }
}
