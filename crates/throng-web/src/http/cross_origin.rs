//! Middleware against cross-site request forgery.

use axum::{
    extract::Request,
    http::header,
    middleware::Next,
    response::{IntoResponse, Response},
};

use super::{HttpError, TrustedOrigin};

/// Marks a request for a path that other sites may post to.
#[derive(Clone, Debug)]
pub struct CrossOriginAllowed;

/// Refuses forged requests (CSRF) with 403: a middleware for axum. Under the new defaults, an endpoint does
/// this for all its routes.
///
/// Browsers say in `Sec-Fetch-Site` whether a page of another origin has sent a request, so forms need no
/// token. A subdomain or another port is another origin. Requests with a safe method, such as `GET`, always
/// pass, as do those of [trusted origins](crate::EndpointBuilder::origins).
///
/// Over plain HTTP, browsers send that header only to `localhost`. Without it, `Origin` has to name the
/// request's host, which fails for pages with `Referrer-Policy: no-referrer`. A request with neither header
/// comes from a program such as curl, and passes.
///
/// ```
/// use axum::{Router, middleware, routing::post};
/// # use throng_web::refuse_cross_origin;
///
/// let routes = Router::new().route("/orders", post(async || "ordered"));
/// let routes: Router = routes.layer(middleware::from_fn(refuse_cross_origin));
/// ```
///
/// # Cancel safety
///
/// Dropping the future drops that of the handler.
pub async fn refuse_cross_origin(request: Request, next: Next) -> Response {
    if let Some(refusal) = refusal_if_forged(&request) {
        return refusal;
    }
    next.run(request).await
}

/// The response of [`refuse_cross_origin`] to a request that it does not let pass.
pub fn refusal_if_forged(request: &Request) -> Option<Response> {
    let is_refused = is_forged(request) && request.extensions().get::<CrossOriginAllowed>().is_none();
    is_refused.then(refusal_of_forged)
}

pub(crate) fn is_forged(request: &Request) -> bool {
    !request.method().is_safe()
        && is_cross_origin(request)
        && request.extensions().get::<TrustedOrigin>().is_none()
}

pub(crate) fn refusal_of_forged() -> Response {
    HttpError::forbidden("only this site's own pages may send this request")
        .code("forged_request")
        .into_response()
}

pub(crate) fn is_cross_origin(request: &Request) -> bool {
    let headers = request.headers();
    if let Some(site) = headers.get("sec-fetch-site") {
        // `none` is the user's own action, such as a bookmark.
        return site != "same-origin" && site != "none";
    }
    let Some(origin) = headers.get(header::ORIGIN) else { return false };
    let Some((_, origin_host)) = origin.to_str().unwrap_or_default().split_once("://") else { return true };
    // HTTP/2 has the host in the URI.
    let host = match request.uri().authority() {
        Some(authority) => Some(authority.as_str()),
        None => headers.get(header::HOST).and_then(|host| host.to_str().ok()),
    };
    !host.is_some_and(|host| host.eq_ignore_ascii_case(origin_host))
}
