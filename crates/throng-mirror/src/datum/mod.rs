//! A Rust value on its way into SQL, before its column is known. Pure.

mod foreign;
mod serializer;

use serde::Serialize;
use serde_json::{Map, Number, Value};

pub(crate) use self::foreign::{Class, EPOCH, Foreign};
use crate::{decimal::Decimal, time::Time};

/// What serde tells of a value. Unlike JSON, it knows `()` from `None`, a tuple from a list, and a time from
/// a text.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Datum {
    Null,
    Unit,
    Bool(bool),
    Integer(i128),
    Float(f64),
    Text(String),
    List(Vec<Datum>),
    Tuple(Vec<Datum>),
    Map(Vec<(String, Datum)>),
    Foreign(Foreign),
}

impl Datum {
    pub(crate) fn of<T: Serialize + ?Sized>(value: &T) -> Result<Datum, String> {
        serializer::to_datum(value).map_err(|error| format!("a value has no form in SQL: {error}"))
    }

    /// Spreads a tuple, a struct or a single value over named places: the columns of a row, or parameters.
    pub(crate) fn spread(self, names: &[impl AsRef<str>]) -> Result<Vec<Datum>, String> {
        let values = match self {
            Datum::Unit => Vec::new(),
            Datum::Null if names.is_empty() => Vec::new(),
            Datum::List(values) | Datum::Tuple(values) => values,
            Datum::Map(mut fields) => {
                let mut take = |name: &str| match fields.iter().rposition(|(field, _)| field == name) {
                    Some(index) => Ok(fields.remove(index).1),
                    None => Err(format!("no field is named `{name}`")),
                };
                names.iter().map(|name| take(name.as_ref())).collect::<Result<_, _>>()?
            }
            single => vec![single],
        };
        if values.len() != names.len() {
            let list = Vec::from_iter(names.iter().map(AsRef::as_ref)).join(", ");
            return Err(format!(
                "expected a tuple of {} values ({list}), but got {}",
                names.len(),
                values.len()
            ));
        }
        Ok(values)
    }

    pub(crate) fn is_null(&self) -> bool {
        matches!(self, Datum::Null | Datum::Unit)
    }

    pub(crate) fn class(&self) -> Option<Class> {
        match self {
            Datum::Foreign(foreign) => Some(foreign.class),
            _ => None,
        }
    }

    pub(crate) fn to_decimal(&self) -> Option<Decimal> {
        match self {
            Datum::Integer(number) => Decimal::parse(&number.to_string()),
            Datum::Float(number) => Decimal::of_float(*number),
            Datum::Text(text) => Decimal::parse(text),
            Datum::Foreign(foreign) if foreign.class == Class::Decimal => Decimal::parse(&foreign.to_text()),
            _ => None,
        }
    }

    pub(crate) fn to_time(&self) -> Option<Time> {
        match self {
            Datum::Text(text) => Time::parse(text),
            Datum::Foreign(foreign) => foreign.to_time(),
            _ => None,
        }
    }

    /// What `serde_json` makes of the value.
    pub(crate) fn into_json(self) -> Result<Value, String> {
        Ok(match self {
            Datum::Null | Datum::Unit => Value::Null,
            Datum::Bool(flag) => flag.into(),
            Datum::Integer(number) => {
                Number::from_i128(number).ok_or("has a number that JSON cannot hold")?.into()
            }
            Datum::Float(number) => number.into(),
            Datum::Text(text) => text.into(),
            Datum::List(values) | Datum::Tuple(values) => {
                Value::Array(values.into_iter().map(Datum::into_json).collect::<Result<_, _>>()?)
            }
            Datum::Map(fields) => {
                let mut object = Map::new();
                for (name, value) in fields {
                    object.insert(name, value.into_json()?);
                }
                Value::Object(object)
            }
            Datum::Foreign(foreign) => foreign.json,
        })
    }

    fn of_json(json: Value) -> Datum {
        match json {
            Value::Null => Datum::Null,
            Value::Bool(flag) => Datum::Bool(flag),
            Value::Number(number) => match number.as_i128() {
                Some(integer) => Datum::Integer(integer),
                None => Datum::Float(number.as_f64().unwrap_or(f64::NAN)),
            },
            Value::String(text) => Datum::Text(text),
            Value::Array(values) => Datum::List(values.into_iter().map(Datum::of_json).collect()),
            Value::Object(fields) => {
                Datum::Map(fields.into_iter().map(|(name, value)| (name, Datum::of_json(value))).collect())
            }
        }
    }
}
