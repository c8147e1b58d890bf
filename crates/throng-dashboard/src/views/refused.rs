//! The page for refused requests, which says how to get access.

use maud::{DOCTYPE, Markup, html};
use throng_web::axum::response::Html;

use super::head;
use crate::{access::Refusal, base_path::BasePath};

/// `is_printed` says whether the URL with the key was printed to the program's terminal.
pub(crate) fn refused(refusal: Refusal, is_printed: bool, root: &BasePath) -> Html<String> {
    let (heading, advice) = match refusal {
        Refusal::Forwarded => (
            "This dashboard has no password",
            html! {
                p { "This request came through a proxy, so its sender is unknown. Without a password, the dashboard answers only requests that come directly from its own machine." }
                (open_it())
            },
        ),
        Refusal::ForeignHost => (
            "This dashboard has no password",
            html! {
                p { "Without a password, it answers only at " code { "localhost" } " or " code { "127.0.0.1" } ", on its own machine." }
                (open_it())
            },
        ),
        Refusal::NoKey | Refusal::WrongKey => (
            "This dashboard requires a key",
            html! {
                @if refusal == Refusal::WrongKey {
                    p { "The key is invalid. The program generates a new key each time it starts." }
                }
                @if is_printed {
                    p { "Open the URL with the key, which the program has printed to its terminal." }
                } @else {
                    p { "Open the address that the program prints: the key is in it. A program gets that address from " code { "dashboard.url()" } "." }
                }
                p.calm { "To open the dashboard without a key, set a password: " (password()) }
            },
        ),
        Refusal::NoLogin => (
            "This dashboard has no password",
            html! {
                p { "Set a password: " (password()) ". Or put your application's login in front of its routes, and say so with " code { "behind_login()" } "." }
            },
        ),
        Refusal::NoPassword | Refusal::WrongPassword => (
            "This dashboard requires a password",
            html! {
                p { "Reload the page to enter the password. Any user name is accepted." }
            },
        ),
    };
    let document = html! {
        (DOCTYPE)
        html lang="en" {
            head { (head()) title { (heading) } }
            body { main { h1 { (heading) } (advice) } }
        }
    };
    Html(root.rebase(document.into_string()))
}

fn open_it() -> Markup {
    html! {
        p { "To reach it from elsewhere, set a password: " (password()) ". Or have your application serve it behind its own login: " code { "dashboard.router()" } "." }
    }
}

fn password() -> Markup {
    html! { code { "Dashboard::builder(&node).password(…)" } }
}
