//! The document around all pages, and the pieces that several pages have.

use throng::live::{Assets, Html, Page, Upload, assets, html, language};

use super::access::Access;
use crate::{accounts::User, organisation::Role, ticket::Status};

pub(super) static ASSETS: Assets = assets!("assets");

const SECTIONS: [(&str, &str, Role); 3] =
    [("Inbox", "", Role::Viewer), ("Members", "/members", Role::Viewer), ("Import", "/import", Role::Owner)];

pub(super) fn document(page: Page) -> Html {
    let user = page.request.extensions.get::<User>();
    html! {
        <!DOCTYPE html>
        <html lang={language()}>
            <head>
                <meta charset="utf-8" />
                <meta name="viewport" content="width=device-width, initial-scale=1" />
                <link rel="icon" href={ASSETS.url("icon.svg")} />
                <link rel="stylesheet" href={ASSETS.url("app.css")} />
                {page.head}
            </head>
            <body>
                <header class="top">
                    <a href="/" class="brand"><img src={ASSETS.url("icon.svg")} alt="" /> "Desk"</a>
                    <a if={let Some(user) = user} href="/account">{user.email}</a>
                </header>
                {page.body}
            </body>
        </html>
    }
}

/// A page of an organisation, beside its navigation.
pub(super) fn workspace<E>(access: &Access, section: &str, content: Html<E>) -> Html<E> {
    html! {
        <div class="workspace">
            <nav aria-label="Organisation">
                <strong>{access.organisation.name}</strong>
                <a for={(name, path, role) in SECTIONS} if={access.is(role)} navigate={access.url(path)}
                    aria-current={name == section}>{name}</a>
            </nav>
            <main>{content}</main>
        </div>
    }
}

pub(super) fn person(name: &str) -> Html {
    let colour = name.bytes().map(usize::from).sum::<usize>() % 7;
    html! {
        <span class="person">
            <i aria-hidden="true" data-colour={colour}>{name.chars().next()}</i>
            <bdi>{name}</bdi>
        </span>
    }
}

pub(super) fn badge(status: Status) -> Html {
    html! { <span class="badge" data-status={status.name()}>{status.name()}</span> }
}

pub(super) fn stale_notice(is_stale: bool) -> Html {
    html! { <p if={is_stale} class="notice" role="alert">"This page may be out of date."</p> }
}

pub(super) fn file_input<E: serde::Serialize>(
    label: &str,
    upload: &Upload,
    cancel: fn(String) -> E,
) -> Html<E> {
    html! {
        <label class="field">{label} {upload.input()}</label>
        <p for={entry in upload.entries()} key={entry.id} class="row">
            <bdi>{entry.client_name}</bdi>
            <progress max="100" value={entry.progress} aria-label="Upload"></progress>
            <span class="field-error" role="alert">{entry.error.map(|error| error.to_string())}</span>
            <button type="button" class="quiet" on:click={cancel(entry.id.clone())}>"Remove"</button>
        </p>
    }
}
