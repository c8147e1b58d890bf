//! The HTML of a page, and its elements by CSS selector (pure).

use std::collections::BTreeMap;

use scraper::{ElementRef, Html, Node, Selector, node::Text};

/// The element that holds a page's view.
pub(super) const CONTAINER: &str = "[data-phx-main]";
/// Marks a place in serialized HTML. The parser leaves no such character in a document.
const GAP: &str = "\0";

/// A page as text. It is parsed for each query, because a parsed tree is not `Send`.
#[derive(Debug, Default)]
pub(super) struct Document(pub(super) String);

/// A copy of an element.
#[derive(Clone, Debug)]
pub(super) struct Element {
    pub(super) tag: String,
    pub(super) attributes: BTreeMap<String, String>,
    /// With collapsed whitespace.
    pub(super) text: String,
    /// The values of an input, a text area or a select, as they were rendered.
    pub(super) values: Vec<String>,
    /// The values of a select's options.
    pub(super) options: Vec<String>,
    /// The id of its form, or else the form's position.
    pub(super) form: Option<String>,
}

impl Document {
    /// # Panics
    ///
    /// If the selector is invalid.
    #[track_caller]
    pub(super) fn select(&self, selector: &str) -> Vec<Element> {
        let html = Html::parse_document(&self.0);
        html.select(&parse(selector)).map(|element| Element::new(element, &html)).collect()
    }

    /// The first match and its ancestors, from the inside out.
    pub(super) fn ancestry(&self, selector: &str) -> Vec<Element> {
        let html = Html::parse_document(&self.0);
        let Some(first) = html.select(&parse(selector)).next() else { return Vec::new() };
        ancestry(first).map(|element| Element::new(element, &html)).collect()
    }

    /// The HTML before and after the content of the container.
    pub(super) fn layout(&self) -> Option<(String, String)> {
        let mut html = Html::parse_document(&self.0);
        let container = html.select(&parse(CONTAINER)).next()?.id();
        let mut container = html.tree.get_mut(container)?;
        while let Some(mut child) = container.first_child() {
            child.detach();
        }
        container.append(Node::Text(Text { text: GAP.into() }));
        let html = html.html();
        let (before, after) = html.split_once(GAP)?;
        Some((before.to_owned(), after.to_owned()))
    }
}

impl Element {
    fn new(element: ElementRef<'_>, html: &Html) -> Element {
        let tag = element.value().name();
        let options = Vec::from_iter(element.descendent_elements().filter(|child| has_tag(child, "option")));
        let values = match tag {
            "textarea" => vec![element.text().collect()],
            "select" => selected(element, &options),
            _ => Vec::from_iter(element.attr("value").map(str::to_owned)),
        };
        let mut attributes =
            BTreeMap::from_iter(element.value().attrs().map(|(name, value)| (name.into(), value.into())));
        let is_disabled_set =
            |outer: ElementRef<'_>| has_tag(&outer, "fieldset") && outer.attr("disabled").is_some();
        if matches!(tag, "input" | "select" | "textarea") && ancestry(element).any(is_disabled_set) {
            attributes.insert("disabled".to_owned(), String::new());
        }
        Element {
            tag: tag.to_owned(),
            attributes,
            text: text(&element),
            values,
            options: options.iter().map(option_value).collect(),
            form: element.attr("form").map(str::to_owned).or_else(|| enclosing_form(element, html)),
        }
    }

    pub(super) fn attribute(&self, name: &str) -> Option<&str> {
        self.attributes.get(name).map(String::as_str)
    }

    pub(super) fn has(&self, attribute: &str) -> bool {
        self.attributes.contains_key(attribute)
    }

    pub(super) fn name(&self) -> &str {
        self.attribute("name").unwrap_or_default()
    }

    /// The `type` of an input or a button, or else the tag.
    pub(super) fn kind(&self) -> &str {
        match self.tag.as_str() {
            "input" => self.attribute("type").unwrap_or("text"),
            "button" => self.attribute("type").unwrap_or("submit"),
            tag => tag,
        }
    }

    pub(super) fn is_checkable(&self) -> bool {
        matches!(self.kind(), "checkbox" | "radio")
    }

    /// Whether a form sends its value, whichever button submits the form.
    pub(super) fn is_field(&self) -> bool {
        matches!(self.tag.as_str(), "input" | "select" | "textarea")
            && !matches!(self.kind(), "submit" | "button" | "reset" | "file")
    }
}

#[track_caller]
fn parse(selector: &str) -> Selector {
    match Selector::parse(selector) {
        Ok(parsed) => parsed,
        Err(error) => panic!("`{selector}` is not a supported CSS selector: {error:?}"),
    }
}

fn ancestry(element: ElementRef<'_>) -> impl Iterator<Item = ElementRef<'_>> {
    std::iter::once(element).chain(element.ancestors().filter_map(ElementRef::wrap))
}

fn has_tag(element: &ElementRef<'_>, tag: &str) -> bool {
    element.value().name() == tag
}

fn text(element: &ElementRef<'_>) -> String {
    let text = String::from_iter(element.text());
    Vec::from_iter(text.split_ascii_whitespace()).join(" ")
}

fn selected(select: ElementRef<'_>, options: &[ElementRef<'_>]) -> Vec<String> {
    let mut selected = options.iter().filter(|option| option.attr("selected").is_some());
    if select.attr("multiple").is_some() {
        return selected.map(option_value).collect();
    }
    Vec::from_iter(selected.next_back().or(options.first()).map(option_value))
}

fn option_value(option: &ElementRef<'_>) -> String {
    option.attr("value").map_or_else(|| text(option), str::to_owned)
}

fn enclosing_form(element: ElementRef<'_>, html: &Html) -> Option<String> {
    let form = ancestry(element).find(|ancestor| has_tag(ancestor, "form"))?;
    if let Some(id) = form.attr("id") {
        return Some(id.to_owned());
    }
    let position = html.select(&parse("form")).position(|other| other.id() == form.id())?;
    Some(format!("form {position}"))
}
