//! Parses JSON in the value of a variable (pure).

use serde_json::Value as Json;

use crate::{
    mistake::Place,
    setting::{DEPTH_MAX, Setting, Value},
};

/// `None` if the text is no JSON, or is nested too deeply.
pub(crate) fn parse(text: &str, place: &Place) -> Option<Value> {
    value(serde_json::from_str(text).ok()?, place, 1)
}

fn value(json: Json, place: &Place, depth: usize) -> Option<Value> {
    let setting = |json| Some(Setting::new(value(json, place, depth + 1)?, place.clone()));
    Some(match json {
        _ if depth > DEPTH_MAX => return None,
        Json::Null => Value::Empty,
        Json::Bool(boolean) => Value::Boolean(boolean),
        Json::Number(number) => match number.as_i64() {
            Some(whole) => Value::Integer(whole),
            None if number.is_u64() => Value::Text(number.to_string()),
            None => Value::Float(number.as_f64()?),
        },
        Json::String(text) => Value::String(text),
        Json::Array(elements) => Value::Array(elements.into_iter().map(setting).collect::<Option<_>>()?),
        Json::Object(entries) => {
            let entries = entries.into_iter().map(|(key, json)| Some((key, setting(json)?)));
            Value::Table(entries.collect::<Option<_>>()?)
        }
    })
}
