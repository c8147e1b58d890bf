//! The value that a form edits. Fields that no page has offered are read from it, and not from text.

use std::{
    collections::BTreeMap,
    hash::{BuildHasher, RandomState},
    sync::LazyLock,
};

use serde_json::value::RawValue;

use super::{WHOLE_FORM, names::child_name};

/// Random, because a page could otherwise guess hidden fields from the hash.
static SEED: LazyLock<RandomState> = LazyLock::new(RandomState::new);

/// The texts of each field by its name.
pub(super) type Values = BTreeMap<String, Vec<String>>;

pub(super) struct Record {
    pub(super) json: String,
    pub(super) values: Values,
    /// Names it in the page: a hash, a dash, and the number of its fields.
    pub(super) mark: String,
}

impl Record {
    pub(super) fn new(json: String) -> Record {
        let mut values = Values::new();
        add_json(&mut values, WHOLE_FORM, &json);
        Record { mark: format!("{:016x}-{}", SEED.hash_one(&json), values.len()), json, values }
    }

    pub(super) fn fields_in_mark(mark: &str) -> usize {
        mark.split_once('-').and_then(|(_, fields)| fields.parse().ok()).unwrap_or(0)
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
