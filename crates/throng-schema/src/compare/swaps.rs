//! Finds types that have changed places. They may be encoded alike, so only their names tell.

use super::{
    advice::Recipe,
    difference::Directions,
    shapes::{Walk, inner},
};
use crate::{
    lock::{Lock, Property, Shape},
    value::Value,
};

impl Walk<'_> {
    /// Reports a tuple in which a type has left one position and taken another.
    pub(super) fn swapped_items(&mut self, subject: &str, old: &Shape, new: &Shape) {
        let (old, new) =
            rust_names(old).zip(rust_names(new)).unwrap_or_else(|| (shape_names(old), shape_names(new)));
        let changed = Vec::from_iter(old.iter().zip(&new).filter(|(old, new)| old != new));
        if changed.iter().any(|(left, _)| changed.iter().any(|(_, entered)| left == entered)) {
            let text =
                format!("the items of {subject} moved from ({}) to ({})", old.join(", "), new.join(", "));
            self.report(text, Directions::BOTH, Recipe::KeepValues);
        }
    }

    /// Reports a newtype in the place of another. It is no rename if both programs have both types.
    pub(super) fn swapped_newtype(&mut self, subject: &str, old: &Shape, new: &Shape) {
        let has_both = |lock: &Lock| {
            [old, new].iter().all(|shape| lock.definitions.get(&shape.name).and_then(inner).is_some())
        };
        if shape_name(old) != shape_name(new) && has_both(self.old) && has_both(&self.new.lock) {
            let text = format!("{subject} changed from {old} to {new}");
            self.report(text, Directions::BOTH, Recipe::CheckMeaning);
        }
    }
}

fn rust_names(tuple: &Shape) -> Option<Vec<String>> {
    let names = tuple.behavior.get(&Property::Items)?.items();
    Some(names.iter().filter_map(Value::as_str).map(str::to_owned).collect())
}

fn shape_names(tuple: &Shape) -> Vec<String> {
    tuple.arguments.iter().map(shape_name).collect()
}

/// Leaves out the number in `Id#2`, which depends on the order of tracing.
fn shape_name(shape: &Shape) -> String {
    let name = shape.name.split('#').next().unwrap_or_default();
    if shape.arguments.is_empty() {
        name.to_owned()
    } else {
        format!("{name}<{}>", shape_names(shape).join(", "))
    }
}
