//! Why nothing was generated.

use crate::new::NewError;

/// Paths and names are quoted, so that their control characters stay text.
#[derive(Debug, thiserror::Error)]
pub(crate) enum GenerateError {
    #[error("cannot use the name {name:?}: {why}; choose another name")]
    Name { name: String, why: &'static str },
    #[error("cannot use the field {field:?}: {why}")]
    Field { field: String, why: &'static str },
    #[error("this generator needs an `App`, and this project is wired by hand: use `durable` and `live`")]
    NoApp,
    #[error("{0:?} exists, and nothing is overwritten: move it away, or choose another name")]
    Exists(String),
    #[error("the application already has a field `{0}`: rename it, or choose another name")]
    FieldExists(String),
    #[error(
        "no package found: run this in a project of `throng new`, or for a workspace in a folder of apps/"
    )]
    NoPackage,
    #[error(
        "this project has no store ({0:?} not found): this generator is for projects of `throng new --cluster`, \
         which also run on a single node"
    )]
    NoStore(String),
    #[error(
        "this project has no endpoint ({0:?} not found): this generator is for projects of `throng new --web`"
    )]
    NoWeb(String),
    #[error(
        "this generator needs a store: remove `.without_store()` from src/lib.rs, and take the deployment files \
         from a project of `throng new --cluster`, because yours give the store no disk"
    )]
    WithoutStore,
    #[error(
        "this generator needs a listener: remove `.without_listener()` from src/lib.rs, and take the deployment \
         files from a project of `throng new --web`"
    )]
    WithoutListener,
    #[error(
        "`--json` needs the library of accounts, and this project has those that release 0.1.4 has generated: \
         move them first, as \"Accounts (reference)\" in the guide describes"
    )]
    EarlierAccounts,
    #[error(transparent)]
    Files(#[from] NewError),
}
