//! `New` and `Patch`: the bodies that create and change a record (X5).

mod new;
mod patch;

use std::collections::BTreeMap;

use schemars::{JsonSchema, SchemaGenerator};
use serde::{
    Serialize,
    de::{DeserializeOwned, value::MapAccessDeserializer},
};
use serde_json::{Map, Value};
use throng_live::{FormErrors, Validate};

pub use self::{
    new::New,
    patch::{Patch, PatchError},
};
use crate::json::{Buffered, Members, ReadError, Reader, Source};

/// A struct of which clients may set some fields, by [`New`] and [`Patch`]. The example is at `Patch`.
#[diagnostic::on_unimplemented(
    message = "clients may set no field of `{Self}`",
    note = "name those fields: `impl Writable for {Self} {{ const FIELDS: &[&str] = &[\"title\"]; }}`"
)]
pub trait Writable: Serialize + DeserializeOwned + JsonSchema + PartialEq + Validate {
    /// Those fields, by their names in JSON. A request with any other field gets 422.
    const FIELDS: &'static [&'static str];
}

/// The JSON of each field.
type Fields = BTreeMap<String, String>;

/// Refuses each member that clients may not set.
fn writable_fields(members: Vec<(String, Reader<'_>)>, allowed: &[&str]) -> Result<Fields, ReadError> {
    let mut fields = Fields::new();
    for (name, value) in members {
        if !allowed.contains(&name.as_str()) {
            let refusal = format!("This field cannot be set. These can: {}.", allowed.join(", "));
            return Err(ReadError::new(refusal).within(&name));
        }
        fields.insert(name, value.json().to_owned());
    }
    Ok(fields)
}

/// Reads a record from the program's own fields and those of a request, which replace them.
fn read<T: Writable>((own, source): (&Fields, Source), sent: &Fields) -> Result<T, ReadError> {
    let buffered = Buffered::default();
    let mut members = Vec::new();
    for (name, json) in own.iter().filter(|(name, _)| !sent.contains_key(*name)) {
        members.push((name.clone(), Reader::new(json, source)));
    }
    let mut sent_members = Vec::new();
    for (name, json) in sent {
        let earlier = own.get(name).map(String::as_str);
        let value = Reader::new(json, Source::Request).replacing(earlier).noting(&buffered);
        sent_members.push((name.clone(), value));
    }
    members.extend_from_slice(&sent_members);
    let record = T::deserialize(MapAccessDeserializer::new(Members::new(members)));
    buffered.check_fields::<T>(&sent_members)?;
    record
}

fn validated<T: Validate>(record: T) -> Result<T, FormErrors> {
    FormErrors::of(&record).map(|()| record)
}

/// The schema of each field that clients may set, and the names of the required fields among them.
///
/// # Panics
///
/// If the struct lacks one of these fields.
fn writable_properties<T: Writable>(
    generator: &mut SchemaGenerator,
) -> (Map<String, Value>, Vec<&'static str>) {
    let schema = T::json_schema(generator).to_value();
    let mut properties = Map::new();
    for name in T::FIELDS {
        let Some(property) = schema["properties"].get(name) else {
            panic!(
                "`Writable::FIELDS` has {name:?}, but `{}` has no such field in JSON, or only in a flattened enum",
                T::schema_name()
            );
        };
        properties.insert((*name).to_owned(), property.clone());
    }
    let is_required =
        |name: &&str| schema["required"].as_array().is_some_and(|all| all.contains(&(*name).into()));
    (properties, T::FIELDS.iter().copied().filter(is_required).collect())
}
