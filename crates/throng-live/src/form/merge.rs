//! Lays the fields of an event over the form that its page shows (pure, LV19).

use std::collections::BTreeSet;

use serde::Deserialize;

use super::{
    mark::Mark,
    names::{Values, as_row, base_name, is_in_row, prefixes},
    rendered::RenderedForm,
    row_token::{ChangedRows, SEPARATOR},
    texts::{BYTES_MAX, FIELDS_MAX, Texts, is_within_limits},
    untyped::boolean,
};

/// Fields stay when they leave the page, so a form can grow to this multiple of the limits of one event.
const GROWTH_MAX: usize = 4;

/// What `boot/forms.js` tells about the controls of a form, beside their texts. Version 1.
#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Controls {
    /// The ids of the first controls.
    pub(crate) ids: Vec<String>,
    /// The mark of the record that the page edits.
    pub(super) record: Option<Mark>,
    /// Whether another form of the page has a field of the same name.
    pub(super) shares_names: bool,
    /// Whether the event has only the changed field.
    pub(super) is_partial: bool,
    pub(super) changed: Option<String>,
    pub(super) removed: Vec<String>,
    /// The token of the added and removed rows, and the base of the record.
    pub(super) rows: Option<String>,
    pub(super) secrets: Vec<String>,
    /// Checkboxes and multiple selects, for which a browser sends nothing without a choice.
    pub(super) choices: Vec<String>,
    pub(super) buttons: Vec<String>,
    /// Inputs with a text that the user has not changed, each with the rendered text if the browser has
    /// adjusted it. Reading such a text again could alter a stored value.
    pub(super) untouched: Vec<(String, Option<String>)>,
    /// Each with its value if it is a ticked checkbox.
    pub(super) disabled: Vec<(String, Option<String>)>,
    /// The fields that the server knows to be in the page.
    #[serde(skip)]
    pub(super) present: Vec<String>,
}

impl Controls {
    /// Whether the page sends its form again after a reconnect.
    pub(crate) fn is_recovery(&self) -> bool {
        self.changed.as_deref() == Some("")
    }

    pub(super) fn row_token(&self) -> Option<&str> {
        self.rows.as_ref()?.split(SEPARATOR).next().filter(|token| !token.is_empty())
    }

    /// Whether the event has this field, if the page has it.
    pub(super) fn covers(&self, name: &str) -> bool {
        !self.is_partial || self.changed.as_deref().map(base_name) == Some(name)
    }

    /// Whether the page can continue with another version of its record.
    pub(super) fn fit(&self, sent: &Texts, record: Option<Mark>) -> bool {
        let (Some(own), Some(other)) = (self.record, record) else { return self.record == record };
        let has_changed_rows = !self.removed.is_empty() || self.row_token().is_some();
        let has_rows = has_changed_rows || sent.offered.iter().any(|name| is_in_row(name));
        own.id == other.id && (own.rows == other.rows || !has_rows)
    }

    /// The page's record, if the event lacks some of its fields.
    pub(super) fn incomplete_record(&self, sent: &Texts) -> Option<Mark> {
        let buttons = BTreeSet::from_iter(names(&self.buttons));
        let fields =
            sent.offered.iter().filter(|name| !name.starts_with('_') && !buttons.contains(name.as_str()));
        self.record.filter(|mark| mark.fields > fields.count() as u64 && !self.is_partial)
    }
}

/// Adds what the browser leaves out of its texts.
pub(super) fn complete(sent: &mut Texts, controls: &Controls) {
    for name in names(&controls.choices) {
        sent.values.entry(name.to_owned()).or_default();
    }
    sent.offered = sent.values.keys().cloned().collect();
    sent.edits.edited = sent.offered.clone();
    sent.edits.secrets = Some(names(&controls.secrets).map(str::to_owned).collect());
    sent.changed = controls.changed.as_deref().map(|name| base_name(name).to_owned());
}

/// `rows` are those of the page's token.
pub(super) fn merge(mut sent: Texts, controls: &Controls, rows: &ChangedRows, shown: &RenderedForm) -> Texts {
    let mut merged = shown.state.texts.clone();
    merged.edits.secrets.get_or_insert_default().extend(sent.edits.secrets.take().unwrap_or_default());
    // After a reconnect, only the page knows them.
    for row in names(&controls.removed).chain(rows.removed.iter().map(String::as_str)) {
        merged.remove_row(row);
    }
    for row in &rows.added {
        merged.restore_row(row);
    }
    merged.edits.keeps_cleared_texts = sent.edits.keeps_cleared_texts;
    if controls.is_recovery() {
        merged.edits.lost_fields.clone_from(&sent.edits.lost_fields);
        merged.edits.contested.append(&mut sent.edits.contested);
    }
    if !controls.is_partial {
        for row in withdrawn_rows(&sent, controls, shown) {
            merged.clear(row);
        }
    }
    for name in names(&controls.buttons) {
        merged.revert(name);
    }
    keep_locked_values(&mut sent, controls, &merged);
    overwrite(&mut merged, &sent, &BTreeSet::from_iter(names(&controls.choices)));
    if sent.changed.is_some() {
        let kept = merged.values.keys().filter(|name| !sent.offered.contains(*name));
        sent.unused.extend(kept.filter(|name| !merged.is_used(name)).cloned());
    }
    if is_too_large(&merged) {
        return shown.state.texts.clone().cut_short();
    }
    Texts { values: merged.values, record: merged.record, edits: merged.edits, ..sent }
}

fn overwrite(merged: &mut Texts, sent: &Texts, choices: &BTreeSet<&str>) {
    for (name, texts) in &sent.values {
        if prefixes(name).any(|row| merged.edits.removed.contains(row)) {
            continue;
        }
        let is_password = merged.edits.secrets.as_ref().is_some_and(|secrets| secrets.contains(name));
        // A page never has a stored password, so a blank input does not remove it.
        if is_password && texts == &[""] && !merged.stored(name).concat().is_empty() {
            merged.revert(name);
        } else if is_password || !is_untouched(merged, name, texts, choices.contains(name.as_str())) {
            merged.replace(name, texts.clone());
        }
    }
}

/// Whether a control says what the record has. Reading its text again could alter the stored value.
///
/// A blank text is read, because a required field has to get its error.
fn is_untouched(shown: &Texts, name: &str, texts: &[String], is_choice: bool) -> bool {
    if !shown.is_from_record(name) {
        return false;
    }
    let stored = shown.stored(name);
    if !is_choice {
        let is_same = |(stored, text): (&String, &String)| stored.replace("\r\n", "\n") == *text;
        let has_text = texts.iter().any(|text| !text.trim().is_empty());
        return has_text && stored.len() == texts.len() && stored.iter().zip(texts).all(is_same);
    }
    let is_ticked = |texts: &[String]| boolean(texts.last().map_or("", String::as_str));
    let is_one_box = stored.iter().all(|text| ["", "true", "false"].contains(&text.as_str()))
        && texts.iter().all(|text| ["false", "true", "on"].contains(&text.as_str()));
    if is_one_box {
        return is_ticked(stored) == is_ticked(texts);
    }
    let chosen =
        |texts: &'_ [String]| BTreeSet::from_iter(texts.iter().filter(|text| !text.is_empty()).cloned());
    chosen(stored) == chosen(texts)
}

fn keep_locked_values(sent: &mut Texts, controls: &Controls, shown: &Texts) {
    for (name, rendered) in controls.untouched.iter().take(FIELDS_MAX) {
        let rendered = rendered.as_ref().map_or(sent.get(name), std::slice::from_ref);
        if shown.stored(name) == rendered && shown.get(name) == rendered {
            sent.values.remove(name);
        }
    }
    for name in BTreeSet::from_iter(names(&controls.choices)) {
        // Under the new defaults, the offer says which values a page could not show.
        if !sent.edits.keeps_cleared_texts
            && let Some(texts) = sent.values.get_mut(name)
        {
            let mut unlisted = shown.unlisted(name);
            unlisted.retain(|text| !texts.contains(text));
            texts.append(&mut unlisted);
        }
    }
    for (name, ticked) in controls.disabled.iter().take(FIELDS_MAX) {
        let name = base_name(name);
        if let (Some(texts), Some(ticked)) = (sent.values.get_mut(name), ticked)
            && shown.get(name).contains(ticked)
            && !texts.contains(ticked)
        {
            texts.push(ticked.clone());
        }
    }
}

/// The rows that a view with its own numbers has stopped rendering. A stored list that has gone as a whole
/// counts as folded away.
fn withdrawn_rows<'a>(sent: &Texts, controls: &Controls, shown: &'a RenderedForm) -> BTreeSet<&'a str> {
    let texts = &shown.state.texts;
    let disabled = controls.disabled.iter().map(|(name, _)| name).filter(|name| is_within_limits(name));
    let present = sent.offered.iter().chain(&sent.too_large).chain(disabled).chain(&shown.fields);
    let present = present.chain(&controls.present);
    let present = BTreeSet::from_iter(present.flat_map(|name| prefixes(name)));
    let is_stored = |list| texts.record.as_ref().is_some_and(|record| record.has(list));
    let earlier = shown.earlier_fields.iter().chain(&texts.offered).flat_map(|name| prefixes(name));
    let mut rows = BTreeSet::new();
    for row in earlier.filter(|row| !present.contains(row)) {
        if let Some((list, _)) = as_row(row)
            && !shown.lists.contains(list)
            && !texts.edits.lists.contains(list)
            && (present.contains(list) || !is_stored(list))
        {
            rows.insert(row);
        }
    }
    rows
}

fn is_too_large(texts: &Texts) -> bool {
    let edits = &texts.edits;
    let names = edits.edited.len() + edits.secrets.as_ref().map_or(0, BTreeSet::len);
    let stored = texts.record.as_ref().map_or(0, |record| bytes(&record.values));
    names > GROWTH_MAX * FIELDS_MAX || bytes(&texts.values) > stored + GROWTH_MAX * BYTES_MAX
}

fn bytes(values: &Values) -> usize {
    values.keys().chain(values.values().flatten()).map(|text| text.len() + size_of::<String>()).sum()
}

fn names(list: &[String]) -> impl Iterator<Item = &str> {
    list.iter().take(FIELDS_MAX).map(|name| base_name(name)).filter(|name| is_within_limits(name))
}
