//! `Patch`: the fields that a client changes in a record.

use std::{borrow::Cow, collections::BTreeMap, fmt, marker::PhantomData};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::json;
use throng_live::FormErrors;
use throng_web::{
    HttpError,
    axum::{
        extract::{FromRequest, Request},
        http::StatusCode,
    },
};

use super::{Fields, Writable, read, validated, writable_fields, writable_properties};
use crate::json::{ReadError, Reader, Source, read_body};

const EXPECTED: &str = "_expected";

/// Extracts some [writable fields](Writable) of a record from a body, as [`Json`](crate::Json) does. Pass it
/// to a method of the record, and apply it there.
///
/// A field that is missing stays, and `null` clears an `Option`. That also holds within a struct, but a
/// list, a map or an enum is replaced as a whole.
/// The member `_expected` can have the values that the client has seen. If another edit has changed one of
/// those, the request gets 409.
///
/// ```
/// use serde::{Deserialize, Serialize};
/// use throng::accounts::{Account, User};
/// use throng::api::{Created, Json, New, Patch, PatchError, Validate, Writable};
/// use throng::api::schemars::{self, JsonSchema};
/// use throng::records::{Id, Record, Records, methods};
/// use throng::web::{HttpError, axum::extract::{Path, State}};
///
/// #[derive(Clone, PartialEq, Serialize, Deserialize, JsonSchema, Record)]
/// #[record("notes")]
/// struct Note {
///     #[record(on_delete = delete)]
///     author: Id<Account>,
///     text: String,
/// }
///
/// impl Validate for Note {}
///
/// impl Writable for Note {
///     const FIELDS: &[&str] = &["text"];
/// }
///
/// #[methods]
/// impl Note {
///     #[call]
///     fn update(&mut self, patch: Patch<Note>) -> Result<Note, PatchError> {
///         patch.apply(self).map(|()| self.clone())
///     }
/// }
///
/// type Notes = State<Records<Note>>;
///
/// async fn create(user: User, notes: Notes, new: New<Note>) -> Result<Created<Id<Note>>, HttpError> {
///     Ok(Created(notes.create(new.with("author", user.account()).build()?).await?))
/// }
///
/// /// Each user may change each note, as in a wiki.
/// async fn update(_: User, notes: Notes, id: Path<Id<Note>>, patch: Patch<Note>) -> Result<Json<Note>, HttpError> {
///     Ok(Json(notes.via(*id).update(patch).await??))
/// }
/// ```
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
pub struct Patch<T> {
    fields: Fields,
    expected: Fields,
    #[serde(skip)]
    record: PhantomData<fn() -> T>,
}

/// Why a [`Patch`] has changed nothing. In a handler, `?` answers it with 422, or with 409 for a conflict.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PatchError {
    is_conflict: bool,
    /// The message of each field.
    fields: BTreeMap<String, String>,
}

impl<T: Writable> Patch<T> {
    /// Whether it sets this field, for a rule about who may do that.
    pub fn sets(&self, name: &str) -> bool {
        self.fields.contains_key(name)
    }

    /// Sets its fields in the record, and validates that. The record passes through serde, so a field with
    /// `#[serde(skip)]` gets its default.
    ///
    /// # Errors
    ///
    /// A value is invalid, or not the expected one. The record then stays as it is.
    ///
    /// # Panics
    ///
    /// If the record is no object in JSON.
    pub fn apply(&self, record: &mut T) -> Result<(), PatchError> {
        let stored = fields_of(record);
        let with = |sent: &Fields| read::<T>((&stored, Source::Record), sent);
        let changed = validated(with(&self.fields).map_err(ReadError::into_errors)?)?;
        let current = with(&Fields::new()).map_err(ReadError::into_errors)?;
        // Only the type knows whether two texts are one value, such as 1.5 and 1.50.
        let is_current =
            |name: &str, json: &str| Ok(with(&Fields::from([(name.into(), json.into())]))? == current);
        let mut conflicts = BTreeMap::new();
        for (name, expected) in &self.expected {
            let is_expected = is_current(name, expected)
                .map_err(|error: ReadError| error.within(EXPECTED).into_errors())?;
            // A repeated request finds its own value.
            let is_done =
                || self.fields.get(name).is_some_and(|json| is_current(name, json).is_ok_and(|is| is));
            if !is_expected && !is_done() {
                conflicts.insert(name.clone(), "Someone else has changed this field.".to_owned());
            }
        }
        if !conflicts.is_empty() {
            return Err(PatchError { is_conflict: true, fields: conflicts });
        }
        *record = changed;
        Ok(())
    }

    fn read(body: Reader<'_>) -> Result<Patch<T>, ReadError> {
        let (expected, fields): (Vec<_>, _) =
            body.members()?.into_iter().partition(|(name, _)| name == EXPECTED);
        let expected = match expected.last() {
            Some((_, values)) => values.members().and_then(|members| writable_fields(members, T::FIELDS)),
            None => Ok(Fields::new()),
        };
        let expected = expected.map_err(|error| error.within(EXPECTED))?;
        Ok(Patch { fields: writable_fields(fields, T::FIELDS)?, expected, record: PhantomData })
    }
}

fn fields_of(record: &impl Serialize) -> Fields {
    let json = serde_json::to_string(record).expect("a writable record serializes as JSON");
    let members =
        Reader::new(&json, Source::Record).members().expect("a writable record is an object in JSON");
    members.into_iter().map(|(name, value)| (name, value.json().to_owned())).collect()
}

impl<T: Writable, S: Sync> FromRequest<S> for Patch<T> {
    type Rejection = HttpError;

    /// # Cancel safety
    ///
    /// Dropping the future drops the request.
    async fn from_request(request: Request, _: &S) -> Result<Patch<T>, HttpError> {
        let body = read_body(request).await?;
        Ok(Patch::read(Reader::new(body.get(), Source::Request)).map_err(ReadError::into_errors)?)
    }
}

impl<T: Writable> JsonSchema for Patch<T> {
    fn schema_name() -> Cow<'static, str> {
        format!("{}Patch", T::schema_name()).into()
    }

    fn schema_id() -> Cow<'static, str> {
        format!("Patch<{}>", T::schema_id()).into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let (mut properties, _) = writable_properties::<T>(generator);
        let expected = json!({
            "description": "The values that the client has seen. If one has changed since, the status is 409.",
            "type": "object",
            "properties": properties,
            "additionalProperties": false,
        });
        properties.insert(EXPECTED.to_owned(), expected);
        json_schema!({ "type": "object", "properties": properties })
    }
}

impl<T> Clone for Patch<T> {
    fn clone(&self) -> Self {
        Patch { fields: self.fields.clone(), expected: self.expected.clone(), record: PhantomData }
    }
}

/// Shows the names of the fields, and no values.
impl<T> fmt::Debug for Patch<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.fields.keys()).finish()
    }
}

impl From<FormErrors> for PatchError {
    fn from(errors: FormErrors) -> PatchError {
        let fields = errors.iter().map(|(name, message)| (name.to_owned(), message.to_owned()));
        PatchError { is_conflict: false, fields: fields.collect() }
    }
}

impl From<PatchError> for HttpError {
    fn from(PatchError { is_conflict, fields }: PatchError) -> HttpError {
        let mut errors = FormErrors::default();
        for (name, message) in fields {
            errors.add(&name, message);
        }
        let refusal = HttpError::from(errors);
        if is_conflict { refusal.with_status(StatusCode::CONFLICT).code("edit_conflict") } else { refusal }
    }
}

/// Shows the names of the fields, and no messages, which can quote the request.
impl fmt::Debug for PatchError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.fields.keys()).finish()
    }
}
