//! The value that a form edits. Fields that no page has offered are read from it, and not from text.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, OnceLock, PoisonError},
};

use serde_json::value::RawValue;

use super::{
    WHOLE_FORM,
    mark::Mark,
    names::{Values, child_name, inside},
};

pub(super) struct Record {
    pub(super) json: String,
    pub(super) values: Values,
    pub(super) mark: Mark,
    /// Its [base](super::base), once a page has shown it.
    pub(super) base: OnceLock<String>,
    /// For each field with options, its stored values that were never among them.
    unlisted: Mutex<Values>,
}

impl Record {
    pub(super) fn new(json: String) -> Record {
        let mut values = Values::new();
        add_json(&mut values, WHOLE_FORM, &json);
        let mark = Mark::of(&json, &values);
        Record { json, values, mark, base: OnceLock::new(), unlisted: Mutex::default() }
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.values.contains_key(name) || inside(&self.values, name).next().is_some()
    }

    pub(super) fn note_options(&self, name: &str, options: &BTreeSet<&str>) {
        let Some(stored) = self.values.get(name) else { return };
        let mut unlisted = self.unlisted.lock().unwrap_or_else(PoisonError::into_inner);
        // A zero is the usual default of an id.
        let is_unlisted =
            |text: &String| !options.contains(text.as_str()) && !["", "0"].contains(&text.as_str());
        unlisted.entry(name.to_owned()).or_insert_with(|| stored.clone()).retain(is_unlisted);
    }

    pub(super) fn unlisted(&self, name: &str) -> Vec<String> {
        self.unlisted.lock().unwrap_or_else(PoisonError::into_inner).get(name).cloned().unwrap_or_default()
    }
}

/// Works on the text of the JSON, where an `f32` and a `u128` have their exact digits.
pub(super) fn add_json(values: &mut Values, name: &str, json: &str) {
    let Some(children) = children(json) else {
        let text = match serde_json::from_str::<Option<String>>(json) {
            Ok(text) => text.unwrap_or_default(),
            Err(_) => json.strip_suffix(".0").unwrap_or(json).to_owned(),
        };
        return values.entry(name.to_owned()).or_default().push(text);
    };
    let has_names =
        json.starts_with('{') || children.iter().any(|(_, json)| json.starts_with(['{', '[', 'n']));
    for (key, json) in children {
        let name = if has_names { child_name(name, &key) } else { name.to_owned() };
        add_json(values, &name, json);
    }
}

/// The keys and values of an object, or the numbers and items of an array.
pub(super) fn children(json: &str) -> Option<Vec<(String, &str)>> {
    if let Ok(members) = serde_json::from_str::<BTreeMap<String, &RawValue>>(json) {
        return Some(members.into_iter().map(|(key, member)| (key, member.get())).collect());
    }
    let items: Vec<&RawValue> = serde_json::from_str(json).ok()?;
    Some(items.into_iter().enumerate().map(|(index, item)| (index.to_string(), item.get())).collect())
}
