//! `View`: what the callbacks of a view can do with its page.

use std::{fmt, sync::Arc};

use serde::Serialize;
use serde_json::value::to_raw_value;
use throng_pubsub::{OtherProcess, Owner, PubSub};
use throng_runtime::{Node, OnExit, Pid, ProcessId};

use super::{History, Navigation, NavigationKind, PageState, keep::Keeper, sources::Sources};
use crate::{Flash, LiveView, Upload, UploadOptions, server::ViewServer, url};

/// The page and the process of a view. What a callback asks for is sent with the next render.
///
/// A destination is a path that begins with one `/`, or a query that begins with `?`. Any other is logged and
/// replaced by `/`. Of several navigations in one callback, the last one counts.
pub struct View<V> {
    pub(super) page: PageState,
    pub(super) process: Pid<ViewServer>,
    pub(super) sources: Sources<V>,
    pub(super) keeper: Option<Keeper<V>>,
}

impl<V: LiveView> View<V> {
    pub(super) fn new(page: PageState, process: Pid<ViewServer>) -> View<V> {
        View { page, process, sources: Sources::new(), keeper: None }
    }

    /// Sets the title of the document.
    pub fn set_title(&mut self, title: impl Into<String>) {
        self.page.new_title = Some(title.into());
    }

    /// Sets the description for search engines and previews. It has an effect in the `mount` of a page load.
    pub fn set_description(&mut self, description: impl Into<String>) {
        self.page.description = Some(description.into());
    }

    /// Shows a message: on this page, or on the next one if the callback navigates.
    pub fn flash(&mut self, flash: Flash) {
        self.page.new_flashes.insert(flash);
    }

    /// Changes the URL, and calls [`LiveView::handle_patch`]. If the URL has another view, it navigates.
    pub fn patch(&mut self, to: impl AsRef<str>) -> &mut Self {
        self.go(NavigationKind::Patch, url::local(to.as_ref(), &self.page.target))
    }

    /// Ends this view, and mounts the view of the URL without a page load.
    pub fn navigate(&mut self, to: impl AsRef<str>) -> &mut Self {
        self.go(NavigationKind::Navigate, url::local(to.as_ref(), &self.page.target))
    }

    /// Makes the preceding `patch` or `navigate` replace the current entry of the browser's history.
    pub fn replace_history(&mut self) {
        if let Some(navigation) = &mut self.page.navigation {
            navigation.history = History::Replace;
        }
    }

    /// Ends this view, and loads a page of this site.
    pub fn redirect(&mut self, to: impl AsRef<str>) {
        self.go(NavigationKind::Redirect, url::local(to.as_ref(), &self.page.target));
    }

    /// Ends this view, and loads an `https://` or `http://` URL of any site.
    pub fn redirect_external(&mut self, url: impl AsRef<str>) {
        self.go(NavigationKind::Redirect, url::external(url.as_ref()));
    }

    /// Sends an event to the page's hooks, and to its window as `phx:NAME`, after the next render.
    ///
    /// # Errors
    ///
    /// When the payload cannot be encoded as JSON.
    pub fn push_event(&mut self, name: &str, payload: impl Serialize) -> Result<(), serde_json::Error> {
        self.page.events.push((name.to_owned(), to_raw_value(&payload)?));
        Ok(())
    }

    /// Answers the hook that has sent the current event. Has no effect outside of `handle_event`.
    ///
    /// # Errors
    ///
    /// When the value cannot be encoded as JSON.
    pub fn reply(&mut self, value: impl Serialize) -> Result<(), serde_json::Error> {
        self.page.reply = Some(to_raw_value(&value)?);
        Ok(())
    }

    /// Accepts files in the input of this name. Keep the result in the state, and render its input.
    pub fn allow_upload(&mut self, name: &str, options: UploadOptions) -> Upload {
        let upload = self.page.uploads.allow(name, options);
        // A transfer that fails causes a render.
        self.watch(&format!("throng:upload:{name}"), upload.changes(), |_, (), _| {});
        upload
    }

    /// Whether the client is connected. During the mount of a page load it is not yet, and no second mount
    /// follows: see [`LiveView::joined`].
    pub fn is_connected(&self) -> bool {
        self.page.is_connected
    }

    /// The node of the view's process.
    pub fn node(&self) -> &Node {
        &self.page.shared.node
    }

    /// The `PubSub` of the endpoint.
    pub fn pubsub(&self) -> &PubSub {
        &self.page.shared.pubsub
    }

    fn go(&mut self, kind: NavigationKind, to: String) -> &mut Self {
        self.page.navigation = Some(Navigation { kind, to, history: History::Push });
        self
    }
}

/// A presence that a view tracks ends with the view.
impl<V> Owner for View<V> {
    fn process(&self) -> ProcessId {
        self.process.id()
    }

    fn on_exit(&self, hook: Arc<dyn OnExit>) {
        OtherProcess::new(&self.page.shared.node, self.process).on_exit(hook);
    }
}

impl<V> fmt::Debug for View<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("View").field("process", &self.process.id()).finish_non_exhaustive()
    }
}
