//! Mistakes in the settings, and their places.

use std::{fmt, path::PathBuf};

use crate::{names, redact};

/// The search for mistakes stops after this many, which usually have a common cause.
pub(crate) const MISTAKES_MAX: usize = 100;

/// The origin of a setting.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Place {
    /// A line of a file.
    File {
        /// The index of the source, in the order in which they are read.
        layer: usize,
        /// The path as it was given.
        path: String,
        /// The line, starting at 1. 0 means the whole file.
        line: usize,
    },
    /// The program's [hook](crate::Sources::hook).
    Program,
    /// An environment variable.
    Variable(String),
    /// The setting is missing.
    Nowhere,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File { path, line: 0, .. } => write!(f, "{path}: "),
            Self::File { path, line, .. } => write!(f, "{path}:{line}: "),
            Self::Program => f.write_str("set by the program: "),
            Self::Variable(name) => write!(f, "{name}: "),
            Self::Nowhere => Ok(()),
        }
    }
}

/// A mistake in the settings. Its text contains the place and the key, but never the value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mistake {
    place: Place,
    key: String,
    what: String,
    pub(crate) is_missing: bool,
    is_unknown: bool,
}

impl Mistake {
    /// `what` is a sentence that contains the key.
    pub(crate) fn new(place: Place, key: impl Into<String>, what: impl Into<String>) -> Self {
        Self { place, key: key.into(), what: what.into(), is_missing: false, is_unknown: false }
    }

    /// Removes the passwords of URLs that stand where a key or the name of a file belongs.
    fn without_passwords(mut self) -> Self {
        for quoted in names::quoted_keys(&self.key.clone()) {
            let shown = redact::without_password(quoted);
            self.what = self.what.replace(quoted, &shown);
            self.key = self.key.replace(quoted, &shown);
        }
        if let Place::File { path, .. } = &mut self.place {
            *path = redact::without_password(path);
        }
        self
    }

    /// `hint` tells how to set the key.
    pub(crate) fn missing(key: String, hint: &str) -> Self {
        let what = format!("`{key}` is missing{hint}");
        Self { is_missing: true, ..Self::new(Place::Nowhere, key, what) }
    }

    /// A required key whose variable is empty.
    pub(crate) fn empty(place: Place, key: &str) -> Self {
        Self { is_missing: true, ..Self::new(place, key, format!("`{key}` is empty")) }
    }

    /// `hint` suggests a similar key.
    pub(crate) fn unknown(place: Place, key: String, hint: &str) -> Self {
        let what = format!("unknown key `{key}`{hint}");
        Self { is_unknown: true, ..Self::new(place, key, what) }
    }

    /// The name of the variable, if it sets an unknown key.
    pub(crate) fn unknown_variable(&self) -> Option<&str> {
        match &self.place {
            Place::Variable(name) if self.is_unknown => Some(name),
            _ => None,
        }
    }

    /// The place of the mistake.
    pub fn place(&self) -> &Place {
        &self.place
    }

    /// The key, such as `rooms.max`. Empty if a whole file cannot be read.
    pub fn key(&self) -> &str {
        &self.key
    }
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.place, self.what)
    }
}

/// All mistakes in the settings. There is at least one.
///
/// ```
/// # use throng_config::{Place, Sources};
/// #[derive(Debug, serde::Deserialize)]
/// struct Settings {
///     port: u16,
/// }
///
/// let error = Sources::of("shop").environment([("SHOP__PORT", "eighty")]).load::<Settings>().unwrap_err();
/// let [mistake] = error.mistakes() else { panic!("{error}") };
/// assert_eq!(mistake.key(), "port");
/// assert_eq!(mistake.place(), &Place::Variable("SHOP__PORT".into()));
/// ```
///
/// `Debug` prints the same text as `Display`, because a `main` that returns `Result<(), Box<dyn Error>>`
/// prints errors with `Debug`.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}{}", lines(.mistakes, *.has_more), places(.not_found))]
pub struct ConfigError {
    mistakes: Vec<Mistake>,
    not_found: Vec<PathBuf>,
    has_more: bool,
}

impl ConfigError {
    /// `not_found` contains the missing files of folders. It is kept only if a key is missing, which they
    /// could have set.
    pub(crate) fn new(mistakes: Vec<Mistake>, mut not_found: Vec<PathBuf>, has_more: bool) -> Self {
        let mut mistakes: Vec<_> = mistakes.into_iter().map(Mistake::without_passwords).collect();
        mistakes.sort();
        mistakes.dedup();
        let has_more = has_more || mistakes.len() > MISTAKES_MAX;
        mistakes.truncate(MISTAKES_MAX);
        if !mistakes.iter().any(|mistake| mistake.is_missing) {
            not_found.clear();
        }
        Self { mistakes, not_found, has_more }
    }

    /// The mistakes, sorted by source and line. At most 100.
    pub fn mistakes(&self) -> &[Mistake] {
        &self.mistakes
    }

    /// The missing files of a [folder](crate::Sources::folder), if keys are missing. They show whether the
    /// program was started in the wrong folder.
    pub fn not_found(&self) -> &[PathBuf] {
        &self.not_found
    }
}

impl fmt::Debug for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// A single mistake in one line, or a list of several.
fn lines(mistakes: &[Mistake], has_more: bool) -> String {
    match mistakes {
        [one] if !has_more => one.to_string(),
        several => {
            let least = if has_more { "more than " } else { "" };
            let mut lines = format!("{least}{} mistakes in the settings:", several.len());
            for mistake in several.iter() {
                lines.push_str(&format!("\n  {mistake}"));
            }
            if has_more {
                lines.push_str("\n  and more");
            }
            lines
        }
    }
}

/// A line with the missing files.
fn places(files: &[PathBuf]) -> String {
    let files: Vec<_> =
        files.iter().map(|file| redact::without_password(&file.display().to_string())).collect();
    if files.is_empty() { String::new() } else { format!("\n  files not found: {}", files.join(", ")) }
}
