//! Converts Rust values to the values of SQLite, by way of their JSON. Pure.

use rusqlite::types::{ToSqlOutput, ValueRef};
use serde::Serialize;
use serde_json::Value;
use throng_durable::__private::hexadecimal;

use crate::type_names::TypeNames;

/// Spreads a tuple, a struct or a single value over named places: the columns of a row, or parameters.
pub(crate) fn spread(values: Value, names: &[impl AsRef<str>]) -> Result<Vec<Value>, String> {
    let list = || Vec::from_iter(names.iter().map(AsRef::as_ref)).join(", ");
    let values = match values {
        Value::Null if names.is_empty() => Vec::new(),
        Value::Array(values) => values,
        Value::Object(mut fields) => {
            let mut take =
                |name: &str| fields.remove(name).ok_or_else(|| format!("no field is named `{name}`"));
            names.iter().map(|name| take(name.as_ref())).collect::<Result<_, _>>()?
        }
        single => vec![single],
    };
    if values.len() != names.len() {
        return Err(format!(
            "expected a tuple of {} values ({}), but got {}",
            names.len(),
            list(),
            values.len()
        ));
    }
    Ok(values)
}

pub(crate) fn to_json(values: impl Serialize) -> Result<Value, String> {
    let json =
        serde_json::to_value(&values).map_err(|error| format!("a value has no form in SQL: {error}"))?;
    comparable(json, TypeNames::of(&values))
}

fn comparable(mut values: Value, types: TypeNames) -> Result<Value, String> {
    make_comparable(&mut values, types.whole)?;
    for (index, (name, rust_type)) in types.fields.into_iter().enumerate() {
        let field = if name.is_empty() { values.get_mut(index) } else { values.get_mut(name) };
        if let Some(field) = field {
            make_comparable(field, rust_type)?;
        }
    }
    Ok(values)
}

/// The JSON of decimals and times would sort as text.
fn make_comparable(value: &mut Value, rust_type: &str) -> Result<(), String> {
    let path = rust_type.split('<').next().unwrap_or_default();
    let Some((library, rest)) = path.split_once(':') else { return Ok(()) };
    let name = rest.rsplit(':').next().unwrap_or_default();
    let refusal = || {
        format!(
            "SQL cannot compare this `{library}::{name}`; pass a time in UTC of jiff or chrono, or a number"
        )
    };
    *value = match (library, name, value.as_str()) {
        ("bigdecimal" | "rust_decimal", _, Some(text)) => text.parse::<f64>().map_err(|_| refusal())?.into(),
        ("jiff", "Timestamp", Some(text)) | ("chrono", "DateTime", Some(text)) => {
            sqlite_time(text).ok_or_else(refusal)?.into()
        }
        ("jiff", "SignedDuration" | "Span" | "Zoned", _) | ("chrono" | "time", _, None) => {
            return Err(refusal());
        }
        ("time", "Duration" | "OffsetDateTime", _) => return Err(refusal()),
        _ => return Ok(()),
    };
    Ok(())
}

/// It has the space of SQLite's `datetime()`. Unlike a `Z`, a `+` sorts before a fraction of a second.
fn sqlite_time(text: &str) -> Option<String> {
    let (date, time) = text.strip_suffix('Z')?.split_once('T')?;
    let time = if time.contains('.') { time.trim_end_matches('0') } else { time };
    Some(format!("{date} {time}+00:00"))
}

/// Returns null, an `i64`, a float or a text. Lists and maps become JSON.
pub(crate) fn to_cell(mut value: Value) -> Result<Value, &'static str> {
    match &value {
        Value::Bool(flag) => Ok(i64::from(*flag).into()),
        Value::Number(number) if number.is_u64() && !number.is_i64() => {
            Err("is above 2^63, the limit of SQLite's integers; pass such numbers as text")
        }
        Value::Object(fields) if fields.contains_key("nanos_since_epoch") || fields.contains_key("nanos") => {
            Err("is a `SystemTime` or a `Duration`, which SQL cannot compare; pass its seconds")
        }
        Value::Array(_) | Value::Object(_) => {
            value.sort_all_objects();
            Ok(value.to_string().into())
        }
        _ => Ok(value),
    }
}

/// The cell comes from [`to_cell`].
pub(crate) fn to_sql(cell: &Value) -> ToSqlOutput<'_> {
    ToSqlOutput::Borrowed(match cell {
        Value::String(text) => ValueRef::Text(text.as_bytes()),
        _ => cell
            .as_i64()
            .map(ValueRef::Integer)
            .or(cell.as_f64().map(ValueRef::Real))
            .unwrap_or(ValueRef::Null),
    })
}

pub(crate) fn from_sql(value: ValueRef<'_>) -> Value {
    match value {
        ValueRef::Null => Value::Null,
        ValueRef::Integer(number) => number.into(),
        ValueRef::Real(number) => number.into(),
        ValueRef::Text(text) => String::from_utf8_lossy(text).into(),
        ValueRef::Blob(bytes) => hexadecimal(bytes).into(),
    }
}

/// A cell as the text in which a search looks.
pub(crate) fn to_text(cell: Value) -> String {
    match cell {
        Value::Null => String::new(),
        Value::String(text) => text,
        other => other.to_string(),
    }
}

/// Names the type of a cell. Errors show no stored values.
pub(crate) fn type_name(cell: &Value) -> &'static str {
    match cell {
        Value::Null => "NULL",
        _ if cell.is_i64() => "INTEGER",
        Value::Number(_) => "REAL",
        _ => "TEXT",
    }
}
