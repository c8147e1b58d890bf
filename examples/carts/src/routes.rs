//! The routes of the shop: each request becomes a call to the process of a cart.

use std::time::Duration;

use axum::{
    Router,
    extract::{Path, State},
    http::{HeaderMap, StatusCode},
    response::{Html, Redirect},
    routing::{get, post},
};
use throng::prelude::*;

use crate::{
    cart::{Add, CUSTOMERS, Cart, CartView, Crash, PRODUCTS, Show},
    page,
};

type Refusal = (StatusCode, String);

pub(crate) fn router(node: Node) -> Router {
    Router::new()
        .route("/", get(show))
        .route("/carts/{customer}/{product}/{action}", post(change))
        .route("/carts/{customer}/crash", post(crash))
        .with_state(node)
}

async fn show(State(node): State<Node>) -> Html<String> {
    let [first, second, third] = CUSTOMERS.map(|customer| view(&node, customer));
    let views = tokio::join!(first, second, third);
    Html(page::render(CUSTOMERS.into_iter().zip(<[_; 3]>::from(views))).into_string())
}

/// Waits for a process that is being restarted.
async fn view(node: &Node, customer: &'static str) -> Result<CartView, String> {
    let cart = node.via(Name::<Cart>::new(customer));
    cart.call_retry(Show, Duration::from_secs(5)).await.map_err(|error| error.to_string())?
}

async fn change(
    State(node): State<Node>,
    Path((customer, product, action)): Path<(String, String, String)>,
    headers: HeaderMap,
) -> Result<Redirect, Refusal> {
    let cart = cart_of(&node, &customer, &headers)?;
    let (product, _) =
        PRODUCTS.into_iter().find(|(name, _)| *name == product).ok_or_else(|| not_found("product"))?;
    let count = match action.as_str() {
        "add" => 1,
        "remove" => -1,
        _ => return Err(not_found("action")),
    };
    let stored = cart.call(Add(product, count)).await.unwrap_or_else(|error| Err(error.to_string()));
    stored.map(|()| Redirect::to("/")).map_err(|error| (StatusCode::SERVICE_UNAVAILABLE, error))
}

async fn crash(
    State(node): State<Node>,
    Path(customer): Path<String>,
    headers: HeaderMap,
) -> Result<Redirect, Refusal> {
    // The call fails when the process has ended.
    let _ = cart_of(&node, &customer, &headers)?.call(Crash).await;
    Ok(Redirect::to("/"))
}

/// Refuses the forms of other sites.
fn cart_of(node: &Node, customer: &str, headers: &HeaderMap) -> Result<Via<Cart>, Refusal> {
    if headers.get("sec-fetch-site").is_some_and(|site| site != "same-origin") {
        return Err((StatusCode::FORBIDDEN, "only the shop's own page may change carts".to_owned()));
    }
    let customer =
        CUSTOMERS.into_iter().find(|name| *name == customer).ok_or_else(|| not_found("customer"))?;
    Ok(node.via(Name::new(customer)))
}

fn not_found(what: &str) -> Refusal {
    (StatusCode::NOT_FOUND, format!("there is no such {what}"))
}
