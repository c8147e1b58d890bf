//! `FieldError`: a refused change, as the error of one field.

use throng_runtime::CallError;

use crate::process::DurableError;

/// The start of the name of a unique field's index. The names of its fields follow, with `+` between them.
const UNIQUE_PREFIX: &str = "unique:";

/// Why a record has refused the value of a field: another record has it, it refers to no record, or it
/// does not fit its column.
///
/// A route answers such an error with 409 or 422, and a form shows it at the field with `show_error`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {message}")]
#[non_exhaustive]
pub struct FieldError {
    /// The name by which serde knows the field. For several unique fields, it is the last.
    pub field: String,
    /// A sentence for users.
    pub message: &'static str,
}

impl FieldError {
    /// The error of a field, if that is why a call has failed. The call has changed nothing.
    pub fn of_call(error: &CallError) -> Option<FieldError> {
        FieldError::of(DurableError::of_call(error)?)
    }

    #[doc(hidden)]
    pub fn of(error: &DurableError) -> Option<FieldError> {
        let (field, message) = match error {
            DurableError::Duplicate { index } => {
                (index.strip_prefix(UNIQUE_PREFIX)?.rsplit('+').next()?, "This is already taken.")
            }
            DurableError::MissingTarget { field } => (&**field, "This does not exist, or was deleted."),
            DurableError::OutOfRange { field } => {
                (&**field, "This is out of range, or has too many decimals.")
            }
            _ => return None,
        };
        Some(FieldError { field: field.to_owned(), message })
    }
}
