//! The state of a view's page, which does not depend on the view's type.

use std::sync::Arc;

use serde::Serialize;
use serde_json::value::RawValue;

use crate::{flash::Flashes, live::Shared, upload::Uploads};

/// What a view knows of its page, and what its callbacks have asked to be sent.
pub(crate) struct PageState {
    pub(crate) shared: Arc<Shared>,
    pub(crate) id: Box<str>,
    /// The current path and query.
    pub(crate) target: String,
    /// How often the client has joined this view before. A navigation begins again at 0.
    pub(crate) earlier_joins: u64,
    pub(crate) is_connected: bool,
    /// Set by a view that does not handle patches.
    pub(crate) needs_mount: bool,
    /// Whether the mount has looked for a saved record.
    pub(super) expects_record: bool,
    pub(crate) uploads: Uploads,
    pub(crate) shown_flashes: Flashes,
    /// Only these follow a navigation.
    pub(crate) new_flashes: Flashes,
    pub(crate) new_title: Option<String>,
    pub(crate) events: Vec<(String, Box<RawValue>)>,
    pub(crate) reply: Option<Box<RawValue>>,
    pub(crate) navigation: Option<Navigation>,
}

impl PageState {
    pub(crate) fn new(shared: &Arc<Shared>, id: &str, target: String, flashes: Flashes) -> PageState {
        PageState {
            shared: shared.clone(),
            id: id.into(),
            target,
            earlier_joins: 0,
            is_connected: false,
            needs_mount: false,
            expects_record: false,
            uploads: Uploads::default(),
            shown_flashes: flashes,
            new_flashes: Flashes::default(),
            new_title: None,
            events: Vec::new(),
            reply: None,
            navigation: None,
        }
    }
}

/// A change of the URL that a view has asked for.
pub(crate) struct Navigation {
    pub(crate) kind: NavigationKind,
    /// Checked and encoded.
    pub(crate) to: String,
    pub(crate) history: History,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum NavigationKind {
    Patch,
    Navigate,
    Redirect,
}

/// What a navigation does to the browser's history.
#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum History {
    Push,
    Replace,
}
