//! The routes of the shop: each request becomes a call to the process of a cart.

use axum::{
    Router,
    extract::{Path, State},
    http::{HeaderMap, StatusCode},
    response::{Html, Redirect},
    routing::{get, post},
};

use crate::{
    catalog::{CUSTOMERS, PRODUCTS},
    page,
    shop::{AddError, Shop},
};

type Refusal = (StatusCode, String);

pub(crate) fn router(shop: Shop) -> Router {
    Router::new()
        .route("/", get(show))
        .route("/carts/{customer}/{product}/{action}", post(change))
        .route("/carts/{customer}/crash", post(crash))
        .with_state(shop)
}

async fn show(State(shop): State<Shop>) -> Html<String> {
    let [first, second, third] = CUSTOMERS.map(|customer| shop.show(customer));
    let views = <[_; 3]>::from(tokio::join!(first, second, third));
    Html(page::render(CUSTOMERS.into_iter().zip(views), shop.is_durable()).into_string())
}

async fn change(
    State(shop): State<Shop>,
    Path((customer, product, action)): Path<(String, String, String)>,
    headers: HeaderMap,
) -> Result<Redirect, Refusal> {
    let customer = customer_of(&customer, &headers)?;
    let (product, _) =
        PRODUCTS.into_iter().find(|(name, _)| *name == product).ok_or_else(|| not_found("product"))?;
    let count = match action.as_str() {
        "add" => 1,
        "remove" => -1,
        _ => return Err(not_found("action")),
    };
    match shop.add(customer, product, count, idempotency_key(&headers)?).await {
        Ok(()) => Ok(Redirect::to("/")),
        Err(AddError::Rejected(why)) => Err((StatusCode::UNPROCESSABLE_ENTITY, why)),
        Err(AddError::Unavailable(why)) => Err((StatusCode::SERVICE_UNAVAILABLE, why)),
    }
}

async fn crash(
    State(shop): State<Shop>,
    Path(customer): Path<String>,
    headers: HeaderMap,
) -> Result<Redirect, Refusal> {
    shop.crash(customer_of(&customer, &headers)?).await;
    Ok(Redirect::to("/"))
}

/// Refuses the forms of other sites.
fn customer_of(customer: &str, headers: &HeaderMap) -> Result<&'static str, Refusal> {
    if headers.get("sec-fetch-site").is_some_and(|site| site != "same-origin") {
        return Err((StatusCode::FORBIDDEN, "only the shop's own page may change carts".to_owned()));
    }
    CUSTOMERS.into_iter().find(|name| *name == customer).ok_or_else(|| not_found("customer"))
}

fn idempotency_key(headers: &HeaderMap) -> Result<Option<&str>, Refusal> {
    let key = headers.get("idempotency-key").map(|key| key.to_str()).transpose();
    key.map_err(|_| (StatusCode::UNPROCESSABLE_ENTITY, "the idempotency key has to be ASCII".to_owned()))
}

fn not_found(what: &str) -> Refusal {
    (StatusCode::NOT_FOUND, format!("there is no such {what}"))
}
