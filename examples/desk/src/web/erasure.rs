//! Confirms an erasure. It is a plain page, because a view would redirect itself while the form is sent.

use serde::Deserialize;
use throng::live::{Flash, Form, Layout, Validate, html};
use throng::web::{HttpError, axum::response::Response};

use super::access::{Access, BEING_ERASED};
use crate::organisation::{DurableOrganisationClient, Role};

#[derive(Deserialize)]
pub(super) struct Erasure {
    confirmation: String,
}

impl Validate for Erasure {}

pub(super) async fn confirm(access: Access, layout: Layout) -> Result<Response, HttpError> {
    access.require(Role::Owner)?;
    let page = html! {
        <main class="account">
            <h1>"Erase " {access.organisation.name}</h1>
            <p>"This removes all its tickets, comments and files for good."</p>
            <form id="erasure" method="post" action={access.url("/erase")}>
                <label>
                    "To confirm, type its name" <input name="confirmation" required autocomplete="off" />
                </label>
                <button class="danger">"Erase"</button>
            </form>
        </main>
    };
    Ok(layout.page("Erase the organisation", page))
}

pub(super) async fn erase(
    access: Access,
    layout: Layout,
    form: Form<Erasure>,
) -> Result<Response, HttpError> {
    access.require(Role::Owner)?;
    if form.value().is_none_or(|erasure| erasure.confirmation != access.organisation.name) {
        return Ok(
            layout.redirect(&access.url("/erase"), Flash::error("This is not the organisation's name."))
        );
    }
    access.process().close(access.email.clone()).await?;
    Ok(layout.redirect("/", Flash::info(BEING_ERASED)))
}
