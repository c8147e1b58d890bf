//! One field of a form: its text, its error and its attributes.

use std::{
    fmt::{self, Display},
    sync::Arc,
};

use super::{
    State,
    names::{base_name, prefixes},
    rendered,
    texts::Origin,
    untyped::boolean,
};

pub(super) type Attributes = Vec<(&'static str, String)>;

/// One field of a [`Form`](super::Form). It renders a labelled control, or gives the parts for other markup.
///
/// ```
/// use throng_live::{Form, Html, html};
///
/// # struct Profile;
/// let form = Form::<Profile>::default();
/// let name = form.field("name");
/// let fields: Html = html! {
///     {form.field("email").attr("autocomplete", "email").input("email", "Email")}
///
///     <label>"Name" <input {..name.attrs()} value={name.text()}/></label>
///     <p id={name.error_id()}>{name.error()}</p>
/// };
/// ```
#[derive(Clone)]
#[must_use]
pub struct Field<'a> {
    pub(super) state: &'a Arc<State>,
    type_name: &'static str,
    name: String,
    pub(super) id: String,
    attributes: Attributes,
}

impl<'a> Field<'a> {
    pub(super) fn new(state: &'a Arc<State>, type_name: &'static str, name: String) -> Self {
        rendered::note(type_name, state, |form| {
            form.fields.insert(base_name(&name).to_owned());
        });
        Field { state, type_name, id: default_id(type_name, &name), name, attributes: Vec::new() }
    }

    /// Sets the id of the control. The default is `order-address-city` for `address[city]` of an `Order`.
    pub fn id(mut self, id: impl Into<String>) -> Self {
        self.id = id.into();
        self
    }

    /// Adds an attribute to the control. One such as `required` has the value `""`.
    pub fn attr(mut self, name: &'static str, value: impl Display) -> Self {
        if name == "id" {
            return self.id(value.to_string());
        }
        let value = value.to_string();
        // A browser takes each value of these attributes as true.
        let is_boolean =
            ["autofocus", "checked", "disabled", "hidden", "inert", "multiple", "readonly", "required"]
                .contains(&name);
        if !(is_boolean && value == "false") {
            self.attributes.push((name, value));
        }
        self
    }

    /// Returns the text as it was typed.
    pub fn text(&self) -> &'a str {
        self.texts().last().map_or("", String::as_str)
    }

    /// Returns all texts of a list, such as the values of the ticked checkboxes.
    pub fn texts(&self) -> &'a [String] {
        self.state.texts.get(base_name(&self.name))
    }

    /// Returns whether the field is a ticked checkbox.
    pub fn is_checked(&self) -> bool {
        boolean(self.text()) == Some(true)
    }

    /// Returns whether the user has changed this field, or submitted the form.
    ///
    /// A field for which the browser sends nothing, such as radio buttons without a choice, counts as used
    /// once all other fields are used.
    pub fn is_used(&self) -> bool {
        self.state.texts.is_used(base_name(&self.name))
    }

    /// Returns the error to show. An error from reading or validating is hidden until the field is used.
    pub fn error(&self) -> Option<&'a str> {
        let error = if self.is_used() { self.state.errors.get(&self.name) } else { None };
        self.state.added_errors.get(&self.name).or(error)
    }

    /// Returns the id for the element that shows the error.
    pub fn error_id(&self) -> String {
        format!("{}-error", self.id)
    }

    /// Returns the attributes of the control, without its value: `id`, `name`, those of
    /// [`attr`](Field::attr), and with an error `aria-invalid` and `aria-describedby`.
    pub fn attrs(&self) -> Vec<(&'static str, String)> {
        self.attrs_with_id(self.id.clone())
    }

    pub(super) fn attrs_with_id(&self, id: String) -> Attributes {
        let mut is_first = false;
        rendered::note(self.type_name, self.state, |form| {
            is_first = form.controls.is_empty();
            form.controls.insert(id.clone(), self.name.clone());
        });
        let mut attributes = vec![("id", id), ("name", self.name.clone())];
        if is_first {
            // The boot script returns it with each event.
            attributes.extend(rendered::row_token(&self.state.texts).map(|token| ("data-rows", token)));
        }
        attributes.extend_from_slice(&self.attributes);
        if self.error().is_some() {
            attributes.push(("aria-invalid", "true".to_owned()));
            match attributes.iter_mut().find(|(name, _)| *name == "aria-describedby") {
                Some((_, hints)) => *hints = format!("{hints} {}", self.error_id()),
                None => attributes.push(("aria-describedby", self.error_id())),
            }
        }
        self.add_marks(&mut attributes);
        attributes
    }

    fn add_marks(&self, attributes: &mut Attributes) {
        let texts = &self.state.texts;
        // The boot script marks such a control as unused again.
        if texts.origin == Origin::Application {
            attributes.push(("data-initial", String::new()));
        }
        // The boot script keeps the text of such a control.
        if texts.is_left_out(base_name(&self.name)) {
            attributes.push(("data-too-large", String::new()));
        }
        // The boot script returns these two with each event.
        attributes.extend(texts.record_mark().map(|mark| ("data-record", mark.into())));
        if texts.record.is_some() && !texts.edits.removed.is_empty() {
            let rows = Vec::from_iter(texts.edits.removed.iter().filter(|row| texts.has_stored_row(row)));
            attributes.push(("data-removed", serde_json::json!(rows).to_string()));
        }
        if prefixes(&self.name).any(|name| texts.assigned.contains(name)) {
            attributes.push(("phx-patch-focused", String::new()));
        }
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    /// A page never contains a password. A diff returns it, or the client would empty the input.
    pub(super) fn input_value(&self, kind: &str) -> &'a str {
        let texts = &self.state.texts;
        let is_stored = texts.record.is_some() && !texts.edits.edited.contains(base_name(&self.name));
        if kind == "password" && (is_stored || texts.origin != Origin::Event) { "" } else { self.text() }
    }
}

impl fmt::Debug for Field<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Field").field("name", &self.name).finish_non_exhaustive()
    }
}

fn default_id(type_name: &str, name: &str) -> String {
    let path = type_name.split('<').next().unwrap_or_default();
    let mut id = path.rsplit("::").next().unwrap_or_default().to_lowercase();
    for key in name.split(['[', ']', ' ']).filter(|key| !key.is_empty()) {
        id.push('-');
        id.push_str(key);
    }
    id
}
