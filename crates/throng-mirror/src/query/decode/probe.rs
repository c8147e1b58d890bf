//! Learns what a row type expects, by letting it decode made-up values. Pure.
//!
//! serde describes no type. But a type's code says what it wants next, and how it fails tells the rest.

use std::{any::type_name, error::Error, fmt};

use serde::{
    Deserializer,
    de::{
        self, DeserializeOwned, DeserializeSeed, Expected, IntoDeserializer, SeqAccess, Visitor,
        value::MapDeserializer,
    },
    forward_to_deserialize_any,
};

use super::{
    field::{Field, Guess, SYSTEM_TIME},
    is_foreign,
};
use crate::{cell::Cell, column::ColumnKind, datum::Class, query::reader::ResultColumn};

/// What a row type is given.
#[derive(Clone, Copy)]
pub(super) enum Probe<'a> {
    /// Nothing. It stops with its shape.
    Shape,
    Fields(&'a [(&'a str, Sample<'a>)]),
    /// The first values. All later ones are missing.
    Elements(&'a [Sample<'a>]),
}

/// A value of any type that is asked for, unless its column cannot have one.
#[derive(Clone, Copy)]
pub(super) enum Sample<'a> {
    Of(&'a ColumnKind),
    /// It stops at an `Option`.
    Required,
}

/// How decoding has ended.
#[derive(Debug, PartialEq)]
pub(super) enum Stop {
    Struct(&'static str, &'static [&'static str]),
    Tuple(usize),
    Map,
    Single,
    /// It takes a single value as well as a map.
    AnyShape,
    DuplicateField,
    /// The value at this position is missing, and has no default.
    Missing(usize),
    Optional,
    /// The type of a value that the column cannot have.
    Misfit(&'static str),
    Other,
}

struct Elements<'a>(std::slice::Iter<'a, Sample<'a>>);

pub(super) fn run<T: DeserializeOwned>(probe: Probe<'_>) -> Option<Stop> {
    T::deserialize(probe).err()
}

pub(super) fn run_single<T: DeserializeOwned>(sample: Sample<'_>) -> Option<Stop> {
    T::deserialize(sample).err()
}

impl Probe<'_> {
    fn give<'de, V: Visitor<'de>>(self, shape: Stop, visitor: V) -> Result<V::Value, Stop> {
        match self {
            Probe::Shape if is_foreign::<V::Value>() => Err(Stop::Single),
            Probe::Shape => Err(shape),
            Probe::Fields(fields) => visitor.visit_map(MapDeserializer::new(fields.iter().copied())),
            Probe::Elements(samples) => visitor.visit_seq(Elements(samples.iter())),
        }
    }
}

macro_rules! stop_as_single {
    ($($method:ident($($type:ty),*))*) => {$(
        fn $method<V: Visitor<'de>>(self, $(_: $type,)* _: V) -> Result<V::Value, Stop> {
            Err(Stop::Single)
        }
    )*};
}

impl<'de> Deserializer<'de> for Probe<'_> {
    type Error = Stop;

    forward_to_deserialize_any!(i8 i16 u8 u16 u128 f32 char bytes byte_buf unit unit_struct identifier ignored_any);
    stop_as_single!(
        deserialize_bool() deserialize_option() deserialize_seq() deserialize_str() deserialize_string()
        deserialize_i32() deserialize_i64() deserialize_i128() deserialize_u32() deserialize_u64() deserialize_f64()
        deserialize_enum(&'static str, &'static [&'static str])
    );

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Stop> {
        Err(Stop::AnyShape)
    }

    fn deserialize_map<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Stop> {
        Err(Stop::Map)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Stop> {
        self.give(if name == SYSTEM_TIME { Stop::Single } else { Stop::Struct(name, fields) }, visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Stop> {
        self.give(Stop::Tuple(length), visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Stop> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Stop> {
        visitor.visit_newtype_struct(self)
    }
}

impl<'de> SeqAccess<'de> for Elements<'_> {
    type Error = Stop;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Stop> {
        self.0.next().map(|sample| seed.deserialize(*sample)).transpose()
    }
}

impl Sample<'_> {
    /// The cell for a type that asks for one like `usual`.
    fn cell(self, rust_type: &'static str, usual: Cell) -> Result<Cell, Stop> {
        let text = |text: &str| Cell::Text(text.to_owned());
        let cell = match Class::of(rust_type) {
            Some(Class::Decimal) => return Ok(Cell::Integer(1)),
            Some(Class::Instant | Class::Local) if usual == Cell::Integer(1) => usual,
            Some(Class::Instant | Class::Local) => text("2000-01-01 00:00:00"),
            Some(Class::Date) => text("2000-01-01"),
            _ if rust_type.starts_with("uuid::") => text(&"0".repeat(32)),
            _ => usual,
        };
        let Sample::Of(kind) = self else { return Ok(cell) };
        let fits = match (&cell, kind) {
            (Cell::Null, _) | (_, ColumnKind::Any | ColumnKind::Json) => true,
            (Cell::Integer(_), kind) => matches!(kind, ColumnKind::Integer | ColumnKind::Boolean),
            (Cell::Real(_), kind) => kind.is_numeric(),
            (Cell::Text(_), ColumnKind::Decimal { .. }) => rust_type.ends_with("String"),
            (Cell::Text(_), kind) => !kind.is_numeric(),
        };
        if fits { Ok(cell) } else { Err(Stop::Misfit(rust_type)) }
    }
}

fn with_field<T, E>(cell: &Cell, decode: impl FnOnce(Field<'_>) -> Result<T, E>) -> Result<T, Stop> {
    let column = ResultColumn { name: String::new(), kind: ColumnKind::Any };
    decode(Field { column: &column, cell, guess: Guess::default() }).map_err(|_| Stop::Other)
}

macro_rules! give_sample {
    ($($method:ident($($argument:ident: $type:ty),*) = $usual:expr;)*) => {$(
        fn $method<V: Visitor<'de>>(self, $($argument: $type,)* visitor: V) -> Result<V::Value, Stop> {
            let cell = self.cell(type_name::<V::Value>(), $usual)?;
            with_field(&cell, |field| field.$method($($argument,)* visitor))
        }
    )*};
}

impl<'de> Deserializer<'de> for Sample<'_> {
    type Error = Stop;

    forward_to_deserialize_any!(i128 u128 char bytes byte_buf unit unit_struct tuple_struct identifier ignored_any);
    give_sample! {
        deserialize_any() = Cell::Null;
        deserialize_bool() = Cell::Integer(1);
        deserialize_i8() = Cell::Integer(1);
        deserialize_i16() = Cell::Integer(1);
        deserialize_i32() = Cell::Integer(1);
        deserialize_i64() = Cell::Integer(1);
        deserialize_u8() = Cell::Integer(1);
        deserialize_u16() = Cell::Integer(1);
        deserialize_u32() = Cell::Integer(1);
        deserialize_u64() = Cell::Integer(1);
        deserialize_f32() = Cell::Real(1.0);
        deserialize_f64() = Cell::Real(1.0);
        deserialize_str() = Cell::Text("a".into());
        deserialize_string() = Cell::Text("a".into());
        deserialize_seq() = Cell::Text("[]".into());
        deserialize_map() = Cell::Text("{}".into());
        deserialize_tuple(length: usize) = Cell::Text("[]".into());
        deserialize_enum(name: &'static str, variants: &'static [&'static str]) =
            Cell::Text(variants.first().copied().unwrap_or_default().into());
    }

    /// A struct within JSON gets a made-up value for each field.
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Stop> {
        let cell = self.cell(type_name::<V::Value>(), Cell::Text("{}".into()))?;
        if name == SYSTEM_TIME {
            let cell = Cell::Text("2000-01-01 00:00:00".into());
            return with_field(&cell, |field| field.deserialize_struct(name, fields, visitor));
        }
        if is_foreign::<V::Value>() {
            return with_field(&cell, |field| field.deserialize_struct(name, fields, visitor));
        }
        let samples = vec![Sample::Of(&ColumnKind::Any); fields.len()];
        visitor.visit_seq(Elements(samples.iter())).map_err(|_| Stop::Other)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Stop> {
        match self {
            Sample::Of(ColumnKind::Any) => visitor.visit_none(),
            Sample::Of(_) => visitor.visit_some(self),
            Sample::Required => Err(Stop::Optional),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Stop> {
        visitor.visit_newtype_struct(self)
    }
}

impl IntoDeserializer<'_, Stop> for Sample<'_> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl de::Error for Stop {
    fn custom<T: fmt::Display>(_: T) -> Stop {
        Stop::Other
    }

    fn invalid_length(position: usize, _: &dyn Expected) -> Stop {
        Stop::Missing(position)
    }

    fn duplicate_field(_: &'static str) -> Stop {
        Stop::DuplicateField
    }
}

impl fmt::Display for Stop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl Error for Stop {}
