//! Compares the fields of two structs, or the variants of two enums.

use std::collections::BTreeSet;

use super::{
    advice::Recipe,
    difference::Directions,
    shapes::{Inherited, Position, Walk},
};
use crate::lock::{Definition, DefinitionKind, Member};

/// Two definitions of one kind.
#[derive(Clone, Copy)]
struct Pair<'a> {
    name: &'a str,
    old: &'a Definition,
    new: &'a Definition,
}

impl<'a> Walk<'a> {
    /// `added_fields` are the new fields of a type with samples. Old nodes ignore the variants within them.
    pub(super) fn members(
        &mut self,
        name: &'a str,
        old: &'a Definition,
        new: &'a Definition,
        added_fields: &BTreeSet<String>,
    ) {
        let pair = Pair { name, old, new };
        if old.is_closed != new.is_closed {
            let has_attribute = new.is_closed != new.kind.has_variants();
            let verb = if has_attribute { "gained" } else { "lost" };
            let text = format!("{name} {verb} `#[serde({})]`", new.kind.attribute());
            self.report(text, Directions { to_new: new.is_closed, to_old: false }, Recipe::KeepReading);
        }
        let removed = Vec::from_iter(old.members.iter().filter(|member| partners(member, new).is_empty()));
        let mut added = Vec::from_iter(new.members.iter().filter(|member| partners(member, old).is_empty()));
        for field in added_fields {
            let is_within = |variant: &Member| variant.name.starts_with(&format!("{field}."));
            if !old.members.iter().any(is_within) {
                added.retain(|variant| !is_within(variant));
            }
        }
        if new.kind.has_variants() {
            self.variant_lists(pair, &removed, &added);
        } else {
            self.field_lists(pair, &removed, &added);
        }
        for of_old in &old.members {
            for of_new in partners(of_old, new) {
                self.path.push(of_new.name.clone());
                self.names(pair, of_old, of_new);
                self.attributes(pair, of_old, of_new);
                self.data(pair, of_old, of_new);
                self.path.pop();
            }
        }
    }

    fn variant_lists(&mut self, pair: Pair<'_>, removed: &[&Member], added: &[&Member]) {
        if let ([old], [new]) = (removed, added) {
            let text = format!("{} was replaced by `{}`", pair.subject(old), new.name);
            return self.report(text, Directions::BOTH, Recipe::KeepName);
        }
        for variant in removed {
            self.report(
                format!("{} was removed", pair.subject(variant)),
                Directions::TO_NEW,
                Recipe::KeepReading,
            );
        }
        for variant in added {
            self.report(
                format!("{} was added", pair.subject(variant)),
                Directions::TO_OLD,
                Recipe::DeclareVariant,
            );
        }
    }

    fn field_lists(&mut self, pair: Pair<'_>, removed: &[&Member], added: &[&Member]) {
        self.earlier_fields(pair);
        if self.changes_key(pair, !removed.is_empty() || !added.is_empty()) {
            let text =
                format!("the fields of {} changed, or their order, and it is part of a key", pair.name);
            return self.report(text, Directions::BOTH, Recipe::OfRole);
        }
        // Optional fields would decode, and a renamed field would silently lose its values.
        if !removed.is_empty() && !added.is_empty() {
            let names = Vec::from_iter(added.iter().map(|field| field.name.as_str())).join("`, `");
            for field in removed {
                let text = format!("{} was replaced by `{names}`", pair.subject(field));
                self.report(text, Directions::BOTH, Recipe::KeepName);
            }
            return;
        }
        for field in removed {
            let breaks = Directions { to_new: pair.new.is_closed, to_old: !field.is_optional };
            let recipe = if breaks.to_new { Recipe::AllowUnknownFields } else { Recipe::RemoveField };
            self.report(format!("{} was removed", pair.subject(field)), breaks, recipe);
        }
        for field in added {
            let breaks = Directions { to_new: !field.is_optional, to_old: pair.old.is_closed };
            let recipe = if breaks.to_old {
                Recipe::AllowUnknownFields
            } else if field.is_assumed_required {
                Recipe::GiveSample
            } else {
                Recipe::AddField
            };
            self.report(format!("{} was added", pair.subject(field)), breaks, recipe);
        }
    }

    fn changes_key(&self, Pair { old, new, .. }: Pair<'_>, has_other_fields: bool) -> bool {
        let written = |field: &Member| (field.name.clone(), field.is_skipped);
        match self.position {
            Position::Value => false,
            Position::MapKey => has_other_fields,
            Position::StoreKey => old.members.iter().map(written).ne(new.members.iter().map(written)),
        }
    }

    /// Stored values keep a removed field, so its name must not return.
    fn earlier_fields(&mut self, Pair { name, old, new }: Pair<'_>) {
        for earlier in old.members.iter().flat_map(Member::names).chain(&old.removed) {
            if new.member(earlier).is_none() {
                self.inherited.push((name.to_owned(), Inherited::RemovedField(earlier.clone())));
            } else if old.removed.contains(earlier) {
                let text = format!("{name} uses the name `{earlier}` again, which a removed field had");
                self.report(text, Directions::TO_NEW, Recipe::UnusedName);
            }
        }
    }

    fn names(&mut self, pair: Pair<'_>, old: &Member, new: &Member) {
        let subject = pair.subject(new);
        let is_field = pair.new.kind == DefinitionKind::Struct;
        if is_field && (partners(old, pair.new).len() > 1 || partners(new, pair.old).len() > 1) {
            let text = format!("{subject} has a name or an alias that another field had");
            return self.report(text, Directions::BOTH, Recipe::UnusedName);
        }
        for name in old.names().filter(|name| pair.new.member(name).is_none()) {
            self.report(
                format!("{subject} no longer reads `{name}`"),
                Directions::TO_NEW,
                Recipe::KeepReading,
            );
        }
        for name in new.aliases.iter().filter(|name| pair.old.member(name).is_none()) {
            self.report(format!("{subject} gained the alias `{name}`"), Directions::NONE, Recipe::OfRole);
        }
        if old.name != new.name {
            let is_key = self.position == Position::StoreKey;
            let breaks =
                Directions { to_new: is_key, to_old: is_key || pair.old.member(&new.name).is_none() };
            self.report(format!("{subject} was written as `{}`", old.name), breaks, Recipe::KeepName);
        }
    }

    fn attributes(&mut self, pair: Pair<'_>, old: &Member, new: &Member) {
        let subject = pair.subject(new);
        if old.is_optional != new.is_optional {
            let text = format!("{subject} became {}", if new.is_optional { "optional" } else { "required" });
            let recipe = if new.is_assumed_required { Recipe::GiveSample } else { Recipe::KeepReading };
            self.report(text, Directions { to_new: old.is_optional, to_old: false }, recipe);
        }
        if old.is_skipped == new.is_skipped {
            return;
        }
        let text = format!(
            "{subject} {} be skipped in writing",
            if new.is_skipped { "may now" } else { "can no longer" }
        );
        if pair.new.kind.has_variants() {
            // A node could read such a variant, but not save the value again.
            self.report(text, Directions { to_new: new.is_skipped, to_old: old.is_skipped }, Recipe::OfRole);
        } else {
            let to_old = new.is_skipped && !old.is_optional;
            self.report(text, Directions { to_new: false, to_old }, Recipe::SkipField);
        }
    }

    fn data(&mut self, pair: Pair<'_>, old: &'a Member, new: &'a Member) {
        let subject = pair.subject(new);
        match (&old.shape, &new.shape) {
            (Some(of_old), Some(of_new)) => {
                self.shapes(&subject, of_old, of_new);
                self.field_behavior(&subject, of_old, of_new, old.is_skipped);
            }
            (Some(_), None) => {
                self.report(format!("{subject} lost its data"), Directions::BOTH, Recipe::OfRole)
            }
            (None, Some(_)) => {
                self.report(format!("{subject} gained data"), Directions::BOTH, Recipe::OfRole)
            }
            (None, None) => {}
        }
    }
}

impl Pair<'_> {
    fn subject(self, member: &Member) -> String {
        format!("the {} `{}` of {}", self.new.kind.member_keyword(), member.name, self.name)
    }
}

/// The members of the other definition that share a name or an alias with a member.
fn partners<'a>(member: &Member, other: &'a Definition) -> Vec<&'a Member> {
    other.members.iter().filter(|partner| member.names().any(|name| partner.reads(name))).collect()
}
