//! Remembers the forms of a view's last render, and finds the one that an event continues (LV19).
//!
//! A view replaces its form with that of the event, so the event's form has to be whole. serde decodes it
//! without access to the view. So a render notes its forms in a value of the task, and decoding reads them.

use std::{
    cell::RefCell,
    collections::{BTreeSet, HashMap, HashSet},
    mem,
    sync::Arc,
};

use throng_runtime::__private::warn_limited;

use super::{
    Controls, State,
    admission::{Excess, FormOffer},
    base,
    mark::Mark,
    merge,
    names::is_in_row,
    row_token::{ChangedRows, RowTokens, SEPARATOR},
    texts::Texts,
};

/// How many records stay known after their last render. The rows of a stream are rendered only once.
const EARLIER_RECORDS_MAX: usize = 256;
const IDS_MAX: usize = 32;

tokio::task_local! {
    static RENDER: RefCell<Render>;
    static EVENT: RefCell<Decoding>;
}

/// The forms of one view.
#[derive(Default)]
pub(crate) struct RenderedForms {
    /// Those of the last render are first.
    forms: Vec<RenderedForm>,
    /// A misspelled field, in words for the programmer.
    pub(crate) mistake: Option<String>,
    /// What the last event had beyond the offer of its form.
    pub(crate) excess: Excess,
    /// It is there under the new defaults, where a form takes only what it has offered.
    row_tokens: Option<RowTokens>,
}

/// The event that is being decoded.
#[derive(Default)]
struct Decoding {
    forms: RenderedForms,
    controls: Controls,
    offer: Option<FormOffer>,
}

#[derive(Default)]
pub(super) struct RenderedForm {
    type_name: &'static str,
    pub(super) state: Arc<State>,
    is_earlier: bool,
    /// The names that `Form::field` was given.
    pub(super) fields: BTreeSet<String>,
    /// The fields inside rows that earlier renders of this record had.
    pub(super) earlier_fields: BTreeSet<String>,
    /// The names of the rendered controls, by their ids.
    pub(super) controls: HashMap<String, String>,
    /// The names that `Form::rows` was given.
    pub(super) lists: BTreeSet<String>,
}

#[derive(Default)]
struct Render {
    forms: Vec<RenderedForm>,
    /// By the address of the form's state.
    positions: HashMap<usize, usize>,
    row_tokens: Option<RowTokens>,
}

impl RenderedForms {
    pub(crate) fn new(row_tokens: Option<RowTokens>) -> RenderedForms {
        RenderedForms { row_tokens, ..RenderedForms::default() }
    }

    /// Runs a render, and notes its forms.
    pub(crate) fn during_render<T>(&mut self, render: impl FnOnce() -> T) -> T {
        let notes = Render { row_tokens: self.row_tokens.clone(), ..Render::default() };
        let (html, render) =
            RENDER.sync_scope(RefCell::new(notes), || (render(), RENDER.with(RefCell::take)));
        let previous = mem::replace(&mut self.forms, render.forms);
        self.check();
        self.keep_records(previous);
        html
    }

    /// Runs the decoding of an event. The script of release 0.1.3 tells nothing about its controls.
    pub(crate) fn during_decoding<T>(
        &mut self,
        claimed: Option<Controls>,
        offer: Option<FormOffer>,
        decode: impl FnOnce() -> T,
    ) -> T {
        self.excess = Excess::default();
        let controls = match &offer {
            Some(offer) if self.row_tokens.is_some() => Some(offer.correct(claimed)),
            _ => claimed,
        };
        let Some(controls) = controls else { return decode() };
        EVENT.sync_scope(RefCell::new(Decoding { forms: mem::take(self), controls, offer }), || {
            let event = decode();
            *self = EVENT.with(RefCell::take).forms;
            event
        })
    }

    /// Lays the texts of an event over the form that they continue. Returns that form too.
    fn complete(
        &mut self,
        type_name: &str,
        mut sent: Texts,
        controls: &Controls,
        offer: Option<&FormOffer>,
    ) -> (Texts, Option<&RenderedForm>) {
        merge::complete(&mut sent, controls);
        let enforced = if self.row_tokens.is_some() { offer } else { None };
        if let Some(offer) = enforced {
            self.excess = offer.admit(&mut sent, controls);
            sent.edits.keeps_cleared_texts = true;
        } else if let Some(offer) = offer.filter(|_| sent.changed.is_none()) {
            self.excess = offer.admit(&mut sent.clone(), controls);
        }
        // A client chooses the mark, and so could choose the record of another form.
        let is_own = |form: &&RenderedForm| {
            form.controls.is_empty() || enforced.is_none_or(|offer| offer.has_shown(form.mark()))
        };
        let Some(shown) = self.find(type_name, &sent, controls).filter(is_own) else {
            let has_record = |form: &RenderedForm| form.type_name == type_name && form.mark().is_some();
            let evades_record = enforced.is_some() && self.forms.iter().any(has_record);
            sent.edits.lost_record =
                if evades_record { controls.record } else { controls.incomplete_record(&sent) };
            return (sent, None);
        };
        let texts = &shown.state.texts;
        let rows = self.restore_from_page(texts, controls, &mut sent);
        if let Some(offer) = enforced {
            offer.keep_unshown(&mut sent, texts);
            offer.clear_withdrawn_choices(&mut sent, texts);
        }
        if enforced.is_some() && sent.changed.is_none() {
            sent.rendered = Some(shown.fields.clone());
        }
        (merge::merge(sent, controls, &rows, shown), Some(shown))
    }

    /// Uses what only the page knows of its form: the version of its record, and its changed rows.
    fn restore_from_page(&self, shown: &Texts, controls: &Controls, sent: &mut Texts) -> ChangedRows {
        let (Some(tokens), Some(attribute)) = (&self.row_tokens, &controls.rows) else {
            return ChangedRows::default();
        };
        let mut rows = ChangedRows::default();
        if controls.is_recovery()
            && let Some(token) = controls.row_token()
        {
            rows = tokens.open(token, shown).unwrap_or_default();
        }
        if let Some((_, page_base)) = attribute.split_once(SEPARATOR)
            && shown.record.as_ref().is_some_and(|record| tokens.base_of(record) != page_base)
        {
            base::rebase(tokens.base_key(), page_base, shown, controls, sent, &mut rows);
        }
        rows
    }

    fn check(&mut self) {
        let mut ids = HashSet::new();
        for form in &self.forms {
            self.mistake = self.mistake.take().or_else(|| form.misspelling(&form.state));
            if let Some(id) = form.controls.keys().find(|id| !ids.insert(*id)) {
                let advice = format!("{id:?} is repeated, so typed text can be lost: use `Field::id`");
                warn_limited(form.type_name, "two forms of a page have the same ids", &advice);
            }
        }
    }

    fn keep_records(&mut self, previous: Vec<RenderedForm>) {
        let marks =
            self.forms.iter().enumerate().filter_map(|(position, form)| Some((form.mark()?, position)));
        let positions: HashMap<_, _> = marks.collect();
        let forms_max = self.forms.len() + EARLIER_RECORDS_MAX;
        for mut form in previous {
            match form.mark().map(|mark| positions.get(&mark)) {
                Some(Some(&position)) => {
                    form.fields.retain(|name| is_in_row(name));
                    form.earlier_fields.append(&mut form.fields);
                    form.earlier_fields.retain(|name| !form.state.texts.get(name).is_empty());
                    self.forms[position].earlier_fields = form.earlier_fields;
                }
                Some(None) if self.forms.len() < forms_max => {
                    // What was typed has ended with the form.
                    if !form.is_earlier {
                        form.state = Arc::new(form.state.unedited());
                    }
                    self.forms.push(RenderedForm { is_earlier: true, ..form });
                }
                _ => {}
            }
        }
    }

    /// Whether another record has taken the place of the event's form.
    fn has_replaced(&self, type_name: &str, controls: &Controls) -> bool {
        let id = controls.record.map_or(0, |mark| mark.id);
        let mut current = self.forms.iter().filter(|form| form.type_name == type_name && !form.is_earlier);
        let in_its_place = current.find(|form| form.has_control_of(controls)).and_then(RenderedForm::mark);
        !controls.shares_names && in_its_place.is_some_and(|mark| mark.id != 0 && mark.id != id)
    }

    /// Tries the surest signs first. A record has another mark on another node, or after a change.
    fn find(&self, type_name: &str, sent: &Texts, controls: &Controls) -> Option<&RenderedForm> {
        let matching = |is_match: &dyn Fn(&RenderedForm) -> bool| {
            Vec::from_iter(self.forms.iter().filter(|form| form.type_name == type_name && is_match(form)))
        };
        let has_id = |form: &RenderedForm| form.has_control_of(controls);
        let same_record = matching(&|form| controls.record.is_some() && form.mark() == controls.record);
        let same_record = same_record.iter().find(|form| has_id(form)).or(same_record.first()).copied();
        let in_its_place =
            matching(&|form| !form.is_earlier && has_id(form) && controls.fit(sent, form.mark()));
        match (same_record, &in_its_place[..]) {
            // Only an id tells a newer version from another record.
            (Some(old), [new]) if old.is_earlier && new.mark().is_some_and(|mark| mark.id != 0) => {
                return Some(new);
            }
            (Some(form), _) | (None, &[form]) => return Some(form),
            _ if controls.record.is_some() => return None,
            _ => {}
        }
        let own_markup = matching(&|form| {
            let mut names = sent.offered.iter().chain(&controls.present);
            !form.is_earlier && form.controls.is_empty() && names.any(|name| form.fields.contains(name))
        });
        if let [form] = own_markup[..]
            && !controls.shares_names
        {
            return Some(form);
        }
        if own_markup.iter().any(|form| form.mark().is_some()) {
            let advice = "fields outside of the page are lost: render the controls with `Field::attrs`";
            warn_limited(type_name, "it is unclear which record a form edits", &advice);
        }
        None
    }
}

impl RenderedForm {
    fn has_control_of(&self, page: &Controls) -> bool {
        page.ids.iter().take(IDS_MAX).any(|id| self.controls.contains_key(id))
    }

    fn mark(&self) -> Option<Mark> {
        self.state.texts.record_mark()
    }

    /// An error may have a name of its own, if the page shows it.
    fn misspelling(&self, state: &State) -> Option<String> {
        let errors = state.errors.iter().chain(state.added_errors.iter()).map(|(name, _)| name);
        let unseen_errors = errors.filter(|name| !self.fields.contains(*name));
        let inputs = self.controls.values().chain(&self.lists).chain(&state.texts.assigned);
        let mut names = inputs.map(String::as_str).chain(unseen_errors);
        let (name, known) = names.find_map(|name| state.errors.shape.unknown_field(name))?;
        Some(format!(
            "`{}` has no field {name:?}, only {known:?}; begin a name with `_` if it is no part of the value",
            self.type_name
        ))
    }
}

/// Adds to what the running render has noted of a form. Does nothing outside of a render.
pub(super) fn note(type_name: &'static str, state: &Arc<State>, add: impl FnOnce(&mut RenderedForm)) {
    let _ = RENDER.try_with(|render| {
        let Render { forms, positions, .. } = &mut *render.borrow_mut();
        let position = *positions.entry(Arc::as_ptr(state).addr()).or_insert(forms.len());
        if position == forms.len() {
            forms.push(RenderedForm { type_name, state: state.clone(), ..RenderedForm::default() });
        }
        add(&mut forms[position]);
    });
}

/// Whether a view under the new defaults is being rendered.
pub(super) fn has_new_defaults() -> bool {
    RENDER.try_with(|render| render.borrow().row_tokens.is_some()).unwrap_or(false)
}

/// The token for the added and removed rows of a form that is being rendered.
pub(super) fn row_token(texts: &Texts) -> Option<String> {
    RENDER.try_with(|render| render.borrow().row_tokens.as_ref()?.attribute(texts)).ok()?
}

/// Whether the event that is being decoded comes from a form that now edits another record.
pub(super) fn is_outdated(type_name: &str) -> bool {
    EVENT
        .try_with(|event| {
            let Decoding { forms, controls, .. } = &*event.borrow();
            forms.has_replaced(type_name, controls)
        })
        .unwrap_or(false)
}

/// Completes the texts of the event that is being decoded, and passes them to `read`.
pub(super) fn receive(type_name: &str, sent: Texts, read: &mut dyn FnMut(Texts) -> Arc<State>) {
    let Ok(mut decoding) = EVENT.try_with(RefCell::take) else { return drop(read(sent)) };
    let Decoding { forms, controls, offer } = &mut decoding;
    let (texts, shown) = forms.complete(type_name, sent, controls, offer.as_ref());
    let state = read(texts);
    if let Some(shown) = shown {
        forms.mistake = shown.misspelling(&state);
    }
    EVENT.with(|event| event.replace(decoding));
}
