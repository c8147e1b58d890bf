//! The controls that a rendered form has, read from its markup (pure, LV25).

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{BuildHasher, RandomState},
    sync::LazyLock,
};

use super::{mark::Mark, names::base_name};
use crate::{
    event::for_each_event,
    html::tags::{Tag, Tags},
};

/// Bounds the controls, options and events that a form keeps of the earlier rows of its streams.
const STREAMED_MAX: usize = 1 << 14;
const FORM_BINDINGS: [&str; 3] = ["phx-submit", "phx-change", "phx-auto-recover"];

/// Random, so that a client cannot find another text with the hash of an option.
static KEY: LazyLock<RandomState> = LazyLock::new(RandomState::new);

#[derive(Default, Hash)]
pub(crate) struct OfferedForm {
    /// The events of the form and of its controls. The form's own are first.
    events: Vec<u64>,
    /// The id of its element.
    id: Option<String>,
    /// The ids of its named controls.
    pub(super) ids: Vec<String>,
    pub(super) mark: Option<Mark>,
    pub(super) fields: BTreeMap<String, OfferedField>,
    has_stream: bool,
}

/// All controls of one name.
#[derive(Clone, Default, Hash)]
pub(super) struct OfferedField {
    /// The most texts that the user can enter or choose.
    pub(super) texts_max: usize,
    pub(super) takes_any_text: bool,
    pub(super) options: BTreeSet<u64>,
    /// The texts of hidden and read-only controls.
    pub(super) fixed: Vec<String>,
    /// The option that a browser shows because none is selected.
    pub(super) implicit_option: Option<u64>,
    /// For each disabled control, its value if it is a ticked checkbox.
    pub(super) disabled: Vec<Option<String>>,
    pub(super) is_hidden: bool,
    /// Whether it has checkboxes or a multiple select, for which a browser sends nothing without a choice.
    pub(super) is_multiple_choice: bool,
    pub(super) is_radio: bool,
    pub(super) is_secret: bool,
    pub(super) is_button: bool,
    pub(super) is_streamed: bool,
}

/// What an element passes on to those inside it.
#[derive(Clone, Default)]
struct Scope {
    element: String,
    is_in_form: bool,
    is_disabled: bool,
    /// Whether JavaScript sets its values.
    is_scripted: bool,
    is_streamed: bool,
    /// The id of the form that a control names in its attribute `form`.
    owner: Option<String>,
    /// The name of the select.
    select: Option<String>,
}

pub(crate) fn text_hash(text: &str) -> u64 {
    KEY.hash_one(text)
}

impl OfferedForm {
    /// Reads the forms in markup.
    pub(crate) fn read_all(markup: &str) -> Vec<OfferedForm> {
        let mut forms = Vec::<OfferedForm>::new();
        let mut scopes = Vec::<Scope>::new();
        let mut with_owner = Vec::new();
        for tag in Tags(markup) {
            if tag.is_closing {
                let open = scopes.iter().rposition(|scope| scope.element == tag.name);
                scopes.truncate(open.unwrap_or(scopes.len()));
                continue;
            }
            let scope = Scope::of(&tag, &scopes);
            if tag.name == "form" {
                forms.push(OfferedForm {
                    id: tag.attribute("id").map(String::from),
                    ..OfferedForm::default()
                });
            }
            if !tag.is_void() {
                scopes.push(scope.clone());
            }
            if scope.owner.is_some() {
                with_owner.push((tag, scope));
            } else if scope.is_in_form
                && let Some(form) = forms.last_mut()
            {
                form.add(&tag, &scope);
            }
        }
        let positions = BTreeMap::from_iter(forms.iter().map(|form| form.id.clone()).zip(0_usize..));
        for (tag, scope) in with_owner {
            if let Some(&position) = positions.get(&scope.owner) {
                forms[position].add(&tag, &scope);
            }
        }
        forms
    }

    /// Adds the controls that earlier renders of this form had in the rows of streams.
    pub(crate) fn inherit_streamed<'a>(&mut self, mut earlier: impl Iterator<Item = &'a OfferedForm>) {
        if !self.has_stream {
            return;
        }
        let Some(earlier) = earlier.find(|form| form.events.first() == self.events.first()) else { return };
        let known = BTreeSet::from_iter(self.events.iter().copied());
        self.events.extend(earlier.events.iter().filter(|event| !known.contains(event)).take(STREAMED_MAX));
        self.mark = self.mark.or(earlier.mark);
        let mut room = STREAMED_MAX;
        for (name, old) in earlier.fields.iter().filter(|(_, field)| field.is_streamed) {
            let Some(left) = room.checked_sub(1 + old.options.len()) else { return };
            room = left;
            match self.fields.get_mut(name) {
                // Each row has a box of this name.
                Some(field) if old.is_multiple_choice || !old.options.is_empty() => {
                    field.options.extend(&old.options);
                    field.texts_max = field.texts_max.saturating_add(old.texts_max);
                }
                Some(_) => {}
                None => _ = self.fields.insert(name.clone(), old.clone()),
            }
        }
    }

    /// A hash of all that it offers.
    pub(crate) fn identity(&self) -> u64 {
        KEY.hash_one(self)
    }

    pub(crate) fn has_event(&self, event: u64) -> bool {
        self.events.contains(&event)
    }

    pub(crate) fn has_first_id(&self, ids: &[String]) -> bool {
        ids.first().is_some_and(|id| self.ids.first() == Some(id))
    }

    /// Whether both are renders of one form of the page.
    pub(crate) fn is_version_of(&self, other: &OfferedForm) -> bool {
        self.id == other.id
            && self.events.first() == other.events.first()
            && self.ids.first() == other.ids.first()
    }

    /// Whether it is a later render of the other form's element.
    pub(crate) fn replaces(&self, other: &OfferedForm) -> bool {
        self.id.is_some() && self.id == other.id
    }

    pub(crate) fn shares_names(&self, other: &OfferedForm) -> bool {
        self.fields.keys().any(|name| other.fields.contains_key(name))
    }

    fn add(&mut self, tag: &Tag<'_>, scope: &Scope) {
        for binding in FORM_BINDINGS.iter().filter_map(|name| tag.attribute(name)) {
            for_each_event(&binding, &mut |event| self.events.push(text_hash(event)));
        }
        self.has_stream |= scope.is_streamed;
        if tag.name == "option" {
            if let Some(select) = scope.select.as_ref().and_then(|name| self.fields.get_mut(name)) {
                select.add_option(tag, scope);
            }
            return;
        }
        let is_control =
            matches!(tag.name.as_str(), "input" | "select" | "textarea" | "button") || is_custom(tag);
        let Some(name) = tag.attribute("name").filter(|name| is_control && !name.is_empty()) else { return };
        self.ids.extend(tag.attribute("id").map(String::from));
        let mark = || Mark::try_from(tag.attribute("data-record")?.into_owned()).ok();
        self.mark = self.mark.or_else(mark);
        self.fields.entry(base_name(&name).to_owned()).or_default().add_control(tag, scope);
    }
}

impl OfferedField {
    /// Whether a browser sends it at all.
    pub(super) fn is_enabled(&self) -> bool {
        self.texts_max > 0 || !self.fixed.is_empty()
    }

    fn add_control(&mut self, tag: &Tag<'_>, scope: &Scope) {
        let kind = kind(tag);
        let default = if matches!(kind.as_str(), "checkbox" | "radio") { "on" } else { "" };
        let value = match kind.as_str() {
            "textarea" => tag.text().strip_prefix('\n').map(String::from).unwrap_or_default(),
            _ => tag.attribute("value").map_or(default.to_owned(), String::from),
        };
        let value = value.replace("\r\n", "\n").replace('\r', "\n");
        let is_for_password = tag.attribute("autocomplete").is_some_and(|kind| kind.ends_with("-password"));
        self.is_secret |= kind == "password" || is_for_password;
        self.is_radio |= kind == "radio";
        self.is_button |= matches!(kind.as_str(), "submit" | "button" | "reset");
        self.is_streamed |= scope.is_streamed;
        if scope.is_disabled {
            return self.disabled.push((kind == "checkbox" && tag.has("checked")).then_some(value));
        }
        let is_fixed = (kind == "hidden" || tag.has("readonly")) && !scope.is_scripted;
        match kind.as_str() {
            "file" | "button" | "reset" => {}
            _ if is_custom(tag) => {
                self.takes_any_text = true;
                self.texts_max = usize::MAX;
            }
            "checkbox" => {
                self.is_multiple_choice = true;
                self.texts_max = self.texts_max.saturating_add(1);
                self.options.insert(text_hash(&value));
            }
            "radio" | "submit" => {
                self.texts_max = self.texts_max.max(1);
                self.options.insert(text_hash(&value));
            }
            "select" => {
                self.is_multiple_choice |= tag.has("multiple");
                self.takes_any_text |= scope.is_scripted;
                self.texts_max =
                    if tag.has("multiple") { usize::MAX } else { self.texts_max.saturating_add(1) };
            }
            _ if is_fixed && !matches!(kind.as_str(), "range" | "color") => {
                self.is_hidden |= kind == "hidden";
                self.fixed.push(value);
            }
            _ => {
                self.takes_any_text = true;
                self.texts_max = self.texts_max.saturating_add(1);
            }
        }
    }

    fn add_option(&mut self, tag: &Tag<'_>, scope: &Scope) {
        if tag.has("selected") {
            self.implicit_option = None;
        }
        if scope.is_disabled {
            return;
        }
        let label = || Vec::from_iter(tag.text().split_ascii_whitespace()).join(" ");
        let value = tag.attribute("value").map_or_else(label, |value| value.replace("\r\n", "\n"));
        if self.options.is_empty() && !tag.has("selected") && !self.is_multiple_choice {
            self.implicit_option = Some(text_hash(&value));
        }
        self.options.insert(text_hash(&value));
    }
}

impl Scope {
    fn of(tag: &Tag<'_>, ancestors: &[Scope]) -> Scope {
        let mut scope = ancestors.last().cloned().unwrap_or_default();
        let update = tag.attribute("phx-update");
        scope.is_streamed |= scope.is_in_form && update.as_deref() == Some("stream");
        // The hook of a whole form would take all limits from it.
        scope.is_scripted |= scope.is_in_form && (tag.has("phx-hook") || update.as_deref() == Some("ignore"));
        match tag.name.as_str() {
            "form" => scope.is_in_form = true,
            // A fieldset does not disable its legend.
            "legend" => {
                scope.is_disabled = ancestors.iter().nth_back(1).is_some_and(|outer| outer.is_disabled)
            }
            "button" | "fieldset" | "input" | "optgroup" | "option" | "select" | "textarea" => {
                scope.is_disabled |= tag.has("disabled");
            }
            _ => {}
        }
        if let Some(owner) = tag.attribute("form") {
            scope.owner = Some(owner.into_owned());
        }
        if tag.name == "select" {
            scope.select = tag.attribute("name").map(|name| base_name(&name).to_owned());
        }
        scope.element.clone_from(&tag.name);
        scope
    }
}

/// A custom element can take part in its form, with any values.
fn is_custom(tag: &Tag<'_>) -> bool {
    tag.name.contains('-')
}

/// The type of a control, as its property `type` has it.
fn kind(tag: &Tag<'_>) -> String {
    let given = tag.attribute("type").map(|kind| kind.to_ascii_lowercase());
    match tag.name.as_str() {
        "input" => given.unwrap_or_else(|| "text".to_owned()),
        "button" => given.unwrap_or_else(|| "submit".to_owned()),
        other => other.to_owned(),
    }
}
