//! What reading has shown of a form's type: the fields of its structs, and the rows of its lists.

use std::collections::BTreeMap;

use super::names::{as_row, base_name, child_name, parent_and_key, prefixes};

pub(super) type Names = &'static [&'static str];

#[derive(Clone, Default)]
pub(super) struct Shape {
    pub(super) structs: BTreeMap<String, Names>,
    /// The names of each list's rows, in the order of the value.
    pub(super) rows: BTreeMap<String, Vec<String>>,
}

impl Shape {
    /// The first part of a name that its struct lacks, with the fields of that struct.
    pub(super) fn unknown_field<'a>(&self, name: &'a str) -> Option<(&'a str, Names)> {
        prefixes(base_name(name)).find_map(|field| {
            let (parent, key) = parent_and_key(field);
            let known = *self.structs.get(parent)?;
            (!key.is_empty() && !key.starts_with('_') && !known.contains(&key)).then_some((field, known))
        })
    }

    /// Replaces positions in the value by the numbers that those rows have in the page.
    pub(super) fn name_in_page(&self, name: &str) -> String {
        let mut in_page = String::new();
        for field in prefixes(base_name(name)) {
            let row = as_row(field).and_then(|(_, position)| self.rows.get(&in_page)?.get(position));
            in_page = row.cloned().unwrap_or_else(|| child_name(&in_page, parent_and_key(field).1));
        }
        in_page
    }
}
