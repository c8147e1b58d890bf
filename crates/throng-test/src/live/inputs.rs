//! What the user has entered into a page, and the encoding of its forms (pure).

use std::collections::{BTreeMap, BTreeSet};

use url::form_urlencoded::Serializer;

use super::document::{Document, Element};

const FIELDS: &str = "input, select, textarea";

/// Identifies an input across renders.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    form: Option<String>,
    name: String,
    id: Option<String>,
    /// Tells apart the boxes of one name.
    choice: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Inputs {
    /// An unticked box has no value.
    entered: BTreeMap<Key, Option<String>>,
    used: BTreeSet<(Option<String>, String)>,
    focus: Option<Key>,
}

impl Key {
    fn of(input: &Element) -> Key {
        Key {
            form: input.form.clone(),
            name: input.name().to_owned(),
            id: input.attribute("id").map(str::to_owned),
            choice: input.is_checkable().then(|| ticked_value(input)),
        }
    }
}

impl Inputs {
    pub(super) fn fill(&mut self, input: &Element, text: &str) {
        self.entered.insert(Key::of(input), Some(text.to_owned()));
        self.focus = Some(Key::of(input));
        self.mark_used(input);
    }

    /// Toggles a checkbox, or chooses a radio button.
    pub(super) fn tick(&mut self, input: &Element, document: &Document) {
        if input.kind() == "radio" {
            for other in fields(document, input).iter().filter(|other| other.name() == input.name()) {
                self.entered.insert(Key::of(other), None);
            }
        }
        let value = self.values(input).is_empty().then(|| ticked_value(input));
        self.entered.insert(Key::of(input), value);
        self.mark_used(input);
    }

    pub(super) fn blur(&mut self) {
        self.focus = None;
    }

    pub(super) fn mark_submitted(&mut self, form: &Element, document: &Document) {
        self.blur();
        for field in fields(document, form) {
            self.mark_used(&field);
        }
    }

    fn mark_used(&mut self, input: &Element) {
        self.used.insert((input.form.clone(), input.name().to_owned()));
    }

    /// After a render, each input without the focus shows the server's value, as with the real client.
    pub(super) fn rendered(&mut self, old: &Document, document: &Document) {
        if self.used.is_empty() {
            return;
        }
        let present = Vec::from_iter(document.select(FIELDS).iter().map(Key::of));
        self.entered.retain(|key, _| self.focus.as_ref() == Some(key) && present.contains(key));
        self.used.retain(|(form, name)| present.iter().any(|key| key.form == *form && key.name == *name));
        // The fields of a form that the view has reset count as unused again.
        let were_initial = Vec::from_iter(old.select("[data-initial]").iter().map(Key::of));
        for key in document.select("[data-initial]").iter().map(Key::of) {
            if !were_initial.contains(&key) {
                self.used.remove(&(key.form, key.name));
            }
        }
    }

    pub(super) fn values(&self, input: &Element) -> Vec<String> {
        if let Some(entered) = self.entered.get(&Key::of(input)) {
            return Vec::from_iter(entered.clone());
        }
        if input.is_checkable() {
            return Vec::from_iter(input.has("checked").then(|| ticked_value(input)));
        }
        if input.tag == "select" { input.values.clone() } else { vec![input.values.concat()] }
    }

    /// Encodes fields for a URL. A visible field that was not used gets an `_unused_` twin.
    pub(super) fn encode(&self, fields: &[Element]) -> String {
        let mut encoded = Serializer::new(String::new());
        for field in fields {
            let name = field.name();
            let is_visible = |other: &Element| other.name() == name && other.kind() != "hidden";
            let is_used = self.used.contains(&(field.form.clone(), name.to_owned()));
            for value in self.values(field) {
                if field.is_field() && !is_used && fields.iter().any(is_visible) {
                    encoded.append_pair(&unused_twin(name), "");
                }
                encoded.append_pair(name, &value);
            }
        }
        encoded.finish()
    }
}

/// The fields that are sent with the form of `member`, which may be the form itself.
pub(super) fn fields(document: &Document, member: &Element) -> Vec<Element> {
    let mut fields = document.select(FIELDS);
    fields.retain(|field| field.form == member.form && field.is_field());
    fields.retain(|field| field.has("name") && !field.has("disabled"));
    fields
}

fn ticked_value(input: &Element) -> String {
    input.attribute("value").unwrap_or("on").to_owned()
}

/// `user[tags][]` becomes `user[_unused_tags][]`.
fn unused_twin(name: &str) -> String {
    let last_key = name.trim_end_matches("[]").rfind('[').map_or(0, |bracket| bracket + 1);
    let (parents, key) = name.split_at(last_key);
    format!("{parents}_unused_{key}")
}
