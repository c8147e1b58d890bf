//! Chooses the status and the message for an error (pure).

use std::{error::Error, iter};

use axum::http::StatusCode;
use throng_runtime::{
    CallError, Exit,
    overload::{Overloaded, RateLimited},
};

use super::HttpError;
use crate::overload::RETRY_AFTER;

type AnyError = dyn Error + 'static;

/// The source by which an error of a higher crate gets its status, and a message that any client may read.
#[derive(Debug, thiserror::Error)]
#[error("{1}")]
pub struct StatusCause(pub StatusCode, pub &'static str);

/// The first error of the chain that has a status decides.
pub(super) fn refusal(error: &AnyError) -> HttpError {
    iter::successors(Some(error), |&error| error.source()).find_map(of_known_type).unwrap_or_else(internal)
}

/// Whether a callback has failed because its work was refused under overload.
pub fn is_overload(reason: &Exit) -> bool {
    matches!(reason, Exit::Error(error) if refusal(&**error).is_overload)
}

fn of_known_type(error: &AnyError) -> Option<HttpError> {
    #[cfg(feature = "jobs")]
    if let Some(error) = error.downcast_ref() {
        return Some(of_jobs(error));
    }
    #[cfg(feature = "durable")]
    if let Some(refusal) = of_stored_data(error) {
        return Some(refusal);
    }
    if let Some(RateLimited { retry_after, .. }) = error.downcast_ref() {
        let refusal = HttpError::new(StatusCode::TOO_MANY_REQUESTS, "too many requests; try again later");
        return Some(refusal.retry_after(*retry_after));
    }
    if let Some(&StatusCause(status, message)) = error.downcast_ref() {
        return Some(HttpError::new(status, message));
    }
    if error.is::<Overloaded>() {
        return Some(overloaded());
    }
    error.downcast_ref().map(of_call)
}

fn of_call(error: &CallError) -> HttpError {
    match error {
        CallError::NotAccepted { reason, .. } => of_unaccepted_call(reason),
        CallError::Exited { reason: Exit::Error(error), .. } => refusal(&**error),
        CallError::Exited { reason: Exit::Panic(_) | Exit::Other(_), .. } => internal(),
        CallError::Overloaded { .. } => overloaded(),
        CallError::Exited { .. }
        | CallError::NoProcess { .. }
        | CallError::NoConnection { .. }
        | CallError::Timeout { .. } => unavailable(),
        _ => internal(),
    }
}

/// These causes travel between nodes only as text. Its beginning decides, because the rest can quote a
/// client. The tests of the crate `throng` provoke the real errors.
fn of_unaccepted_call(reason: &str) -> HttpError {
    let begins = |beginnings: &[&str]| beginnings.iter().any(|words| reason.starts_with(words));
    if begins(&["an earlier call with the idempotency key"]) {
        HttpError::conflict("a request with this idempotency key is in progress")
            .code("in_progress")
            .retry_after(RETRY_AFTER)
    } else if begins(&["the idempotency key"]) {
        HttpError::invalid("this idempotency key was used for a different request; send a new key")
            .code("idempotency_key_reused")
    } else if begins(&["invalid idempotency key", "the key has", "the message (", "the message exceeds"]) {
        too_large()
    } else if begins(&["node ", "the server on node "]) {
        // The node runs another version, as during a deploy.
        unavailable()
    } else {
        internal()
    }
}

#[cfg(feature = "durable")]
fn of_stored_data(error: &AnyError) -> Option<HttpError> {
    use throng_durable::{
        __private::FileError,
        DurableError, EraseError, SharedTableError, StoreError,
        events::{EventError, ProjectionError},
        queries::QueryError,
        records::FieldError,
    };

    if let Some(error) = error.downcast_ref() {
        return Some(match error {
            StoreError::Unavailable(_) | StoreError::Unconfirmed(_) => unavailable(),
            StoreError::Overloaded => overloaded(),
            // A call can end with it while its key moves to another node. A retry then succeeds.
            StoreError::Conflict => unavailable(),
            StoreError::TooLarge { .. } => too_large(),
            _ => internal(),
        });
    }
    if let Some(error) = error.downcast_ref() {
        let of_field = |status, otherwise: &'static str| match FieldError::of(error) {
            Some(refused) => {
                HttpError::new(status, refused.to_string()).field(refused.field, refused.message)
            }
            None => HttpError::new(status, otherwise),
        };
        return Some(match error {
            DurableError::Duplicate { .. } => {
                of_field(StatusCode::CONFLICT, "a value of the request is already taken").code("taken")
            }
            DurableError::MissingTarget { .. } | DurableError::OutOfRange { .. } => {
                of_field(StatusCode::UNPROCESSABLE_ENTITY, "a value of the request is invalid")
            }
            DurableError::NotFound => HttpError::not_found("there is no such record"),
            DurableError::AlreadyExists => HttpError::conflict("the record exists already").code("exists"),
            DurableError::Erased => HttpError::new(StatusCode::GONE, "the data was erased"),
            DurableError::TooLarge { .. } => too_large(),
            DurableError::NewerState { .. } => unavailable(),
            _ => internal(),
        });
    }
    if let Some(error) = error.downcast_ref() {
        return Some(match error {
            QueryError::Store(error) => refusal(error),
            QueryError::NotRunning(_)
            | QueryError::Building { .. }
            | QueryError::MirrorUnavailable { .. } => unavailable(),
            QueryError::Overloaded(_) => overloaded(),
            QueryError::InvalidCursor => {
                HttpError::new(StatusCode::BAD_REQUEST, "invalid cursor; begin with the first page")
                    .code("invalid_cursor")
            }
            _ => internal(),
        });
    }
    if let Some(error) = error.downcast_ref() {
        return Some(match error {
            EraseError::Call(error) => of_call(error),
            EraseError::Store(error) => refusal(error),
            EraseError::Timeout { .. } | EraseError::OutdatedHosts { .. } => unavailable(),
            _ => internal(),
        });
    }
    if let Some(error) = error.downcast_ref() {
        return Some(match error {
            ProjectionError::Store(error) => refusal(error),
            ProjectionError::Stopped { .. } | ProjectionError::Timeout { .. } => unavailable(),
            _ => internal(),
        });
    }
    if let Some(error) = error.downcast_ref() {
        return Some(match error {
            FileError::TooLarge { limit } => HttpError::new(
                StatusCode::PAYLOAD_TOO_LARGE,
                format!("the file is larger than {limit} bytes"),
            ),
            FileError::Input(_) => HttpError::new(StatusCode::BAD_REQUEST, "the upload was interrupted"),
            FileError::Gone(_) => HttpError::new(StatusCode::GONE, "the file is gone"),
            FileError::Bucket(_) => unavailable(),
            FileError::Store(error) => refusal(error),
            _ => internal(),
        });
    }
    if let Some(EventError::Store(error)) = error.downcast_ref() {
        return Some(refusal(error));
    }
    Some(match error.downcast_ref()? {
        SharedTableError::Unavailable(_) | SharedTableError::Unconfirmed(_) => unavailable(),
        SharedTableError::Overloaded(_) => overloaded(),
        SharedTableError::TooLarge { .. } => too_large(),
        _ => internal(),
    })
}

#[cfg(feature = "jobs")]
fn of_jobs(error: &throng_jobs::JobsError) -> HttpError {
    use throng_jobs::JobsError;

    match error {
        JobsError::Store(error) => refusal(error),
        JobsError::TooLarge { .. } => too_large(),
        JobsError::NotFound { .. } => HttpError::not_found("there is no such job"),
        JobsError::NotRetryable(_) => HttpError::conflict("the job cannot be retried"),
        JobsError::Ended(_) => HttpError::conflict("the job has ended"),

        _ => internal(),
    }
}

fn too_large() -> HttpError {
    HttpError::invalid("a value of the request is too large or invalid")
}

fn unavailable() -> HttpError {
    let message = "the service is unavailable; try again in a moment";
    HttpError::new(StatusCode::SERVICE_UNAVAILABLE, message).retry_after(RETRY_AFTER)
}

fn overloaded() -> HttpError {
    let mut refusal = unavailable();
    refusal.is_overload = true;
    refusal
}

fn internal() -> HttpError {
    HttpError::new(StatusCode::INTERNAL_SERVER_ERROR, "internal server error")
}
