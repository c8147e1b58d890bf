//! What an endpoint adds to the application's routes: CORS for its trusted origins, and the new defaults.
//!
//! Those refuse forged requests, give errors and panics as problem details, ask browsers for HTTPS, and give
//! each idempotency key to its user.

use std::sync::Arc;

use axum::{
    Router,
    extract::{MatchedPath, Request},
    http::{HeaderValue, header},
    response::Response,
};
use throng_runtime::{
    __private::{has_new_defaults, warn_limited, warn_of_earlier_default},
    Node,
};

use super::request_log::RequestId;
use crate::http::{
    CrossOriginAllowed, Inner, KeysHaveOwners, TrustedOrigin, TrustedOrigins, answer_panic, around,
    as_problem, is_cross_origin, is_forged, prefers_html, refusal_of_forged,
};

/// Two years, as OWASP advises. Subdomains may belong to other programs.
const HSTS: HeaderValue = HeaderValue::from_static("max-age=63072000");
const ORIGIN_LETTERS_MAX: usize = 300;
const ADVICE: &str = "if that is your own front end, add its origin to the setting `web.origins`, or to \
                      `EndpointBuilder::origins`; if any site may send it, name its path in \
                      `EndpointBuilder::allow_cross_origin`";

pub(super) struct RouteGuard {
    node: Node,
    has_new_defaults: bool,
    requires_https: bool,
    cross_origin_paths: Vec<String>,
    origins: Arc<TrustedOrigins>,
}

impl RouteGuard {
    pub(super) fn new(
        node: &Node,
        requires_https: bool,
        cross_origin_paths: Vec<String>,
        origins: Arc<TrustedOrigins>,
    ) -> RouteGuard {
        let has_new_defaults = has_new_defaults(node);
        RouteGuard { node: node.clone(), has_new_defaults, requires_https, cross_origin_paths, origins }
    }

    pub(super) fn wrap(self: &Arc<Self>, routes: Router) -> Router {
        let own = self.clone();
        let routes = around(routes, move |request, inner| guard(own.clone(), request, inner));
        if self.origins.is_empty() {
            return routes;
        }
        let origins = self.origins.clone();
        around(routes, move |request, inner| serve_cors(origins.clone(), request, inner))
    }

    /// The route of a request that another site has sent without being allowed to.
    fn forged_route(&self, request: &mut Request) -> Option<String> {
        if !is_forged(request) {
            return None;
        }
        if self.cross_origin_paths.iter().any(|allowed| is_within(request.uri().path(), allowed)) {
            request.extensions_mut().insert(CrossOriginAllowed);
            return None;
        }
        Some(route_of(request))
    }
}

async fn serve_cors(origins: Arc<TrustedOrigins>, request: Request, inner: Inner) -> Response {
    origins.serve(request, inner).await
}

async fn guard(guard: Arc<RouteGuard>, mut request: Request, inner: Inner) -> Response {
    let forged_route = guard.forged_route(&mut request);
    if !guard.has_new_defaults {
        let response = inner.run(request).await;
        if let Some(route) = forged_route.filter(|_| !response.status().is_client_error()) {
            let detail = format_args!("it was served, and the new defaults would refuse it; {ADVICE}");
            warn_of_earlier_default(&guard.node, &format!("a request of another site to {route}"), &detail);
        }
        return response;
    }
    let wants_problem = !prefers_html(request.headers());
    let request_id = request.extensions().get().map(|RequestId(id)| id.clone());
    let mut response = match forged_route {
        Some(route) => {
            warn_limited(&route, "a request of another site was refused", &advice(&origin_of(&request)));
            refusal_of_forged()
        }
        None => serve(request, inner).await,
    };
    if wants_problem && response.status().as_u16() >= 400 {
        // Boxed, so that the future of each request has no room for it.
        response = Box::pin(as_problem(response, request_id)).await;
    }
    if guard.requires_https {
        response.headers_mut().entry(header::STRICT_TRANSPORT_SECURITY).or_insert(HSTS);
    }
    response
}

async fn serve(mut request: Request, inner: Inner) -> Response {
    if request.headers().contains_key("idempotency-key") {
        request.extensions_mut().insert(KeysHaveOwners);
    }
    let needs_cors = is_from_other_script(&request).then(|| (route_of(&request), origin_of(&request)));
    let response = answer_panic(inner.run(request)).await;
    // The application may have a layer for CORS of its own.
    if let Some((route, origin)) = needs_cors
        && !response.headers().contains_key(header::ACCESS_CONTROL_ALLOW_ORIGIN)
    {
        warn_limited(
            &route,
            "the browser hides a response from another site, for lack of CORS",
            &advice(&origin),
        );
    }
    response
}

/// Whether a script of an origin that is not trusted wants to read the response, or asks whether it may.
fn is_from_other_script(request: &Request) -> bool {
    let headers = request.headers();
    request.method().is_safe()
        && headers.contains_key(header::ORIGIN)
        && headers.get("sec-fetch-mode").is_none_or(|mode| mode == "cors")
        && request.extensions().get::<TrustedOrigin>().is_none()
        && is_cross_origin(request)
}

/// A client chooses the path, and not the pattern.
fn route_of(request: &Request) -> String {
    request.extensions().get::<MatchedPath>().map_or("the fallback", MatchedPath::as_str).to_owned()
}

fn origin_of(request: &Request) -> String {
    let origin = request.headers().get(header::ORIGIN).and_then(|origin| origin.to_str().ok());
    origin.unwrap_or("an unknown origin").chars().take(ORIGIN_LETTERS_MAX).collect()
}

fn advice(origin: &str) -> String {
    format!("it came from {origin}; {ADVICE}")
}

fn is_within(path: &str, folder: &str) -> bool {
    let rest = path.strip_prefix(folder.trim_end_matches('/'));
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}
