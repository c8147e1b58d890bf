//! `New`: the fields that a client gives a new record.

use std::{any::type_name, borrow::Cow, fmt, marker::PhantomData};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Serialize;
use throng_web::{
    HttpError,
    axum::extract::{FromRequest, Request},
};

use super::{Fields, Writable, read, validated, writable_fields, writable_properties};
use crate::json::{ReadError, Reader, Source, read_body};

/// Extracts the [writable fields](Writable) of a new record from a body, as [`Json`](crate::Json) does. The
/// handler adds the others. The example is at [`Patch`](crate::Patch).
#[must_use = "call `build` to get the record"]
pub struct New<T> {
    sent: Fields,
    own: Fields,
    record: PhantomData<fn() -> T>,
}

impl<T: Writable> New<T> {
    /// Sets a field, such as the owner.
    ///
    /// # Panics
    ///
    /// If the value cannot be serialized as JSON.
    pub fn with(mut self, name: &str, value: impl Serialize) -> New<T> {
        self.sent.remove(name);
        self.own.insert(name.to_owned(), serde_json::to_string(&value).expect("a field serializes as JSON"));
        self
    }

    /// Reads and validates the record. A field that the body and `with` lack gets its `#[serde(default)]`.
    ///
    /// # Errors
    ///
    /// 422 with the fields that are missing or invalid. 500 if the handler has to set such a field.
    pub fn build(self) -> Result<T, HttpError> {
        let record =
            read::<T>((&self.own, Source::Handler), &self.sent).map_err(|error| self.refusal(error))?;
        Ok(validated(record)?)
    }

    fn refusal(&self, error: ReadError) -> HttpError {
        match error.field() {
            Some(name) if self.own.contains_key(name) || !T::FIELDS.contains(&name) => {
                HttpError::boxed(format!(
                    "cannot build `{}`, because of `{name}`: {error} A field that is not in `Writable::FIELDS` needs \
                 `New::with` or `#[serde(default)]`",
                    type_name::<T>()
                ))
            }
            _ => error.into_errors().into(),
        }
    }
}

impl<T: Writable, S: Sync> FromRequest<S> for New<T> {
    type Rejection = HttpError;

    /// # Cancel safety
    ///
    /// Dropping the future drops the request.
    async fn from_request(request: Request, _: &S) -> Result<New<T>, HttpError> {
        let body = read_body(request).await?;
        let members = Reader::new(body.get(), Source::Request).members();
        let sent = members
            .and_then(|members| writable_fields(members, T::FIELDS))
            .map_err(ReadError::into_errors)?;
        Ok(New { sent, own: Fields::new(), record: PhantomData })
    }
}

impl<T: Writable> JsonSchema for New<T> {
    fn schema_name() -> Cow<'static, str> {
        format!("New{}", T::schema_name()).into()
    }

    fn schema_id() -> Cow<'static, str> {
        format!("New<{}>", T::schema_id()).into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let (properties, required) = writable_properties::<T>(generator);
        json_schema!({ "type": "object", "properties": properties, "required": required })
    }
}

/// Shows the names of the fields, and no values.
impl<T> fmt::Debug for New<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.sent.keys().chain(self.own.keys())).finish()
    }
}
