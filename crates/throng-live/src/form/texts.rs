//! The text of a form by field name, within the limits.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use serde::{Deserialize, Serialize};

use super::{
    FormErrors, WHOLE_FORM,
    mark::Mark,
    names::{Values, as_row, base_name, prefixes, texts_of},
    record::Record,
};
use crate::language::translate;

pub(super) const BYTES_MAX: usize = 1 << 20;
pub(super) const FIELDS_MAX: usize = 1000;
const DEPTH_MAX: usize = 8;
const NAME_BYTES_MAX: usize = 256;

/// The client adds a twin with this prefix for each input that the user has not changed.
const UNUSED: &str = "_unused_";
/// The boot script sends this name in place of a field that it has left out.
const TOO_LARGE: &str = "_too_large";
/// Marks a saved form that the application has filled in.
const INITIAL: &str = "_initial";

#[derive(Clone, Default)]
pub(super) struct Texts {
    pub(super) origin: Origin,
    pub(super) values: Values,
    pub(super) unused: BTreeSet<String>,
    pub(super) too_large: BTreeSet<String>,
    pub(super) record: Option<Arc<Record>>,
    pub(super) edits: Edits,
    /// The fields that the last event has brought.
    pub(super) offered: BTreeSet<String>,
    /// The field that has caused the last event: `None` for a submit, and empty for a recovery.
    pub(super) changed: Option<String>,
    /// The fields that the application has set since then.
    pub(super) assigned: BTreeSet<String>,
    /// The fields for which the last event had a choice that the page did not offer.
    pub(super) unlisted_choices: BTreeSet<String>,
    /// The fields that the view had rendered when the form was submitted, under the new defaults.
    pub(super) rendered: Option<BTreeSet<String>>,
    /// Whether the last event had another text in a hidden input than the page has now.
    pub(super) is_outdated: bool,
}

/// What a form remembers from one event to the next.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Edits {
    /// The fields and rows that no longer come from the record.
    pub(super) edited: BTreeSet<String>,
    /// The rows that the application has removed. An event that was on its way may still have them.
    pub(super) removed: BTreeSet<String>,
    /// The lists to which `add_row` has added.
    pub(super) lists: BTreeSet<String>,
    /// The password inputs. `None` until a page has told the types of its inputs.
    pub(super) secrets: Option<BTreeSet<String>>,
    /// The mark of a record that the page edits, and that its view no longer has.
    pub(super) lost_record: Option<Mark>,
    /// Whether a stored text that the user has cleared stays empty, and does not get its default.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) keeps_cleared_texts: bool,
    /// The hidden inputs whose values the view no longer had after a reconnect.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) lost_fields: BTreeSet<String>,
    /// The fields that another edit had changed too when the page reconnected.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) contested: BTreeSet<String>,
    /// The values of others that conflicts have reported, by their paths. They may be secret.
    #[serde(skip)]
    pub(super) conflicts: BTreeMap<Vec<String>, Option<String>>,
}

#[derive(Clone, Copy, Default, PartialEq)]
pub(super) enum Origin {
    #[default]
    Application,
    Event,
    Post,
}

impl Texts {
    /// Parses URL-encoded text. Beyond a limit, it keeps the fields that fit.
    pub(super) fn parse(encoded: &[u8], origin: Origin) -> Self {
        Texts::parse_up_to(FIELDS_MAX, encoded, origin)
    }

    pub(super) fn parse_up_to(fields_max: usize, encoded: &[u8], origin: Origin) -> Self {
        let mut texts = Texts { origin, ..Texts::default() };
        let mut bytes = 0;
        let mut fields = 0;
        for (index, pair) in encoded.split(|byte| *byte == b'&').enumerate() {
            let Some((name, text)) = form_urlencoded::parse(pair).next() else { continue };
            let name = base_name(&name);
            // Each field can have a twin, and the form a marker.
            if index > fields_max.saturating_mul(2) || !is_within_limits(name) {
                return texts.cut_short();
            }
            if name == INITIAL && origin == Origin::Event {
                texts.origin = Origin::Application;
            } else if name == TOO_LARGE {
                texts.too_large.insert(base_name(&text).to_owned());
            } else if let Some(field) = field_of_twin(name) {
                texts.unused.insert(field);
            } else if fields == fields_max {
                return texts.cut_short();
            } else if bytes + pair.len() > BYTES_MAX {
                texts.too_large.insert(name.to_owned());
            } else {
                bytes += pair.len() + 1;
                fields += 1;
                texts.push(name, text.replace("\r\n", "\n"));
            }
        }
        texts
    }

    pub(super) fn of_record(record: Arc<Record>) -> Self {
        Texts { values: record.values.clone(), record: Some(record), ..Texts::default() }
    }

    /// Records that the rest of the form was not read.
    pub(super) fn cut_short(mut self) -> Self {
        self.too_large.insert(WHOLE_FORM.to_owned());
        self
    }

    fn push(&mut self, name: &str, text: String) {
        self.values.entry(name.to_owned()).or_default().push(text);
    }

    /// Encodes the form for saving. Secrets become blank and unused.
    pub(super) fn encode(&self) -> String {
        let mut pairs = Vec::new();
        let mut add = |name: &str, text: &str| pairs.push(format!("{}={}", escape(name), escape(text)));
        if self.origin == Origin::Application {
            add(INITIAL, "");
        }
        for name in &self.too_large {
            add(TOO_LARGE, name);
        }
        for (name, texts) in &self.values {
            let is_secret = self.is_secret(name);
            if is_secret || self.unused.contains(name) {
                let (parents, key) = split_last_key(name);
                add(&[parents, UNUSED, key].concat(), "");
            }
            for text in texts {
                add(name, if is_secret { "" } else { text });
            }
        }
        pairs.join("&")
    }

    /// The name decides while the type of the input is unknown, and for a password that is shown as text.
    pub(super) fn is_secret(&self, name: &str) -> bool {
        let is_box = || self.get(name).iter().all(|text| ["true", "false", "on"].contains(&text.as_str()));
        let lower_name = name.trim_end_matches(']').to_ascii_lowercase();
        match &self.edits.secrets {
            Some(secrets) => secrets.contains(name) || (lower_name.ends_with("password") && !is_box()),
            None => lower_name.contains("password") && !is_box(),
        }
    }

    /// Returns the texts of a field. `tags[1]` also finds the second text of `tags[]`.
    pub(super) fn get(&self, name: &str) -> &[String] {
        texts_of(&self.values, name)
    }

    /// Returns the texts that the record has for a field.
    pub(super) fn stored(&self, name: &str) -> &[String] {
        self.record.as_ref().and_then(|record| record.values.get(name)).map_or(&[], Vec::as_slice)
    }

    /// Whether a field still has the value of the record.
    pub(super) fn is_from_record(&self, name: &str) -> bool {
        self.record.is_some() && !prefixes(name).any(|outer| self.edits.edited.contains(outer))
    }

    pub(super) fn has_stored_row(&self, row: &str) -> bool {
        self.record.as_ref().is_some_and(|record| record.has(row))
            || as_row(row).is_some_and(|(list, number)| number < self.stored(list).len())
    }

    /// Returns the stored texts that a field still has, and that its options lack.
    pub(super) fn unlisted(&self, name: &str) -> Vec<String> {
        let mut texts = self.record.as_ref().map(|record| record.unlisted(name)).unwrap_or_default();
        texts.retain(|text| self.get(name).contains(text));
        texts
    }

    pub(super) fn record_mark(&self) -> Option<Mark> {
        self.record.as_ref().map(|record| record.mark).or(self.edits.lost_record)
    }

    pub(super) fn is_used(&self, name: &str) -> bool {
        if self.origin == Origin::Application {
            false
        } else if !self.get(name).is_empty() {
            !self.unused.contains(name) && as_row(name).is_none_or(|(list, _)| !self.unused.contains(list))
        } else {
            // A field without text has no twin either. A submitted form has no twins at all.
            self.unused.is_empty() && !self.too_large.contains(WHOLE_FORM)
        }
    }

    /// Returns whether the browser may have text for this field that a limit has kept out.
    pub(super) fn is_left_out(&self, name: &str) -> bool {
        self.too_large.contains(name) || (self.too_large.contains(WHOLE_FORM) && self.get(name).is_empty())
    }

    pub(super) fn limit_errors(&self) -> FormErrors {
        let mut errors = FormErrors::default();
        for name in &self.too_large {
            errors.add(WHOLE_FORM, translate("This form is too large. Shorten or remove some entries."));
            errors.add(name, translate("This text is too long."));
        }
        for name in &self.unlisted_choices {
            errors.add(name, translate("Choose one of the options."));
        }
        if self.edits.lost_record.is_some() || self.is_outdated || !self.edits.lost_fields.is_empty() {
            errors.add(WHOLE_FORM, translate("This form is out of date. Load the page again."));
        }
        errors
    }
}

impl PartialEq for Texts {
    fn eq(&self, other: &Texts) -> bool {
        self.origin == other.origin
            && self.values == other.values
            && self.unused == other.unused
            && self.too_large == other.too_large
    }
}

/// Escapes only what the parser needs, because an escaped Chinese character takes nine bytes.
fn escape(text: &str) -> String {
    text.replace('%', "%25").replace('&', "%26").replace('=', "%3D").replace('+', "%2B").replace(' ', "+")
}

pub(super) fn is_within_limits(name: &str) -> bool {
    name.len() <= NAME_BYTES_MAX && name.split('[').count() <= DEPTH_MAX
}

fn field_of_twin(name: &str) -> Option<String> {
    let (parents, key) = split_last_key(name);
    Some([parents, key.strip_prefix(UNUSED)?].concat())
}

fn split_last_key(name: &str) -> (&str, &str) {
    name.split_at(name.rfind('[').map_or(0, |at| at + 1))
}
