//! A browser for tests of live views and plain pages, connected in memory.
//!
//! A [`TestBrowser`] has the cookies of one user, and each [`TestPage`] is a tab. Neither runs JavaScript.
//!
//! ```
//! # use throng_web::{Endpoint, PubSub, axum::{Router, response::Html, routing::get}};
//! use throng_test::{TestNode, live::TestBrowser};
//!
//! # #[tokio::main(flavor = "current_thread")] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let node = TestNode::new();
//! # let routes = Router::new()
//! #     .route("/", get(Html("<form action='/search'><input name='words'></form>")))
//! #     .route("/search", get(Html("<h1>Results</h1>")));
//! # let endpoint = Endpoint::builder(&node, &PubSub::new()).build()?.with_routes(routes);
//! let mut page = TestBrowser::new(&endpoint).open("/").await;
//! page.fill("[name=words]", "green tea").await;
//! page.submit("form").await;
//! assert_eq!(page.url(), "/search?words=green+tea");
//! assert_eq!(page.text("h1"), "Results");
//! # Ok(()) }
//! ```

mod browser;
mod document;
mod inputs;
mod json;
mod page;
mod rendered;

pub use self::{
    browser::TestBrowser,
    json::{JsonResponse, TestWatch},
    page::TestPage,
};
