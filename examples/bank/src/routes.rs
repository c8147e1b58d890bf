//! The routes of the bank: a `POST` becomes a command, and a `GET` reads a projection or the events.

use std::{fmt::Display, time::SystemTime};

use axum::{
    Router,
    extract::{Path, RawQuery, Request, State},
    http::{HeaderMap, Method, StatusCode, header::CONTENT_TYPE},
    middleware::{self, Next},
    response::{Html, IntoResponse, Redirect, Response},
    routing::{get, post},
};
use rustix::process::{Signal, getpid, kill_process};
use serde::Serialize;
use throng::CallError;
use tokio::task::JoinSet;

use crate::{
    account::{self, Crash, Flag, Overdrawn, Pay},
    bank::Bank,
    history,
    page::{self, Overview},
};

type Refusal = (StatusCode, String);

pub(crate) fn router(bank: Bank) -> Router {
    Router::new()
        .route("/", get(show_bank))
        .route("/books", get(books))
        .route("/accounts/{id}", get(show_account))
        .route("/accounts/{id}/events", get(events))
        .route("/accounts/{id}/pay/{to}/{cents}", post(pay))
        .route("/accounts/{id}/flag", post(flag))
        .route("/turnover", post(add_turnover))
        .route("/kill/accounts", post(kill_accounts))
        .route("/kill/projectors", post(kill_projectors))
        .route("/kill/node", post(kill_node))
        .layer(middleware::from_fn(refuse_other_sites))
        .with_state(bank)
}

async fn show_bank(State(bank): State<Bank>) -> Result<Html<String>, Refusal> {
    let mut projectors = Vec::new();
    for projector in bank.projectors() {
        let (status, node) = tokio::try_join!(projector.status(), projector.node()).map_err(unavailable)?;
        projectors.push((status, node));
    }
    let overview = Overview { books: bank.books().await.map_err(unavailable)?, projectors };
    Ok(Html(page::bank(&bank, &overview).into_string()))
}

async fn books(State(bank): State<Bank>) -> Result<Response, Refusal> {
    json(&bank.latest_books().await.map_err(unavailable)?)
}

async fn show_account(
    State(bank): State<Bank>,
    Path(id): Path<String>,
    RawQuery(query): RawQuery,
) -> Result<Html<String>, Refusal> {
    let now = history::seconds(SystemTime::now());
    let moment =
        query.as_deref().and_then(|query| query.split('&').find_map(|pair| pair.strip_prefix("at=")));
    let moment =
        moment.map_or(Ok(now), str::parse).map_err(|_| invalid("`at` has to be seconds since 1970"))?;
    let statement = history::statement(&bank.accounts, known(&id)?, moment.min(now)).await;
    Ok(Html(page::account(&id, &statement.map_err(unavailable)?, now).into_string()))
}

async fn events(State(bank): State<Bank>, Path(id): Path<String>) -> Result<Response, Refusal> {
    let (mut history, mut events) = (bank.accounts.history(known(&id)?), Vec::new());
    while let Some(page) = history.next_page().await.map_err(unavailable)? {
        events.extend(page.into_iter().map(|recorded| recorded.event));
    }
    json(&events)
}

/// Answers with the version of the paying account.
async fn pay(
    State(bank): State<Bank>,
    Path((id, to, cents)): Path<(String, String, u64)>,
    headers: HeaderMap,
) -> Result<String, Refusal> {
    let mut command = bank.accounts.dispatch(known(&id)?, Pay { to: known(&to)?.to_owned(), cents });
    if let Some(key) = headers.get("idempotency-key") {
        command = command
            .idempotency_key(key.to_str().map_err(|_| invalid("the idempotency key has to be ASCII"))?);
    }
    match command.await {
        Ok(Ok(version)) => Ok(version.to_string()),
        Ok(Err(Overdrawn { available_cents })) => {
            Err((StatusCode::CONFLICT, format!("the account {id} has only {}", page::euros(available_cents))))
        }
        Err(error @ CallError::NotAccepted { .. }) => Err(invalid(error)),
        // The transfer may have been saved.
        Err(error) => Err(unavailable(error)),
    }
}

async fn flag(State(bank): State<Bank>, Path(id): Path<String>) -> Result<Redirect, Refusal> {
    let Ok(_version) = bank.accounts.dispatch(known(&id)?, Flag).await.map_err(unavailable)?;
    Ok(Redirect::to("/"))
}

async fn add_turnover(State(bank): State<Bank>) -> Result<Redirect, Refusal> {
    bank.add_turnover().await.map_err(unavailable)?;
    Ok(Redirect::to("/"))
}

async fn kill_accounts(State(bank): State<Bank>) -> Redirect {
    // The calls fail, because the processes end.
    let crashes = account::ids().step_by(10).map(|id| bank.accounts.dispatch(&id, Crash).into_future());
    JoinSet::from_iter(crashes).join_all().await;
    Redirect::to("/")
}

async fn kill_projectors(State(bank): State<Bank>) -> Redirect {
    bank.kill_projectors();
    Redirect::to("/")
}

async fn kill_node() -> Result<(), Refusal> {
    kill_process(getpid(), Signal::KILL).map_err(unavailable)
}

async fn refuse_other_sites(request: Request, next: Next) -> Response {
    let is_from_other_site =
        request.headers().get("sec-fetch-site").is_some_and(|site| site != "same-origin");
    if request.method() == Method::POST && is_from_other_site {
        return (StatusCode::FORBIDDEN, "only the bank's own page may change the bank").into_response();
    }
    next.run(request).await
}

fn json(value: &impl Serialize) -> Result<Response, Refusal> {
    Ok(([(CONTENT_TYPE, "application/json")], serde_json::to_string(value).map_err(unavailable)?)
        .into_response())
}

fn known(id: &str) -> Result<&str, Refusal> {
    let refusal =
        || (StatusCode::NOT_FOUND, "there is no such account; the accounts are 001 to 100".to_owned());
    account::ids().any(|known| known == id).then_some(id).ok_or_else(refusal)
}

fn invalid(reason: impl Display) -> Refusal {
    (StatusCode::UNPROCESSABLE_ENTITY, reason.to_string())
}

fn unavailable(error: impl Display) -> Refusal {
    (StatusCode::SERVICE_UNAVAILABLE, error.to_string())
}
