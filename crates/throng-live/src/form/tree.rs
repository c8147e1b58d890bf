//! The fields of a form, nested by the brackets in their names.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    blanks::Blanks,
    names::{child_name, prefixes},
    record,
    texts::Texts,
};

#[derive(Clone, Default)]
pub(super) struct Tree<'a> {
    /// The full name, such as `lines[0][count]`.
    pub(super) name: String,
    /// They are trimmed.
    pub(super) texts: Vec<&'a str>,
    /// The part of the record, if nothing in it was edited.
    pub(super) json: Option<&'a str>,
    /// The part of the record that the texts replace. For a new row or text of a list, that list's first.
    pub(super) stored: Option<&'a str>,
    pub(super) children: BTreeMap<String, Tree<'a>>,
    /// Whether this is one text of a list, or a key.
    pub(super) is_item: bool,
    /// Whether it, or a field inside it, is read as empty, and not omitted.
    pub(super) is_cleared: bool,
}

impl<'a> Tree<'a> {
    /// `blanks` is there for the second reading.
    pub(super) fn new(texts: &'a Texts, blanks: Option<&Blanks>) -> Self {
        let mut root = Tree::default();
        for (name, values) in &texts.values {
            let keeps_spaces = name.to_ascii_lowercase().contains("password");
            let stored = texts.stored(name).first().map_or("", String::as_str);
            let values = values.iter().map(|text| if keeps_spaces { text } else { trim_like(text, stored) });
            keys(name).fold(&mut root, Tree::child).texts.extend(values);
        }
        for name in blanks.iter().flat_map(|blanks| &blanks.cleared) {
            let mut tree = &mut root;
            for key in keys(name) {
                tree = tree.child(key);
                tree.is_cleared = true;
            }
        }
        let is_edited = |name: &&String| blanks.is_none_or(|blanks| !blanks.untouched.contains(*name));
        let edited = BTreeSet::from_iter(texts.edits.edited.iter().filter(is_edited).map(String::as_str));
        if let Some(record) = &texts.record
            && (!edited.is_empty() || blanks.is_some())
        {
            root.add_record(&record.json, &edited, &edited.iter().flat_map(|name| prefixes(name)).collect());
            root.add_stored(&record.json);
        }
        root
    }

    pub(super) fn blank(parent: &str, key: &str) -> Self {
        Tree { name: child_name(parent, key), ..Tree::default() }
    }

    pub(super) fn item(name: String, text: &'a str) -> Self {
        Tree { name, texts: vec![text], is_item: true, ..Tree::default() }
    }

    fn child(&mut self, key: &str) -> &mut Self {
        self.children.entry(key.to_owned()).or_insert_with(|| Tree::blank(&self.name, key))
    }

    fn add_record(&mut self, json: &'a str, edited: &BTreeSet<&str>, with_edits: &BTreeSet<&str>) {
        for (key, json) in record::children(json).unwrap_or_default() {
            let name = child_name(&self.name, &key);
            if !with_edits.contains(name.as_str()) {
                self.child(&key).json = Some(json);
            } else if !edited.contains(name.as_str()) {
                self.child(&key).add_record(json, edited, with_edits);
            }
        }
    }

    fn add_stored(&mut self, json: &'a str) {
        self.stored = Some(json);
        if self.json.is_some() || self.children.is_empty() {
            return;
        }
        let members = BTreeMap::from_iter(record::children(json).unwrap_or_default());
        let first_row = members.get("0").filter(|_| json.starts_with('['));
        for (key, child) in &mut self.children {
            if let Some(stored) = members.get(key).or(first_row) {
                child.add_stored(stored);
            }
        }
    }

    /// The first item of the stored list.
    pub(super) fn stored_item(&self) -> Option<&'a str> {
        Some(record::children(self.stored?)?.first()?.1)
    }

    pub(super) fn filled_texts(&self) -> impl DoubleEndedIterator<Item = &'a str> {
        self.texts.iter().copied().filter(|text| !text.is_empty())
    }

    pub(super) fn is_blank(&self) -> bool {
        self.filled_texts().next().is_none() && self.children.values().all(Tree::is_blank)
    }

    /// Returns the children in the order of their numbers. Gaps between the numbers cost nothing.
    pub(super) fn rows(&self) -> Vec<&Self> {
        let mut rows: Vec<_> = self.children.iter().collect();
        rows.sort_by_key(|(key, _)| key.len());
        rows.into_iter().map(|(_, row)| row).collect()
    }
}

fn keys(name: &str) -> impl Iterator<Item = &str> {
    name.split('[').map(|key| key.strip_suffix(']').unwrap_or(key))
}

/// Trims a text, except for the spaces and blank lines that the stored text has at the same end.
fn trim_like<'a>(text: &'a str, stored: &str) -> &'a str {
    if text.trim().is_empty() {
        return "";
    }
    let text = if stored.starts_with(char::is_whitespace) { text } else { text.trim_start() };
    if stored.ends_with(char::is_whitespace) { text } else { text.trim_end() }
}
