//! The origins of an application's own front ends, and CORS for them (X3).

use std::time::Duration;

use axum::{
    extract::Request,
    http::{HeaderMap, HeaderName, header},
    response::Response,
};
use tower::{Layer, ServiceExt};
use tower_http::cors::CorsLayer;

use super::Inner;
use crate::origin::{Origin, OriginPattern};

/// Chromium keeps the answer to a preflight request no longer.
const PREFLIGHT_LIFETIME: Duration = Duration::from_hours(2);
/// What scripts may read, besides the headers that browsers always show them.
const EXPOSED: [HeaderName; 6] = [
    header::CONTENT_DISPOSITION,
    header::ETAG,
    header::LINK,
    header::LOCATION,
    header::RETRY_AFTER,
    HeaderName::from_static("x-request-id"),
];

/// Marks a request from a page of a trusted origin.
#[derive(Clone)]
pub(crate) struct TrustedOrigin;

#[derive(Clone)]
pub(crate) struct TrustedOrigins {
    patterns: Vec<OriginPattern>,
    cors: CorsLayer,
}

impl TrustedOrigins {
    /// The error is the first text that is no origin with a scheme.
    pub(crate) fn parse(origins: &[String]) -> Result<TrustedOrigins, &str> {
        let mut patterns = Vec::new();
        for origin in origins {
            let text = origin.trim();
            // A second origin would be taken for the path of the first.
            let is_one = text.matches("://").count() == 1;
            patterns.push(OriginPattern::parse(text).ok().filter(|_| is_one).ok_or(origin.as_str())?);
        }
        // It repeats what a request asks for, so only the requests of trusted origins may reach it.
        let cors = CorsLayer::very_permissive().expose_headers(EXPOSED).max_age(PREFLIGHT_LIFETIME);
        Ok(TrustedOrigins { patterns, cors })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.patterns.is_empty()
    }

    pub(crate) fn has_sent(&self, request: &HeaderMap) -> bool {
        let Some(origin) = request.get(header::ORIGIN).and_then(|origin| origin.to_str().ok()) else {
            return false;
        };
        let origin = Origin::parse(origin);
        self.patterns.iter().any(|pattern| pattern.matches(&origin))
    }

    /// Answers a preflight request, and adds the headers of CORS to the response of any other.
    pub(crate) async fn serve(&self, mut request: Request, inner: Inner) -> Response {
        if !self.has_sent(request.headers()) {
            let mut response = inner.run(request).await;
            // A cache must not give this response to a trusted origin.
            response.headers_mut().append(header::VARY, header::ORIGIN.into());
            return response;
        }
        request.extensions_mut().insert(TrustedOrigin);
        let Ok(response) = self.cors.layer(inner.0).oneshot(request).await;
        response
    }
}
