//! Why a value of a request cannot be read, and where it is (pure).

use std::fmt::Display;

use serde::de::{self, Expected, Unexpected};
use throng_live::FormErrors;

/// Names and messages can quote the request.
const LETTERS_MAX: usize = 300;

#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct ReadError {
    /// The innermost key comes first.
    keys: Vec<String>,
    message: String,
}

impl ReadError {
    pub(crate) fn new(message: impl Display) -> ReadError {
        ReadError { keys: Vec::new(), message: shorten(&message.to_string()) }
    }

    pub(crate) fn no_such_field() -> ReadError {
        ReadError::new("There is no such field.")
    }

    /// Adds the key of the value that has the error.
    pub(crate) fn within(mut self, key: &str) -> ReadError {
        self.keys.push(shorten(key));
        self
    }

    /// The key in the outermost object.
    pub(crate) fn field(&self) -> Option<&str> {
        self.keys.last().map(String::as_str)
    }

    /// The field has the name that it would have in a form: `lines[0][count]`.
    pub(crate) fn into_errors(mut self) -> FormErrors {
        let mut name = self.keys.pop().unwrap_or_default();
        for key in self.keys.iter().rev() {
            name = format!("{name}[{key}]");
        }
        let mut errors = FormErrors::default();
        errors.add(&name, self.message);
        errors
    }
}

impl de::Error for ReadError {
    fn custom<T: Display>(message: T) -> ReadError {
        ReadError::new(message)
    }

    fn invalid_type(_: Unexpected<'_>, expected: &dyn Expected) -> ReadError {
        ReadError::new(format_args!("Expected {expected}."))
    }

    fn unknown_variant(_: &str, expected: &'static [&'static str]) -> ReadError {
        ReadError::new(format_args!("Expected one of: {}.", expected.join(", ")))
    }

    fn unknown_field(_: &str, _: &'static [&'static str]) -> ReadError {
        ReadError::no_such_field()
    }

    fn missing_field(field: &'static str) -> ReadError {
        ReadError::new("This field is required.").within(field)
    }
}

fn shorten(text: &str) -> String {
    text.chars().take(LETTERS_MAX).collect()
}
