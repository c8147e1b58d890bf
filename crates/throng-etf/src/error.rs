//! `TermError`: why a value and a term do not correspond.

use std::fmt::{self, Display};

/// Why a value cannot be sent as a term, or a term cannot be read as a value.
///
/// It names the place within the value, such as `items[2].price`, and the types. It contains no data.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct TermError {
    path: String,
    problem: String,
}

impl TermError {
    pub(crate) fn new(problem: impl Display) -> TermError {
        TermError { path: String::new(), problem: problem.to_string() }
    }

    /// Notes the field that contains the place.
    pub(crate) fn in_field(mut self, name: &str) -> TermError {
        self.path = format!(".{}{}", name.escape_debug(), self.path);
        self
    }

    /// Notes the item of a list, a tuple or a map that contains the place.
    pub(crate) fn in_item(mut self, index: usize) -> TermError {
        self.path = format!("[{index}]{}", self.path);
        self
    }
}

impl Display for TermError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.path.trim_start_matches('.') {
            "" => f.write_str(&self.problem),
            path => write!(f, "at `{path}`: {}", self.problem),
        }
    }
}
