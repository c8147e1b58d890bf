//! The application's validation, and the errors that it collects.

use std::{collections::BTreeMap, fmt, mem, sync::Arc};

use throng_web::HttpError;

use super::{names::base_name, shape::Shape};

/// The application's rules for the value of a [`Form`](super::Form).
///
/// ```
/// use throng_live::{FormErrors, Validate};
///
/// struct Range {
///     low: u32,
///     high: u32,
/// }
///
/// impl Validate for Range {
///     fn validate(&self, errors: &mut FormErrors) {
///         if !errors.contains("low") {
///             errors.check("high", self.high > self.low, "Enter more than the lower bound.");
///         }
///     }
/// }
/// ```
#[diagnostic::on_unimplemented(note = "a form or a body without rules needs `impl Validate for {Self} {{}}`")]
pub trait Validate {
    /// A valid text for each type with a format of its own, such as `"AB-1234"` for a type of coupon codes.
    ///
    /// It takes the place of an invalid field while the other fields are checked. Without a substitute, the
    /// rules and the errors of later blank fields wait until that field is valid. None is needed for
    /// optional fields, numbers, enums, dates, times, email and IPv4 addresses, URLs and UUIDs.
    const SUBSTITUTES: &'static [&'static str] = &[];

    /// Adds an error for each broken rule.
    ///
    /// It also runs if some fields could not be read, so that the user sees all errors at once. Such a field
    /// keeps its first error, and holds a substitute such as `""` or `1`. A rule that compares two fields
    /// therefore asks [`FormErrors::contains`] first. The form then has no value.
    fn validate(&self, _errors: &mut FormErrors) {}

    /// Replaces a message from reading the field `name`, such as "Fill in this field."
    fn reword(_name: &str, message: String) -> String {
        message
    }
}

/// The first error of each field, in words for the user. The name `""` means the whole form.
///
/// Rows count as in the value: `lines[1][count]` belongs to `lines[1]`, whatever its number in the page.
#[derive(Clone, Default)]
pub struct FormErrors {
    /// By the names in the page.
    messages: BTreeMap<String, String>,
    pub(super) shape: Arc<Shape>,
}

impl FormErrors {
    /// Applies a form's rules to a value that came another way, such as JSON or a row of a file.
    ///
    /// # Errors
    ///
    /// The broken rules. In a route, `?` answers them with 422 and a message for each field.
    pub fn of(value: &impl Validate) -> Result<(), FormErrors> {
        let mut errors = FormErrors::default();
        value.validate(&mut errors);
        if errors.is_empty() { Ok(()) } else { Err(errors) }
    }

    /// Adds an error, unless the field already has an error.
    pub fn add(&mut self, name: &str, message: impl Into<String>) {
        self.messages.entry(self.shape.name_in_page(name)).or_insert_with(|| message.into());
    }

    /// Adds an error if `is_valid` is false.
    pub fn check(&mut self, name: &str, is_valid: bool, message: impl Into<String>) {
        if !is_valid {
            self.add(name, message);
        }
    }

    pub(super) fn reword(&mut self, reword: fn(&str, String) -> String) {
        for (name, message) in &mut self.messages {
            *message = reword(name, mem::take(message));
        }
    }

    /// Returns whether the field has an error.
    pub fn contains(&self, name: &str) -> bool {
        self.get(&self.shape.name_in_page(name)).is_some()
    }

    /// Returns whether there are no errors.
    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// The error of a field.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.messages.get(base_name(name)).map(String::as_str)
    }

    /// The name of each field that has an error, and its message.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.messages.iter().map(|(name, message)| (name.as_str(), message.as_str()))
    }
}

impl From<FormErrors> for HttpError {
    fn from(errors: FormErrors) -> HttpError {
        let refusal = HttpError::invalid(errors.to_string());
        errors.messages.into_iter().fold(refusal, |refusal, (name, message)| refusal.field(name, message))
    }
}

impl PartialEq for FormErrors {
    fn eq(&self, other: &FormErrors) -> bool {
        self.messages == other.messages
    }
}

impl Eq for FormErrors {}

impl fmt::Display for FormErrors {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (name, message)) in self.iter().enumerate() {
            let gap = if index == 0 { "" } else { " " };
            let separator = if name.is_empty() { "" } else { ": " };
            write!(formatter, "{gap}{name}{separator}{message}")?;
        }
        Ok(())
    }
}

/// Shows the names only, because a message can quote typed text.
impl fmt::Debug for FormErrors {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_set().entries(self.messages.keys()).finish()
    }
}
