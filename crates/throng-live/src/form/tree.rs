//! The fields of a form, nested by the brackets in their names.

use std::collections::BTreeMap;

use super::texts::{Texts, child_name, is_password};

#[derive(Clone, Default)]
pub(super) struct Tree<'a> {
    /// The full name, such as `lines[0][count]`.
    pub(super) name: String,
    /// The trimmed texts that are not blank.
    pub(super) texts: Vec<&'a str>,
    pub(super) children: BTreeMap<&'a str, Tree<'a>>,
    /// Whether this is one text of a list, or a key.
    pub(super) is_item: bool,
}

impl<'a> Tree<'a> {
    pub(super) fn new(texts: &'a Texts) -> Self {
        let mut root = Tree::default();
        for (name, texts) in &texts.values {
            let mut tree = &mut root;
            for key in name.split('[').map(|key| key.strip_suffix(']').unwrap_or(key)) {
                tree = tree.children.entry(key).or_insert_with(|| Tree::blank(&tree.name, key));
            }
            let trimmed = texts.iter().map(|text| if is_password(name) { text } else { text.trim() });
            tree.texts.extend(trimmed.filter(|text| !text.is_empty()));
        }
        root
    }

    pub(super) fn blank(parent: &str, key: &str) -> Self {
        Tree { name: child_name(parent, key), ..Tree::default() }
    }

    pub(super) fn item(name: &str, text: &'a str) -> Self {
        Tree { name: name.to_owned(), texts: vec![text], children: BTreeMap::new(), is_item: true }
    }

    pub(super) fn is_blank(&self) -> bool {
        self.texts.is_empty() && self.children.values().all(Tree::is_blank)
    }

    /// Returns the children in the order of their numbers. Gaps between the numbers cost nothing.
    pub(super) fn rows(&self) -> Vec<&Self> {
        let mut rows: Vec<_> = self.children.iter().collect();
        rows.sort_by_key(|(key, _)| key.len());
        rows.into_iter().map(|(_, row)| row).collect()
    }
}
