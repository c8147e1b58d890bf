//! The errors of handlers, with their statuses.

use axum::{
    http::StatusCode,
    response::{IntoResponse, Response},
};

pub(crate) enum ApiError {
    Unauthorized,
    Database(sqlx::Error),
}

impl From<sqlx::Error> for ApiError {
    fn from(error: sqlx::Error) -> Self {
        Self::Database(error)
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let Self::Database(error) = self else {
            return StatusCode::UNAUTHORIZED.into_response();
        };
        let status = match &error {
            sqlx::Error::RowNotFound => StatusCode::NOT_FOUND,
            sqlx::Error::Database(cause) if cause.is_unique_violation() => StatusCode::CONFLICT,
            sqlx::Error::Database(cause) if cause.is_check_violation() => StatusCode::UNPROCESSABLE_ENTITY,
            _ => StatusCode::INTERNAL_SERVER_ERROR,
        };
        (status, error.to_string()).into_response()
    }
}
