//! The rules that several forms share.

use throng::live::FormErrors;

pub(crate) const NAME_LETTERS_MAX: usize = 80;

pub(crate) fn check_email(errors: &mut FormErrors, field: &str, text: &str) {
    let is_address = text.parse::<lettre::Address>().is_ok();
    errors.check(field, is_address, "Enter an email address, such as ada@example.com.");
}

pub(crate) fn check_length(errors: &mut FormErrors, field: &str, text: &str, letters_max: usize) {
    errors.check(
        field,
        text.chars().count() <= letters_max,
        format!("Use at most {letters_max} characters."),
    );
}
