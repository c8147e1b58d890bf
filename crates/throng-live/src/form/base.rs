//! Moves a page's texts onto a newer version of its record, as after a reconnect (pure, LV27). Version 1.
//!
//! The new view knows only the newer version. Without more, each difference would count as the user's edit,
//! and undo what another user has saved. So the page has a keyed hash of each field of its version, its
//! *base*. A client that forges it can only drop its own texts, or cause a conflict.

use std::collections::{BTreeMap, BTreeSet};

use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use siphasher::sip::SipHasher13;

use super::{
    Controls,
    names::{Values, as_row, child_name, inside, prefixes, texts_of},
    row_token::ChangedRows,
    texts::Texts,
};

/// The fields of a larger record have no base. It is far above the fields that an event can have.
const FIELDS_MAX: usize = 8_000;

/// Keeps a page from guessing the fields that it does not show. All nodes have the same.
#[derive(Clone, Copy)]
pub(super) struct BaseKey(pub(super) u64, pub(super) u64);

/// The hash of each field's texts, by the hash of its name.
struct Base {
    key: BaseKey,
    fields: BTreeMap<u32, u32>,
}

impl BaseKey {
    /// The base of a record, as text. Texts of several bases can be joined by dots: the last entry counts.
    pub(super) fn encode(self, values: &Values) -> String {
        let mut bytes = Vec::new();
        let mut add = |name: &str, texts: &[String]| {
            bytes
                .extend([self.hash(name), self.hash_texts(name, texts)].map(u32::to_le_bytes).as_flattened());
        };
        for (name, texts) in values.iter().take(FIELDS_MAX) {
            add(name, texts);
            let items = if texts.len() > 1 { &texts[..] } else { &[] };
            for (index, text) in items.iter().enumerate().take(FIELDS_MAX) {
                add(&child_name(name, &index.to_string()), std::slice::from_ref(text));
            }
        }
        BASE64_URL_SAFE_NO_PAD.encode(bytes)
    }

    /// Entries that fit no text, so that a conflict of these fields survives a further reconnect.
    pub(super) fn encode_conflicts(self, names: &BTreeSet<String>) -> String {
        let entries = names.iter().flat_map(|name| [self.hash(name), 0]);
        BASE64_URL_SAFE_NO_PAD.encode(Vec::from_iter(entries.flat_map(u32::to_le_bytes)))
    }

    fn decode(self, text: &str) -> Option<Base> {
        let mut fields = BTreeMap::new();
        for part in text.split('.') {
            let bytes = BASE64_URL_SAFE_NO_PAD.decode(part).ok()?;
            for [name, texts] in bytes.as_chunks::<4>().0.as_chunks::<2>().0 {
                fields.insert(u32::from_le_bytes(*name), u32::from_le_bytes(*texts));
            }
        }
        Some(Base { key: self, fields })
    }

    fn hash(self, text: &str) -> u32 {
        SipHasher13::new_with_keys(self.0, self.1).hash(text.as_bytes()) as u32
    }

    /// A control that is untouched sends texts with the hash of the stored ones.
    fn hash_texts(self, name: &str, texts: &[String]) -> u32 {
        let is_one_box = texts.iter().all(|text| ["", "true", "false", "on"].contains(&text.as_str()));
        if is_one_box {
            let is_ticked = texts.last().is_some_and(|text| text == "true" || text == "on");
            return self.hash(&format!("{name}\0{is_ticked}"));
        }
        let mut filled = Vec::from_iter(texts.iter().map(String::as_str).filter(|text| !text.is_empty()));
        filled.sort_unstable();
        self.hash(&format!("{name}\0{}", filled.join("\0").replace("\r\n", "\n")))
    }
}

impl Base {
    /// Whether the page's version had these texts in a field.
    fn has(&self, name: &str, texts: &[String]) -> bool {
        match (self.fields.get(&self.key.hash(name)), as_row(name)) {
            (Some(hash), _) => *hash == self.key.hash_texts(name, texts),
            // A list of one item has no entries of its items.
            (None, Some((list, 0))) => self.has(list, texts),
            (None, _) => self.key.hash_texts(name, texts) == self.key.hash_texts(name, &[]),
        }
    }

    fn has_conflict(&self, name: &str) -> bool {
        self.fields.get(&self.key.hash(name)) == Some(&0)
    }

    /// Whether a field is in a row that may be another row now, because it has changed and has no id.
    fn is_in_other_row(&self, name: &str, current: &Values) -> bool {
        prefixes(name).filter(|row| as_row(row).is_some()).any(|row| {
            let mut fields = inside(current, row).peekable();
            match fields.peek() {
                _ if current.contains_key(&child_name(row, "id")) => false,
                Some(_) => fields.any(|(name, texts)| !self.has(name, texts)),
                None => !self.has(row, texts_of(current, row)),
            }
        })
    }
}

/// Removes the texts that the user has not changed and another edit has. Notes the fields that both have
/// changed, unless the event has only crossed a render: the other edit is then mostly the user's own save.
pub(super) fn rebase(
    key: BaseKey,
    page_base: &str,
    shown: &Texts,
    controls: &Controls,
    sent: &mut Texts,
    rows: &mut ChangedRows,
) {
    let (Some(base), Some(record)) = (key.decode(page_base), &shown.record) else { return };
    if record.values.len() > FIELDS_MAX {
        return;
    }
    let current = &record.values;
    // A browser adjusts some texts, such as that of a colour.
    let rendered = controls.untouched.iter().filter_map(|(name, text)| Some((name, text.as_ref()?)));
    let rendered = BTreeMap::from_iter(rendered);
    let Texts { values, edits, unused, .. } = sent;
    values.retain(|name, texts| {
        let stored = texts_of(current, name);
        let original = rendered.get(name).map_or(&texts[..], |text| std::slice::from_ref(*text));
        let is_blank_secret = controls.secrets.contains(name) && texts.concat().is_empty();
        // After a reconnect, a page counts all its fields as unused again.
        let is_unused = unused.contains(name) && !base.has_conflict(name);
        if base.has(name, original) || is_unused || is_blank_secret {
            return base.has(name, stored);
        }
        if !controls.is_recovery() || !shown.is_from_record(name) {
            return true;
        }
        if base.is_in_other_row(name, current) {
            edits.lost_fields.insert(name.clone());
            return false;
        }
        if !base.has(name, stored) && key.hash_texts(name, texts) != key.hash_texts(name, stored) {
            edits.contested.insert(name.clone());
        }
        true
    });
    for row in rows.removed.extract_if(.., |row| base.is_in_other_row(row, current)) {
        edits.lost_fields.insert(row);
    }
}
