//! The kinds of nesting. Each is counted apart, so a variant around a list is one level and not two.

use crate::{
    DEPTH_MAX, WRAPPERS_MAX,
    error::{Cause, Error},
};

#[derive(Clone, Copy)]
pub(crate) enum Level {
    /// A list, a map or a struct.
    Collection,
    /// A variant with data.
    Variant,
    /// A `Some` or a newtype.
    Wrapper,
}

/// A number for each [`Level`].
pub(crate) type Levels = [usize; 3];

pub(crate) const LEVELS_MAX: Levels = [DEPTH_MAX, DEPTH_MAX, WRAPPERS_MAX];

impl Level {
    #[cold]
    pub(crate) fn too_deep(self) -> Error {
        match self {
            Level::Collection | Level::Variant => Cause::TooDeep.into(),
            Level::Wrapper => Cause::TooManyWrappers.into(),
        }
    }
}
