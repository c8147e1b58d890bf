//! Helpers for an application's HTTP routes.

mod cause;
mod cross_origin;
mod error;
mod idempotency_key;
mod key_owner;
mod middleware;
mod problem;
mod trusted_origins;

pub use self::{
    cause::{StatusCause, is_overload},
    cross_origin::{CrossOriginAllowed, refusal_if_forged, refuse_cross_origin},
    error::{HttpError, answer_panic},
    idempotency_key::IdempotencyKey,
    key_owner::FindUser,
    middleware::{Inner, around},
    problem::Problem,
};
pub(crate) use self::{
    cross_origin::{is_cross_origin, is_forged, refusal_of_forged},
    key_owner::KeysHaveOwners,
    problem::{as_problem, prefers_html},
    trusted_origins::{TrustedOrigin, TrustedOrigins},
};
