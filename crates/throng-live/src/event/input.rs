//! The key and the value that the browser adds to an event.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, ser::SerializeMap};
use serde_json::Value;

use super::Placeholder;

/// The pressed key and the element's value, for `on:keyup`, `on:blur` and the like.
///
/// `on:change` and `on:submit` bring a [`Form`](crate::Form) instead. `Debug` shows no typed text.
///
/// ```
/// use throng_live::{Html, Input, html};
///
/// #[derive(serde::Serialize, serde::Deserialize)]
/// enum Event {
///     Search(Input),
/// }
///
/// let search: Html<Event> = html! { <input aria-label="Search" on:keyup={Event::Search}/> };
/// ```
#[derive(Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Input {
    /// The key, such as `a` or `Enter`. It is empty for other events than those of the keyboard.
    pub key: String,
    /// The element's value. It is empty for an unticked checkbox, and for an element without a value.
    pub value: String,
}

impl Placeholder for Input {
    fn placeholder() -> Self {
        Input::default()
    }
}

impl Serialize for Input {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(1))?;
        let is_filled = *self != Input::default();
        let content = is_filled.then(|| serde_json::json!({ "key": self.key, "value": self.value }));
        map.serialize_entry("$value", &content)?;
        map.end()
    }
}

impl<'de> Deserialize<'de> for Input {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Default, Deserialize)]
        #[serde(default)]
        struct Pushed {
            key: Option<String>,
            // The value of an `<li>` or a `<progress>` is a number.
            value: Value,
            #[serde(rename = "$value")]
            filled_in: Option<Box<Pushed>>,
        }

        let mut pushed = Pushed::deserialize(deserializer)?;
        if let Some(filled_in) = pushed.filled_in {
            pushed = *filled_in;
        }
        let value = match pushed.value {
            Value::Null => String::new(),
            Value::String(text) => text,
            other => other.to_string(),
        };
        Ok(Input { key: pushed.key.unwrap_or_default(), value })
    }
}

impl fmt::Debug for Input {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Input").finish_non_exhaustive()
    }
}
