//! A view is an ordinary route, whose GET returns the whole page.

use throng::{
    live::{Html, LiveView, MountError, NoEvent, View, html},
    prelude::*,
    web::axum::{
        Router,
        extract::{Path, State},
        http::{Request, StatusCode},
        middleware::map_response,
        response::Response,
    },
};
use throng_test::advance;

use crate::support::{App, SECOND};

struct Product(String);

impl LiveView for Product {
    type Event = NoEvent;
    type Args = (Path<u32>, State<&'static str>);

    async fn mount((Path(id), State(shop)): Self::Args, view: &mut View<Self>) -> Result<Self, MountError> {
        match id {
            303 => return Err(MountError::redirect("/shop/1")),
            404 => return Err(MountError::response((StatusCode::NOT_FOUND, "no such product"))),
            500 => panic!("an inner detail"),
            501 => Err(std::io::Error::other("an inner detail"))?,
            504 => std::future::pending().await,
            _ => view.set_title(format!("</title> {id}")),
        }
        Ok(Product(format!("Product {id} of {shop}")))
    }

    async fn handle_event(&mut self, event: NoEvent, _: &mut View<Self>) -> Result<(), Exit> {
        match event {}
    }

    fn render(&self) -> Html {
        html! { <h1>{self.0}</h1> }
    }
}

fn shop() -> App {
    let products = Router::new().route("/{id}", Product::route()).with_state("<Tea & Co>");
    let layer = map_response(async |response: Response| ([("x-shop", "open")], response));
    App::with(Router::new().nest("/shop", products).layer(layer), |live| {
        live.layout(
            |page| html! { <html><head>{page.head}</head><body><nav>"Menu"</nav>{page.body}</body></html> },
        )
    })
}

#[tokio::test(start_paused = true)]
async fn lv3_a_get_returns_the_whole_page_in_the_layout_and_the_join_shows_the_same() {
    let app = shop();
    let mut page = app.browser().load("/shop/7").await;
    assert_eq!(app.endpoint.connection_count(), 0);
    for _ in 0..2 {
        assert_eq!(page.texts("nav, h1"), ["Menu", "Product 7 of <Tea & Co>"]);
        assert_eq!(page.title(), "</title> 7");
        page.connect().await;
    }
    assert_eq!(app.live.counts().adoptions, 1);
}

#[tokio::test(start_paused = true)]
async fn lv3_a_page_passes_the_layers_and_is_not_cached() {
    let browser = shop().browser();
    let response = browser.request(Request::get("/shop/7").body(()).unwrap()).await;
    let header = |name| response.headers()[name].to_str().unwrap();
    assert_eq!(["x-shop", "cache-control"].map(header), ["open", "no-store"]);
    assert_eq!(header("content-type"), "text/html; charset=utf-8");
    assert!(header("set-cookie").contains("HttpOnly"));
    assert_eq!(browser.request(Request::post("/shop/7").body(()).unwrap()).await.status(), 405);
}

#[tokio::test(start_paused = true)]
async fn lv3_a_rejection_or_a_failed_mount_is_the_response_and_leaves_no_process() {
    let app = shop();
    for (id, status) in [("tea", 400), ("404", 404), ("500", 500), ("501", 500)] {
        let page = app.open(&format!("/shop/{id}")).await;
        assert_eq!(page.status(), status);
        assert!(!page.is_connected() && !page.html().contains("inner detail"), "{page:?}");
    }
    advance(SECOND).await;
    assert_eq!(app.node.processes().count(), 0);
    assert_eq!(app.open("/shop/303").await.url(), "/shop/1");
}

#[tokio::test(start_paused = true)]
async fn lv3_a_mount_ends_with_its_abandoned_request() {
    let app = shop();
    tokio::time::timeout(SECOND, app.open("/shop/504")).await.unwrap_err();
    advance(SECOND).await;
    assert_eq!(app.node.processes().count(), 0);
}
