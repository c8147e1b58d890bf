//! Old names of public items, which programs written against 0.1.0 use.

use axum::{extract::Request, middleware::Next, response::Response};
use throng_runtime::overload::{ConcurrencyLimit, LoadShedder, Priority};

use crate::{EndpointBuilder, limit_concurrency};

/// The former name of [`limit_concurrency`].
///
/// # Cancel safety
///
/// As [`limit_concurrency`].
#[deprecated(note = "renamed to `limit_concurrency`")]
pub async fn shed_load(
    limit: ConcurrencyLimit,
    priority: Priority,
    request: Request,
    next: Next,
) -> Response {
    limit_concurrency(limit, priority, request, next).await
}

impl EndpointBuilder {
    /// The former name of [`EndpointBuilder::load_shedder`].
    #[deprecated(note = "renamed to `load_shedder`")]
    pub fn shed_load(self, shedder: LoadShedder) -> Self {
        self.load_shedder(shedder)
    }
}
