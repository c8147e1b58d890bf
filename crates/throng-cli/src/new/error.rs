//! Why a project was not created.

use std::{io, path::PathBuf};

/// Paths and names are quoted, so that their control characters stay text.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NewError {
    #[error("invalid project name {name:?}: {why}; choose another name with --name{}", example(.suggestion.as_deref()))]
    Name { name: String, why: &'static str, suggestion: Option<String> },
    #[error("the folder {0:?} is not empty, and nothing is overwritten: choose another folder")]
    NotEmpty(PathBuf),
    #[error("{0:?} exists and is not a folder: choose another path")]
    NoFolder(PathBuf),
    #[error("cannot {action} {path:?}: {error}")]
    File { action: &'static str, path: PathBuf, error: io::Error },
    #[error("{0} does not apply to a service in the workspace at {1:?}: leave it out")]
    InWorkspace(&'static str, PathBuf),
    #[error(
        "the `members` of the workspace at {0:?} include this folder, and a project of its own would break that workspace: \
         choose another folder, or add this one to `exclude` there"
    )]
    BreaksWorkspace(PathBuf),
    #[error(
        "cannot find the Throng source that this command was built from: name a checkout with \
         --throng-path, or a repository with --throng-git"
    )]
    NoSource,
    #[error("{0:?} is not a checkout of Throng (crates/throng/Cargo.toml not found): correct --throng-path")]
    NoCheckout(PathBuf),
    #[error("the path {0:?} is not valid UTF-8, so Cargo.toml cannot name it")]
    NotUnicode(PathBuf),
    #[error(
        "--throng-git needs a URL such as https://HOST/throng, ssh://git@HOST/throng or file:///srv/throng"
    )]
    GitUrl,
    #[error("a template of this command is broken: {0:#}")]
    Template(minijinja::Error),
}

impl From<minijinja::Error> for NewError {
    fn from(error: minijinja::Error) -> Self {
        Self::Template(error)
    }
}

impl NewError {
    pub(super) fn file(action: &'static str, path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> NewError {
        move |error| NewError::File { action, path: path.into(), error }
    }
}

fn example(suggestion: Option<&str>) -> String {
    suggestion.map_or_else(String::new, |name| format!(", such as `--name {name}`"))
}
