//! `WithId`: a record beside its id, as a row of SQL or an object of JSON.

use std::{fmt, ops::Deref};

use serde::{
    Deserialize, Deserializer, Serialize,
    de::{self, DeserializeSeed, IntoDeserializer, MapAccess, SeqAccess, Visitor},
    forward_to_deserialize_any,
};

use super::id::Id;

/// A record with its id: the row of `SELECT * FROM articles`. It dereferences to the record.
///
/// For serde it is one struct, with the field `id` and the record's fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(bound = "T: Serialize")]
pub struct WithId<T> {
    /// The id.
    pub id: Id<T>,
    /// The record.
    #[serde(flatten)]
    pub record: T,
}

impl<T> Deref for WithId<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.record
    }
}

/// serde's `flatten` would hide the types of the fields, which a mirror needs for its checks and its times.
impl<'de, T: Deserialize<'de>> Deserialize<'de> for WithId<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut id = None;
        let record = T::deserialize(TakeId { inner: deserializer, id: &mut id })?;
        Ok(WithId { id: id.ok_or_else(|| de::Error::missing_field("id"))?, record })
    }
}

/// Wraps a deserializer, a visitor or a map, and takes the field `id` out.
struct TakeId<'a, Inner, T> {
    inner: Inner,
    id: &'a mut Option<Id<T>>,
}

impl<'de, D: Deserializer<'de>, T> Deserializer<'de> for TakeId<'_, D, T> {
    type Error = D::Error;

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit
        unit_struct newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.inner.deserialize_map(TakeId { inner: visitor, id: self.id })
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        self.inner.deserialize_struct(name, fields, TakeId { inner: visitor, id: self.id })
    }
}

impl<'de, V: Visitor<'de>, T> Visitor<'de> for TakeId<'_, V, T> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a record with named fields, and its `id`")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<V::Value, A::Error> {
        self.inner.visit_map(TakeId { inner: map, id: self.id })
    }

    /// A sequence has no id. A mirror learns from this error that the record's own fields were complete.
    fn visit_seq<A: SeqAccess<'de>>(self, fields: A) -> Result<V::Value, A::Error> {
        self.inner.visit_seq(fields)?;
        Err(de::Error::invalid_length(usize::MAX, &"named fields"))
    }
}

impl<'de, A: MapAccess<'de>, T> MapAccess<'de> for TakeId<'_, A, T> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, A::Error> {
        while let Some(name) = self.inner.next_key::<String>()? {
            if name != "id" {
                return seed.deserialize(name.into_deserializer()).map(Some);
            }
            *self.id = Some(self.inner.next_value()?);
        }
        Ok(None)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, A::Error> {
        self.inner.next_value_seed(seed)
    }
}
