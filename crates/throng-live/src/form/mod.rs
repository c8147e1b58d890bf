//! Forms: the typed text, the errors of the fields, and the value.
//!
//! ```text
//! "a[b]=1" ─► texts ─► admission ─► merge ─► tree ─► passes ─► Validate ─► Form ─► Field ─► controls
//!                          ▲          ▲                                              │         │
//!                          │          └──────────────── rendered ◄───────────────────┘         │
//!                          └─────────────────────────── offered ◄──────────────────────────────┘
//! ```

mod admission;
mod base;
mod blanks;
mod changes;
mod controls;
mod edit;
mod encoding;
mod errors;
mod extract;
mod field;
mod mark;
mod merge;
mod names;
mod number;
mod offered;
mod other_types;
mod passes;
mod query;
mod reader;
mod record;
mod rendered;
mod row_token;
mod shape;
mod taken;
#[cfg(test)]
mod tests;
mod texts;
mod tree;
mod untyped;

use std::{any::type_name, fmt, mem, sync::Arc};

use serde::{Serialize, de::DeserializeOwned};

pub(crate) use self::{
    admission::{FormOffer, SentTexts},
    encoding::with_records,
    merge::Controls,
    offered::{OfferedForm, text_hash},
    rendered::RenderedForms,
    row_token::RowTokens,
    taken::TakenForms,
};
use self::{
    blanks::Blanks,
    names::{base_name, child_name},
    record::Record,
    texts::{Origin, Texts},
};
pub use self::{
    changes::{Changes, Conflict},
    errors::{FormErrors, Validate},
    field::Field,
    query::Query,
};
use crate::{Html, event::Placeholder, language::translate};

/// The name under which the whole form has its error.
const WHOLE_FORM: &str = "";

/// A form: the text as typed, an error for each invalid field, and a `T` if there are no errors.
///
/// ```
/// use throng_live::{Form, Validate};
///
/// #[derive(serde::Deserialize)]
/// struct Order {
///     dish: String,
///     count: u8,
/// }
///
/// impl Validate for Order {}
///
/// let form = Form::<Order>::parse("dish=&count=two");
/// assert_eq!(form.field("dish").error(), Some("Fill in this field."));
/// assert_eq!(form.field("count").error(), Some("Enter a whole number."));
/// assert_eq!(form.field("count").text(), "two");
/// assert_eq!(Form::<Order>::parse("dish=Soup&count=2").value().unwrap().count, 2);
/// ```
///
/// # Types
///
/// A blank field counts as absent: it is `None`, `false`, an empty list, its `#[serde(default)]`, or else
/// an error. A box that the user has unticked is never its default. Nested names are `address[city]`,
/// `tags[]` and `lines[0][count]`.
///
/// The error of a type's own `Deserialize` or `TryFrom` is shown if it is a sentence, with a capital letter
/// and a full stop. Other errors are written for programmers, and become "Enter a valid value."
///
/// Enums have unit variants. Under `#[serde(flatten)]`, `tag` and `untagged`, and within a
/// `serde_json::Value`, serde hides the types of the fields. A number, a boolean or a list of the edited
/// record keeps its kind there. Any other field is read as text; use nested names instead.
///
/// # Saving
///
/// A form serializes as its text, without passwords. `View::keep` also saves the value of `Form::new`. It is
/// validated again when it is deserialized, and loses the errors of [`add_error`](Form::add_error).
#[derive(Clone)]
pub struct Form<T> {
    // Boxed, because a form is a variant of the view's events.
    value: Option<Box<T>>,
    state: Arc<State>,
    /// Replaces `state` once it is filled.
    restored: Option<taken::Slot>,
}

/// The part of a form that does not depend on its type.
#[derive(Clone, Default, PartialEq)]
struct State {
    texts: Texts,
    /// Errors that are shown once their field is used.
    errors: FormErrors,
    /// Errors that are always shown: exceeded limits, and those of `add_error`.
    added_errors: FormErrors,
}

impl<T: DeserializeOwned + Validate> Form<T> {
    /// Returns a form that is filled in with `value`, and whose fields are not yet used.
    ///
    /// The events of a view that renders it keep the fields that the page does not offer.
    ///
    /// # Panics
    ///
    /// If `value` cannot be serialized as JSON.
    pub fn new(value: &T) -> Self
    where
        T: Serialize,
    {
        let json = serde_json::to_string(value).expect("a form's value serializes as JSON");
        Self::read(Texts::of_record(Arc::new(Record::new(json))))
    }

    /// Reads and validates URL-encoded text, as a browser sends it.
    pub fn parse(encoded: &str) -> Self {
        Self::read(Texts::parse(encoded.as_bytes(), Origin::Event))
    }

    /// Sets a field, a struct or a list, and validates again. It removes the errors of `add_error`.
    ///
    /// # Panics
    ///
    /// If `value` cannot be serialized as JSON.
    pub fn set(&mut self, name: &str, value: impl Serialize) {
        let json = serde_json::to_string(&value).expect("a field's value serializes as JSON");
        self.edit(|texts| texts.set(base_name(name), &json));
    }

    /// Adds a blank row at the end of a list, and returns its name, such as `lines[2]`.
    pub fn add_row(&mut self, list: &str) -> String {
        self.edit(|texts| texts.add_row(base_name(list)))
    }

    /// Removes one of the [`rows`](Form::rows). The others keep their names. An unknown name is ignored.
    pub fn remove_row(&mut self, row: &str) {
        self.edit(|texts| texts.remove_row(row));
    }

    fn edit<R>(&mut self, change: impl FnOnce(&mut Texts) -> R) -> R {
        let mut texts = self.state().texts.clone();
        let result = change(&mut texts);
        *self = Self::read(texts);
        result
    }

    fn read(texts: Texts) -> Self {
        if texts == Texts::default() && texts.edits.edited.is_empty() {
            return Self::default();
        }
        let (mut value, mut errors) = Self::deserialize_texts(&texts, None);
        if errors.is_empty()
            && let Some(exact) = Self::read_blanks(&texts)
        {
            value = Some(exact);
        }
        let mut added_errors = texts.limit_errors();
        errors.reword(T::reword);
        added_errors.reword(T::reword);
        if let Some(value) = &value {
            value.validate(&mut errors);
        }
        if !errors.is_empty() || !added_errors.is_empty() {
            value = None;
        }
        let mut state = State { texts, errors, added_errors };
        state.report_hidden_error();
        Form { value, state: Arc::new(state), restored: None }
    }

    /// Reads a valid form again, with the right meaning for each blank field.
    fn read_blanks(texts: &Texts) -> Option<Box<T>> {
        let mut blanks = Blanks::of(texts)?;
        loop {
            let (value, errors) = Self::deserialize_texts(texts, Some(&blanks));
            if errors.is_empty() {
                return value;
            }
            blanks.give_up(&errors).then_some(())?;
        }
    }

    fn deserialize_texts(texts: &Texts, blanks: Option<&Blanks>) -> (Option<Box<T>>, FormErrors) {
        let mut value = None;
        let errors = passes::run(texts, blanks, T::SUBSTITUTES, &mut |reader| {
            value = Some(Box::new(T::deserialize(reader)?));
            Ok(())
        });
        (value, errors)
    }
}

impl<T> Form<T> {
    /// Returns the value and empties the form. An invalid form stays as it is.
    ///
    /// If the event then fails because of [overload](crate::LiveView#overload), the form gets its text back.
    /// The value comes with the next submit.
    pub fn take(&mut self) -> Option<T> {
        let value = self.value.take()?;
        self.restored = TakenForms::remember(mem::take(&mut self.state));
        Some(*value)
    }

    /// Shows an error at a field, and removes the value. The name is that of [`field`](Form::field), and `""`
    /// means the whole form.
    pub fn add_error(&mut self, name: &str, message: impl Into<String>) {
        if let Some(state) = self.restored.take().as_ref().and_then(|slot| slot.get()) {
            self.state.clone_from(state);
        }
        Arc::make_mut(&mut self.state).added_errors.add(name, message);
        self.value = None;
    }

    /// Shows the error of a record's field, such as a taken unique value.
    ///
    /// # Errors
    ///
    /// Returns any other error.
    #[cfg(feature = "durable")]
    pub fn show_error(&mut self, error: throng_runtime::CallError) -> Result<(), throng_runtime::CallError> {
        let refused = throng_durable::records::FieldError::of_call(&error).ok_or(error)?;
        self.add_error(&refused.field, translate(refused.message));
        Ok(())
    }

    /// Returns the value, unless the form has an error or is still the empty default.
    pub fn value(&self) -> Option<&T> {
        self.value.as_deref()
    }

    /// Returns the field with this name, such as `title` or `address[city]`.
    pub fn field(&self, name: impl Into<String>) -> Field<'_> {
        Field::new(self.state(), type_name::<T>(), name.into())
    }

    /// Returns the names of a list's rows, such as `lines[0]` and `lines[2]`. They serve as keys too.
    pub fn rows(&self, list: &str) -> Vec<String> {
        let list = base_name(list);
        rendered::note(type_name::<T>(), self.state(), |form| {
            form.lists.insert(list.to_owned());
        });
        self.state()
            .texts
            .row_numbers(list)
            .iter()
            .map(|number| child_name(list, &number.to_string()))
            .collect()
    }

    /// Returns the name of the field that the user has changed. It is `None` for a submit, and for the form
    /// that a page sends after a reconnect.
    pub fn changed(&self) -> Option<&str> {
        self.state().texts.changed.as_deref().filter(|name| !name.is_empty())
    }

    /// Returns the names and messages of all errors, also those of unused fields.
    pub fn errors(&self) -> impl Iterator<Item = (&str, &str)> {
        let added = &self.state().added_errors;
        added.iter().chain(self.state().errors.iter().filter(|(name, _)| added.get(name).is_none()))
    }

    /// Renders the error of the whole form, in a `.form-error` that is otherwise empty.
    pub fn alert(&self) -> Html {
        controls::alert(self.field(WHOLE_FORM).error())
    }

    fn state(&self) -> &Arc<State> {
        self.restored.as_ref().and_then(|slot| slot.get()).unwrap_or(&self.state)
    }
}

impl State {
    /// Explains a submit that fails only for fields outside of the page.
    fn report_hidden_error(&mut self) {
        let Texts { offered, changed, values, unused, rendered, .. } = &self.texts;
        let is_submit = changed.is_none() && unused.is_empty() && !offered.is_empty();
        let is_unrendered = |name: &str| rendered.as_ref().is_some_and(|fields| !fields.contains(name));
        let is_hidden = |name: &str| {
            !offered.contains(name)
                && name != WHOLE_FORM
                && (values.contains_key(name) || is_unrendered(name))
        };
        let Some((name, message)) = self.errors.iter().next() else { return };
        if is_submit && self.errors.iter().all(|(name, _)| is_hidden(name)) {
            let hint = translate("Check the field “{name}”.").replace("{name}", &translate(name));
            self.errors.add(WHOLE_FORM, format!("{hint} {message}"));
        }
    }

    fn unedited(&self) -> State {
        let mut texts = self.texts.record.clone().map(Texts::of_record).unwrap_or_default();
        texts.edits.lost_record = self.texts.edits.lost_record;
        State { texts, ..State::default() }
    }
}

impl<T: PartialEq> PartialEq for Form<T> {
    fn eq(&self, other: &Self) -> bool {
        self.value == other.value && self.state() == other.state()
    }
}

impl<T> Default for Form<T> {
    fn default() -> Self {
        Form { value: None, state: Arc::default(), restored: None }
    }
}

impl<T> Placeholder for Form<T> {
    fn placeholder() -> Self {
        Self::default()
    }
}

/// Shows the names of the invalid fields, and no typed text.
impl<T> fmt::Debug for Form<T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let invalid: Vec<_> = self.errors().map(|(name, _)| name).collect();
        formatter.debug_struct("Form").field("invalid", &invalid).finish_non_exhaustive()
    }
}
