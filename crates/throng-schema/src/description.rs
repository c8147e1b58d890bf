//! What a program says of its types, before they are traced.

use std::{any::type_name, mem::discriminant, panic::catch_unwind};

use serde::{Serialize, de::DeserializeOwned};
use throng_codec::stored;

use crate::{ItemKind, Role, TracedType, value::Value};

/// The types of a program.
#[derive(Debug, Default)]
pub struct Description {
    /// All that has a name in the store.
    pub items: Vec<Item>,
    /// The types that are not traced.
    pub samples: Vec<Samples>,
}

/// Something with a name, such as a `Durable` or a table.
#[derive(Debug)]
pub struct Item {
    /// What it is.
    pub kind: ItemKind,
    /// Its name.
    pub name: String,
    /// Its types that have no versions.
    pub parts: Vec<Part>,
    /// Its state or its events.
    pub versions: Option<Versions>,
}

/// A type, and what an item uses it for.
#[derive(Clone, Debug)]
pub struct Part {
    /// The use.
    pub role: Role,
    /// Tells the parts of one role apart, as the name of a method does. It may be empty.
    pub label: String,
    /// The type.
    pub traced: TracedType,
}

/// A type that is stored with a version, and the conversion of the other versions.
#[derive(Clone, Copy, Debug)]
pub struct Versions {
    /// [`Role::State`] or [`Role::Event`].
    pub role: Role,
    /// The type of the current version.
    pub traced: TracedType,
    /// The version that is written.
    pub current: u32,
    /// The highest version that is read.
    pub max: u32,
    /// Converts empty bytes of a version, and returns whether that succeeded. Decoding them has to call
    /// [`note_decoding`](crate::note_decoding).
    pub convert: fn(u32) -> bool,
}

/// A type that has samples.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SampledType {
    /// Decodes a value, and encodes it again.
    pub(crate) round_trip: fn(&Value) -> Result<Value, String>,
    /// Whether both values decode, and as the same variant if the type is an enum.
    pub(crate) is_same_variant: fn(&Value, &Value) -> bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Sample {
    pub(crate) value: Value,
    /// Whether it is decoded as another variant, as an untagged enum may do.
    pub(crate) is_misread: bool,
}

/// Values of a type that cannot be traced, or the mark that it is unchecked.
#[derive(Clone, Debug)]
pub struct Samples {
    pub(crate) type_name: &'static str,
    pub(crate) values: Result<Vec<Sample>, String>,
    /// It is missing if the type is unchecked.
    pub(crate) sampled: Option<SampledType>,
}

impl Part {
    /// The part with the type `T`.
    pub fn of<T: Serialize + DeserializeOwned>(role: Role, label: &str) -> Part {
        Part { role, label: label.to_owned(), traced: TracedType::of::<T>() }
    }

    /// A job's queue or version, which is only a label.
    pub fn setting(role: Role, label: &str) -> Part {
        Part::of::<()>(role, label)
    }
}

impl Samples {
    /// Encodes the values.
    pub fn of<T: Serialize + DeserializeOwned + Send>(values: impl IntoIterator<Item = T>) -> Samples {
        let values = values.into_iter().map(|value| sample(&value)).collect();
        let sampled = SampledType { round_trip: round_trip::<T>, is_same_variant: is_same_variant::<T> };
        Samples { type_name: type_name::<T>(), values, sampled: Some(sampled) }
    }

    /// Marks a type as unchecked.
    pub fn unchecked<T>() -> Samples {
        Samples { type_name: type_name::<T>(), values: Ok(Vec::new()), sampled: None }
    }
}

fn sample<T: Serialize + DeserializeOwned + Send>(given: &T) -> Result<Sample, String> {
    let decoded = decode::<T>(&Value::of(given)?)?;
    Ok(Sample { value: Value::of(&decoded)?, is_misread: discriminant(given) != discriminant(&decoded) })
}

fn round_trip<T: Serialize + DeserializeOwned + Send>(value: &Value) -> Result<Value, String> {
    catch_unwind(|| Value::of(&decode::<T>(value)?)).map_err(|_| "its `Serialize` panicked")?
}

fn is_same_variant<T: DeserializeOwned + Send>(first: &Value, second: &Value) -> bool {
    match (decode::<T>(first), decode::<T>(second)) {
        (Ok(first), Ok(second)) => discriminant(&first) == discriminant(&second),
        _ => false,
    }
}

fn decode<T: DeserializeOwned + Send>(value: &Value) -> Result<T, String> {
    let mut bytes = Vec::new();
    stored::encode_plain(value, &mut bytes).map_err(|error| error.to_string())?;
    let decoded = catch_unwind(|| stored::decode::<T>(&bytes)).map_err(|_| "its `Deserialize` panicked")?;
    decoded.map_err(|error| error.to_string())
}
