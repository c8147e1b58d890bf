//! Finds the Rust types of the values of a row, which their JSON does not show. Pure.

use std::{
    any::type_name,
    fmt::{Display, Error},
};

use serde::{
    Serialize, Serializer,
    ser::{Impossible, SerializeStruct, SerializeTuple},
};

/// The newtypes of these crates keep their names.
const KNOWN_CRATES: [&str; 5] = ["bigdecimal::", "chrono::", "jiff::", "rust_decimal::", "time::"];

pub(crate) struct TypeNames {
    /// The type within all references, options and newtypes.
    pub(crate) whole: &'static str,
    /// The name and the type of each field. Those of a tuple have no name.
    pub(crate) fields: Vec<(&'static str, &'static str)>,
}

impl TypeNames {
    pub(crate) fn of<T: Serialize + ?Sized>(value: &T) -> TypeNames {
        let mut names = TypeNames { whole: "", fields: Vec::new() };
        // An error only ends the search.
        let _ = names.serialize_some(value);
        names
    }
}

macro_rules! end_search {
    ($($method:ident($($argument:ty),*) -> $output:ty;)*) => {
        $(fn $method(self, $(_: $argument),*) -> Result<$output, Error> {
            Err(Error)
        })*
    };
}

impl Serializer for &mut TypeNames {
    type Ok = ();
    type Error = Error;
    type SerializeTuple = Self;
    type SerializeStruct = Self;
    type SerializeSeq = Impossible<(), Error>;
    type SerializeTupleStruct = Impossible<(), Error>;
    type SerializeTupleVariant = Impossible<(), Error>;
    type SerializeMap = Impossible<(), Error>;
    type SerializeStructVariant = Impossible<(), Error>;

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), Error> {
        self.whole = type_name::<T>().trim_start_matches('&');
        if KNOWN_CRATES.iter().any(|name| self.whole.starts_with(name)) {
            Ok(())
        } else {
            value.serialize(self)
        }
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &str, value: &T) -> Result<(), Error> {
        self.serialize_some(value)
    }

    fn serialize_tuple(self, _: usize) -> Result<Self, Error> {
        Ok(self)
    }

    fn serialize_struct(self, _: &str, _: usize) -> Result<Self, Error> {
        Ok(self)
    }

    fn serialize_newtype_variant<T: ?Sized>(self, _: &str, _: u32, _: &str, _: &T) -> Result<(), Error> {
        Err(Error)
    }

    fn collect_str<T: Display + ?Sized>(self, _: &T) -> Result<(), Error> {
        Err(Error)
    }

    end_search! {
        serialize_bool(bool) -> ();
        serialize_i8(i8) -> ();
        serialize_i16(i16) -> ();
        serialize_i32(i32) -> ();
        serialize_i64(i64) -> ();
        serialize_u8(u8) -> ();
        serialize_u16(u16) -> ();
        serialize_u32(u32) -> ();
        serialize_u64(u64) -> ();
        serialize_f32(f32) -> ();
        serialize_f64(f64) -> ();
        serialize_char(char) -> ();
        serialize_str(&str) -> ();
        serialize_bytes(&[u8]) -> ();
        serialize_none() -> ();
        serialize_unit() -> ();
        serialize_unit_struct(&str) -> ();
        serialize_unit_variant(&str, u32, &str) -> ();
        serialize_seq(Option<usize>) -> Self::SerializeSeq;
        serialize_map(Option<usize>) -> Self::SerializeMap;
        serialize_tuple_struct(&str, usize) -> Self::SerializeTupleStruct;
        serialize_tuple_variant(&str, u32, &str, usize) -> Self::SerializeTupleVariant;
        serialize_struct_variant(&str, u32, &str, usize) -> Self::SerializeStructVariant;
    }
}

impl SerializeTuple for &mut TypeNames {
    type Ok = ();
    type Error = Error;

    fn serialize_element<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        self.serialize_field("", value)
    }

    fn end(self) -> Result<(), Error> {
        Ok(())
    }
}

impl SerializeStruct for &mut TypeNames {
    type Ok = ();
    type Error = Error;

    fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, value: &T) -> Result<(), Error> {
        self.fields.push((name, TypeNames::of(value).whole));
        Ok(())
    }

    fn end(self) -> Result<(), Error> {
        Ok(())
    }
}
