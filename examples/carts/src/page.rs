//! The page of the shop.

use std::time::SystemTime;

use maud::{DOCTYPE, Markup, PreEscaped, html};

use crate::{
    catalog::{CartView, PRODUCTS},
    time,
};

/// A cart and from where it was read, or why it was not.
type Shown = Result<(CartView, String), String>;

pub(crate) fn render(carts: impl Iterator<Item = (&'static str, Shown)>, is_durable: bool) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { "Carts" }
                link rel="icon" href="data:,";
                style { (PreEscaped(include_str!("page.css"))) }
                script type="module" { (PreEscaped(include_str!("page.js"))) }
            }
            body {
                header {
                    h1 { "Carts" }
                    p {
                        @if is_durable {
                            "Each cart is a durable process. Crash it, or kill the program, keep clicking, and start it again: "
                            "every click counts once."
                        } @else {
                            "Each cart has a process. Crash it, or kill the program and start it again: the cart is still there."
                        }
                    }
                }
                form method="post" data-retry[is_durable] {
                    main { @for (customer, shown) in carts { (cart(customer, &shown, is_durable)) } }
                }
                p #problem role="alert" {}
            }
        }
    }
}

/// The script keeps `data-live` and `.expiry` up to date. A cart that cannot be read has the same elements.
fn cart(customer: &str, shown: &Shown, is_durable: bool) -> Markup {
    let view = shown.as_ref().ok().map(|(view, _)| view);
    let count = |product: &str| view.map(|view| view.items.get(product).copied().unwrap_or(0));
    let total: Option<i64> = PRODUCTS.iter().map(|(product, cents)| Some(count(product)? * cents)).sum();
    let unknown = || "–".to_owned();
    html! {
        section aria-label=(customer) {
            h2 { (customer) span data-live { (total.map_or_else(unknown, price)) } }
            ul {
                @for (product, cents) in PRODUCTS {
                    li {
                        span .product { (product) " " small { (price(cents)) } }
                        button formaction={ "/carts/" (customer) "/" (product) "/remove" } aria-label={ "Remove " (product) } { "−" }
                        output data-live aria-label=(product) { (count(product).map_or_else(unknown, |count| count.to_string())) }
                        button formaction={ "/carts/" (customer) "/" (product) "/add" } aria-label={ "Add " (product) } { "+" }
                    }
                }
            }
            @if is_durable { (expiry(view)) }
            p .source data-live {
                @match shown {
                    Ok((_, source)) => { "Read from " (source) }
                    Err(error) => { "Not read: " (error) }
                }
            }
            footer {
                span { "Process " code data-live { (view.map_or_else(unknown, |view| view.process.clone())) } }
                button .crash formaction={ "/carts/" (customer) "/crash" } { "Crash it" }
            }
        }
    }
}

fn expiry(view: Option<&CartView>) -> Markup {
    let expires_at = view.and_then(|view| view.expires_at.filter(|_| !view.items.is_empty()));
    let left = expires_at.map(|at| at.duration_since(SystemTime::now()).unwrap_or_default());
    html! {
        p data-due[left.is_some()] class="expiry" {
            @match (view, left) {
                (_, Some(left)) => { "Expires in " (time::format(left)) }
                (Some(_), None) => "The cart is empty",
                (None, None) => "–",
            }
        }
    }
}

fn price(cents: i64) -> String {
    format!("€{}.{:02}", cents / 100, cents % 100)
}
