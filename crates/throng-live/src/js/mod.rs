//! Commands that the client runs without asking the server.

mod arguments;
#[cfg(test)]
mod tests;

use std::{fmt, marker::PhantomData};

use serde_json::{Value, json};

use self::arguments::words;
pub use self::arguments::{JsTarget, Transition};
use crate::{Binding, NoEvent, html::safe_attribute};

/// Commands that the browser runs in order, as the value of `on:click` or another binding.
///
/// Their changes to classes, attributes and visibility last through later renders.
///
/// ```
/// use throng_live::{Html, Js, html};
///
/// #[derive(serde::Serialize, serde::Deserialize)]
/// enum Event {
///     Close,
/// }
///
/// let close = Js::new().hide("#menu").push(Event::Close);
/// let button: Html<Event> = html! { <button on:click={close}>"Close"</button> };
/// ```
#[must_use]
pub struct Js<E = NoEvent> {
    commands: Vec<(&'static str, Value)>,
    events: PhantomData<fn() -> E>,
}

impl<E> Js<E> {
    /// Returns an empty list of commands.
    pub fn new() -> Self {
        Js { commands: Vec::new(), events: PhantomData }
    }

    /// Sends an event to the view. Given other commands, it appends them.
    pub fn push<Kind>(self, event: impl Binding<E, Kind>) -> Self {
        event.append_to(self)
    }

    pub(crate) fn push_name(self, name: &str) -> Self {
        self.command("push", JsTarget::This, json!({ "event": name }))
    }

    /// Shows elements, as blocks unless [`display`](Js::display) follows.
    pub fn show(self, target: impl Into<JsTarget>) -> Self {
        self.command("show", target.into(), json!({}))
    }

    /// Hides elements.
    pub fn hide(self, target: impl Into<JsTarget>) -> Self {
        self.command("hide", target.into(), json!({}))
    }

    /// Shows hidden elements, and hides visible elements.
    pub fn toggle(self, target: impl Into<JsTarget>) -> Self {
        self.command("toggle", target.into(), json!({}))
    }

    /// Adds classes, which are separated by spaces.
    pub fn add_class(self, target: impl Into<JsTarget>, classes: &str) -> Self {
        self.command("add_class", target.into(), json!({ "names": words(classes) }))
    }

    /// Removes classes.
    pub fn remove_class(self, target: impl Into<JsTarget>, classes: &str) -> Self {
        self.command("remove_class", target.into(), json!({ "names": words(classes) }))
    }

    /// Adds the classes that an element lacks, and removes those that it has.
    pub fn toggle_class(self, target: impl Into<JsTarget>, classes: &str) -> Self {
        self.command("toggle_class", target.into(), json!({ "names": words(classes) }))
    }

    /// Runs a transition.
    pub fn transition(self, target: impl Into<JsTarget>, transition: Transition<'_>) -> Self {
        self.command("transition", target.into(), json!({})).animated(transition)
    }

    /// Sets an attribute. As in a template, a `javascript:` URL is replaced, and `onclick` stays empty.
    pub fn set_attribute(self, target: impl Into<JsTarget>, name: &'static str, value: &str) -> Self {
        self.command("set_attr", target.into(), json!({ "attr": [name, safe_attribute(name, value)] }))
    }

    /// Removes an attribute.
    pub fn remove_attribute(self, target: impl Into<JsTarget>, name: &'static str) -> Self {
        self.command("remove_attr", target.into(), json!({ "attr": name }))
    }

    /// Adds or removes an attribute without a value, such as `open`.
    pub fn toggle_attribute(self, target: impl Into<JsTarget>, name: &'static str) -> Self {
        self.command("toggle_attr", target.into(), json!({ "attr": [name, ""] }))
    }

    /// Sets an attribute to the first value, or to the second if it already has the first.
    pub fn switch_attribute(
        self,
        target: impl Into<JsTarget>,
        name: &'static str,
        values: [&str; 2],
    ) -> Self {
        let [first, second] = values.map(|value| safe_attribute(name, value));
        self.command("toggle_attr", target.into(), json!({ "attr": [name, first, second] }))
    }

    /// Keeps renders from changing attributes that the browser sets, such as `open`. Use it in `on:mounted`.
    pub fn ignore_attributes(self, target: impl Into<JsTarget>, names: &[&str]) -> Self {
        self.command("ignore_attrs", target.into(), json!({ "attrs": names }))
    }

    /// Moves the focus to an element.
    pub fn focus(self, target: impl Into<JsTarget>) -> Self {
        self.command("focus", target.into(), json!({}))
    }

    /// Moves the focus to the first focusable descendant of an element.
    pub fn focus_first(self, target: impl Into<JsTarget>) -> Self {
        self.command("focus_first", target.into(), json!({}))
    }

    /// Remembers an element for [`pop_focus`](Js::pop_focus).
    pub fn push_focus(self, target: impl Into<JsTarget>) -> Self {
        self.command("push_focus", target.into(), json!({}))
    }

    /// Moves the focus to the element that was remembered last.
    pub fn pop_focus(self) -> Self {
        self.command("pop_focus", JsTarget::This, json!({}))
    }

    /// Dispatches a DOM event, which bubbles.
    pub fn dispatch(self, target: impl Into<JsTarget>, event: &str) -> Self {
        self.command("dispatch", target.into(), json!({ "event": event }))
    }

    /// Runs the binding in an element's attribute. `on:remove={…}` is the attribute `phx-remove`.
    pub fn exec(self, target: impl Into<JsTarget>, attribute: &'static str) -> Self {
        self.command("exec", target.into(), json!({ "attr": attribute }))
    }

    /// Changes the URL within the view, as `<a patch>` does.
    pub fn patch(self, url: impl AsRef<str>) -> Self {
        self.command("patch", JsTarget::This, json!({ "href": safe_attribute("href", url.as_ref()) }))
    }

    /// Opens another view, as `<a navigate>` does.
    pub fn navigate(self, url: impl AsRef<str>) -> Self {
        self.command("navigate", JsTarget::This, json!({ "href": safe_attribute("href", url.as_ref()) }))
    }

    /// Makes the preceding `patch` or `navigate` replace the current entry of the history.
    pub fn replace_history(self) -> Self {
        self.option("replace", json!(true))
    }

    /// Sets the CSS `display` of the preceding `show` or `toggle`, such as `flex`.
    pub fn display(self, display: &str) -> Self {
        self.option("display", json!(display))
    }

    /// Gives further elements the loading class of the preceding `push`, until the view replies.
    pub fn loading(self, selector: &str) -> Self {
        self.option("loading", json!(selector))
    }

    /// Adds a member to the `detail` of the preceding `dispatch`.
    pub fn detail(mut self, name: &str, value: impl Into<Value>) -> Self {
        if let Some((_, arguments)) = self.commands.last_mut() {
            arguments["detail"][name] = value.into();
        }
        self
    }

    /// Animates the preceding change of visibility or classes. A `toggle` hides in reverse.
    pub fn animated(self, transition: Transition<'_>) -> Self {
        let js = self.option("time", transition.milliseconds());
        if matches!(js.commands.last(), Some(("toggle", _))) {
            js.option("ins", transition.classes()).option("outs", transition.reversed().classes())
        } else {
            js.option("transition", transition.classes())
        }
    }

    fn command(mut self, name: &'static str, target: JsTarget, mut arguments: Value) -> Self {
        if let Some(target) = target.into_json() {
            arguments["to"] = target;
        }
        self.commands.push((name, arguments));
        self
    }

    fn option(mut self, name: &str, value: Value) -> Self {
        if let Some((_, arguments)) = self.commands.last_mut() {
            arguments[name] = value;
        }
        self
    }
}

#[diagnostic::do_not_recommend]
impl<E> Binding<E, Js> for Js<E> {
    fn into_attribute(self) -> String {
        serde_json::to_string(&self.commands).expect("JSON values serialize")
    }

    fn append_to(self, mut js: Js<E>) -> Js<E> {
        js.commands.extend(self.commands);
        js
    }
}

impl<E> Default for Js<E> {
    fn default() -> Self {
        Self::new()
    }
}

impl<E> Clone for Js<E> {
    fn clone(&self) -> Self {
        Js { commands: self.commands.clone(), events: PhantomData }
    }
}

impl<E> fmt::Debug for Js<E> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_list().entries(self.commands.iter().map(|(name, _)| name)).finish()
    }
}
