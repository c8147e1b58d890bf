//! Writes the parts of a value.

use std::time::Duration;

use serde::{
    Serialize, Serializer,
    ser::{self, Impossible},
};

use super::{NONE, Part, decimal, write_integer, write_string};
use crate::Error;

pub(super) struct PartSerializer<'a>(pub(super) &'a mut Vec<u8>);

/// The two fields of a `SystemTime` or a `Duration`.
pub(super) struct TimeFields<'a> {
    output: &'a mut Vec<u8>,
    fields: Vec<u8>,
}

macro_rules! integers {
    ($($signed:ident($of_signed:ty), $unsigned:ident($of_unsigned:ty);)*) => {$(
        fn $signed(self, number: $of_signed) -> Result<(), Error> {
            write_integer(number.unsigned_abs().into(), number < 0, self.0);
            Ok(())
        }

        fn $unsigned(self, number: $of_unsigned) -> Result<(), Error> {
            write_integer(number.into(), false, self.0);
            Ok(())
        }
    )*};
}

macro_rules! refused {
    ($($method:ident($($type:ty),*) -> $output:ty: $what:literal;)*) => {$(
        fn $method(self, $(_: $type),*) -> Result<$output, Error> {
            Err(refusal($what))
        }
    )*};
}

impl<'a> Serializer for &'a mut PartSerializer<'_> {
    type Ok = ();
    type Error = Error;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeStruct = TimeFields<'a>;
    type SerializeSeq = Impossible<(), Error>;
    type SerializeMap = Impossible<(), Error>;
    type SerializeTupleVariant = Impossible<(), Error>;
    type SerializeStructVariant = Impossible<(), Error>;

    integers! {
        serialize_i8(i8), serialize_u8(u8);
        serialize_i16(i16), serialize_u16(u16);
        serialize_i32(i32), serialize_u32(u32);
        serialize_i64(i64), serialize_u64(u64);
        serialize_i128(i128), serialize_u128(u128);
    }

    refused! {
        serialize_bytes(&[u8]) -> (): "a list of bytes";
        serialize_seq(Option<usize>) -> Self::SerializeSeq: "a list";
        serialize_map(Option<usize>) -> Self::SerializeMap: "a map";
        serialize_tuple_variant(&str, u32, &str, usize) -> Self::SerializeTupleVariant: "a variant with data";
        serialize_struct_variant(&str, u32, &str, usize) -> Self::SerializeStructVariant: "a variant with data";
    }

    fn serialize_f32(self, number: f32) -> Result<(), Error> {
        self.serialize_str(
            &decimal::to_sortable(&number.to_string()).expect("a float is displayed without an exponent"),
        )
    }

    fn serialize_f64(self, number: f64) -> Result<(), Error> {
        self.serialize_str(
            &decimal::to_sortable(&number.to_string()).expect("a float is displayed without an exponent"),
        )
    }

    fn serialize_bool(self, value: bool) -> Result<(), Error> {
        Part::Bool(value).write(self.0);
        Ok(())
    }

    fn serialize_char(self, character: char) -> Result<(), Error> {
        self.serialize_str(character.encode_utf8(&mut [0; 4]))
    }

    fn serialize_str(self, text: &str) -> Result<(), Error> {
        write_string(text, self.0);
        Ok(())
    }

    fn serialize_none(self) -> Result<(), Error> {
        Part::None.write(self.0);
        Ok(())
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), Error> {
        let start = self.0.len();
        value.serialize(&mut *self)?;
        match self.0.get(start) {
            None | Some(&NONE) => Err(refusal("a `Some` that is empty or begins with `None`")),
            Some(_) => Ok(()),
        }
    }

    fn serialize_unit(self) -> Result<(), Error> {
        Ok(())
    }

    fn serialize_unit_struct(self, _: &str) -> Result<(), Error> {
        Ok(())
    }

    fn serialize_unit_variant(self, _: &str, _: u32, variant: &str) -> Result<(), Error> {
        self.serialize_str(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &str, value: &T) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: ?Sized>(self, _: &str, _: u32, _: &str, _: &T) -> Result<(), Error> {
        Err(refusal("a variant with data"))
    }

    fn serialize_tuple(self, _: usize) -> Result<Self, Error> {
        Ok(self)
    }

    fn serialize_tuple_struct(self, _: &str, _: usize) -> Result<Self, Error> {
        Ok(self)
    }

    fn serialize_struct(self, name: &str, _: usize) -> Result<TimeFields<'a>, Error> {
        match name {
            "SystemTime" | "Duration" => Ok(TimeFields { output: self.0, fields: Vec::new() }),
            _ => Err(refusal(&format!("the struct {name}"))),
        }
    }
}

macro_rules! tuples {
    ($($trait:ident: $method:ident;)*) => {$(
        impl ser::$trait for &mut PartSerializer<'_> {
            type Ok = ();
            type Error = Error;

            fn $method<T: Serialize + ?Sized>(&mut self, item: &T) -> Result<(), Error> {
                item.serialize(&mut **self)
            }

            fn end(self) -> Result<(), Error> {
                Ok(())
            }
        }
    )*};
}

tuples! {
    SerializeTuple: serialize_element;
    SerializeTupleStruct: serialize_field;
}

impl ser::SerializeStruct for TimeFields<'_> {
    type Ok = ();
    type Error = Error;

    fn serialize_field<T: Serialize + ?Sized>(&mut self, _: &str, value: &T) -> Result<(), Error> {
        super::encode(value, &mut self.fields)
    }

    fn end(self) -> Result<(), Error> {
        let (seconds, nanos) = super::decode(&self.fields)?;
        Part::Time(Duration::new(seconds, nanos)).write(self.output);
        Ok(())
    }
}

pub(super) fn refusal(what: &str) -> Error {
    Error::other(format_args!(
        "{what} cannot be sorted; use booleans, numbers, strings, `SystemTime`s, options, variants without \
         data, and tuples or newtypes of these"
    ))
}
