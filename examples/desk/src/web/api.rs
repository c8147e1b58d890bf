//! JSON routes for other programs, such as a gateway for incoming mail.

use throng::live::{FormErrors, Query};
use throng::web::axum::{Json, body::Body, extract::Path, http::StatusCode};
use throng::web::{HttpError, IdempotencyKey};

use super::access::Access;
use crate::import::{DurableImportClient, Format, Stage};
use crate::organisation::Role;
use crate::ticket::{Draft, DurableTicketClient, Request, Ticket};

type Answer<T> = Result<Json<T>, HttpError>;

pub(super) async fn open(access: Access, key: IdempotencyKey, Json(request): Json<Request>) -> Answer<u64> {
    access.require(Role::Agent)?;
    FormErrors::of(&request)?;
    Ok(Json(access.open_ticket(request, key.into()).await?))
}

pub(super) async fn show(access: Access, Path((_, number)): Path<(String, u64)>) -> Answer<Ticket> {
    Ok(Json(access.ticket(number).read().await?))
}

pub(super) async fn comment(
    access: Access,
    Path((_, number)): Path<(String, u64)>,
    key: IdempotencyKey,
    Json(draft): Json<Draft>,
) -> Answer<u64> {
    access.require(Role::Agent)?;
    FormErrors::of(&draft)?;
    let ticket = access.ticket(number);
    let call = ticket.comment(access.member.name.clone(), draft, Vec::new());
    Ok(Json(call.idempotency_key(key).await?))
}

pub(super) async fn import(
    access: Access,
    Query(format): Query<Format>,
    body: Body,
) -> Result<StatusCode, HttpError> {
    access.require(Role::Owner)?;
    let file = access.services.files.put_stream("tickets.csv", body.into_data_stream()).await?;
    if !access.import().start(file, format).await? {
        return Err(HttpError::conflict("Another import is running."));
    }
    Ok(StatusCode::ACCEPTED)
}

pub(super) async fn import_stage(access: Access) -> Answer<Stage> {
    access.require(Role::Owner)?;
    Ok(Json(access.import().read().await?.stage))
}
