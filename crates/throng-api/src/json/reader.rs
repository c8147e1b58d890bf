//! The serde deserializer for JSON whose syntax and depth were checked (pure, X2, X4).
//!
//! Unlike that of serde_json, it names the field of an error, refuses unknown fields, reads large integers
//! from strings, and gives decimals their exact digits.

use std::{any::type_name, fmt, str::FromStr};

use schemars::JsonSchema;
use serde::{
    Deserialize,
    de::{
        self, DeserializeOwned, DeserializeSeed, Deserializer, IntoDeserializer, MapAccess, SeqAccess,
        Visitor, value::MapAccessDeserializer,
    },
};
use serde_json::value::RawValue;

use super::{Buffered, ReadError, SAFE_INTEGER_MAX, other_types};

type Result<T> = std::result::Result<T, ReadError>;

/// Who has written a value.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Source {
    Request,
    /// The query of a request, in which each value is a string, or a list of them.
    Query,
    Handler,
    /// It may have fields that its type only writes.
    Record,
    /// The key of a map is a string, whatever its type.
    Key,
}

#[derive(Clone, Copy)]
pub(crate) struct Reader<'a> {
    json: &'a str,
    source: Source,
    /// The stored value that it replaces. A struct takes its missing fields from there.
    earlier: Option<&'a str>,
    buffered: Option<&'a Buffered>,
}

/// The members of an object, in their order.
pub(crate) struct Members<'a> {
    rest: std::vec::IntoIter<(String, Reader<'a>)>,
    current: Option<(String, Reader<'a>)>,
}

impl Source {
    fn has_only_strings(self) -> bool {
        matches!(self, Source::Query | Source::Key)
    }

    fn is_client(self) -> bool {
        matches!(self, Source::Request | Source::Query)
    }
}

impl<'a> Reader<'a> {
    pub(crate) fn new(json: &'a str, source: Source) -> Reader<'a> {
        Reader { json, source, earlier: None, buffered: None }
    }

    /// Reads a whole request.
    pub(super) fn read<T: DeserializeOwned + JsonSchema>(self) -> Result<T> {
        let buffered = Buffered::default();
        let value = T::deserialize(self.noting(&buffered));
        buffered.check::<T>(self)?;
        value
    }

    /// Notes the values that serde buffers.
    pub(crate) fn noting(self, buffered: &'a Buffered) -> Reader<'a> {
        Reader { buffered: Some(buffered), ..self }
    }

    pub(crate) fn replacing(self, earlier: Option<&'a str>) -> Reader<'a> {
        Reader { earlier, ..self }
    }

    pub(crate) fn json(self) -> &'a str {
        self.json
    }

    pub(crate) fn members(self) -> Result<Vec<(String, Reader<'a>)>> {
        let Pairs(pairs) =
            serde_json::from_str(self.json).map_err(|_| ReadError::new("Expected an object."))?;
        Ok(pairs.into_iter().map(|(key, value)| (key, self.child(value))).collect())
    }

    pub(super) fn items(self) -> Result<Vec<Reader<'a>>> {
        let items: Vec<&RawValue> = serde_json::from_str(self.json).map_err(ReadError::new)?;
        Ok(items.into_iter().map(|item| self.child(item)).collect())
    }

    fn child(self, value: &'a RawValue) -> Reader<'a> {
        Reader { json: value.get(), earlier: None, ..self }
    }

    pub(super) fn text(self) -> Result<String> {
        serde_json::from_str(self.json).map_err(|_| ReadError::new("This text is no valid Unicode."))
    }

    fn is_string(self) -> bool {
        self.json.starts_with('"')
    }

    /// A type of 64 bits or more also reads a string of digits.
    pub(super) fn integer<N: FromStr + fmt::Display>(self, min: N, max: N) -> Result<N> {
        let refusal = || ReadError::new(format_args!("Expected a whole number from {min} to {max}."));
        let takes_string = size_of::<N>() >= size_of::<u64>() || self.source.has_only_strings();
        if self.is_string() && takes_string {
            let text = self.text()?;
            let is_plain = other_types::is_digits(text.strip_prefix('-').unwrap_or(&text));
            if !is_plain {
                return Err(refusal());
            }
            return text.parse().map_err(|_| refusal());
        }
        let digits = self.json.strip_suffix(".0").unwrap_or(self.json);
        let number = digits.parse().map_err(|_| refusal())?;
        self.check_safe(digits)?;
        Ok(number)
    }

    fn check_safe(self, digits: &str) -> Result<()> {
        let is_safe =
            digits.parse::<i64>().is_ok_and(|number| number.unsigned_abs() <= SAFE_INTEGER_MAX as u64);
        if !is_safe && self.source == Source::Request {
            return Err(ReadError::new(
                "JavaScript rounds a number of this size. Send its digits as a string.",
            ));
        }
        Ok(())
    }

    /// The text of a number or a boolean.
    fn literal(self) -> &'a str {
        if self.source.has_only_strings() { self.json.trim_matches('"') } else { self.json }
    }

    fn float<N: FromStr + Copy + Into<f64>>(self) -> Result<N> {
        let number = self.literal().parse::<N>().map_err(|_| ReadError::new("Expected a number."))?;
        if number.into().is_finite() {
            Ok(number)
        } else {
            Err(ReadError::new("Expected a finite number; this one is too large."))
        }
    }

    fn visit_text<'de, V: Visitor<'de>>(self, text: String, visitor: V) -> Result<V::Value> {
        if self.source.is_client() {
            other_types::check(type_name::<V::Value>(), &text)?;
        }
        visitor.visit_string(text)
    }

    fn visit_number<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if other_types::is_decimal(type_name::<V::Value>()) {
            return self.visit_text(self.json.to_owned(), visitor);
        }
        // The type is unknown here, as under `flatten`. It may be an integer or a decimal.
        if let Ok(number) = self.json.parse() {
            return self.check_safe(self.json).and_then(|()| visitor.visit_u64(number));
        }
        if let Ok(number) = self.json.parse() {
            return self.check_safe(self.json).and_then(|()| visitor.visit_i64(number));
        }
        let number = self.float()?;
        if self.source == Source::Request && !other_types::has_same_digits(self.json, number) {
            return Err(ReadError::new("This number has too many digits. Send a decimal as a string."));
        }
        visitor.visit_f64(number)
    }

    fn visit_items<'de, V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let mut items = Items { rest: self.items()?.into_iter().enumerate() };
        let value = visitor.visit_seq(&mut items)?;
        if items.rest.len() > 0 {
            return Err(ReadError::new("This list has too many items."));
        }
        Ok(value)
    }
}

macro_rules! integers {
    ($($method:ident $visit:ident $type:ty,)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            visitor.$visit(self.integer(<$type>::MIN, <$type>::MAX)?)
        }
    )*};
}

impl<'de> Deserializer<'de> for Reader<'_> {
    type Error = ReadError;

    serde::forward_to_deserialize_any! {
        char str string bytes byte_buf unit unit_struct tuple tuple_struct identifier
    }

    integers! {
        deserialize_i8 visit_i8 i8,
        deserialize_i16 visit_i16 i16,
        deserialize_i32 visit_i32 i32,
        deserialize_i64 visit_i64 i64,
        deserialize_i128 visit_i128 i128,
        deserialize_u8 visit_u8 u8,
        deserialize_u16 visit_u16 u16,
        deserialize_u32 visit_u32 u32,
        deserialize_u64 visit_u64 u64,
        deserialize_u128 visit_u128 u128,
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if let Some(buffered) = self.buffered {
            buffered.note::<V::Value>(self.json);
        }
        match self.json.bytes().next() {
            Some(b'{') => self.deserialize_map(visitor),
            Some(b'[') => self.visit_items(visitor),
            Some(b'"') => self.visit_text(self.text()?, visitor),
            Some(b't') => visitor.visit_bool(true),
            Some(b'f') => visitor.visit_bool(false),
            Some(b'n') => visitor.visit_unit(),
            _ => self.visit_number(visitor),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_bool(self.literal().parse().map_err(|_| ReadError::new("Expected true or false."))?)
    }

    /// A query has the only item of a list without brackets.
    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.source == Source::Query && self.is_string() {
            return Reader::new(&format!("[{}]", self.json), Source::Query).visit_items(visitor);
        }
        self.deserialize_any(visitor)
    }

    fn deserialize_f32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_f32(self.float()?)
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_f64(self.float()?)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.json == "null" { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_map(Members::new(self.members()?))
    }

    fn deserialize_struct<V: Visitor<'de>>(self, _: &str, fields: &[&str], visitor: V) -> Result<V::Value> {
        let mut members = self.members()?;
        let earlier = self.earlier.and_then(|json| Reader::new(json, Source::Record).members().ok());
        for (name, stored) in
            earlier.unwrap_or_default().into_iter().filter(|(name, _)| fields.contains(&name.as_str()))
        {
            match members.iter_mut().find(|(sent, _)| *sent == name) {
                Some((_, sent)) => sent.earlier = Some(stored.json),
                None => members.push((name, stored)),
            }
        }
        visitor.visit_map(Members::new(members))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        if self.is_string() {
            return visitor.visit_enum(self.text()?.into_deserializer());
        }
        match self.members() {
            Ok(members) if members.len() == 1 => {
                visitor.visit_enum(MapAccessDeserializer::new(Members::new(members)))
            }
            _ => Err(de::Error::unknown_variant("", variants)),
        }
    }

    /// serde skips the value of a field that its struct lacks.
    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.source == Source::Record { visitor.visit_unit() } else { Err(ReadError::no_such_field()) }
    }
}

impl<'a> Members<'a> {
    pub(crate) fn new(members: Vec<(String, Reader<'a>)>) -> Members<'a> {
        Members { rest: members.into_iter(), current: None }
    }
}

impl<'de> MapAccess<'de> for Members<'_> {
    type Error = ReadError;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>> {
        self.current = self.rest.next();
        let Some((key, _)) = &self.current else { return Ok(None) };
        let json = serde_json::to_string(key).expect("a text is JSON");
        seed.deserialize(Reader::new(&json, Source::Key)).map(Some).map_err(|error| error.within(key))
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value> {
        let (key, value) = self.current.take().expect("serde reads a key before its value");
        seed.deserialize(value).map_err(|error| error.within(&key))
    }
}

struct Items<'a> {
    rest: std::iter::Enumerate<std::vec::IntoIter<Reader<'a>>>,
}

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = ReadError;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>> {
        let Some((index, item)) = self.rest.next() else { return Ok(None) };
        seed.deserialize(item).map(Some).map_err(|error| error.within(&index.to_string()))
    }
}

/// A map would lose their order, and a key that is there twice.
struct Pairs<'a>(Vec<(String, &'a RawValue)>);

impl<'de> Deserialize<'de> for Pairs<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Pairs<'de>, D::Error> {
        deserializer.deserialize_map(Pairs(Vec::new()))
    }
}

impl<'de> Visitor<'de> for Pairs<'de> {
    type Value = Pairs<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> std::result::Result<Pairs<'de>, A::Error> {
        while let Some(pair) = map.next_entry()? {
            self.0.push(pair);
        }
        Ok(self)
    }
}
