//! The fields of a form, nested by the brackets in their names.

use std::collections::{BTreeMap, BTreeSet};

use super::{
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
    pub(super) children: BTreeMap<String, Tree<'a>>,
    /// Whether this is one text of a list, or a key.
    pub(super) is_item: bool,
}

impl<'a> Tree<'a> {
    pub(super) fn new(texts: &'a Texts) -> Self {
        let mut root = Tree::default();
        for (name, values) in &texts.values {
            let mut tree = &mut root;
            for key in name.split('[').map(|key| key.strip_suffix(']').unwrap_or(key)) {
                tree = tree.child(key);
            }
            let keeps_spaces = name.to_ascii_lowercase().contains("password");
            tree.texts.extend(values.iter().map(|text| if keeps_spaces { text } else { text.trim() }));
        }
        let edited = &texts.edits.edited;
        if let Some(record) = &texts.record
            && !edited.is_empty()
        {
            root.add_record(&record.json, edited, &edited.iter().flat_map(|name| prefixes(name)).collect());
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

    fn add_record(&mut self, json: &'a str, edited: &BTreeSet<String>, with_edits: &BTreeSet<&str>) {
        for (key, json) in record::children(json).unwrap_or_default() {
            let name = child_name(&self.name, &key);
            if !with_edits.contains(name.as_str()) {
                self.child(&key).json = Some(json);
            } else if !edited.contains(&name) {
                self.child(&key).add_record(json, edited, with_edits);
            }
        }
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
