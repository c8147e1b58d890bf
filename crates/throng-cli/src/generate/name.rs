//! The name of a generated part, in the styles of Rust and of URLs (pure).

use super::error::GenerateError;
use crate::new::KEYWORDS;

/// The templates are formatted correctly up to this length.
const CHARACTERS_MAX: usize = 40;

/// Modules and crates that a project or a later generator uses, and types that macros expand to.
const RESERVED: &str = "add alloc argon2 bin core err getrandom layout lettre lib main none ok option \
    percent_encoding send serde serde_json sha2 some sqlx std string sync test tests throng throng_test \
    tokio tracing vec";

/// Its words, in lower case.
#[derive(Clone, Debug)]
pub(super) struct PartName(Vec<String>);

impl PartName {
    pub(super) fn parse(typed: &str) -> Result<PartName, GenerateError> {
        PartName::parse_except(typed, RESERVED)
    }

    pub(super) fn parse_field(typed: &str) -> Result<PartName, GenerateError> {
        PartName::parse_except(typed, "")
    }

    /// The same name with its last word in the plural.
    pub(super) fn in_plural(&self) -> PartName {
        PartName(self.plural().split('_').map(str::to_owned).collect())
    }

    fn parse_except(typed: &str, reserved: &str) -> Result<PartName, GenerateError> {
        let text = typed.strip_suffix(".rs").unwrap_or(typed);
        let name = PartName(text.split([' ', '-', '_']).flat_map(split_camel_case).collect());
        let module = name.module();
        let is_in = |list: &str| list.split_whitespace().any(|word| word == module);
        let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
        let why = if !module.chars().all(is_allowed) {
            "it may have only the letters A to Z, digits, spaces, `-` and `_`"
        } else if !module.starts_with(|first: char| first.is_ascii_alphabetic()) {
            "it has to begin with a letter"
        } else if !(2..=CHARACTERS_MAX).contains(&module.len()) {
            "it has to have 2 to 40 characters"
        } else if is_in(KEYWORDS) {
            "it is a keyword of Rust"
        } else if is_in(reserved) {
            "the project needs it for something else"
        } else {
            return Ok(name);
        };
        Err(GenerateError::Name { name: typed.to_owned(), why })
    }

    /// `open_order`
    pub(super) fn module(&self) -> String {
        self.0.join("_")
    }

    /// `OpenOrder`
    pub(super) fn type_name(&self) -> String {
        self.0.iter().map(|word| capitalized(word)).collect()
    }

    /// `Open order`
    pub(super) fn title(&self) -> String {
        capitalized(&self.0.join(" "))
    }

    /// `/open-order`
    pub(super) fn path(&self) -> String {
        format!("/{}", self.0.join("-"))
    }

    /// `open_orders`, by the regular rules of English. A plural stays as it is.
    pub(super) fn plural(&self) -> String {
        let module = self.module();
        if let Some(stem) = module.strip_suffix('y').filter(|stem| !stem.ends_with(['a', 'e', 'o', 'u'])) {
            format!("{stem}ies")
        } else if ["ch", "sh", "ss", "us", "x"].iter().any(|ending| module.ends_with(ending)) {
            module + "es"
        } else if module.ends_with('s') {
            module
        } else {
            module + "s"
        }
    }
}

/// `SendHTTPRequest` has the words `send`, `http` and `request`.
fn split_camel_case(text: &str) -> Vec<String> {
    let mut words = Vec::<String>::new();
    let mut letters = text.chars().peekable();
    let mut follows_capital = false;
    while let Some(letter) = letters.next() {
        let precedes_small = letters.peek().is_some_and(char::is_ascii_lowercase);
        let begins_word = letter.is_ascii_uppercase() && (!follows_capital || precedes_small);
        match words.last_mut() {
            Some(word) if !begins_word => word.push(letter.to_ascii_lowercase()),
            _ => words.push(letter.to_ascii_lowercase().into()),
        }
        follows_capital = letter.is_ascii_uppercase();
    }
    words
}

fn capitalized(word: &str) -> String {
    word[..1].to_ascii_uppercase() + &word[1..]
}
