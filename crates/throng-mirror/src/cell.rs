//! The values of SQLite, and the forms in which a column has them. Pure.

use rusqlite::{
    ToSql,
    types::{ToSqlOutput, ValueRef},
};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;
use throng_durable::__private::hexadecimal;

use crate::time::{Spelling, Suffix, Time};

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Cell {
    Null,
    Integer(i64),
    /// It is never NaN.
    Real(f64),
    Text(String),
}

/// A set of forms: numbers, texts, and each spelling of a time. Files store its bits.
#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Forms(u8);

impl Cell {
    /// The text in which a search looks.
    pub(crate) fn into_text(self) -> String {
        match self {
            Cell::Null => String::new(),
            Cell::Text(text) => text,
            number => number.into_json().to_string(),
        }
    }

    pub(crate) fn into_json(self) -> Value {
        match self {
            Cell::Null => Value::Null,
            Cell::Integer(number) => number.into(),
            Cell::Real(number) if number.is_finite() => number.into(),
            Cell::Real(infinity) => infinity.to_string().into(),
            Cell::Text(text) => text.into(),
        }
    }

    pub(crate) fn as_text(&self) -> Option<&str> {
        match self {
            Cell::Text(text) => Some(text),
            _ => None,
        }
    }

    /// Unlike `==`, it tells the two zeros of floats apart.
    pub(crate) fn is_same(&self, other: &Cell) -> bool {
        match (self, other) {
            (Cell::Real(one), Cell::Real(other)) => one.to_bits() == other.to_bits(),
            _ => self == other,
        }
    }

    /// Errors show this, and no stored values.
    pub(crate) fn type_name(&self) -> &'static str {
        match self {
            Cell::Null => "NULL",
            Cell::Integer(_) => "INTEGER",
            Cell::Real(_) => "REAL",
            Cell::Text(_) => "TEXT",
        }
    }
}

impl From<ValueRef<'_>> for Cell {
    fn from(value: ValueRef<'_>) -> Cell {
        match value {
            ValueRef::Null => Cell::Null,
            ValueRef::Integer(number) => Cell::Integer(number),
            ValueRef::Real(number) => Cell::Real(number),
            ValueRef::Text(text) => Cell::Text(String::from_utf8_lossy(text).into()),
            ValueRef::Blob(bytes) => Cell::Text(hexadecimal(bytes)),
        }
    }
}

impl ToSql for Cell {
    fn to_sql(&self) -> rusqlite::Result<ToSqlOutput<'_>> {
        Ok(ToSqlOutput::Borrowed(match self {
            Cell::Null => ValueRef::Null,
            Cell::Integer(number) => ValueRef::Integer(*number),
            Cell::Real(number) => ValueRef::Real(*number),
            Cell::Text(text) => ValueRef::Text(text.as_bytes()),
        }))
    }
}

/// The stored hash of a row is that of this JSON. JSON has no infinities, and no other cell is a boolean.
impl Serialize for Cell {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Cell::Null => serializer.serialize_none(),
            Cell::Integer(number) => serializer.serialize_i64(*number),
            Cell::Real(number) if number.is_finite() => serializer.serialize_f64(*number),
            Cell::Real(infinity) => serializer.serialize_bool(*infinity > 0.0),
            Cell::Text(text) => serializer.serialize_str(text),
        }
    }
}

impl Forms {
    const NUMBER: u8 = 1;
    const TEXT: u8 = 2;

    pub(crate) fn of(cell: &Cell) -> Forms {
        match cell {
            Cell::Null => Forms(0),
            Cell::Integer(_) | Cell::Real(_) => Forms(Forms::NUMBER),
            Cell::Text(text) => {
                let spelling = Time::parse(text).and_then(|time| time.spelling);
                Forms(Forms::TEXT | spelling.map_or(0, Forms::bit))
            }
        }
    }

    pub(crate) fn add(&mut self, other: Forms) {
        self.0 |= other.0;
    }

    pub(crate) fn has_only_numbers(self) -> bool {
        self.0 == Forms::NUMBER
    }

    pub(crate) fn has_only_texts(self) -> bool {
        self.0 & (Forms::NUMBER | Forms::TEXT) == Forms::TEXT
    }

    /// Whether comparing their times with one of this spelling, as texts, can give a wrong result. A `Z`
    /// sorts after the fraction of a second.
    pub(crate) fn has_times_unlike(self, spelling: Spelling, is_ordered: bool) -> bool {
        let spellings = self.0 & !(Forms::NUMBER | Forms::TEXT);
        spellings != 0 && (spellings != Forms::bit(spelling) || (is_ordered && spelling.suffix == Suffix::Z))
    }

    fn bit(Spelling { has_t, suffix }: Spelling) -> u8 {
        4 << (3 * u8::from(has_t) + suffix as u8)
    }
}
