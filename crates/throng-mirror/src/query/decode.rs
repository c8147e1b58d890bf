//! Decodes the rows of a result as structs, tuples or single values. Pure.

use serde::{
    Deserializer,
    de::{
        DeserializeOwned, Error as _, IntoDeserializer, Visitor,
        value::{MapDeserializer, SeqDeserializer},
    },
    forward_to_deserialize_any,
};
use serde_json::{Error, Value};

use super::{ResultSet, SqlRows};
use crate::value::type_name;

/// The error of decoding no row, if the type fits the names of the columns.
const NO_ROW: &str = "no row";

#[derive(Clone, Copy)]
struct Row<'a> {
    columns: &'a [String],
    cells: Option<&'a [Value]>,
}

#[derive(Clone, Copy)]
struct Cell<'a> {
    column: &'a str,
    value: &'a Value,
}

pub(super) fn rows<T: DeserializeOwned>(
    ResultSet { columns, rows, unreadable }: &ResultSet,
) -> Result<SqlRows<T>, Error> {
    // So a test without data finds a wrong name too.
    if rows.is_empty()
        && let Err(error) = T::deserialize(Row { columns, cells: None })
        && !error.to_string().contains(NO_ROW)
    {
        return Err(error);
    }
    let rows = rows.iter().map(|cells| T::deserialize(Row { columns, cells: Some(cells) }));
    Ok(SqlRows { rows: rows.collect::<Result<_, _>>()?, unreadable: *unreadable })
}

impl<'a> Row<'a> {
    fn cells(self) -> Result<impl Iterator<Item = Cell<'a>>, Error> {
        let cells = self.cells.ok_or_else(|| Error::custom(NO_ROW))?;
        Ok(self.columns.iter().zip(cells).map(|(column, value)| Cell { column, value }))
    }

    fn expect_columns(self, count: usize) -> Result<(), Error> {
        if self.columns.len() == count {
            return Ok(());
        }
        Err(Error::custom(format_args!(
            "the type of a row has {count} values, but the columns are {:?}",
            self.columns
        )))
    }

    fn only_cell(self) -> Result<Cell<'a>, Error> {
        self.expect_columns(1)?;
        self.cells()?.next().ok_or_else(|| Error::custom(NO_ROW))
    }
}

macro_rules! forward_to_only_cell {
    ($($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            self.only_cell()?.$method(visitor)
        }
    )*};
}

impl<'de> Deserializer<'de> for Row<'de> {
    type Error = Error;

    forward_to_only_cell!(
        deserialize_bool deserialize_option deserialize_seq deserialize_str deserialize_string deserialize_i32
        deserialize_i64 deserialize_u32 deserialize_u64 deserialize_f64
    );
    forward_to_deserialize_any!(i8 i16 i128 u8 u16 u128 f32 char bytes byte_buf unit unit_struct identifier ignored_any);

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.columns.len() == 1 {
            self.only_cell()?.deserialize_any(visitor)
        } else {
            self.deserialize_map(visitor)
        }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        for (index, column) in self.columns.iter().enumerate() {
            if self.columns[..index].contains(column) {
                return Err(Error::custom(format_args!(
                    "two columns are named `{column}`; rename one with AS"
                )));
            }
        }
        visitor.visit_map(MapDeserializer::new(self.cells()?.map(|cell| (cell.column, cell))))
    }

    /// serde alone would give `None` to an optional field whose column is misspelled.
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        if let Some(field) = fields.iter().find(|field| !self.columns.iter().any(|column| column == *field)) {
            return Err(Error::custom(format_args!(
                "the field `{field}` of `{name}` is not among the columns {:?}; name its column with AS",
                self.columns
            )));
        }
        self.deserialize_map(visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, Error> {
        self.expect_columns(length)?;
        visitor.visit_seq(SeqDeserializer::new(self.cells()?))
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
        self.only_cell()?.deserialize_enum(name, variants, visitor)
    }
}

impl Cell<'_> {
    /// Names the column and both types, but no stored value.
    fn decode<'de, V: Visitor<'de>>(
        self,
        decode: impl FnOnce() -> Result<V::Value, Error>,
    ) -> Result<V::Value, Error> {
        decode().map_err(|_| {
            let advice = if self.value.is_null() { "; use an `Option`, or `coalesce`" } else { "" };
            Error::custom(format_args!(
                "the {} in the column `{}` does not fit `{}`{advice}",
                type_name(self.value),
                self.column,
                std::any::type_name::<V::Value>()
            ))
        })
    }

    /// The list or the object that the text has as JSON, or else the value itself.
    fn parsed(self) -> Value {
        let json = self.value.as_str().filter(|text| text.starts_with(['[', '{']));
        json.and_then(|json| serde_json::from_str(json).ok()).unwrap_or_else(|| self.value.clone())
    }
}

macro_rules! forward_to_json {
    ($($method:ident($($argument:ident: $type:ty),*))*) => {$(
        fn $method<V: Visitor<'de>>(self, $($argument: $type,)* visitor: V) -> Result<V::Value, Error> {
            self.decode::<V>(|| self.parsed().$method($($argument,)* visitor))
        }
    )*};
}

impl<'de> Deserializer<'de> for Cell<'de> {
    type Error = Error;

    forward_to_deserialize_any!(
        i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string unit unit_struct identifier ignored_any
    );
    forward_to_json!(
        deserialize_seq() deserialize_map() deserialize_bytes() deserialize_byte_buf()
        deserialize_tuple(length: usize)
        deserialize_tuple_struct(name: &'static str, length: usize)
        deserialize_struct(name: &'static str, fields: &'static [&'static str])
        deserialize_enum(name: &'static str, variants: &'static [&'static str])
    );

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.decode::<V>(|| self.value.deserialize_any(visitor))
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.value.as_i64() {
            Some(flag @ (0 | 1)) => visitor.visit_bool(flag == 1),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.value.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }
}

impl<'de> IntoDeserializer<'de, Error> for Cell<'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}
