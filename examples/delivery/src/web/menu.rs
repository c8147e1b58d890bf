//! The customer's first page, and its forms. They work without JavaScript.

use throng::live::{Flash, Layout, html};
use throng::web::axum::extract::{Form, Path, State};
use throng::web::axum::response::{Redirect, Response};

use super::api::{self, Result};
use crate::order::{BY_CUSTOMER, Cart, euros};
use crate::{accounts::User, app::Shop, erasure::Erase, web::tracking::summary};

pub const MENU: [(&str, &str, u64); 3] = [
    ("Margherita", "Tomato, mozzarella and basil, from the wood oven", 950),
    ("Miso ramen", "Fresh noodles, shiitake and a soft egg", 1350),
    ("Falafel bowl", "Hummus, pickles, herbs and warm flatbread", 1100),
];

pub async fn show(user: User, shop: State<Shop>, layout: Layout) -> Result<Response> {
    let orders = shop.orders.query(&BY_CUSTOMER).eq(user.id).rev().limit(20).page().await?.rows;
    // With this idempotency key, a double click places one order.
    let action = format!("/order/{}", getrandom::u64()?);
    let page = html! {
        <main>
            <a if={shop.settings.is_staff(&user.email)} class="aside" href="/staff">"Open orders"</a>
            <h1>"What would you like?"</h1>
            <form class="menu" method="post" action={action}>
                <label for={(dish, description, cents) in MENU} class="dish">
                    <input type="radio" name="dish" value={dish} required />
                    <b>{dish}</b> <small>{description}</small> {euros(cents)}
                </label>
                <label>"Address" <input name="address" maxlength="100" pattern=".*\\S.*" required /></label>
                <button>"Order and pay"</button>
            </form>
            <h2 if={!orders.is_empty()}>"Your latest orders"</h2>
            <ul><li for={row in &orders}>{summary(&row.summary)}</li></ul>
            <details>
                <summary>"Erase my data"</summary>
                <form method="post" action="/erase"><button>"Erase my account and orders"</button></form>
            </details>
        </main>
    };
    Ok(layout.page("Menu", page))
}

pub async fn order(user: User, shop: State<Shop>, key: Path<u64>, cart: Form<Cart>) -> Result<Redirect> {
    let id = api::place(&shop, user, &key.to_string(), cart.0).await?;
    Ok(Redirect::to(&format!("/orders/{id}")))
}

pub async fn erase(user: User, shop: State<Shop>, layout: Layout) -> Result<Response> {
    shop.jobs.enqueue(Erase(user.id)).await?;
    Ok(layout.redirect("/log-in", Flash::info("Your data is being erased. Open orders are finished first.")))
}
