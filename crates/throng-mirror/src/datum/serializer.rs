//! Serializes any value as a [`Datum`]. Pure.

use std::any::type_name;

use serde::{
    Serialize,
    ser::{self, Error as _},
};
use serde_json::Error;

use super::{Datum, Foreign};

struct Serializer;

/// A list, a tuple, a map or a struct that is being serialized.
struct Compound {
    datum: Datum,
    /// The variant that has it as its content.
    variant: Option<&'static str>,
}

/// Each part of a value passes through here, which is where its type shows.
pub(super) fn to_datum<T: Serialize + ?Sized>(value: &T) -> Result<Datum, Error> {
    if !Foreign::may_be(type_name::<T>()) {
        return value.serialize(Serializer);
    }
    Ok(Foreign::new(type_name::<T>(), serde_json::to_value(value)?)
        .map_or_else(Datum::of_json, Datum::Foreign))
}

macro_rules! serialize_as {
    ($($method:ident($type:ty) -> $variant:ident;)*) => {$(
        fn $method(self, value: $type) -> Result<Datum, Error> {
            Ok(Datum::$variant(value.into()))
        }
    )*};
}

impl ser::Serializer for Serializer {
    type Ok = Datum;
    type Error = Error;
    type SerializeSeq = Compound;
    type SerializeTuple = Compound;
    type SerializeTupleStruct = Compound;
    type SerializeTupleVariant = Compound;
    type SerializeMap = Compound;
    type SerializeStruct = Compound;
    type SerializeStructVariant = Compound;

    serialize_as! {
        serialize_bool(bool) -> Bool;
        serialize_i8(i8) -> Integer;
        serialize_i16(i16) -> Integer;
        serialize_i32(i32) -> Integer;
        serialize_i64(i64) -> Integer;
        serialize_i128(i128) -> Integer;
        serialize_u8(u8) -> Integer;
        serialize_u16(u16) -> Integer;
        serialize_u32(u32) -> Integer;
        serialize_u64(u64) -> Integer;
        serialize_f32(f32) -> Float;
        serialize_f64(f64) -> Float;
        serialize_char(char) -> Text;
        serialize_str(&str) -> Text;
    }

    fn serialize_u128(self, value: u128) -> Result<Datum, Error> {
        value.try_into().map(Datum::Integer).map_err(Error::custom)
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Result<Datum, Error> {
        Ok(Datum::List(bytes.iter().map(|byte| Datum::Integer((*byte).into())).collect()))
    }

    fn serialize_none(self) -> Result<Datum, Error> {
        Ok(Datum::Null)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<Datum, Error> {
        to_datum(value)
    }

    fn serialize_unit(self) -> Result<Datum, Error> {
        Ok(Datum::Unit)
    }

    fn serialize_unit_struct(self, _: &'static str) -> Result<Datum, Error> {
        Ok(Datum::Unit)
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Result<Datum, Error> {
        Ok(Datum::Text(variant.to_owned()))
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> Result<Datum, Error> {
        to_datum(value)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<Datum, Error> {
        Compound { datum: to_datum(value)?, variant: Some(variant) }.finish()
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Compound, Error> {
        Ok(Compound { datum: Datum::List(Vec::new()), variant: None })
    }

    fn serialize_tuple(self, length: usize) -> Result<Compound, Error> {
        Ok(Compound { datum: Datum::Tuple(Vec::with_capacity(length)), variant: None })
    }

    fn serialize_tuple_struct(self, _: &'static str, length: usize) -> Result<Compound, Error> {
        self.serialize_tuple(length)
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Compound, Error> {
        Ok(Compound { datum: Datum::Tuple(Vec::new()), variant: Some(variant) })
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Compound, Error> {
        Ok(Compound { datum: Datum::Map(Vec::new()), variant: None })
    }

    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Compound, Error> {
        self.serialize_map(None)
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Compound, Error> {
        Ok(Compound { datum: Datum::Map(Vec::new()), variant: Some(variant) })
    }
}

impl Compound {
    fn push(&mut self, value: Datum) {
        match &mut self.datum {
            Datum::List(values) | Datum::Tuple(values) => values.push(value),
            Datum::Map(fields) => fields.last_mut().expect("serde gives a key before its value").1 = value,
            _ => unreachable!("a compound has parts"),
        }
    }

    fn push_key(&mut self, key: String) {
        let Datum::Map(fields) = &mut self.datum else { unreachable!("only a map has keys") };
        fields.push((key, Datum::Null));
    }

    #[expect(clippy::unnecessary_wraps, reason = "it is the result of serde's methods")]
    fn finish(self) -> Result<Datum, Error> {
        Ok(match self.variant {
            Some(variant) => Datum::Map(vec![(variant.to_owned(), self.datum)]),
            None => self.datum,
        })
    }
}

macro_rules! serialize_parts {
    ($($trait:ident::$method:ident($($name:ident)?);)*) => {$(
        impl ser::$trait for Compound {
            type Ok = Datum;
            type Error = Error;

            fn $method<T: Serialize + ?Sized>(&mut self, $($name: &'static str,)? value: &T) -> Result<(), Error> {
                $(self.push_key($name.to_owned());)?
                to_datum(value).map(|value| self.push(value))
            }

            fn end(self) -> Result<Datum, Error> {
                self.finish()
            }
        }
    )*};
}

serialize_parts! {
    SerializeSeq::serialize_element();
    SerializeTuple::serialize_element();
    SerializeTupleStruct::serialize_field();
    SerializeTupleVariant::serialize_field();
    SerializeStruct::serialize_field(name);
    SerializeStructVariant::serialize_field(name);
}

impl ser::SerializeMap for Compound {
    type Ok = Datum;
    type Error = Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), Error> {
        self.push_key(match serde_json::to_value(key)? {
            serde_json::Value::String(text) => text,
            key if key.is_number() || key.is_boolean() => key.to_string(),
            _ => return Err(Error::custom("key must be a string")),
        });
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        to_datum(value).map(|value| self.push(value))
    }

    fn end(self) -> Result<Datum, Error> {
        self.finish()
    }
}
