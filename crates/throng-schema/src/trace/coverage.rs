//! Finds the parts of a type that its samples do not show (U53).

use std::collections::BTreeSet;

use crate::{
    description::SampledType,
    lock::{Definition, Property},
    value::{Value, dotted},
};

/// A sentence for each variant without a sample, and for each field that is empty in all samples.
pub(super) fn gaps(name: &str, definition: &Definition, sampled: SampledType) -> Vec<String> {
    let mut gaps = Vec::new();
    for variant in &definition.members {
        if !definition.samples.keys().any(|sample| shows_variant(sample, &variant.name, sampled)) {
            gaps.push(format!("the data of the variant `{}` of {name}; add a sample of it", variant.name));
        }
    }
    for field in empty_fields(definition) {
        gaps.push(format!("the contents of `{field}` of {name}; add a sample in which it is not empty"));
    }
    gaps
}

/// Whether a sample has the variant, or shows that it is an alias or has no data of its own.
fn shows_variant(sample: &Value, variant: &str, sampled: SampledType) -> bool {
    let (field, name) = variant.rsplit_once('.').unwrap_or(("", variant));
    sample.parts().into_iter().any(|(path, part)| {
        if part.variant_name().is_some_and(|own| own == name || own == variant) {
            return true;
        }
        let changed = sample.with(&path, &name.into());
        let written = (sampled.round_trip)(&changed);
        written.is_ok_and(|written| written == *sample || written == changed && dotted(&path) == field)
    })
}

fn empty_fields(definition: &Definition) -> BTreeSet<String> {
    let mut empty = BTreeSet::new();
    let mut filled = BTreeSet::from([String::new()]);
    for (sample, behaviors) in &definition.samples {
        for (path, part) in sample.parts() {
            let has =
                |property| behaviors.get(&path).is_some_and(|behavior| behavior.contains_key(&property));
            let is_empty = match part {
                Value::Null => !has(Property::Range),
                Value::List(items) => items.is_empty(),
                Value::Map(entries) => entries.is_empty() && !has(Property::Open),
                _ => false,
            };
            let fields = if is_empty { &mut empty } else { &mut filled };
            fields.insert(dotted(&path));
        }
    }
    &empty - &filled
}
