//! Reads the parts of a value.

use std::{any::type_name, mem, str::FromStr};

use serde::{
    Deserializer,
    de::{DeserializeOwned, DeserializeSeed, IntoDeserializer, SeqAccess, Visitor, value::SeqDeserializer},
    forward_to_deserialize_any,
};

use super::{NONE, Part, audit::Audit, decimal};
use crate::{DEPTH_MAX, Error};

pub(super) struct PartDeserializer<'a> {
    rest: &'a [u8],
    /// The options so far that were entered without reading a part. A recursive type would never end.
    open_options: usize,
    /// Whether the type has asked for a part after the last.
    pub(super) wants_more: bool,
    /// Whether that part is a string or a variant.
    pub(super) wants_string: bool,
    /// The number of parts that it has read.
    parts: usize,
    pub(super) audit: Option<Audit>,
}

struct Items<'a, 'b>(&'a mut PartDeserializer<'b>, usize);

/// A type may ask for these, and still accept a part.
macro_rules! without_parts {
    ($($method:ident: $what:literal;)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            self.note_unsupported($what);
            self.deserialize_any(visitor)
        }
    )*};
}

impl<'a> PartDeserializer<'a> {
    pub(super) fn new(rest: &'a [u8]) -> Self {
        PartDeserializer {
            rest,
            open_options: 0,
            wants_more: false,
            wants_string: false,
            parts: 0,
            audit: None,
        }
    }

    pub(super) fn decode<T: DeserializeOwned>(&mut self) -> Result<T, Error> {
        let value = T::deserialize(&mut *self)?;
        if self.rest.is_empty() {
            Ok(value)
        } else {
            Err(Error::other("there are more parts than the type has"))
        }
    }

    fn part(&mut self) -> Result<Part, Error> {
        self.wants_more = self.rest.is_empty();
        self.open_options = 0;
        self.parts += 1;
        Part::read(&mut self.rest).ok_or_else(|| Error::other("there are fewer parts than the type has"))
    }

    fn float<T: FromStr>(&mut self) -> Result<T, Error> {
        let number = match self.part()? {
            Part::String(text) => decimal::from_sortable(&text),
            _ => None,
        };
        number
            .and_then(|number| number.parse().ok())
            .ok_or_else(|| Error::other("invalid type: expected a float, such as 10.0"))
    }

    fn note_unsupported(&mut self, what: &'static str) {
        if let Some(audit) = &mut self.audit
            && self.rest.is_empty()
        {
            audit.unsupported = Some(what);
        }
    }
}

impl<'de> Deserializer<'de> for &mut PartDeserializer<'_> {
    type Error = Error;

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 char identifier ignored_any
    }

    without_parts! {
        deserialize_bytes: "a list of bytes";
        deserialize_byte_buf: "a list of bytes";
        deserialize_seq: "a list";
        deserialize_map: "a map";
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.part()? {
            Part::None => visitor.visit_none(),
            Part::Bool(value) => visitor.visit_bool(value),
            Part::Negative(number) if number < i64::MIN.into() => visitor.visit_i128(number),
            Part::Negative(number) => visitor.visit_i64(number as i64),
            Part::Unsigned(number) if number > u64::MAX.into() => visitor.visit_u128(number),
            Part::Unsigned(number) => visitor.visit_u64(number as u64),
            Part::String(text) => {
                if let Some(audit) = &mut self.audit {
                    audit.text(self.parts - 1, type_name::<V::Value>(), &text);
                }
                visitor.visit_string(text)
            }
            Part::Time(time) => visitor
                .visit_seq(SeqDeserializer::new([time.as_secs(), time.subsec_nanos().into()].into_iter())),
        }
    }

    fn deserialize_f32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_f32(self.float()?)
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_f64(self.float()?)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        if !matches!(name, "SystemTime" | "Duration") {
            self.note_unsupported("a struct");
        }
        self.deserialize_any(visitor)
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.wants_string = self.rest.is_empty();
        self.deserialize_any(visitor)
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_str(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.open_options += 1;
        match self.rest {
            [NONE, ..] => self.deserialize_any(visitor),
            _ if self.open_options > DEPTH_MAX => Err(Error::other("the type contains itself")),
            _ => visitor.visit_some(self),
        }
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_unit()
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Error> {
        if self.audit.as_ref().is_some_and(|audit| audit.opens_newtypes) {
            return visitor.visit_seq(Items(self, 1));
        }
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        if let Some(audit) = &mut self.audit {
            audit.tuple(self.parts, length, type_name::<V::Value>());
        }
        visitor.visit_seq(Items(self, length))
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        if let Some(audit) = &mut self.audit {
            audit.variant(self.parts, name, variants);
            audit.wanted_variants = variants;
        }
        self.wants_string = self.rest.is_empty();
        match self.part()? {
            Part::String(variant) => {
                let value = visitor.visit_enum(IntoDeserializer::<Error>::into_deserializer(variant))?;
                if let Some(audit) = &mut self.audit {
                    audit.discriminant(&mem::discriminant(&value));
                }
                Ok(value)
            }
            _ => Err(Error::other(format_args!("invalid type: expected a variant of {name}"))),
        }
    }
}

impl<'de> SeqAccess<'de> for Items<'_, '_> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        let Some(left) = self.1.checked_sub(1) else { return Ok(None) };
        self.1 = left;
        if let Some(audit) = &mut self.0.audit {
            audit.enter(self.0.parts, type_name::<S::Value>());
        }
        seed.deserialize(&mut *self.0).map(Some)
    }
}
