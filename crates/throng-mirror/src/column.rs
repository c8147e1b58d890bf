//! The kinds of columns, and the cell that a value becomes in each (U114). Pure.
//!
//! SQLite itself would store any value in any column, and compare any two values.

use std::{cmp::Ordering, fmt, sync::Arc};

use jiff::civil::DateTime;
use serde_json::Value;
use throng_durable::__private::hexadecimal;
use xxhash_rust::xxh3::xxh3_64;

use crate::{
    cell::Cell,
    datum::{Class, Datum, Foreign},
    decimal::DIGITS_MAX,
    time::sql_spelling,
};

pub(crate) const TIME_COLLATION: &str = "throng_time";
const TOO_LARGE: &str = "is above 2^63, the limit of SQLite's integers; pass such numbers as text";

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ColumnKind {
    Any,
    Integer,
    Boolean,
    Real,
    Text,
    Decimal {
        precision: u32,
        scale: u32,
    },
    Timestamp,
    Date,
    Uuid,
    Json,
    Enum(Arc<Variants>),
    /// An indexed column of FTS5.
    Words,
    Scope,
}

/// The variants of an `ENUM`, in their order.
#[derive(Debug, PartialEq)]
pub(crate) struct Variants {
    /// The name of their collation. It changes with them, and so does the SQL of their table.
    pub(crate) collation: String,
    names: Vec<String>,
}

/// Why a column cannot have a value. The text follows "the value".
pub(crate) enum Misfit {
    /// No value of its type fits, so the program has a mistake.
    Type(String),
    Value(String),
}

impl ColumnKind {
    /// The cell that a row has for this value. The columns of a text index are folded elsewhere.
    pub(crate) fn store(&self, datum: Datum) -> Result<Cell, Misfit> {
        match (self, datum) {
            (_, Datum::Null | Datum::Unit) => Ok(Cell::Null),
            (ColumnKind::Decimal { precision, scale }, datum) => {
                let decimal = datum.to_decimal().ok_or_else(|| self.misfit(&datum))?;
                if !decimal.fits(*precision, *scale) {
                    return Err(Misfit::Value(format!(
                        "has more digits than {self}; round it, or widen the column"
                    )));
                }
                Ok(Cell::Real(decimal.nearest_float()))
            }
            (ColumnKind::Timestamp, datum) => Ok(Cell::Text(sql_spelling(self.time(&datum)?))),
            (ColumnKind::Date, datum) => match datum.to_time() {
                Some(time) if time.spelling.is_none() => Ok(Cell::Text(time.utc.date().to_string())),
                _ => Err(self.misfit(&datum)),
            },
            (ColumnKind::Uuid, datum) => to_uuid(&datum).map(Cell::Text).ok_or_else(|| self.misfit(&datum)),
            (ColumnKind::Json, datum) => to_json(datum),
            (ColumnKind::Enum(variants), Datum::Text(name)) if variants.names.contains(&name) => {
                Ok(Cell::Text(name))
            }
            (ColumnKind::Enum(_), datum) => Err(self.misfit(&datum)),
            (ColumnKind::Text, Datum::Foreign(decimal)) if decimal.class == Class::Decimal => {
                Ok(Cell::Text(decimal.to_text()))
            }
            (ColumnKind::Real | ColumnKind::Any, datum) if datum.class() == Some(Class::Decimal) => {
                exact(&datum)
            }
            // The decimals of further crates serialize as text.
            (ColumnKind::Real, datum @ Datum::Text(_)) if datum.to_decimal().is_some() => exact(&datum),
            (_, datum) => self.admit(plain(datum)?),
        }
    }

    /// The cell with which a query compares this column.
    pub(crate) fn compare(&self, datum: Datum) -> Result<Cell, Misfit> {
        match (self, datum) {
            (_, Datum::Null | Datum::Unit) => Ok(Cell::Null),
            (_, Datum::Float(number)) if number.is_nan() => Err(Misfit::Value("is NaN".to_owned())),
            (ColumnKind::Decimal { .. }, Datum::Float(number)) => Ok(Cell::Real(number)),
            (ColumnKind::Decimal { .. }, datum) if datum.to_decimal().is_some() => exact(&datum),
            (ColumnKind::Decimal { .. }, datum) => Err(self.misfit(&datum)),
            (ColumnKind::Date, datum) if datum.to_time().is_some_and(|time| time.spelling.is_some()) => {
                ColumnKind::Timestamp.store(datum)
            }
            (ColumnKind::Uuid, Datum::Text(text)) => {
                let uuid = to_uuid(&Datum::Text(text.clone()));
                Ok(Cell::Text(uuid.unwrap_or(text)))
            }
            (ColumnKind::Timestamp | ColumnKind::Date | ColumnKind::Uuid, datum) => self.store(datum),
            (ColumnKind::Json | ColumnKind::Enum(_), datum) => self.store(datum),
            (ColumnKind::Text, datum) if datum.class() == Some(Class::Decimal) => self.store(datum),
            (ColumnKind::Text, Datum::Integer(number)) => Ok(Cell::Text(number.to_string())),
            (_, Datum::Foreign(decimal)) if decimal.class == Class::Decimal => plain(Datum::Foreign(decimal)),
            (_, Datum::Text(text)) if self.is_numeric() => Ok(to_number(text)),
            (_, datum @ Datum::Foreign(_)) if self.is_numeric() && datum.to_time().is_some() => {
                Err(Misfit::Type("is a time, but is compared with a number".to_owned()))
            }
            // SQLite's functions read no name of a zone.
            (ColumnKind::Any, Datum::Foreign(time)) if time.name.1 == "ZonedDateTime" => {
                in_utc(&Datum::Foreign(time)).ok_or_else(|| ColumnKind::Timestamp.misfit(&Datum::Null))
            }
            (_, datum @ Datum::Foreign(_)) => {
                plain(datum.clone()).or_else(|misfit| in_utc(&datum).ok_or(misfit))
            }
            (_, datum) => plain(datum),
        }
    }

    /// What is wrong with storing this value, although it fits.
    pub(crate) fn advice(&self, datum: &Datum) -> Option<&'static str> {
        match (self, datum.class()?) {
            (ColumnKind::Real, Class::Decimal) => Some("a decimal in a REAL column has inexact sums"),
            (ColumnKind::Text, Class::Decimal) => Some("a decimal in a TEXT column sorts as text"),
            _ => None,
        }
    }

    pub(crate) fn is_numeric(&self) -> bool {
        matches!(
            self,
            ColumnKind::Integer | ColumnKind::Boolean | ColumnKind::Real | ColumnKind::Decimal { .. }
        )
    }

    pub(crate) fn is_time(&self) -> bool {
        matches!(self, ColumnKind::Timestamp | ColumnKind::Date)
    }

    pub(crate) fn collation(&self) -> Option<&str> {
        match self {
            ColumnKind::Timestamp | ColumnKind::Date => Some(TIME_COLLATION),
            ColumnKind::Enum(variants) => Some(&variants.collation),
            _ => None,
        }
    }

    fn admit(&self, cell: Cell) -> Result<Cell, Misfit> {
        match (self, &cell) {
            (ColumnKind::Integer | ColumnKind::Boolean, Cell::Real(_) | Cell::Text(_))
            | (ColumnKind::Real, Cell::Text(_))
            | (ColumnKind::Text, Cell::Integer(_) | Cell::Real(_)) => {
                Err(Misfit::Type(format!("is {}, but the column is {self}", cell.type_name())))
            }
            _ => Ok(cell),
        }
    }

    fn time(&self, datum: &Datum) -> Result<DateTime, Misfit> {
        datum.to_time().map(|time| time.utc).ok_or_else(|| self.misfit(datum))
    }

    fn misfit(&self, datum: &Datum) -> Misfit {
        let cause = match self {
            ColumnKind::Timestamp => {
                "is no time such as '2027-03-01' or '2027-03-01 10:00', within the years 0 to 9999".to_owned()
            }
            _ => format!("does not fit {self}"),
        };
        match datum {
            Datum::Text(_) | Datum::Float(_) | Datum::Foreign(_) => Misfit::Value(cause),
            _ => Misfit::Type(cause),
        }
    }
}

impl fmt::Display for ColumnKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ColumnKind::Decimal { precision, scale } => write!(f, "DECIMAL({precision}, {scale})"),
            ColumnKind::Enum(variants) => write!(f, "ENUM('{}')", variants.names.join("', '")),
            _ => f.write_str(&format!("{self:?}").to_uppercase()),
        }
    }
}

impl Variants {
    pub(crate) fn new(names: Vec<String>) -> Variants {
        Variants { collation: format!("throng_enum_{:016x}", xxh3_64(names.join("\0").as_bytes())), names }
    }

    /// Other texts come last.
    pub(crate) fn compare(&self, one: &str, other: &str) -> Ordering {
        let position = |text: &str| self.names.iter().position(|name| name == text).unwrap_or(usize::MAX);
        position(one).cmp(&position(other)).then_with(|| one.cmp(other))
    }
}

impl fmt::Display for Misfit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Misfit::Type(cause) | Misfit::Value(cause)) = self;
        f.write_str(cause)
    }
}

/// The cell of a value whose column says nothing about its form.
pub(crate) fn plain(datum: Datum) -> Result<Cell, Misfit> {
    match datum {
        Datum::Null | Datum::Unit => Ok(Cell::Null),
        Datum::Bool(flag) => Ok(Cell::Integer(flag.into())),
        Datum::Integer(number) => {
            number.try_into().map(Cell::Integer).map_err(|_| Misfit::Value(TOO_LARGE.into()))
        }
        Datum::Float(number) => Ok(if number.is_nan() { Cell::Null } else { Cell::Real(number) }),
        Datum::Text(text) => Ok(Cell::Text(text)),
        Datum::Foreign(foreign) => plain_foreign(foreign),
        Datum::Map(fields)
            if fields.iter().any(|(name, _)| name == "nanos" || name == "nanos_since_epoch") =>
        {
            Err(Misfit::Type(
                "is a `SystemTime` or a `Duration`, which SQL cannot compare; pass its seconds".into(),
            ))
        }
        Datum::List(_) | Datum::Tuple(_) | Datum::Map(_) => to_json(datum),
    }
}

/// Times keep the spellings of release 0.1.4, with which its queries compare them.
fn plain_foreign(foreign: Foreign) -> Result<Cell, Misfit> {
    let (library, name) = foreign.name;
    let cell = match (foreign.class, foreign.json.as_str()) {
        (Class::Decimal, _) => foreign.to_text().parse().ok().map(Cell::Real),
        (Class::Instant, Some(text)) if name == "UtcDateTime" || name == "ZonedDateTime" => {
            Some(Cell::Text(text.to_owned()))
        }
        (Class::Instant, Some(text)) if library != "time" => text.strip_suffix('Z').and_then(with_offset),
        (Class::Local | Class::Date, Some(text)) => Some(Cell::Text(text.to_owned())),
        _ => None,
    };
    cell.ok_or_else(|| {
        let advice = match foreign.class {
            Class::Incomparable => "pass its seconds",
            _ => "declare its column as TIMESTAMP or DATE, or pass its seconds",
        };
        Misfit::Type(format!("is a `{library}::{name}`, which SQL cannot compare here; {advice}"))
    })
}

/// Unlike a `Z`, a `+` sorts before the fraction of a second.
fn with_offset(time: &str) -> Option<Cell> {
    let (date, time) = time.split_once('T')?;
    let time = if time.contains('.') { time.trim_end_matches('0') } else { time };
    Some(Cell::Text(format!("{date} {time}+00:00")))
}

fn in_utc(datum: &Datum) -> Option<Cell> {
    let time = datum.to_time()?.utc;
    Some(Cell::Text(match datum.class()? {
        Class::Date => time.date().to_string(),
        _ => format!("{}+00:00", sql_spelling(time)),
    }))
}

fn exact(datum: &Datum) -> Result<Cell, Misfit> {
    let float = datum.to_decimal().and_then(|decimal| decimal.exact_float());
    float.map(Cell::Real).ok_or_else(|| {
        Misfit::Value(format!(
            "is a decimal of more than {DIGITS_MAX} digits, which SQL would change; round it"
        ))
    })
}

/// Does what SQLite does for a numeric column, but not for an expression.
fn to_number(text: String) -> Cell {
    match (text.parse(), text.parse::<f64>()) {
        (Ok(integer), _) => Cell::Integer(integer),
        (_, Ok(float)) if float.is_finite() => Cell::Real(float),
        _ => Cell::Text(text),
    }
}

fn to_json(datum: Datum) -> Result<Cell, Misfit> {
    let mut json: Value = datum.into_json().map_err(Misfit::Value)?;
    json.sort_all_objects();
    Ok(Cell::Text(json.to_string()))
}

/// In lower case and with hyphens, so that texts sort as UUIDs do.
fn to_uuid(datum: &Datum) -> Option<String> {
    let digits = match datum {
        Datum::Text(text) => {
            let text = text.strip_prefix("urn:uuid:").unwrap_or(text);
            text.trim_matches(['{', '}']).replace('-', "").to_ascii_lowercase()
        }
        Datum::List(bytes) | Datum::Tuple(bytes) => {
            let byte = |datum: &Datum| match datum {
                Datum::Integer(number) => u8::try_from(*number).ok(),
                _ => None,
            };
            hexadecimal(&Option::<Vec<u8>>::from_iter(bytes.iter().map(byte))?)
        }
        _ => return None,
    };
    let is_uuid = digits.len() == 32 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    is_uuid.then(|| [0..8, 8..12, 12..16, 16..20, 20..32].map(|group| &digits[group]).join("-"))
}
