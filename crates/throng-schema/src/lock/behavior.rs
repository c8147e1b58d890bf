//! What a type does with tried values, which its shape does not show.
//!
//! ```text
//! #: behavior 1                        the version of these lines
//! #: accepted 3fa2c19b                 a change that is accepted, and not yet recorded
//!   field tags: list<string> optional
//!     #: [] alters ["duplicates"]      a path into the shape or the sample above, a property, and its value
//! ```
//!
//! Releases without these lines take them for comments, so they still read the file after a rollback. The
//! tried values belong to the version: other values would give other results for an unchanged type.

use std::collections::BTreeMap;

use super::{Property, Shape};
use crate::value::{Path, Value};

pub(super) const PREFIX: &str = "#:";
pub(super) const VERSION: u32 = 1;

/// The properties of one place in a type.
pub(crate) type Behavior = BTreeMap<Property, Value>;

/// The behavior at each path into a sample or a shape.
pub(crate) type Behaviors = BTreeMap<Path, Behavior>;

/// The line that accepts one change.
pub(crate) fn accepted_line(id: &str) -> String {
    format!("{PREFIX} accepted {id}\n")
}

impl Shape {
    pub(super) fn behaviors(&self) -> Behaviors {
        let mut all = Behaviors::from([(Path::new(), self.behavior.clone())]);
        for (index, argument) in self.arguments.iter().enumerate() {
            for (mut path, behavior) in argument.behaviors() {
                path.insert(0, Value::index(index));
                all.insert(path, behavior);
            }
        }
        all
    }

    pub(super) fn behavior_at(&mut self, path: &[Value]) -> Option<&mut Behavior> {
        let Some((first, rest)) = path.split_first() else { return Some(&mut self.behavior) };
        self.arguments.get_mut(first.as_index()?)?.behavior_at(rest)
    }
}
