//! Limits the fields of an event to what its form has offered (pure, LV25).

use std::{collections::BTreeSet, mem, sync::Arc};

use super::{
    Controls,
    mark::Mark,
    names::base_name,
    offered::{OfferedField, OfferedForm, text_hash},
    texts::{Origin, Texts},
};

/// The form that has sent an event, as the server has rendered it.
#[derive(Clone, Default)]
pub(crate) struct FormOffer {
    pub(crate) form: Arc<OfferedForm>,
    /// All its recent renders. An event may have crossed the last one.
    pub(crate) versions: Vec<Arc<OfferedForm>>,
    /// Whether another form of the page has a field of the same name.
    pub(crate) shares_names: bool,
}

/// The fields of an event, for finding its form.
pub(crate) struct SentTexts(Texts);

/// What an event had beyond the offer.
#[derive(Default)]
pub(crate) struct Excess {
    /// Whether a text was left out.
    pub(crate) has_texts: bool,
    /// A field that no recent render has offered with that text. No crossing of messages explains it.
    pub(crate) foreign_field: Option<String>,
}

impl FormOffer {
    /// Replaces what a client says about the controls, where the server knows it.
    pub(super) fn correct(&self, claimed: Option<Controls>) -> Controls {
        let form = &self.form;
        let claimed = claimed.unwrap_or_default();
        // The page may lack boxes of the last render, so their silence says nothing.
        let claimed_choices = BTreeSet::from_iter(claimed.choices.iter().map(|name| base_name(name)));
        let names = |is_wanted: &dyn Fn(&str, &OfferedField) -> bool| {
            let fields = form.fields.iter().filter(|(name, field)| is_wanted(name, field));
            Vec::from_iter(fields.map(|(name, _)| name.clone()))
        };
        let disabled = form
            .fields
            .iter()
            .flat_map(|(name, field)| field.disabled.iter().map(|ticked| (name.clone(), ticked.clone())));
        Controls {
            ids: form.ids.clone(),
            record: claimed.record.or(form.mark),
            shares_names: self.shares_names,
            removed: Vec::new(),
            secrets: names(&|_, field| field.is_secret),
            choices: names(&|name, field| field.is_multiple_choice && claimed_choices.contains(name)),
            buttons: names(&|_, field| field.is_button),
            disabled: disabled.collect(),
            present: names(&|_, _| true),
            ..claimed
        }
    }

    /// Removes the texts that no control could have sent, and restores those that cannot change.
    pub(super) fn admit(&self, sent: &mut Texts, controls: &Controls) -> Excess {
        let mut excess = Excess::default();
        let is_submit = sent.changed.is_none();
        for (name, texts) in mem::take(&mut sent.values) {
            let field = self.form.fields.get(&name).filter(|field| field.is_enabled());
            if field.is_some_and(|field| field.accepts(&texts)) {
                sent.values.insert(name, texts);
                continue;
            }
            match field {
                Some(field) if field.texts_max > 0 => _ = sent.unlisted_choices.insert(name.clone()),
                // The other texts may be meant for what the hidden input has named before.
                Some(field) if field.is_hidden => {
                    sent.is_outdated |= is_submit;
                    if controls.is_recovery() && !name.starts_with('_') {
                        sent.edits.lost_fields.insert(name.clone());
                    }
                }
                // A browser adjusts the text of a read-only input.
                Some(_) => continue,
                None => {}
            }
            excess.has_texts = true;
            let was_offered =
                |form: &Arc<OfferedForm>| form.fields.get(&name).is_some_and(|old| old.accepts(&texts));
            if is_submit && !name.starts_with('_') && !self.versions.iter().any(was_offered) {
                excess.foreign_field.get_or_insert(name);
            }
        }
        for (name, field) in &self.form.fields {
            // The hidden input of a checkbox, or of a stream's row, may not be in the page.
            let is_in_page =
                sent.values.contains_key(name) || !(field.is_multiple_choice || field.is_streamed);
            if !field.fixed.is_empty()
                && is_in_page
                && controls.covers(name)
                && !sent.unlisted_choices.contains(name)
            {
                let texts = sent.values.entry(name.clone()).or_default();
                let missing =
                    Vec::from_iter(field.fixed.iter().filter(|text| !texts.contains(text)).cloned());
                texts.splice(..0, missing);
            }
        }
        sent.offered = sent.values.keys().cloned().collect();
        sent.edits.edited = sent.offered.clone();
        excess
    }

    /// Keeps the stored values that a select or a group of boxes could not show.
    pub(super) fn keep_unshown(&self, sent: &mut Texts, shown: &Texts) {
        for (name, field) in &self.form.fields {
            if !shown.is_from_record(name) {
                continue;
            }
            let Some(texts) = sent.values.get_mut(name) else {
                continue;
            };
            let is_implicit = matches!(&texts[..], [text] if Some(text_hash(text)) == field.implicit_option);
            if is_implicit && sent.changed.as_ref() != Some(name) {
                sent.values.remove(name);
            }
        }
        for (name, field) in self.form.fields.iter().filter(|(_, field)| field.is_multiple_choice) {
            let Some(texts) = sent.values.get_mut(name) else { continue };
            // The user has removed the others while a select showed them.
            for stored in shown.stored(name).iter().filter(|stored| shown.get(name).contains(stored)) {
                let is_of_one_box = ["", "true", "false"].contains(&stored.as_str());
                if !is_of_one_box && !field.offers(stored) && !texts.contains(stored) {
                    texts.push(stored.clone());
                }
            }
        }
    }

    /// Clears each radio button that the user had chosen, and whose option has gone. A browser sends nothing.
    pub(super) fn clear_withdrawn_choices(&self, sent: &mut Texts, shown: &Texts) {
        for (name, field) in self.form.fields.iter().filter(|(_, field)| field.is_radio && !field.is_streamed)
        {
            let is_withdrawn = |text: &String| !text.is_empty() && !field.offers(text);
            if !shown.is_from_record(name)
                && field.disabled.is_empty()
                && shown.get(name).iter().any(is_withdrawn)
            {
                sent.values.entry(name.clone()).or_default();
            }
        }
    }

    /// Whether this form has shown the record with this mark.
    pub(super) fn has_shown(&self, record: Option<Mark>) -> bool {
        self.versions.iter().any(|form| form.mark == record)
    }
}

impl OfferedForm {
    /// Whether a browser could have sent these texts from this form.
    pub(crate) fn accepts(&self, sent: &SentTexts) -> bool {
        sent.0
            .values
            .iter()
            .all(|(name, texts)| self.fields.get(name).is_some_and(|field| field.accepts(texts)))
    }
}

impl SentTexts {
    pub(crate) fn parse(encoded: &str) -> SentTexts {
        SentTexts(Texts::parse(encoded.as_bytes(), Origin::Event))
    }
}

impl OfferedField {
    fn accepts(&self, texts: &[String]) -> bool {
        let chosen = texts.iter().filter(|text| !self.fixed.contains(text));
        self.is_enabled()
            && texts.len() <= self.texts_max.saturating_add(self.fixed.len())
            && chosen.clone().count() <= self.texts_max
            && chosen.into_iter().all(|text| self.offers(text))
    }

    fn offers(&self, text: &str) -> bool {
        self.takes_any_text || self.options.contains(&text_hash(text))
    }
}
