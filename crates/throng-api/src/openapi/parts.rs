//! `Input` and `Output`: what the arguments and the result of a handler add to its description.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use throng_web::{
    HttpError, IdempotencyKey,
    axum::{
        Extension,
        body::{Body, Bytes},
        extract::{ConnectInfo, Path, Request, State},
        http::{HeaderMap, Method, StatusCode, Uri},
        response::{NoContent, Response},
    },
};

use super::Operation;
use crate::{Created, Json, New, Patch, Query, Validate, Writable};

/// An extractor that the handlers of an API can take.
///
/// ```
/// use throng::accounts::User;
/// use throng::api::{Input, Operation};
///
/// /// An extractor of the application, which needs a login.
/// struct Admin(User);
///
/// impl Input for Admin {
///     fn describe(operation: &mut Operation) {
///         User::describe(operation);
///     }
/// }
/// ```
#[diagnostic::on_unimplemented(
    message = "the OpenAPI document cannot describe the argument `{Self}`",
    note = "take `Json` and `Query` from `throng::api`, and not from axum",
    note = "an extractor of your own needs `impl throng::api::Input for {Self} {{}}`"
)]
pub trait Input {
    /// Adds what it reads from a request. By default that is nothing which a client has to know.
    fn describe(_operation: &mut Operation) {}
}

/// A response that the handlers of an API can return. Their errors are problem details, and need no
/// description.
#[diagnostic::on_unimplemented(
    message = "the OpenAPI document cannot describe the result `{Self}`",
    note = "return `throng::api::Json`, `Created`, axum's `NoContent`, or a `Result` of one with `HttpError`",
    note = "for any other status or body, return axum's `Response`"
)]
pub trait Output {
    /// Adds its statuses and bodies.
    fn describe(operation: &mut Operation);
}

impl<S> Input for State<S> {}
impl<T> Input for Extension<T> {}
impl<T> Input for ConnectInfo<T> {}
impl Input for HeaderMap {}
impl Input for Method {}
impl Input for Uri {}
impl Input for Request {}
impl Input for Body {}
impl Input for Bytes {}

impl<T: Input> Input for Option<T> {
    fn describe(operation: &mut Operation) {
        operation.optionally(T::describe);
    }
}

impl<T: JsonSchema> Input for Path<T> {
    fn describe(operation: &mut Operation) {
        operation.path(T::json_schema);
    }
}

impl<T: JsonSchema> Input for Query<T> {
    fn describe(operation: &mut Operation) {
        operation.query(T::json_schema);
    }
}

impl<T: JsonSchema + Validate> Input for Json<T> {
    fn describe(operation: &mut Operation) {
        operation.json_body(SchemaGenerator::subschema_for::<T>);
    }
}

impl<T: Writable + JsonSchema> Input for New<T> {
    fn describe(operation: &mut Operation) {
        operation.json_body(SchemaGenerator::subschema_for::<Self>);
    }
}

impl<T: Writable + JsonSchema> Input for Patch<T> {
    fn describe(operation: &mut Operation) {
        operation.json_body(SchemaGenerator::subschema_for::<Self>);
    }
}

impl Input for IdempotencyKey {
    fn describe(operation: &mut Operation) {
        operation.header::<KeyText>(
            "Idempotency-Key",
            "A new UUID for each action, and the same for its retries.",
        );
    }
}

struct KeyText;

impl JsonSchema for KeyText {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "IdempotencyKey".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "pattern": "^[!-~]([ -~]*[!-~])?$", "maxLength": 128 })
    }
}

impl<T: JsonSchema> Output for Json<T> {
    fn describe(operation: &mut Operation) {
        operation.json_response::<T>(StatusCode::OK);
    }
}

impl<T: JsonSchema> Output for Created<T> {
    fn describe(operation: &mut Operation) {
        operation.json_response::<T>(StatusCode::CREATED);
    }
}

impl Output for NoContent {
    fn describe(operation: &mut Operation) {
        operation.empty_response(StatusCode::NO_CONTENT);
    }
}

impl Output for () {
    fn describe(operation: &mut Operation) {
        operation.empty_response(StatusCode::OK);
    }
}

impl Output for Response {
    fn describe(operation: &mut Operation) {
        operation.empty_response(StatusCode::OK);
    }
}

impl<T: Output> Output for (HeaderMap, T) {
    fn describe(operation: &mut Operation) {
        T::describe(operation);
    }
}

impl<T: Output> Output for Result<T, HttpError> {
    fn describe(operation: &mut Operation) {
        T::describe(operation);
    }
}
