//! Decodes the rows of a result as structs, tuples or single values. Pure.

mod field;
mod probe;
mod row_type;

use std::any::type_name;

use serde::{
    Deserializer,
    de::{
        DeserializeOwned, Error as _, Visitor,
        value::{MapDeserializer, SeqDeserializer},
    },
    forward_to_deserialize_any,
};
use serde_json::Error;

use self::field::{Field, Guess, SYSTEM_TIME};
pub use self::row_type::RowType;
use super::{
    SqlRows,
    reader::{RawRows, ResultColumn},
};
use crate::{cell::Cell, datum::Class};

#[derive(Clone, Copy)]
struct Row<'a> {
    columns: &'a [ResultColumn],
    cells: &'a [Cell],
    guess: Guess,
}

pub(super) fn rows<T: DeserializeOwned>(result: &RawRows) -> Result<SqlRows<T>, String> {
    let RawRows { columns, rows, total, unreadable } = result;
    // So a test without data finds a wrong name too.
    RowType::check_names(probe::run::<T>, columns)?;
    let decode = |cells: &Vec<Cell>| {
        let attempt = |guess| T::deserialize(Row { columns, cells, guess });
        attempt(Guess::default())
            .or_else(|error| Guess::OTHERS.into_iter().find_map(|guess| attempt(guess).ok()).ok_or(error))
    };
    let rows = rows.iter().map(decode).collect::<Result<_, _>>().map_err(|error| error.to_string())?;
    Ok(SqlRows { rows, total: *total, unreadable: *unreadable })
}

impl<'a> Row<'a> {
    fn fields(self) -> impl Iterator<Item = Field<'a>> {
        self.columns.iter().zip(self.cells).map(move |(column, cell)| Field {
            column,
            cell,
            guess: self.guess,
        })
    }

    fn only_field(self) -> Result<Field<'a>, Error> {
        match (self.fields().next(), self.columns.len()) {
            (Some(field), 1) => Ok(field),
            (_, count) => Err(Error::custom(format_args!(
                "the type of a row has 1 value, but there are {count} columns"
            ))),
        }
    }
}

macro_rules! forward_to_only_field {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            self.only_field()?.$method(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for Row<'de> {
    type Error = Error;

    forward_to_only_field!(
        deserialize_bool deserialize_option deserialize_seq deserialize_str deserialize_string deserialize_i32
        deserialize_i64 deserialize_i128 deserialize_u32 deserialize_u64 deserialize_f64
    );
    forward_to_deserialize_any!(i8 i16 u8 u16 u128 f32 char bytes byte_buf unit unit_struct identifier ignored_any);

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.columns.len() == 1 {
            self.only_field()?.deserialize_any(visitor)
        } else {
            self.deserialize_map(visitor)
        }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor
            .visit_map(MapDeserializer::new(self.fields().map(|field| (field.column.name.as_str(), field))))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        if name == SYSTEM_TIME {
            return self.only_field()?.deserialize_struct(name, fields, visitor);
        }
        self.deserialize_map(visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        if is_foreign::<V::Value>() {
            return self.only_field()?.deserialize_tuple(length, visitor);
        }
        visitor.visit_seq(SeqDeserializer::new(self.fields()))
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        length: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.only_field()?.deserialize_enum(name, variants, visitor)
    }
}

/// Such a type is one value, even if serde takes it for a tuple.
fn is_foreign<T>() -> bool {
    Class::of(type_name::<T>()).is_some_and(|class| class != Class::Incomparable)
}
