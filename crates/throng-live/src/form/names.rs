//! The names of fields, which brackets nest: `lines[0][count]`.

use std::collections::BTreeMap;

use super::WHOLE_FORM;

/// The texts of each field by its name.
pub(super) type Values = BTreeMap<String, Vec<String>>;

/// Removes the `[]` of a list.
pub(super) fn base_name(name: &str) -> &str {
    name.strip_suffix("[]").unwrap_or(name)
}

pub(super) fn child_name(parent: &str, key: &str) -> String {
    if parent == WHOLE_FORM { key.to_owned() } else { format!("{parent}[{key}]") }
}

/// `a[b][c]` gives `a`, `a[b]` and `a[b][c]`.
pub(super) fn prefixes(name: &str) -> impl Iterator<Item = &str> {
    name.match_indices('[').map(|(end, _)| &name[..end]).chain([name])
}

pub(super) fn parent_and_key(name: &str) -> (&str, &str) {
    name.strip_suffix(']').and_then(|name| name.rsplit_once('[')).unwrap_or((WHOLE_FORM, name))
}

/// The list and the number of a row.
pub(super) fn as_row(name: &str) -> Option<(&str, usize)> {
    let (list, key) = parent_and_key(name);
    Some((list, key.parse().ok()?))
}

pub(super) fn is_in_row(name: &str) -> bool {
    prefixes(name).any(|row| as_row(row).is_some())
}

/// The entries of the fields inside `parent`.
pub(super) fn inside<'a, V>(
    map: &'a BTreeMap<String, V>,
    parent: &str,
) -> impl Iterator<Item = (&'a String, &'a V)> + use<'a, V> {
    // The backslash is the character after the bracket.
    map.range(format!("{parent}[")..format!("{parent}\\"))
}

/// The texts of a field. `tags[1]` also finds the second text of `tags[]`.
pub(super) fn texts_of<'a>(values: &'a Values, name: &str) -> &'a [String] {
    let item = || {
        let (list, index) = as_row(name)?;
        values.get(list)?.get(index).map(std::slice::from_ref)
    };
    values.get(name).map(Vec::as_slice).or_else(item).unwrap_or_default()
}
