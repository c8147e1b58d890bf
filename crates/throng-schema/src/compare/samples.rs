//! Compares the samples of a type that cannot be traced (U53).

use std::collections::BTreeSet;

use super::{
    advice::Recipe,
    behavior::BehaviorPair,
    difference::Directions,
    shapes::{Inherited, Position, Walk},
};
use crate::{
    description::SampledType,
    lock::{Behavior, Behaviors, Definition, Property},
    value::{Path, Value, dotted},
};

/// A locked sample, as the new type writes it.
struct Rewritten<'a> {
    locked: &'a Value,
    written: Value,
    /// The behavior of the old type. If the lock file lacks it, that of the new type stands in.
    behaviors: Behaviors,
}

impl Walk<'_> {
    /// Returns the optional fields that were added, as dotted paths.
    pub(super) fn samples(&mut self, name: &str, old: &Definition, new: &Definition) -> BTreeSet<String> {
        let mut fields = BTreeSet::new();
        let Some(&sampled) = self.new.sampled.get(name) else {
            if !old.samples.is_empty() {
                self.report(format!("{name} is no longer checked"), Directions::BOTH, Recipe::KeepSamples);
            }
            return fields;
        };
        let known =
            Vec::from_iter(old.samples.iter().filter_map(|locked| self.rewrite(name, locked, new, sampled)));
        let mut removed = old.removed.clone();
        for sample @ Rewritten { locked, written, .. } in &known {
            if let Some(added) = sample.added_fields(written, self.position) {
                fields.extend(added);
            } else {
                removed.extend(sample.removed_fields());
                let text = format!("the sample {locked} of {name} is now encoded as {written}");
                self.report(text, Directions::BOTH, Recipe::KeepValues);
            }
        }
        for sample in new.samples.keys().filter(|sample| known.iter().all(|old| old.written != **sample)) {
            let mut similar = known.iter().filter(|old| (sampled.is_same_variant)(old.locked, sample));
            if let Some(added) = similar.find_map(|old| old.added_fields(sample, self.position)) {
                fields.extend(added);
            } else {
                self.report(
                    format!("the sample {sample} of {name} is new"),
                    Directions::TO_OLD,
                    Recipe::NewSample,
                );
            }
        }
        self.sample_fields(name, &fields, &removed);
        fields
    }

    /// Decodes a locked sample as the new type, and compares the behavior of its parts.
    fn rewrite<'a>(
        &mut self,
        name: &str,
        (locked, of_old): (&'a Value, &Behaviors),
        new: &Definition,
        sampled: SampledType,
    ) -> Option<Rewritten<'a>> {
        let written = match (sampled.round_trip)(locked) {
            Ok(written) => written,
            Err(cause) => {
                let text = format!("the sample {locked} of {name} can no longer be decoded: {cause}");
                self.report(text, Directions::TO_NEW, Recipe::OfRole);
                return None;
            }
        };
        let of_new = new.samples.get(&written).cloned().unwrap_or_else(|| sampled.behaviors(&written));
        let behaviors = if self.old.has_behavior { of_old.clone() } else { of_new.clone() };
        let plain = Behavior::new();
        for (path, new) in of_new.iter().filter(|(path, _)| locked.at(path).is_some()) {
            let field = dotted(path);
            let subject = if field.is_empty() { name.to_owned() } else { format!("`{field}` of {name}") };
            self.sample_behavior(BehaviorPair {
                subject: &subject,
                old: behaviors.get(path).unwrap_or(&plain),
                new,
            });
        }
        self.inherited.push((name.to_owned(), Inherited::Sample(written.clone(), of_new)));
        Some(Rewritten { locked, written, behaviors })
    }

    fn sample_fields(&mut self, name: &str, added: &BTreeSet<String>, removed: &BTreeSet<String>) {
        for field in added {
            if removed.contains(field) {
                let text = format!("{name} uses the name `{field}` again, which a removed field had");
                self.report(text, Directions::TO_NEW, Recipe::UnusedName);
            } else {
                self.report(
                    format!("the field `{field}` of {name} was added"),
                    Directions::NONE,
                    Recipe::AddField,
                );
            }
        }
        for field in removed.difference(added) {
            self.inherited.push((name.to_owned(), Inherited::RemovedField(field.clone())));
        }
    }
}

impl Rewritten<'_> {
    /// The further fields of a value. `None` means that the old type would not read it as the locked sample.
    fn added_fields(&self, value: &Value, position: Position) -> Option<Vec<String>> {
        let added = value.entries_added_to(self.locked)?;
        let is_ignored = |path: &Path| {
            let parent = self.behaviors.get(&path[..path.len() - 1]);
            position == Position::Value && parent.is_some_and(|parent| parent.contains_key(&Property::Open))
        };
        added.iter().all(is_ignored).then(|| added.iter().map(|path| dotted(path)).collect())
    }

    fn removed_fields(&self) -> impl Iterator<Item = String> {
        let paths = self.locked.parts().into_iter().map(|(path, _)| path);
        let fields = paths.filter(|path| path.last().and_then(Value::as_str).is_some());
        fields.filter(|path| self.written.at(path).is_none()).map(|path| dotted(&path))
    }
}
