//! The endpoint: routes, the couriers' socket, and the layout of all pages.

pub mod api;
pub mod courier;
pub mod menu;
mod staff;
mod tracking;

use std::{error::Error, sync::Arc};

use throng::live::{self, Html, Live, LiveView, Page, html};
use throng::prelude::*;
use throng::web::axum::routing::{Router, get, post};
use throng::web::{Asset, JS_CLIENT, Tokens, serve_assets};

use crate::{accounts::Auth, settings::WebSettings, shop::Shop};

const ASSETS: &[Asset] = &[
    Asset::new("/app.css", include_str!("../../assets/app.css")),
    Asset::new("/ride.js", include_str!("../../assets/ride.js")),
    Asset::new("/icon.svg", include_str!("../../assets/icon.svg")),
];

pub fn endpoint(pubsub: &PubSub, shop: &Shop, settings: &WebSettings) -> Result<Endpoint, Box<dyn Error>> {
    let tokens = Arc::new(Tokens::new(settings.secret_key.expose())?);
    let auth = Auth::new(shop.accounts.clone(), tokens.clone(), &settings.url);
    let routes = Router::new()
        .route("/", get(menu::show))
        .route("/order/{key}", post(menu::order))
        .route("/erase", post(menu::erase))
        .route("/orders/{id}", tracking::Tracking::route())
        .route("/staff", staff::Board::route())
        .route("/api/orders", post(api::create))
        .route("/api/orders/{id}", get(api::show))
        .route("/api/orders/{id}/{stage}", post(api::advance))
        .with_state(shop.clone());
    let views = Live::builder(shop.store.node(), pubsub, tokens, live::client!()).layout(layout).build();
    let endpoint = views
        .endpoint(auth.wrap(routes))
        .routes(serve_assets(ASSETS).merge(serve_assets(JS_CLIENT)))
        .socket("/socket", courier::sockets(auth, shop.clone()))
        .drain(settings.drain.clone())
        .trusted_proxies(settings.trusted_proxies.iter().map(String::as_str));
    let endpoint = if settings.url.starts_with("https:") { endpoint.url(&settings.url) } else { endpoint };
    Ok(endpoint.build()?)
}

fn layout(page: Page) -> Html {
    html! {
        <!DOCTYPE html>
        <html lang="en">
            <head>
                <meta name="viewport" content="width=device-width, initial-scale=1" />
                <link rel="icon" href="/icon.svg" />
                <link rel="stylesheet" href="/app.css" />
                <script type="module" src="/ride.js"></script>
                {page.head}
            </head>
            <body>
                <header><a href="/">"Delivery"</a> <a href="/account">"Account"</a></header>
                {page.body}
            </body>
        </html>
    }
}
