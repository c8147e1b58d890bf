//! The HTTP side of views: routes, page loads, the socket, and access.

mod access;
mod browser;
mod error_page;
mod layout;
mod page_load;
mod page_token;
mod routes;
mod socket;
mod socket_id;
mod upload_channel;

use std::sync::Arc;

use axum::{
    extract::{FromRequestParts, Request, State},
    http::request::Parts,
    response::{IntoResponse, Response},
    routing::{MethodRouter, get},
};
use throng_web::__private::Inner;

use self::access::AccessCheck;
pub(crate) use self::{
    access::Denial,
    browser::Browser,
    layout::default_layout,
    socket::{mount, sockets},
};
pub use self::{
    layout::{Layout, Page},
    socket_id::SocketId,
};
use crate::{
    LiveView,
    language::Locale,
    view::{AnyArgs, Shared},
};

/// The layer around the application's routes: gives them the layout and the language, and shows their errors.
pub(crate) async fn around_routes(shared: Arc<Shared>, request: Request, inner: Inner) -> Response {
    let (mut parts, body) = request.into_parts();
    let locale = Locale::of_request(shared.languages.as_ref(), &parts.headers);
    parts.extensions.insert(shared);
    let page_request = error_page::wants_page(&parts).then(|| Box::new(parts.clone()));
    let response = locale.scope(inner.run(Request::from_parts(parts, body))).await;
    match page_request {
        Some(request) => Box::pin(locale.scope(error_page::wrap(&request, response))).await,
        None => response,
    }
}

/// The route of a view, which [`LiveView::route`] returns.
pub(crate) fn route<V, S>() -> MethodRouter<S>
where
    V: LiveView<Args: FromRequestParts<S>>,
    S: Clone + Send + Sync + 'static,
{
    routes::mark_as_view(get(handle::<V, S>))
}

async fn handle<V, S>(State(state): State<S>, mut request: Parts) -> Response
where
    V: LiveView<Args: FromRequestParts<S>>,
    S: Clone + Send + Sync + 'static,
{
    let args = match V::Args::from_request_parts(&mut request, &state).await {
        Ok(args) => AnyArgs::new::<V>(args),
        Err(rejection) => return rejection.into_response(),
    };
    match request.extensions.remove::<AccessCheck>() {
        Some(check) => check.pass(args, request.extensions.remove()),
        None => page_load::serve(request, args).await,
    }
}
