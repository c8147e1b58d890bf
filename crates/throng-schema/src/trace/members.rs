//! Traces the fields of a struct, and the variants of an enum.
//!
//! serde lists names and aliases alike. When a probe cannot tell, a field counts as required, an optional
//! field as skipped, and an alias as a member of its own.

use super::{
    input::{Names, Refusal, Request},
    place::{Place, Step},
    tracer::Tracer,
    trials,
};
use crate::{
    lock::{Definition, DefinitionKind, Member, Property, Shape},
    value::Value,
};

pub(super) const UNKNOWN_NAME: &str = "\0unknown";

impl Tracer {
    pub(super) fn define_struct(&mut self, place: &Place, names: Names) -> Definition {
        let mut definition = Definition::new(DefinitionKind::Struct);
        definition.is_closed = place.key().check(&UNKNOWN_NAME.into()).is_err();
        for name in names {
            add_name(&mut definition, name, self.main_name(place, name));
        }
        let required = self.examples.required_fields(place);
        let required_fields = Value::Map(required.entries);
        let example = self.examples.at(place);
        if required.lacking.is_none() && example.is_none() {
            self.require_samples(place);
        }
        let example = example.unwrap_or_else(|| required_fields.clone());
        // serde misses fields in their order, so the fields before the lacking field are known.
        let mut is_unknown = false;
        for field in &mut definition.members {
            field.is_assumed_required = is_unknown;
            is_unknown |= required.lacking.is_some_and(|name| field.reads(name));
            field.is_optional = !is_unknown && required_fields.field(&field.name).is_none();
            self.trace_field(place, field, &example);
        }
        add_unread_fields(&mut definition, place, &example);
        definition
    }

    pub(super) fn define_enum(&mut self, place: &Place, names: Names) -> Definition {
        let mut definition = Definition::new(DefinitionKind::Enum);
        definition.is_closed = place.key().check(&UNKNOWN_NAME.into()).is_err();
        let mut round_trip = |name: &&str| place.round_trip(&self.examples.variant(place, name)?);
        let results = Vec::from_iter(names.iter().map(&mut round_trip));
        // Otherwise something around the enum cannot be encoded.
        let is_any_written = results.iter().flatten().any(Result::is_ok);
        for (name, result) in names.iter().zip(results) {
            let written = result.iter().flatten().find_map(Value::variant_name).unwrap_or(name);
            // With serde's `from`, a variant may be converted to another, and have other data.
            let is_alias =
                names.contains(&written) && place.variant(name).ask() == place.variant(written).ask();
            let variant = add_name(&mut definition, name, if is_alias { written } else { name });
            variant.is_skipped = is_any_written && matches!(result, Some(Err(_)));
            if !names.contains(&written) {
                let variant = add_name(&mut definition, written, written);
                variant.shape = Some(Shape::named("unread"));
            }
        }
        for variant in definition.members.iter_mut().filter(|variant| variant.shape.is_none()) {
            let data = place.variant(&variant.name);
            if data.ask().is_some_and(|question| question.request != Request::UnitVariant) {
                variant.shape = Some(self.shape(data));
            }
        }
        definition
    }

    /// The error for a repeated field has the name that is no alias.
    fn main_name(&mut self, place: &Place, name: &'static str) -> &'static str {
        let Some(value) = self.examples.at(&place.field(name)) else { return name };
        match place.check(&Value::Map(vec![(name.into(), value); 2])) {
            Err(Refusal::DuplicateField(main_name)) => main_name,
            _ => name,
        }
    }

    /// Finds the shape of a field, and whether and under which name it is written.
    fn trace_field(&mut self, place: &Place, field: &mut Member, example: &Value) {
        let is_other = |(name, _): &&(Value, Value)| !name.as_str().is_some_and(|name| field.reads(name));
        let others = Vec::from_iter(example.entries().iter().filter(is_other).cloned());
        // `skip_serializing_if` tests for an empty value, or for the default.
        let mut trials = Vec::new();
        if let Some(empty) = self.examples.at(&place.field(&field.name)) {
            trials.push([&others[..], &[(field.name.as_str().into(), empty)]].concat());
        }
        if field.is_optional {
            trials.push(others.clone());
        }
        for entries in trials {
            let Some(Ok(written @ Value::Map(_))) = place.round_trip(&Value::Map(entries)) else {
                field.is_skipped |= field.is_optional;
                continue;
            };
            if let Some(alias) = field.aliases.iter_mut().find(|alias| written.field(alias).is_some()) {
                std::mem::swap(&mut field.name, alias);
            }
            field.is_skipped |= written.field(&field.name).is_none();
        }
        let mut behavior = self.examples.field_behavior(place, field, &others);
        if self.is_unchecked(place.owner) {
            behavior.remove(&Property::Default);
        }
        let mut shape = self.shape(place.enter(Step::Field { name: field.name.clone(), others }));
        if trials::depends_on_platform(&field.name) {
            shape.behavior.clear();
        }
        shape.behavior.extend(behavior);
        field.shape = Some(shape);
    }
}

/// Adds a name to the member that has the main name, and returns that member.
fn add_name<'a>(definition: &'a mut Definition, name: &str, main_name: &str) -> &'a mut Member {
    let members = &mut definition.members;
    let index = members.iter().position(|member| member.reads(main_name) || member.reads(name));
    let index = index.unwrap_or_else(|| {
        members.push(Member::named(main_name));
        members.len() - 1
    });
    if !members[index].reads(name) {
        members[index].aliases.push(name.to_owned());
    }
    &mut members[index]
}

/// A field with `skip_deserializing` is still written, and another program may read it.
fn add_unread_fields(definition: &mut Definition, place: &Place, example: &Value) {
    let Some(Ok(written)) = place.round_trip(example) else { return };
    for name in written.entries().iter().filter_map(|(name, _)| name.as_str()) {
        if definition.member(name).is_none() {
            let shape = Some(Shape::named("unread"));
            definition.members.push(Member { shape, is_optional: true, ..Member::named(name) });
        }
    }
}
