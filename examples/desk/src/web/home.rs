//! The first page: a welcome for guests, and the organisations of a user.

use jiff::tz::TimeZone;
use serde::Deserialize;
use throng::live::{Form, FormErrors, Html, Layout, Validate, html};
use throng::web::HttpError;
use throng::web::axum::extract::State;
use throng::web::axum::response::{IntoResponse, Redirect, Response};

use crate::validation::{NAME_LETTERS_MAX, check_length};
use crate::{Services, accounts::User, organisation::Organisation, queries, samples};

#[derive(Deserialize)]
pub(super) struct NewOrganisation {
    name: String,
    owner: String,
    time_zone: String,
}

impl Validate for NewOrganisation {
    fn validate(&self, errors: &mut FormErrors) {
        check_length(errors, "name", &self.name, NAME_LETTERS_MAX);
        check_length(errors, "owner", &self.owner, NAME_LETTERS_MAX);
        let is_known = TimeZone::get(&self.time_zone).is_ok();
        errors.check("time_zone", is_known, "Enter a zone such as Europe/Berlin or UTC.");
    }
}

pub(super) async fn show(
    user: Option<User>,
    services: State<Services>,
    layout: Layout,
) -> Result<Response, HttpError> {
    match user {
        Some(user) => organisations(&user, &services, layout, Form::default()).await,
        None => Ok(layout.page("Desk", welcome(services.settings.demo))),
    }
}

pub(super) async fn create(
    user: User,
    services: State<Services>,
    layout: Layout,
    mut form: Form<NewOrganisation>,
) -> Result<Response, HttpError> {
    let Some(new) = form.take() else {
        return organisations(&user, &services, layout, form).await;
    };
    let organisation = Organisation::new(new.name, new.time_zone, user.email, new.owner);
    let id = services.organisations.create(organisation).await?;
    Ok(Redirect::to(&format!("/o/{id}")).into_response())
}

/// Creates the sample data. The browser then posts the same form to the login.
pub(super) async fn demo(services: State<Services>) -> Result<Redirect, HttpError> {
    if !services.settings.demo {
        return Err(HttpError::not_found("This site has no sample data."));
    }
    samples::create(&services).await?;
    Ok(Redirect::temporary("/log-in"))
}

fn welcome(has_demo: bool) -> Html {
    html! {
        <main class="account">
            <h1>"One inbox for your customers' questions"</h1>
            <p><a href="/log-in">"Log in"</a> ", or " <a href="/sign-up">"sign up"</a> "."</p>
            <form if={has_demo} method="post" action="/demo">
                <input type="hidden" name="email" value={samples::OWNER} />
                <input type="hidden" name="password" value={samples::PASSWORD} />
                <input type="hidden" name="next" value={format!("/o/{}", samples::ORGANISATION)} />
                <button>"Look around with sample data"</button>
            </form>
        </main>
    }
}

async fn organisations(
    user: &User,
    services: &Services,
    layout: Layout,
    form: Form<NewOrganisation>,
) -> Result<Response, HttpError> {
    let organisations = queries::organisations(&services.mirror, user).all().await?;
    let page = html! {
        <main class="account">
            <h1>"Your organisations"</h1>
            <p if={organisations.is_empty()} class="muted">"Ask an owner to invite you, or create one."</p>
            <p for={(name, id) in organisations.iter()}><a href={format!("/o/{id}")}>{name}</a></p>
            <h2>"A new organisation"</h2>
            <form method="post" action="/">
                {form.field("name").input("text", "Organisation")}
                {form.field("owner").attr("autocomplete", "name").input("text", "Your name")}
                {form.field("time_zone").attr("placeholder", "Europe/Berlin").input("text", "Time zone")}
                <button>"Create"</button>
            </form>
        </main>
    };
    Ok(layout.page("Your organisations", page))
}
