//! The text of a form by field name, within the limits.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::value::RawValue;

use super::{FormErrors, WHOLE_FORM};
use crate::language::translate;

pub(super) const BYTES_MAX: usize = 1 << 20;
const FIELDS_MAX: usize = 1000;
const DEPTH_MAX: usize = 8;
const NAME_BYTES_MAX: usize = 256;

/// The client adds a twin with this prefix for each input that the user has not changed.
const UNUSED: &str = "_unused_";
/// The boot script sends this name in place of a field that it has left out.
const TOO_LARGE: &str = "_too_large";
/// Marks a saved form that the application has filled in.
const INITIAL: &str = "_initial";

#[derive(Clone, Default, PartialEq)]
pub(super) struct Texts {
    pub(super) origin: Origin,
    pub(super) values: BTreeMap<String, Vec<String>>,
    unused: BTreeSet<String>,
    too_large: BTreeSet<String>,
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
        let mut texts = Texts { origin, ..Texts::default() };
        let mut bytes = 0;
        let mut fields = 0;
        for (index, pair) in encoded.split(|byte| *byte == b'&').enumerate() {
            let Some((name, text)) = form_urlencoded::parse(pair).next() else { continue };
            let name = base_name(&name);
            // Each field can have a twin, and the form a marker.
            if index > 2 * FIELDS_MAX || !is_within_limits(name) {
                return texts.cut_short();
            }
            if name == INITIAL && origin == Origin::Event {
                texts.origin = Origin::Application;
            } else if name == TOO_LARGE {
                texts.too_large.insert(base_name(&text).to_owned());
            } else if let Some(field) = field_of_twin(name) {
                texts.unused.insert(field);
            } else if fields == FIELDS_MAX {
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

    pub(super) fn from_json(json: &RawValue) -> Self {
        let mut texts = Texts::default();
        texts.push_json(WHOLE_FORM, json.get());
        texts
    }

    /// Records that the rest of the form was not read.
    pub(super) fn cut_short(mut self) -> Self {
        self.too_large.insert(WHOLE_FORM.to_owned());
        self
    }

    fn push(&mut self, name: &str, text: String) {
        self.values.entry(name.to_owned()).or_default().push(text);
    }

    /// Works on the text of the JSON, where an `f32` and a `u128` have their exact digits.
    fn push_json(&mut self, name: &str, json: &str) {
        if let Ok(members) = serde_json::from_str::<BTreeMap<String, &RawValue>>(json) {
            for (key, member) in members {
                self.push_json(&child_name(name, &key), member.get());
            }
        } else if let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(json) {
            let has_rows = items.iter().any(|item| item.get().starts_with(['{', '[', 'n']));
            for (index, item) in items.iter().enumerate() {
                let name = if has_rows { child_name(name, &index.to_string()) } else { name.to_owned() };
                self.push_json(&name, item.get());
            }
        } else if let Ok(text) = serde_json::from_str::<Option<String>>(json) {
            self.push(name, text.unwrap_or_default());
        } else {
            self.push(name, json.strip_suffix(".0").unwrap_or(json).to_owned());
        }
    }

    /// Encodes the form for saving. Passwords become blank and unused.
    pub(super) fn encode(&self) -> String {
        let mut encoded = form_urlencoded::Serializer::new(String::new());
        if self.origin == Origin::Application {
            encoded.append_pair(INITIAL, "");
        }
        encoded.extend_pairs(self.too_large.iter().map(|name| (TOO_LARGE, name)));
        for (name, texts) in &self.values {
            if is_password(name) || self.unused.contains(name) {
                let (parents, key) = split_last_key(name);
                encoded.append_pair(&[parents, UNUSED, key].concat(), "");
            }
            for text in texts {
                encoded.append_pair(name, if is_password(name) { "" } else { text });
            }
        }
        encoded.finish()
    }

    /// Returns the texts of a field. `tags[1]` also finds the second text of `tags[]`.
    pub(super) fn get(&self, name: &str) -> &[String] {
        let item = || {
            let (list, index) = name.strip_suffix(']')?.rsplit_once('[')?;
            self.values.get(list)?.get(index.parse::<usize>().ok()?).map(std::slice::from_ref)
        };
        self.values.get(name).map(Vec::as_slice).or_else(item).unwrap_or_default()
    }

    pub(super) fn is_used(&self, name: &str) -> bool {
        if self.origin == Origin::Application {
            false
        } else if self.values.contains_key(name) {
            !self.unused.contains(name)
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
        errors
    }
}

/// Removes the `[]` of a list.
pub(super) fn base_name(name: &str) -> &str {
    name.strip_suffix("[]").unwrap_or(name)
}

pub(super) fn child_name(parent: &str, key: &str) -> String {
    if parent == WHOLE_FORM { key.to_owned() } else { format!("{parent}[{key}]") }
}

pub(super) fn is_password(name: &str) -> bool {
    name.as_bytes().windows("password".len()).any(|word| word.eq_ignore_ascii_case(b"password"))
}

fn is_within_limits(name: &str) -> bool {
    name.len() <= NAME_BYTES_MAX && name.split('[').count() <= DEPTH_MAX
}

fn field_of_twin(name: &str) -> Option<String> {
    let (parents, key) = split_last_key(name);
    Some([parents, key.strip_prefix(UNUSED)?].concat())
}

fn split_last_key(name: &str) -> (&str, &str) {
    name.split_at(name.rfind('[').map_or(0, |at| at + 1))
}
