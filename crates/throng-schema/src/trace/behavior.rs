//! Finds the behavior of a traced type: the values that it alters, its limits, and its defaults.

use std::collections::BTreeSet;

use super::{
    examples::Examples,
    input::{Refusal, Request},
    place::{Place, Step},
    scalars, trials, type_names,
};
use crate::{
    lock::{Behavior, Member, Property},
    value::Value,
};

/// Ends the search for the values of a recursive wrapper.
const WRAPPERS_MAX: usize = 8;

impl Examples {
    /// The behavior of a scalar or a list. It is empty for plain types, such as `u64`, `String` and `Vec`.
    pub(super) fn behavior(&mut self, request: Request, place: &Place) -> Behavior {
        let mut behavior = Behavior::new();
        let mut altered = Vec::new();
        if let Request::Scalar(kind) = request {
            behavior = limits(kind, place);
            for (name, value) in scalar_trials(kind) {
                if matches!(place.round_trip(&value), Some(Ok(written)) if written != value) {
                    altered.push(name.into());
                }
            }
        } else if request == Request::List && self.is_set(place) {
            altered.push("duplicates".into());
        }
        if !altered.is_empty() {
            behavior.insert(Property::Alters, Value::List(altered));
        }
        behavior
    }

    /// The behavior of a field of the struct at `place`. `others` are the other fields of an example.
    pub(super) fn field_behavior(
        &mut self,
        place: &Place,
        field: &Member,
        others: &[(Value, Value)],
    ) -> Behavior {
        let mut behavior = Behavior::new();
        let at_field = place.field(&field.name);
        if at_field.ask().is_some_and(|question| type_names::is_conversion(question.target)) {
            behavior.insert(Property::Converted, Value::Bool(true));
        }
        let write = |value: Option<&Value>| {
            let entry = value.map(|value| (field.name.as_str().into(), value.clone()));
            let written =
                place.canonical_round_trip(&Value::Map(others.iter().cloned().chain(entry).collect()));
            Some(written?.field(&field.name).cloned())
        };
        let Some(mut default) = write(None) else { return behavior };
        let is_fixed = write(None).as_ref() == Some(&default);
        if field.is_skipped {
            let values = self.several(&at_field, WRAPPERS_MAX);
            let omitted = Vec::from_iter(values.iter().filter(|value| write(Some(value)) == Some(None)));
            default = default.or_else(|| omitted.first().copied().cloned());
            if omitted.len() == values.len() || omitted.iter().any(|value| Some(*value) != default.as_ref()) {
                behavior.insert(Property::Drops, Value::Bool(true));
            }
        }
        let default = default.filter(|default| is_fixed && !trials::has_time(default));
        behavior.extend(default.map(|default| (Property::Default, default)));
        behavior
    }

    fn is_set(&mut self, place: &Place) -> bool {
        let Some(item) = self.at(&place.item_after(&[])) else { return false };
        let written = place.round_trip(&Value::List(vec![item; 2]));
        matches!(written, Some(Ok(Value::List(items))) if items.len() == 1)
    }

    /// Different values that a type takes.
    fn several(&mut self, place: &Place, depth: usize) -> BTreeSet<Value> {
        let mut values = BTreeSet::from_iter(self.at(place));
        match place.ask().filter(|_| depth > 0).map(|question| question.request) {
            Some(Request::Scalar(kind)) => values.extend(scalars::candidates(kind)),
            Some(Request::Option) => values.extend(self.at(&place.enter(Step::Inner))),
            Some(Request::Newtype(_)) => values.extend(self.several(&place.enter(Step::Inner), depth - 1)),
            Some(Request::List) => values.extend([Value::List(self.items(place, 1))]),
            Some(Request::Map) => values.extend(self.map_with_entry(place)),
            Some(Request::Enum(_, names)) => {
                let is_unit =
                    |name| place.variant(name).ask().is_some_and(|data| data.request == Request::UnitVariant);
                let value = |name: &&'static str| {
                    if is_unit(*name) { Some(Value::from(*name)) } else { self.variant(place, name) }
                };
                values = names.iter().filter_map(value).collect();
            }
            _ => {}
        }
        values.retain(|value| place.check(value).is_ok());
        values
    }

    fn map_with_entry(&mut self, place: &Place) -> Option<Value> {
        let key = self.at(&place.key())?;
        let value = self.at(&place.enter(Step::Value { key: key.clone() }))?;
        Some(Value::Map(vec![(key, value)]))
    }
}

fn scalar_trials(kind: &str) -> Vec<(&'static str, Value)> {
    match (kind, scalars::integer_range(kind)) {
        ("string", _) => vec![("text", trials::TEXT.into()), ("offsets", trials::OFFSET.into())],
        ("f64", _) => vec![("f64", Value::float(trials::PRECISE))],
        ("bool", _) => vec![("bool", Value::Bool(true))],
        // A 128-bit integer is written as bytes.
        (_, Some(range)) if !kind.ends_with("128") => {
            vec![("small integers", Value::Integer(1)), ("large integers", Value::Integer(*range.end()))]
        }
        _ => Vec::new(),
    }
}

fn limits(kind: &str, place: &Place) -> Behavior {
    let takes = |value: &Value| place.check(value).is_ok();
    let mut limits = Behavior::new();
    if kind == "string" {
        limits.extend(trials::length(takes).map(|length| (Property::Length, length)));
    }
    let Some(all) = scalars::integer_range(kind) else { return limits };
    if !(takes(&Value::Integer(*all.start())) && takes(&Value::Integer(*all.end())))
        && let Some(Value::Integer(taken)) = scalars::example(kind, place)
    {
        limits.insert(Property::Range, trials::range(taken, takes));
    }
    if let Err(Refusal::Custom(error)) = place.check(&Value::Bool(true)) {
        limits.extend(trials::unit(&error).map(|unit| (Property::Unit, unit)));
    }
    limits
}
