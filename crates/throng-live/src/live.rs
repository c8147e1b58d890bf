//! `Live`: serves the views of one application.

use std::{fmt, sync::Arc, time::Duration};

use axum::Router;
use throng_pubsub::PubSub;
use throng_runtime::{__private::warn_of_erased_options, Node};
use throng_web::{__private::around, Endpoint, EndpointBuilder, Tokens};

use crate::{
    Client, Html, LiveCounts, LiveOptions, Page,
    counts::Counters,
    language::Languages,
    route,
    saved::SavedStates,
    server::UnjoinedViews,
    upload::UploadSpace,
    view::{LayoutFn, Shared},
};

/// Serves the live views of an application. Clones share the same state.
///
/// The [crate's front page](crate) has an example.
#[derive(Clone)]
pub struct Live(Arc<Shared>);

impl Live {
    /// Configures live views. All nodes of a cluster need `tokens` with the same secret, and a page survives
    /// a restart only if the secret does.
    pub fn builder(
        node: &Node,
        pubsub: &PubSub,
        tokens: impl Into<Arc<Tokens>>,
        client: Client,
    ) -> LiveBuilder {
        LiveBuilder {
            node: node.clone(),
            pubsub: pubsub.clone(),
            tokens: tokens.into(),
            client,
            options: LiveOptions::default(),
            layout: Box::new(route::default_layout),
            languages: None,
            #[cfg(feature = "durable")]
            store: None,
        }
    }

    /// Begins an endpoint with these routes, the socket `/live` and the script `/live/client.js`.
    ///
    /// Each join, patch and navigation is sent through `routes` as a GET. So add the layers that decide on
    /// access before this call: a layer around the endpoint, or a proxy, sees only page loads.
    ///
    /// # Panics
    ///
    /// When `routes` has a route for `/live/client.js`.
    pub fn endpoint(&self, routes: Router) -> EndpointBuilder {
        let shared = &self.0;
        // A test on a paused clock has no browser.
        if let Err(error) = shared.client.check()
            && !shared.node.clock().is_virtual()
        {
            tracing::warn!("{error}");
        }
        let own = shared.clone();
        let routes = around(routes, move |request, inner| route::around_routes(own.clone(), request, inner));
        Endpoint::builder(&shared.node, &shared.pubsub)
            .socket(route::mount(), route::sockets(shared, &routes))
            .routes(shared.client.routes())
            .routes(routes)
    }

    /// What has happened to the views of this node since it was built.
    pub fn counts(&self) -> LiveCounts {
        self.0.counters.read()
    }
}

/// Configures a [`Live`].
#[must_use = "call `build` to serve live views"]
pub struct LiveBuilder {
    node: Node,
    pubsub: PubSub,
    tokens: Arc<Tokens>,
    client: Client,
    options: LiveOptions,
    layout: LayoutFn,
    languages: Option<Arc<Languages>>,
    #[cfg(feature = "durable")]
    store: Option<throng_durable::Store>,
}

impl LiveBuilder {
    /// Sets the document around each page. It is rendered for a page load, and does not change afterwards.
    pub fn layout(mut self, layout: impl Fn(Page) -> Html + Send + Sync + 'static) -> Self {
        self.layout = Box::new(layout);
        self
    }

    /// Offers pages in these languages, such as `["en", "de"]`. The first is the default.
    ///
    /// `translate` gets a language and a text, for Throng's own texts and for those of
    /// [`translate`](crate::translate). A request has the language that its browser prefers, unless the
    /// application calls [`set_language`](crate::set_language).
    ///
    /// # Panics
    ///
    /// If there is no language.
    pub fn languages(
        mut self,
        tags: impl IntoIterator<Item = &'static str>,
        translate: impl Fn(&str, &str) -> Option<String> + Send + Sync + 'static,
    ) -> Self {
        let tags = Vec::from_iter(tags);
        assert!(!tags.is_empty(), "`languages` needs at least one language");
        self.languages = Some(Arc::new(Languages { tags, translator: Box::new(translate) }));
        self
    }

    /// Saves [kept states](crate::View::keep) in a store, where all nodes find them. Otherwise they stay in
    /// the memory of their node. Put the store before the listener in the supervision tree.
    #[cfg(feature = "durable")]
    pub fn store(mut self, store: &throng_durable::Store) -> Self {
        self.store = Some(store.clone());
        self
    }

    /// Sets the limits and timeouts.
    pub fn options(mut self, options: LiveOptions) -> Self {
        warn_of_erased_options("LiveBuilder::options", &self.options, &options);
        self.options = options;
        self
    }

    /// Builds the value. It needs no place in the supervision tree.
    pub fn build(self) -> Live {
        let (saved, restore_timeout) = self.saved_states();
        Live(Arc::new(Shared {
            saved,
            restore_timeout,
            unjoined: UnjoinedViews::new(self.options.unjoined_views_max),
            upload_space: UploadSpace::new(self.options.upload_bytes_max),
            counters: Counters::default(),
            node: self.node,
            pubsub: self.pubsub,
            tokens: self.tokens,
            options: self.options,
            layout: self.layout,
            languages: self.languages,
            client: self.client,
        }))
    }

    fn saved_states(&self) -> (SavedStates, Duration) {
        let max_age = self.options.saved_state_max_age;
        #[cfg(feature = "durable")]
        if let Some(store) = &self.store {
            // Enough for an election, and well below the 10 s after which the client gives up a join.
            return (SavedStates::in_store(&self.node, store, max_age), Duration::from_secs(4));
        }
        (SavedStates::in_memory(&self.node, max_age), Duration::from_secs(1))
    }
}

impl fmt::Debug for Live {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Live").field("options", &self.0.options).finish_non_exhaustive()
    }
}

impl fmt::Debug for LiveBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LiveBuilder").field("options", &self.options).finish_non_exhaustive()
    }
}
