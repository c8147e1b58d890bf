//! Revocable API tokens, whose hashes are in the database.

use axum::{
    extract::{FromRequestParts, Path, State},
    http::{header::AUTHORIZATION, request::Parts},
};
use sha2::{Digest, Sha256};
use sqlx::{PgPool, Postgres, pool::PoolConnection, query, query_scalar};

use crate::error::ApiError;

/// A user, and the connection that has found the token. The handler uses it too, because sqlx pings each
/// connection that returns to the pool.
pub(crate) struct Session {
    pub(crate) user: i64,
    pub(crate) connection: PoolConnection<Postgres>,
}

impl FromRequestParts<PgPool> for Session {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, pool: &PgPool) -> Result<Self, ApiError> {
        let token =
            parts.headers.get(AUTHORIZATION).and_then(|value| value.as_bytes().strip_prefix(b"Bearer "));
        let hash = Sha256::digest(token.ok_or(ApiError::Unauthorized)?);
        let mut connection = pool.acquire().await?;
        let owner = query_scalar("SELECT owner FROM api_tokens WHERE hash = $1").bind(&hash[..]);
        let user = owner.fetch_optional(&mut *connection).await?.ok_or(ApiError::Unauthorized)?;
        Ok(Self { user, connection })
    }
}

/// Returns the API token of the new user.
pub(crate) async fn add_user(pool: State<PgPool>, Path(email): Path<String>) -> Result<String, ApiError> {
    const SQL: &str = "
        WITH owner AS (INSERT INTO users (email) VALUES ($1) RETURNING id),
             secret AS MATERIALIZED (SELECT gen_random_uuid()::text AS token),
             stored AS (INSERT INTO api_tokens SELECT sha256(token::bytea), id FROM secret, owner)
        SELECT token FROM secret";
    Ok(query_scalar(SQL).bind(email).fetch_one(&*pool).await?)
}

pub(crate) async fn revoke_tokens(mut session: Session) -> Result<(), ApiError> {
    let revoke = query("DELETE FROM api_tokens WHERE owner = $1").bind(session.user);
    revoke.execute(&mut *session.connection).await?;
    Ok(())
}
