//! The JSON API of an application.

use throng_api::Methods;

use crate::{App, part::Part};

impl<S: Part> App<S> {
    /// Serves handlers that the OpenAPI document describes. The example is at [`throng_api::get`].
    ///
    /// The first one also adds the command `openapi`, the socket `/api/socket` for
    /// [watches](throng_api::Watcher), and with accounts the login at `/api/session`.
    ///
    /// # Panics
    ///
    /// If the path is invalid or taken.
    #[track_caller]
    pub fn api(mut self, path: &str, methods: Methods<S>) -> Self {
        let router = self.plan.api.add(path, methods);
        self.route(path, router)
    }

    /// A route of the application at that path takes its place.
    #[cfg(feature = "accounts")]
    pub(crate) fn with_api_login(self) -> Self {
        const PATH: &str = "/api/session";
        if self.plan.api.is_empty() || !self.plan.has_accounts || crate::routes::has_path(&self.routes, PATH)
        {
            return self;
        }
        self.api(PATH, throng_accounts::__private::session_methods())
    }
}
