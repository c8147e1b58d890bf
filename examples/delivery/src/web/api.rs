//! The JSON routes, and the checks that they share with the pages.

use sha2::{Digest, Sha256};
use throng::web::axum::extract::{Json, Path, State};
use throng::web::{HttpError, IdempotencyKey};

use crate::order::{Cart, Details, DurableOrderClient, Stage};
use crate::{accounts::User, app::Shop, web::menu::MENU};

pub type Result<T> = std::result::Result<T, HttpError>;

pub async fn create(
    user: User,
    shop: State<Shop>,
    key: IdempotencyKey,
    cart: Json<Cart>,
) -> Result<Json<String>> {
    // The id of an order has its user already, and has to be the same in each release.
    Ok(Json(place(&shop, user, key.as_sent(), cart.0).await?))
}

pub async fn show(user: User, shop: State<Shop>, Path(id): Path<String>) -> Result<Json<Details>> {
    Ok(Json(find(&shop, &user, id).await?))
}

pub async fn advance(user: User, shop: State<Shop>, Path((id, stage)): Path<(String, Stage)>) -> Result<()> {
    decide(&shop, &user, id, stage).await
}

/// Returns the order's id. It follows from the key, so a repeated request reaches the same process.
pub async fn place(shop: &Shop, user: User, key: &str, cart: Cart) -> Result<String> {
    let (.., cents) = MENU.iter().find(|it| it.0 == cart.dish).ok_or(HttpError::invalid("no such dish"))?;
    if cart.address.trim().is_empty() || cart.address.chars().count() > 100 {
        return Err(HttpError::invalid("an address has 1 to 100 characters"));
    }
    let hash = Sha256::digest(format!("{}:{key}", user.id));
    let id = String::from_iter(hash[..12].iter().map(|byte| format!("{byte:02x}")));
    let place = shop.orders.via(id.clone()).place(id.clone(), user.id, cart, *cents).idempotency_key(key);
    if place.await? { Ok(id) } else { Err(HttpError::invalid("this key was used more than a day ago")) }
}

/// To a customer, the order of another customer looks like a missing order.
pub async fn find(shop: &Shop, user: &User, id: String) -> Result<Details> {
    let order = shop.orders.via(id).read().await?;
    let order = order.filter(|order| order.user == user.id || shop.settings.is_staff(&user.email));
    order.ok_or(HttpError::not_found("no such order"))
}

pub async fn decide(shop: &Shop, user: &User, id: String, stage: Stage) -> Result<()> {
    require_staff(shop, user)?;
    let was_possible = shop.orders.via(id).advance(stage, user.id.clone()).await?;
    if was_possible { Ok(()) } else { Err(HttpError::conflict("this is not possible for the order now")) }
}

pub fn require_staff(shop: &Shop, user: &User) -> Result<()> {
    if shop.settings.is_staff(&user.email) { Ok(()) } else { Err(HttpError::forbidden("only for the staff")) }
}
