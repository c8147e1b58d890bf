//! Middleware for the layers that each request passes.
//!
//! axum clones a route for each request, and `from_fn` clones all that lies below it again. So the cost of
//! its layers grows with the square of their number. Here a layer shares what lies below it.

use std::{convert::Infallible, sync::Arc};

use axum::{Router, extract::Request, response::Response, routing::Route};
use futures_util::FutureExt;
use tower::{Service, layer::layer_fn, service_fn};

/// The rest of a request's way: the layers below a middleware, and the handler.
#[derive(Debug)]
pub struct Inner(pub(super) Route);

impl Inner {
    /// Serves the request.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future drops that of the handler.
    pub fn run(mut self, request: Request) -> impl Future<Output = Response> + Send {
        // A route is always ready.
        self.0.call(request).map(|Ok(response)| response)
    }
}

/// Puts a middleware around the routes that a router has now, and around its fallback.
pub fn around<F, Fut>(router: Router, middleware: F) -> Router
where
    F: Fn(Request, Inner) -> Fut + Clone + Send + Sync + 'static,
    Fut: Future<Output = Response> + Send + 'static,
{
    let layer = layer_fn(move |route: Route| {
        let shared = Arc::new((middleware.clone(), route));
        service_fn(move |request: Request| {
            let (middleware, route) = &*shared;
            middleware(request, Inner(route.clone())).map(Ok::<_, Infallible>)
        })
    });
    // `with_state` builds the layers once, which axum would otherwise do for each request.
    router.layer(layer).with_state(())
}
