//! Asks a serde type for the names of its fields (pure).

use serde::{
    de::{DeserializeOwned, Deserializer, Error, Visitor, value},
    forward_to_deserialize_any,
};

#[derive(Clone, Copy, Default)]
pub(in crate::file) struct Fields {
    /// They include aliases. Maps, tuples and structs with flattened fields have none.
    pub(super) names: &'static [&'static str],
    pub(super) is_map: bool,
}

/// Notes the names that a struct asks for, and then fails.
struct Probe<'a>(&'a mut Fields);

pub(in crate::file) fn fields_of<T: DeserializeOwned>() -> Fields {
    let mut fields = Fields::default();
    drop(T::deserialize(Probe(&mut fields)));
    fields
}

impl<'de> Deserializer<'de> for Probe<'_> {
    type Error = value::Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, value::Error> {
        Err(Error::custom("a probe has no values"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, value::Error> {
        self.0.names = fields;
        self.deserialize_any(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, value::Error> {
        self.0.is_map = true;
        self.deserialize_any(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, value::Error> {
        visitor.visit_newtype_struct(self)
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit unit_struct seq
        tuple tuple_struct enum identifier ignored_any
    }
}
