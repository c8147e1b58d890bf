//! Serves sockets at paths with extra slashes or needless escapes.
//!
//! ```text
//!   a route with an extra slash ─┐
//!   no route, and no fallback ───┴─► normalized path ─► the socket's own route
//!                                └─► no such socket ──► a warning, and 404
//! ```

use std::sync::Arc;

use axum::{
    Router,
    body::Body,
    extract::{RawPathParams, Request, rejection::RawPathParamsRejection},
    http::{StatusCode, Uri, uri::PathAndQuery},
    middleware::{Next, from_fn},
    response::Response,
    routing::{MethodFilter, on},
};
use futures_util::FutureExt;
use hyper::service::Service;
use hyper_util::service::TowerToHyperService;

use super::{not_found::NotFoundLog, paths, route_guard::RouteGuard};

/// The sockets of an endpoint, found by the normalized path of a request.
pub(super) struct NormalizePath {
    sockets: Router,
    routes: Arc<[String]>,
}

impl NormalizePath {
    pub(super) fn new(sockets: Router, routes: Arc<[String]>) -> Arc<NormalizePath> {
        Arc::new(NormalizePath { sockets, routes })
    }

    /// Routes with extra slashes, and a fallback for all other spellings, which also logs requests for
    /// missing sockets.
    ///
    /// The routes work in every router that this one is merged or nested in; the fallback works unless that
    /// router has one of its own. Merge this router last: of two routers without a fallback, axum keeps the
    /// second one's 404.
    pub(super) fn router(
        self: &Arc<Self>,
        application: &Router,
        guard: &Arc<RouteGuard>,
        not_found: &Arc<NotFoundLog>,
    ) -> Router {
        // Named methods instead of `any`: below `/prefix/` a route with extra slashes may become the socket's
        // own route, and axum merges the two only if at most one of them takes any method.
        let methods =
            MethodFilter::GET.or(MethodFilter::POST).or(MethodFilter::OPTIONS).or(MethodFilter::CONNECT);
        let sockets = self.clone();
        let serve = on(methods, move |request: Request| {
            let sockets = sockets.clone();
            async move { sockets.serve(request).await }
        });
        let routes = self.routes_with_extra_slashes(application);
        let router = routes.iter().fold(Router::new(), |router, path| router.route(path, serve.clone()));
        let (sockets, not_found) = (self.clone(), not_found.clone());
        router.merge(guard.wrap(Router::new()).layer(from_fn(move |request: Request, next: Next| {
            let (sockets, not_found) = (sockets.clone(), not_found.clone());
            async move {
                if paths::find(&sockets.routes, request.uri().path()).is_some() {
                    return sockets.serve(request).await;
                }
                not_found.log(&request);
                next.run(request).await
            }
        })))
    }

    /// The routes with extra slashes that neither another socket nor the application uses: axum panics when
    /// two routes take the same requests.
    fn routes_with_extra_slashes(&self, application: &Router) -> Vec<String> {
        let mut taken = matchit::Router::new();
        for route in &*self.routes {
            let _ = taken.insert(route.clone(), ());
        }
        let mut routes: Vec<String> =
            self.routes.iter().flat_map(|route| paths::with_extra_slashes(route)).collect();
        routes.retain(|route| !has_route(application, route) && taken.insert(route.clone(), ()).is_ok());
        routes
    }

    /// Passes a request to the socket at its normalized path.
    async fn serve(&self, mut request: Request) -> Response {
        let path = paths::find(&self.routes, request.uri().path());
        if let Some(uri) = path.and_then(|path| with_path(request.uri(), &path)) {
            *request.uri_mut() = uri;
        }
        let response = TowerToHyperService::new(self.sockets.clone()).call(request).await;
        response.unwrap_or_else(|infallible| match infallible {})
    }
}

/// Whether a router has exactly this route. Finds out by test requests, which call no handler.
fn has_route(router: &Router, route: &str) -> bool {
    // The request's path is the route itself. If the same route matches it, the value of each parameter is
    // the parameter's name; a wildcard matches more than that.
    let names: Vec<String> =
        route.split('/').filter(|part| paths::is_parameter(part)).map(str::to_owned).collect();
    let answer =
        from_fn(move |params: Result<RawPathParams, RawPathParamsRejection>, _: Request, _: Next| {
            let is_same = params.is_ok_and(|params| params.iter().map(|(_, value)| value).eq(&names));
            async move { if is_same { StatusCode::OK } else { StatusCode::NOT_FOUND } }
        });
    let router = router.clone().layer(answer).fallback(async || StatusCode::NOT_FOUND);
    let matches = |path: &str| {
        let Ok(request) = Request::get(path).body(Body::empty()) else { return false };
        let response = TowerToHyperService::new(router.clone()).call(request).now_or_never();
        response.is_some_and(|response| response.is_ok_and(|response| response.status() == StatusCode::OK))
    };
    // A service that is nested above the route matches both paths.
    matches(route) && !matches(&format!("{route}x"))
}

/// The URI with another path.
fn with_path(uri: &Uri, path: &str) -> Option<Uri> {
    let path_and_query = match uri.query() {
        Some(query) => format!("{path}?{query}"),
        None => path.to_owned(),
    };
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = Some(PathAndQuery::try_from(path_and_query).ok()?);
    Uri::from_parts(parts).ok()
}
