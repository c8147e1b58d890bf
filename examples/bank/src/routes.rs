//! The routes of the bank: a `POST` becomes a command, and a `GET` reads a projection or the events.

use std::time::SystemTime;

use axum::{
    Json, Router,
    extract::{Path, RawQuery, State},
    middleware,
    response::{Html, IntoResponse, Redirect},
    routing::{get, post},
};
use rustix::process::{Signal, getpid, kill_process};
use throng::web::{HttpError, IdempotencyKey, refuse_cross_origin};
use tokio::task::JoinSet;

use crate::{
    account::{self, Crash, Flag, Overdrawn, Pay},
    bank::Bank,
    history,
    page::{self, Overview},
};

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
        .layer(middleware::from_fn(refuse_cross_origin))
        .with_state(bank)
}

async fn show_bank(State(bank): State<Bank>) -> Result<Html<String>, HttpError> {
    let mut projectors = Vec::new();
    for projector in bank.projectors() {
        let (status, node) = tokio::try_join!(projector.status(), projector.node())?;
        projectors.push((status, node));
    }
    let overview = Overview { books: bank.books().await?, projectors };
    Ok(Html(page::bank(&bank, &overview).into_string()))
}

async fn books(State(bank): State<Bank>) -> Result<impl IntoResponse, HttpError> {
    Ok(Json(bank.latest_books().await.map_err(HttpError::boxed)?))
}

async fn show_account(
    State(bank): State<Bank>,
    Path(id): Path<String>,
    RawQuery(query): RawQuery,
) -> Result<Html<String>, HttpError> {
    let now = history::seconds(SystemTime::now());
    let moment =
        query.as_deref().and_then(|query| query.split('&').find_map(|pair| pair.strip_prefix("at=")));
    let moment = moment
        .map_or(Ok(now), str::parse)
        .map_err(|_| HttpError::invalid("`at` has to be seconds since 1970"))?;
    let statement = history::statement(&bank.accounts, known(&id)?, moment.min(now)).await;
    Ok(Html(page::account(&id, &statement?, now).into_string()))
}

async fn events(State(bank): State<Bank>, Path(id): Path<String>) -> Result<impl IntoResponse, HttpError> {
    let (mut history, mut events) = (bank.accounts.history(known(&id)?), Vec::new());
    while let Some(page) = history.next_page().await? {
        events.extend(page.into_iter().map(|recorded| recorded.event));
    }
    Ok(Json(events))
}

/// Answers with the version of the paying account.
async fn pay(
    State(bank): State<Bank>,
    Path((id, to, cents)): Path<(String, String, u64)>,
    key: Option<IdempotencyKey>,
) -> Result<String, HttpError> {
    let mut command = bank.accounts.dispatch(known(&id)?, Pay { to: known(&to)?.to_owned(), cents });
    if let Some(key) = key {
        command = command.idempotency_key(key);
    }
    match command.await? {
        Ok(version) => Ok(version.to_string()),
        Err(Overdrawn { available_cents }) => {
            Err(HttpError::conflict(format!("the account {id} has only {}", page::euros(available_cents))))
        }
    }
}

async fn flag(State(bank): State<Bank>, Path(id): Path<String>) -> Result<Redirect, HttpError> {
    let Ok(_version) = bank.accounts.dispatch(known(&id)?, Flag).await?;
    Ok(Redirect::to("/"))
}

async fn add_turnover(State(bank): State<Bank>) -> Result<Redirect, HttpError> {
    bank.add_turnover().await?;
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

async fn kill_node() -> Result<(), HttpError> {
    Ok(kill_process(getpid(), Signal::KILL)?)
}

fn known(id: &str) -> Result<&str, HttpError> {
    let refusal = HttpError::not_found("there is no such account; the accounts are 001 to 100");
    account::ids().any(|known| known == id).then_some(id).ok_or(refusal)
}
