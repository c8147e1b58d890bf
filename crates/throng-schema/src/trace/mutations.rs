//! Finds the behavior of a type with samples, by replacing or removing each part of a sample in turn (U53).

use std::collections::BTreeMap;

use super::{members::UNKNOWN_NAME, scalars, trials};
use crate::{
    description::{Sample, SampledType},
    lock::{Behavior, Behaviors, Property},
    value::Value,
};

/// One part of a sample.
struct SamplePart<'a> {
    sampled: SampledType,
    sample: &'a Value,
    path: &'a [Value],
    value: &'a Value,
}

impl SampledType {
    pub(super) fn locked_samples(self, samples: &[Sample]) -> BTreeMap<Value, Behaviors> {
        let mut locked = BTreeMap::new();
        for Sample { value, is_misread } in samples {
            let behaviors = locked.entry(value.clone()).or_insert_with(|| self.behaviors(value));
            if *is_misread {
                behaviors.entry(Vec::new()).or_default().insert(Property::Misread, Value::Bool(true));
            }
        }
        locked
    }

    pub(crate) fn behaviors(self, sample: &Value) -> Behaviors {
        let mut all = Behaviors::new();
        for (path, value) in sample.parts() {
            if path.last().and_then(Value::as_str).is_some_and(trials::depends_on_platform) {
                continue;
            }
            let behavior = SamplePart { sampled: self, sample, path: &path, value }.behavior();
            all.insert(path, behavior);
        }
        all
    }
}

impl SamplePart<'_> {
    fn behavior(&self) -> Behavior {
        let default = self.default();
        let keeps = |value: &Value| match self.write(value) {
            Ok(written) => written.as_ref().or(default.as_ref()) == Some(value),
            Err(_) => false,
        };
        let tried = self.trials();
        let kept =
            Vec::from_iter(tried.iter().filter(|(_, value)| keeps(value)).map(|(name, _)| (*name).into()));
        let mut integers = self.value.as_integer().into_iter().chain([1]);
        let integer = integers.find(|number| keeps(&Value::Integer(*number)));
        let unit = || trials::unit(&self.write(&Value::Bool(true)).err()?);
        let flag = |is_set: bool| is_set.then_some(Value::Bool(true));
        let is_omitted = default.as_ref().is_some_and(|default| self.write(default) == Ok(None));
        let is_fixed = |value: &Value| !trials::has_time(value) && self.default() == default;
        let properties = [
            (Property::Keeps, (!kept.is_empty()).then_some(Value::List(kept))),
            (Property::Range, integer.map(|integer| trials::range(integer, keeps))),
            (Property::Length, trials::length(keeps)),
            (Property::Unit, integer.and_then(|_| unit())),
            (Property::Optional, flag(default.is_some())),
            (Property::Default, default.clone().filter(is_fixed)),
            (Property::Skipped, flag(is_omitted)),
            (Property::Open, flag(self.ignores_unknown_fields())),
        ];
        properties.into_iter().filter_map(|(property, value)| Some((property, value?))).collect()
    }

    fn trials(&self) -> Vec<(&'static str, Value)> {
        let mut tried = vec![
            ("null", Value::Null),
            ("bool", Value::Bool(true)),
            ("f32", Value::float(0.5)),
            ("f64", Value::float(trials::PRECISE)),
            ("empty text", "".into()),
            ("text", trials::TEXT.into()),
            ("offsets", trials::OFFSET.into()),
            ("empty list", Value::List(Vec::new())),
        ];
        if let items @ [first, ..] = self.value.items() {
            tried.push(("duplicates", Value::List(items.iter().chain([first]).cloned().collect())));
        }
        if let [(key, value), ..] = self.value.entries() {
            let key = if key.as_integer().is_some() {
                Value::Integer(i64::MAX.into())
            } else {
                trials::TEXT.into()
            };
            let mut entries = [self.value.entries(), &[(key, value.clone())]].concat();
            entries.sort();
            tried.push(("other keys", Value::Map(entries)));
        }
        tried
    }

    /// What the type writes here after it has read a value. `None` means that it leaves the part out.
    fn write(&self, value: &Value) -> Result<Option<Value>, String> {
        let written = (self.sampled.round_trip)(&self.sample.with(self.path, value))?;
        Ok(written.at(self.path).cloned())
    }

    /// The value of a field that is missing. `None` means that the part is required.
    fn default(&self) -> Option<Value> {
        let smaller = self.sample.without(self.path)?;
        if !(self.sampled.is_same_variant)(self.sample, &smaller) {
            return None;
        }
        let written = (self.sampled.round_trip)(&smaller).ok()?;
        Some(written.at(self.path).cloned().or_else(|| self.omitted_value()).unwrap_or(Value::Null))
    }

    /// The value for which `skip_serializing_if` leaves the field out.
    fn omitted_value(&self) -> Option<Value> {
        let kind = match self.value {
            Value::Bool(_) => "bool",
            Value::Integer(_) => "i64",
            Value::Float(_) => "f64",
            _ => "string",
        };
        let empty = [Value::Null, Value::Map(Vec::new()), Value::List(Vec::new())];
        empty.into_iter().chain(scalars::candidates(kind)).find(|value| self.write(value) == Ok(None))
    }

    fn ignores_unknown_fields(&self) -> bool {
        let Value::Map(entries) = self.value else { return false };
        let larger = Value::Map([&entries[..], &[(UNKNOWN_NAME.into(), Value::Null)]].concat());
        self.write(&larger).is_ok_and(|written| written.as_ref() == Some(self.value))
    }
}
