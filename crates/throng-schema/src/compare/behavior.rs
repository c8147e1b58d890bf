//! Compares what two types do with the same values.

use super::{
    advice::Recipe,
    defaults,
    difference::Directions,
    shapes::{Position, Walk},
};
use crate::{
    lock::{Behavior, Property, Shape},
    value::Value,
};

/// The behavior of one place in both locks.
#[derive(Clone, Copy)]
pub(super) struct BehaviorPair<'a> {
    pub(super) subject: &'a str,
    pub(super) old: &'a Behavior,
    pub(super) new: &'a Behavior,
}

impl Walk<'_> {
    /// Compares two scalars or lists of one shape.
    pub(super) fn value_behavior(&mut self, subject: &str, old: &Shape, new: &Shape) {
        if !self.old.has_behavior {
            return;
        }
        let pair = BehaviorPair { subject, old: &old.behavior, new: &new.behavior };
        self.limits(pair);
        if let Some(values) = only_in(pair.new, pair.old, Property::Alters).filter(|_| self.written.to_new) {
            let text = format!("{subject} no longer keeps these values: {values}");
            self.report(text, Directions::TO_NEW, Recipe::KeepValues);
        }
        if let Some(values) = only_in(pair.old, pair.new, Property::Alters).filter(|_| self.written.to_old) {
            let text = format!("{subject} now keeps these values: {values}");
            self.report(text, Directions::TO_OLD, Recipe::KeepValues);
        }
    }

    /// Compares two fields of traced structs.
    pub(super) fn field_behavior(&mut self, subject: &str, old: &Shape, new: &Shape, was_skipped: bool) {
        let pair = BehaviorPair { subject, old: &old.behavior, new: &new.behavior };
        let has_behavior = self.old.has_behavior;
        if has_behavior && (pair.gained(Property::Converted) || pair.lost(Property::Converted)) {
            let text = format!("{subject} gained or lost serde's `with`, whose effect the test cannot see");
            self.report(text, Directions::BOTH, Recipe::CheckMeaning);
        }
        if self.written == Directions::BOTH && pair.gained(Property::Drops) && (has_behavior || !was_skipped)
        {
            let text = format!("{subject} may now be left out although it differs from its default");
            self.report(text, Directions::TO_NEW, Recipe::DropValues);
        }
        if self.written == Directions::BOTH && pair.lost(Property::Drops) {
            self.report(format!("{subject} is now written"), Directions::NONE, Recipe::AddField);
        }
        let lock = &self.new.lock;
        self.field_default(pair, |from, to| defaults::differ(lock, new, from, to));
    }

    /// Compares one part of a sample.
    pub(super) fn sample_behavior(&mut self, pair: BehaviorPair<'_>) {
        let BehaviorPair { subject, old, new } = pair;
        self.limits(pair);
        self.field_default(pair, |from, to| match from {
            Value::Map(entries) if entries.is_empty() => from != to,
            _ => to.entries_added_to(from).is_none(),
        });
        if let Some(values) = only_in(old, new, Property::Keeps) {
            let text = format!("{subject} no longer keeps these values: {values}");
            self.report(text, Directions::TO_NEW, Recipe::KeepValues);
        }
        if let Some(values) = only_in(new, old, Property::Keeps) {
            let text = format!("{subject} now keeps these values: {values}");
            self.report(text, Directions::TO_OLD, Recipe::DeclareValues);
        }
        for (property, lost, gained) in [
            (Property::Optional, "became required", "became optional"),
            (Property::Open, "no longer ignores unknown fields", "now ignores unknown fields"),
        ] {
            if pair.lost(property) {
                self.report(format!("{subject} {lost}"), Directions::TO_NEW, Recipe::KeepReading);
            } else if pair.gained(property) {
                self.report(format!("{subject} {gained}"), Directions::NONE, Recipe::KeepReading);
            }
        }
        if pair.gained(Property::Skipped) {
            let to_old = !old.contains_key(&Property::Optional) || self.position == Position::StoreKey;
            let text = format!("{subject} may now be skipped in writing");
            self.report(text, Directions { to_new: false, to_old }, Recipe::SkipField);
        }
        if pair.gained(Property::Misread) {
            let text = format!("a sample of {subject} is now decoded as another variant");
            self.report(text, Directions::BOTH, Recipe::KeepValues);
        }
    }

    /// A wider range is unsafe in both directions too, because it may be that of a smaller unit.
    fn limits(&mut self, BehaviorPair { subject, old, new }: BehaviorPair<'_>) {
        let mut properties = [Property::Unit, Property::Range, Property::Length].into_iter();
        let Some(property) = properties.find(|property| old.get(property) != new.get(property)) else {
            return;
        };
        let [from, to] =
            [old, new].map(|side| side.get(&property).map_or("none".to_owned(), Value::to_string));
        let text = format!("the {} of {subject} changed from {from} to {to}", property.keyword());
        let recipe = if property == Property::Unit { Recipe::KeepValues } else { Recipe::CheckLimits };
        self.report(text, Directions::BOTH, recipe);
    }

    fn field_default(&mut self, pair: BehaviorPair<'_>, differ: impl Fn(&Value, &Value) -> bool) {
        if let Some((from, to)) = pair.old.get(&Property::Default).zip(pair.new.get(&Property::Default))
            && differ(from, to)
        {
            let text = format!("the default of {} changed from {from} to {to}", pair.subject);
            self.report(text, Directions::BOTH, Recipe::KeepFieldDefault);
        }
    }
}

impl BehaviorPair<'_> {
    fn gained(self, property: Property) -> bool {
        self.new.contains_key(&property) && !self.old.contains_key(&property)
    }

    fn lost(self, property: Property) -> bool {
        self.old.contains_key(&property) && !self.new.contains_key(&property)
    }
}

/// The names that a property lists in one behavior and not in the other, if there are any.
fn only_in(behavior: &Behavior, other: &Behavior, property: Property) -> Option<String> {
    let others = other.get(&property).map(Value::items).unwrap_or_default();
    let names = behavior.get(&property)?.items().iter().filter(|name| !others.contains(name));
    let names = Vec::from_iter(names.filter_map(Value::as_str));
    (!names.is_empty()).then(|| names.join(", "))
}
