//! Writes attributes so that their values stay text.

use std::borrow::Cow;
use std::fmt::Display;

use super::escape;
use super::tree::Tree;

/// Replaces a URL that could run a script.
const INVALID_URL: &str = "about:invalid";

#[allow(missing_debug_implementations, reason = "values need only `Display`")]
pub enum AttributeValue<'a> {
    Absent,
    Flag(bool),
    Text(&'a dyn Display),
}

/// How the browser or the client reads the value of an attribute.
enum Place {
    Text,
    Url,
    ImageUrl,
    /// Values of an SVG animation, separated by semicolons. It can assign them to an `href`.
    Animation,
    /// A whole document.
    Document,
    /// The name of an event, or JSON with an event's values or with commands.
    Binding,
    /// Code, or the meaning of another attribute. Outside of a spread, `html!` refuses these names.
    Code,
}

impl Place {
    /// Both names are in lower case.
    fn of(element: &str, name: &str) -> Place {
        match (element, name) {
            ("img", "src") | ("image", "href" | "xlink:href") | (_, "poster" | "srcset") => Place::ImageUrl,
            (_, "action" | "background" | "cite" | "codebase" | "formaction" | "href" | "longdesc") => {
                Place::Url
            }
            (_, "manifest" | "ping" | "src" | "xml:base") | ("object", "data") => Place::Url,
            ("animate" | "set", "by" | "from" | "to" | "values") => Place::Animation,
            (_, "srcdoc") => Place::Document,
            (_, "attributename" | "http-equiv") => Place::Code,
            (_, "phx-disable-with" | "phx-key") => Place::Text,
            _ if name.starts_with("on") => Place::Code,
            _ if name.ends_with(":href") => Place::Url,
            _ if name.starts_with("phx-") && !name.starts_with("phx-value-") => Place::Binding,
            _ => Place::Text,
        }
    }

    /// Returns the value to write, or `None` to leave the attribute out.
    fn make_safe(self, text: String) -> Option<String> {
        match self {
            Place::Code => None,
            Place::Binding if text.trim_start().starts_with(['[', '{', '=']) => None,
            Place::ImageUrl if url_starts_with(&text, "data:image/") => Some(text),
            Place::Url | Place::ImageUrl if can_run_script(&text) => Some(INVALID_URL.to_owned()),
            Place::Animation if text.split(';').any(can_run_script) => Some(INVALID_URL.to_owned()),
            Place::Document => {
                let mut document = String::new();
                escape::text(&mut document, &text);
                Some(document)
            }
            _ => Some(text),
        }
    }
}

/// Appends an attribute with the space before it, or nothing.
pub(super) fn write(out: &mut String, element: &str, name: &str, value: AttributeValue<'_>) {
    let mut lower_name = Cow::Borrowed(name);
    if name.bytes().any(|byte| byte.is_ascii_uppercase()) {
        lower_name.to_mut().make_ascii_lowercase();
    }
    match value {
        AttributeValue::Flag(flag) if spells_out_flags(&lower_name) => write_quoted(out, name, &flag),
        AttributeValue::Flag(true) => out.extend([" ", name]),
        AttributeValue::Flag(false) | AttributeValue::Absent => {}
        AttributeValue::Text(text) => match Place::of(element, &lower_name) {
            Place::Text => write_quoted(out, name, text),
            place => {
                if let Some(text) = place.make_safe(text.to_string()) {
                    write_quoted(out, name, &text);
                }
            }
        },
    }
}

/// Returns the unescaped value that a command may give to an attribute of any element.
pub(crate) fn safe_attribute(name: &str, text: &str) -> String {
    let name = name.to_ascii_lowercase();
    let strictest_element = if name == "data" { "object" } else { "animate" };
    Place::of(strictest_element, &name).make_safe(text.to_owned()).unwrap_or_default()
}

fn write_quoted(out: &mut String, name: &str, text: &dyn Display) {
    out.extend([" ", name, "=\""]);
    escape::text(out, text);
    out.push('"');
}

/// Whether `"false"` means something else than a missing attribute.
fn spells_out_flags(name: &str) -> bool {
    matches!(name, "contenteditable" | "draggable" | "spellcheck" | "value")
        || name.starts_with("aria-")
        || name.starts_with("phx-value-")
}

fn can_run_script(url: &str) -> bool {
    ["javascript:", "vbscript:", "data:"].iter().any(|scheme| url_starts_with(url, scheme))
}

/// Ignores case, spaces and control characters, which includes all that browsers ignore in a scheme.
fn url_starts_with(url: &str, prefix: &str) -> bool {
    let visible = url.chars().filter(|letter| !letter.is_whitespace() && !letter.is_control());
    visible.take(prefix.len()).map(|letter| letter.to_ascii_lowercase()).eq(prefix.chars())
}

/// Writes the attributes of `{..pairs}` as one value.
pub fn spread(tree: &mut Tree, element: &str, pairs: impl IntoIterator<Item: AttributePair>) {
    tree.markup(|out| {
        for pair in pairs {
            let (name, value) = pair.split();
            if is_well_formed(name) {
                write(out, element, name, value);
            }
        }
    });
}

fn is_well_formed(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_:.".contains(&byte))
}

#[diagnostic::on_unimplemented(message = "`{Self}` is not a pair of an attribute's name and value")]
pub trait AttributePair {
    fn split(&self) -> (&str, AttributeValue<'_>);
}

impl<N: AsRef<str>, V: SpreadValue> AttributePair for (N, V) {
    fn split(&self) -> (&str, AttributeValue<'_>) {
        (self.0.as_ref(), self.1.to_value())
    }
}

impl<P: AttributePair> AttributePair for &P {
    fn split(&self) -> (&str, AttributeValue<'_>) {
        P::split(self)
    }
}

#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be the value of a spread attribute",
    note = "use text, an integer, a `bool`, or an `Option` of them"
)]
pub trait SpreadValue {
    fn to_value(&self) -> AttributeValue<'_>;
}

impl SpreadValue for bool {
    fn to_value(&self) -> AttributeValue<'_> {
        AttributeValue::Flag(*self)
    }
}

impl<V: SpreadValue> SpreadValue for Option<V> {
    fn to_value(&self) -> AttributeValue<'_> {
        self.as_ref().map_or(AttributeValue::Absent, V::to_value)
    }
}

impl<V: SpreadValue> SpreadValue for &V {
    fn to_value(&self) -> AttributeValue<'_> {
        V::to_value(self)
    }
}

macro_rules! spread_as_text {
    ($($text:ty),*) => {$(
        impl SpreadValue for $text {
            fn to_value(&self) -> AttributeValue<'_> {
                AttributeValue::Text(self)
            }
        }
    )*};
}

spread_as_text!(&str, String, Cow<'_, str>, i8, i16, i32, i64, isize, u8, u16, u32, u64, usize);
