//! Checks the values that serde has buffered against the schema of their type (X2, X4).
//!
//! Under `flatten`, `tag` and `untagged`, serde copies values into a buffer before it knows their types. The
//! reader then sees neither an unknown field, nor a date or a decimal, nor the error for which a flattened
//! `Option` becomes `None`.

use std::{
    any::type_name,
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use parking_lot::Mutex;
use schemars::{JsonSchema, generate::SchemaSettings};
use serde_json::Value;

use super::{ReadError, Reader, other_types};
use crate::formats::DECIMAL_PATTERN;

/// The schemas of the types that have had buffered values, by the types' names.
static SCHEMAS: Mutex<BTreeMap<&str, Arc<Value>>> = Mutex::new(BTreeMap::new());

/// The buffered values of a request, by the addresses of their texts.
#[derive(Default)]
pub(crate) struct Buffered(RefCell<BTreeSet<usize>>);

struct Check<'a> {
    root: &'a Value,
    buffered: &'a Buffered,
}

impl Buffered {
    /// Notes a value if serde reads it as a `Target` that is its buffer.
    pub(super) fn note<Target>(&self, json: &str) {
        let target = type_name::<Target>();
        if target.contains("serde") && target.contains("::content::Content") {
            self.0.borrow_mut().insert(json.as_ptr().addr());
        }
    }

    /// Checks a whole `T` after it was read.
    pub(crate) fn check<T: JsonSchema>(&self, value: Reader<'_>) -> Result<(), ReadError> {
        let Some(root) = self.schema::<T>() else { return Ok(()) };
        Check { root: &root, buffered: self }.value(&[&root], value)
    }

    /// Checks some fields of a `T` after it was read.
    pub(crate) fn check_fields<T: JsonSchema>(
        &self,
        fields: &[(String, Reader<'_>)],
    ) -> Result<(), ReadError> {
        let Some(root) = self.schema::<T>() else { return Ok(()) };
        Check { root: &root, buffered: self }.members(&[&root], fields)
    }

    /// Returns `None` if there is nothing to check.
    fn schema<T: JsonSchema>(&self) -> Option<Arc<Value>> {
        if self.0.borrow().is_empty() {
            return None;
        }
        let generate = || {
            let generator = SchemaSettings::draft2020_12().for_deserialize().into_generator();
            Arc::new(generator.into_root_schema_for::<T>().to_value())
        };
        Some(SCHEMAS.lock().entry(type_name::<T>()).or_insert_with(generate).clone())
    }

    fn contains(&self, value: Reader<'_>) -> bool {
        self.0.borrow().contains(&value.json().as_ptr().addr())
    }
}

impl<'a> Check<'a> {
    /// Checks a value that one of the schemas describes.
    fn value(&self, schemas: &[&'a Value], value: Reader<'_>) -> Result<(), ReadError> {
        let members = if value.json().starts_with('{') { value.members()? } else { Vec::new() };
        let parts = self.parts(schemas, &members);
        if parts.contains(&&Value::Bool(true)) {
            return Ok(());
        }
        if self.buffered.contains(value) {
            check_type(&parts, value)?;
        }
        if value.json().starts_with('[') {
            return self.items(&parts, value);
        }
        self.members_of_parts(&parts, &members)
    }

    fn members(&self, schemas: &[&'a Value], members: &[(String, Reader<'_>)]) -> Result<(), ReadError> {
        self.members_of_parts(&self.parts(schemas, members), members)
    }

    fn members_of_parts(
        &self,
        parts: &[&'a Value],
        members: &[(String, Reader<'_>)],
    ) -> Result<(), ReadError> {
        let is_struct = parts.iter().any(|part| part.get("properties").is_some());
        for (name, value) in members {
            let mut schemas = Vec::from_iter(parts.iter().filter_map(|part| part["properties"].get(name)));
            if schemas.is_empty() {
                schemas.extend(parts.iter().flat_map(|part| schemas_of_entries(part)));
            }
            if schemas.is_empty() && is_struct && self.buffered.contains(*value) {
                return Err(ReadError::no_such_field().within(name));
            }
            self.value(&schemas, *value).map_err(|error| error.within(name))?;
        }
        Ok(())
    }

    fn items(&self, parts: &[&'a Value], list: Reader<'_>) -> Result<(), ReadError> {
        for (index, item) in list.items()?.into_iter().enumerate() {
            let of_item = |part: &&'a Value| part["prefixItems"].get(index).or(part.get("items"));
            let schemas = Vec::from_iter(parts.iter().filter_map(of_item));
            self.value(&schemas, item).map_err(|error| error.within(&index.to_string()))?;
        }
        Ok(())
    }

    /// The schemas, and those that they refer to or combine, without the variants of another tag.
    fn parts(&self, schemas: &[&'a Value], members: &[(String, Reader<'_>)]) -> Vec<&'a Value> {
        let mut parts = Vec::<&Value>::new();
        let mut unvisited = schemas.to_vec();
        while let Some(schema) = unvisited.pop() {
            if parts.iter().any(|part| std::ptr::eq(*part, schema)) || has_another_tag(schema, members) {
                continue;
            }
            parts.push(schema);
            let pointer = schema["$ref"].as_str().and_then(|target| target.strip_prefix('#'));
            unvisited.extend(pointer.and_then(|pointer| self.root.pointer(pointer)));
            for keyword in ["allOf", "anyOf", "oneOf"] {
                unvisited.extend(schema[keyword].as_array().into_iter().flatten());
            }
        }
        // An unknown tag, or its alias, leaves no variant.
        let has_variant = |variants: &Vec<Value>| !variants.iter().all(|it| has_another_tag(it, members));
        if parts.iter().filter_map(|part| part["oneOf"].as_array()).all(has_variant) {
            parts
        } else {
            Vec::new()
        }
    }
}

/// The schemas of the values of a map.
fn schemas_of_entries(part: &Value) -> impl Iterator<Item = &Value> {
    let patterns = part["patternProperties"].as_object().into_iter().flat_map(|patterns| patterns.values());
    let others =
        ["additionalProperties", "unevaluatedProperties"].into_iter().filter_map(|key| part.get(key));
    patterns.chain(others).filter(|schema| **schema != Value::Bool(false))
}

fn has_another_tag(schema: &Value, members: &[(String, Reader<'_>)]) -> bool {
    members.iter().any(|(name, value)| match schema["properties"][name].get("const") {
        Some(tag) => serde_json::from_str::<Value>(value.json()).is_ok_and(|sent| sent != *tag),
        None => false,
    })
}

/// Fails unless one of the parts that name a type admits the value.
fn check_type(parts: &[&Value], value: Reader<'_>) -> Result<(), ReadError> {
    let mut refusal = Ok(());
    for part in parts.iter().filter(|part| part.get("type").is_some()) {
        match check_against(part, value) {
            Ok(()) => return Ok(()),
            // The `null` of an `Option` says less than its value.
            Err(_) if part["type"] == "null" && refusal.is_err() => {}
            Err(error) => refusal = Err(error),
        }
    }
    refusal
}

fn check_against(schema: &Value, value: Reader<'_>) -> Result<(), ReadError> {
    let types = match &schema["type"] {
        Value::Array(types) => Vec::from_iter(types.iter().filter_map(Value::as_str)),
        single => Vec::from_iter(single.as_str()),
    };
    let json = value.json();
    let is_of_type = |name: &&str| match json.bytes().next() {
        Some(b'{') => *name == "object",
        Some(b'[') => *name == "array",
        Some(b'"') => *name == "string",
        Some(b't' | b'f') => *name == "boolean",
        Some(b'n') => *name == "null",
        _ => *name == "number" || (*name == "integer" && json.parse::<i128>().is_ok()),
    };
    if !types.iter().any(is_of_type) {
        return Err(ReadError::new(format_args!("Expected a value of the type {}.", types.join(" or "))));
    }
    if json.parse::<i128>().is_ok() {
        check_range(schema, value)
    } else if !json.starts_with('"') {
        Ok(())
    } else if schema["format"] == "date" {
        other_types::check_date(&value.text()?)
    } else if schema["pattern"] == DECIMAL_PATTERN {
        other_types::check_short_decimal(&value.text()?)
    } else {
        Ok(())
    }
}

/// Fails if an integer does not fit the Rust type that the schema's `format` names.
fn check_range(schema: &Value, value: Reader<'_>) -> Result<(), ReadError> {
    match schema["format"].as_str() {
        Some("int8") => value.integer(i8::MIN, i8::MAX).map(drop),
        Some("int16") => value.integer(i16::MIN, i16::MAX).map(drop),
        Some("int32") => value.integer(i32::MIN, i32::MAX).map(drop),
        Some("int64" | "int") => value.integer(i64::MIN, i64::MAX).map(drop),
        Some("uint8") => value.integer(u8::MIN, u8::MAX).map(drop),
        Some("uint16") => value.integer(u16::MIN, u16::MAX).map(drop),
        Some("uint32") => value.integer(u32::MIN, u32::MAX).map(drop),
        Some("uint64" | "uint") => value.integer(u64::MIN, u64::MAX).map(drop),
        _ => Ok(()),
    }
}
