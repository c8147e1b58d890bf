//! The page of the shop.

use maud::{DOCTYPE, Markup, PreEscaped, html};

use crate::cart::{CartView, PRODUCTS};

pub(crate) fn render(carts: impl Iterator<Item = (&'static str, Result<CartView, String>)>) -> Markup {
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
                    p { "Each cart has a process. Crash it, or kill the program and start it again: the cart is still there." }
                }
                form method="post" {
                    main { @for (customer, view) in carts { (cart(customer, view.as_ref())) } }
                }
                p #problem role="alert" {}
            }
        }
    }
}

/// The script keeps the elements with `data-live` up to date. A cart that cannot be read has the same elements.
fn cart(customer: &str, view: Result<&CartView, &String>) -> Markup {
    let count = |product: &str| view.ok().map(|view| view.items.get(product).copied().unwrap_or(0));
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
            p .source data-live {
                @match view {
                    Ok(view) => { "Read from " (view.source) }
                    Err(error) => { "Not read: " (error) }
                }
            }
            footer {
                span { "Process " code data-live { (view.map_or_else(|_| unknown(), |view| view.process.to_string())) } }
                button .crash formaction={ "/carts/" (customer) "/crash" } { "Crash it" }
            }
        }
    }
}

fn price(cents: i64) -> String {
    format!("€{}.{:02}", cents / 100, cents % 100)
}
