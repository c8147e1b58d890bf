//! The labelled controls that a field renders.

use std::fmt::Display;

use super::{Field, names::base_name, rendered};
use crate::{Html, html};

struct Choice {
    value: String,
    label: String,
    is_chosen: bool,
}

impl Field<'_> {
    /// Renders a labelled `<input>` of a type such as `text`, `email`, `password`, `number` or `date`.
    ///
    /// After a plain POST, a password is not rendered again.
    pub fn input(&self, kind: &str, label: &str) -> Html {
        self.labelled(label, html! { <input type={kind} {..self.attrs()} value={self.input_value(kind)}/> })
    }

    /// Renders a labelled `<textarea>`.
    pub fn textarea(&self, label: &str) -> Html {
        self.labelled(label, html! { <textarea {..self.attrs()}>{self.text()}</textarea> })
    }

    /// Renders a labelled checkbox, for a `bool`.
    pub fn checkbox(&self, label: &str) -> Html {
        let attributes = disabled_if_readonly(self.attrs());
        let is_disabled = attributes.iter().any(|(name, _)| *name == "disabled");
        // Without the hidden input, the browser would not tell whether an unticked box was used.
        html! {
            <div class="field field-checkbox">
                <input type="hidden" name={self.name()} value="false" disabled={is_disabled}/>
                <input type="checkbox" {..attributes} value="true" checked={self.is_checked()}/>
                {self.label(label)}
                {self.message()}
            </div>
        }
    }

    /// Renders a labelled `<select>` from pairs of a value and a label. The value `""` means no choice.
    pub fn select<V: Display, L: Display>(
        &self,
        label: &str,
        options: impl IntoIterator<Item = (V, L)>,
    ) -> Html {
        self.labelled(label, self.menu(&self.choices(options)))
    }

    /// Renders a group of radio buttons from pairs of a value and a label.
    pub fn radios<V: Display, L: Display>(
        &self,
        label: &str,
        options: impl IntoIterator<Item = (V, L)>,
    ) -> Html {
        self.group("radio", label, &self.choices(options))
    }

    /// Renders a group of checkboxes from pairs of a value and a label, for a `Vec` or a set.
    pub fn checkboxes<V: Display, L: Display>(
        &self,
        label: &str,
        options: impl IntoIterator<Item = (V, L)>,
    ) -> Html {
        self.group("checkbox", label, &self.choices(options))
    }

    fn choices<V: Display, L: Display>(&self, options: impl IntoIterator<Item = (V, L)>) -> Vec<Choice> {
        let choice = |(value, label): (V, L)| {
            let value = value.to_string();
            Choice { is_chosen: self.texts().contains(&value), value, label: label.to_string() }
        };
        let choices = Vec::from_iter(options.into_iter().map(choice));
        if let Some(record) = &self.state.texts.record {
            record
                .note_options(base_name(self.name()), &choices.iter().map(|choice| &*choice.value).collect());
        }
        choices
    }

    fn menu(&self, choices: &[Choice]) -> Html {
        // The browser would replace such a value by the first option.
        let unlisted = self.state.texts.unlisted(base_name(self.name()));
        let texts = &self.state.texts;
        let is_as_stored =
            texts.record.is_some() && self.text() == texts.stored(base_name(self.name())).concat();
        let lacks_choice = is_as_stored
            && unlisted.is_empty()
            && !choices.iter().any(|choice| choice.is_chosen || choice.value.is_empty())
            && rendered::has_new_defaults();
        // A stored value that has left the options must not hide behind a blank.
        let withdrawn = if self.text() == "0" { "" } else { self.text() };
        let attributes = disabled_if_readonly(self.attrs());
        let shows_blank = lacks_choice && attributes.iter().all(|(name, _)| *name != "multiple");
        html! {
            <select {..attributes}>
                <option if={shows_blank} value={self.text()} selected>{withdrawn}</option>
                <option for={choice in choices} value={choice.value} selected={choice.is_chosen}>
                    {choice.label}
                </option>
                <option for={text in &unlisted} value={text} selected>{text}</option>
            </select>
        }
    }

    fn group(&self, kind: &str, label: &str, choices: &[Choice]) -> Html {
        let attrs = |index: usize| disabled_if_readonly(self.attrs_with_id(format!("{}-{index}", self.id)));
        html! {
            <fieldset class="field" id={self.id}>
                <legend>{label}</legend>
                <label for={(index, choice) in choices.iter().enumerate()}>
                    <input type={kind} {..attrs(index)} value={choice.value} checked={choice.is_chosen}/>
                    {choice.label}
                </label>
                {self.message()}
            </fieldset>
        }
    }

    fn labelled(&self, label: &str, control: Html) -> Html {
        html! { <div class="field">{self.label(label)}{control}{self.message()}</div> }
    }

    fn label(&self, label: &str) -> Html {
        html! { <label for={self.id}>{label}</label> }
    }

    /// The element is there without an error too, because screen readers announce only its changes.
    fn message(&self) -> Html {
        html! { <div class="field-error" id={self.error_id()} aria-live="polite">{self.error()}</div> }
    }
}

/// Browsers ignore `readonly` on boxes and selects.
fn disabled_if_readonly(mut attributes: Vec<(&'static str, String)>) -> Vec<(&'static str, String)> {
    if let Some((name, _)) = attributes.iter_mut().find(|(name, _)| *name == "readonly")
        && rendered::has_new_defaults()
    {
        *name = "disabled";
    }
    attributes
}

pub(super) fn alert(error: Option<&str>) -> Html {
    html! { <div class="form-error" role="alert">{error}</div> }
}
