//! Tests of `html!`. The templates that do not compile are in `throng/tests/compile_fail/templates`.

mod escaping;
mod syntax;

use scraper::{ElementRef, Selector};
use serde::{Deserialize, Serialize};

use crate::Html;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Event {
    Close,
    Say { text: String },
}

/// Markup as a browser parses it.
struct Parsed(scraper::Html);

impl Parsed {
    fn new(html: Html<Event>) -> Self {
        Parsed(scraper::Html::parse_fragment(&html.to_string()))
    }

    fn all(&self, selector: &str) -> Vec<ElementRef<'_>> {
        self.0.root_element().select(&Selector::parse(selector).unwrap()).collect()
    }

    /// The values of all attributes of the selected elements.
    fn values(&self, selector: &str) -> Vec<&str> {
        self.all(selector)
            .iter()
            .flat_map(|element| element.value().attrs())
            .map(|(_, value)| value)
            .collect()
    }
}

fn render(html: Html<Event>) -> String {
    html.to_string()
}
