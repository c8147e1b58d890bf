//! The endpoint: routes, the couriers' socket, and the layout of all pages.

pub mod api;
pub mod courier;
pub mod menu;
mod staff;
mod tracking;

use throng::app::App;
use throng::live::{Assets, Html, Page, assets, client, html};
use throng::web::axum::routing::{get, post};
use throng::web::{JS_CLIENT, serve_assets};

use crate::app::Shop;

static ASSETS: Assets = assets!("assets");

pub fn add(app: App<Shop>) -> App<Shop> {
    app.pages(client!(), layout)
        .route("/", get(menu::show))
        .route("/order/{key}", post(menu::order))
        .route("/erase", post(menu::erase))
        .view::<tracking::Tracking>("/orders/{id}")
        .view::<staff::Board>("/staff")
        .route("/api/orders", post(api::create))
        .route("/api/orders/{id}", get(api::show))
        .route("/api/orders/{id}/{stage}", post(api::advance))
        .routes(ASSETS.routes())
        .routes(serve_assets(JS_CLIENT).with_state(()))
        .endpoint(|endpoint, (auth, shop)| endpoint.socket("/socket", courier::sockets(auth, shop)))
        .types(|schema| schema.with::<courier::Position>("position broadcast"))
}

fn layout(page: Page) -> Html {
    html! {
        <!DOCTYPE html>
        <html lang="en">
            <head>
                <meta name="viewport" content="width=device-width, initial-scale=1" />
                <link rel="icon" href={ASSETS.url("icon.svg")} />
                <link rel="stylesheet" href={ASSETS.url("app.css")} />
                <script type="module" src={ASSETS.url("ride.js")}></script>
                {page.head}
            </head>
            <body>
                <header><a href="/">"Delivery"</a> <a href="/account">"Account"</a></header>
                {page.body}
            </body>
        </html>
    }
}
