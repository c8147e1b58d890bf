//! The JSON schemas of ids, of records with their ids, and of cursors.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::{Value, json};

use super::{Id, WithId, id::BYTES_MAX};
use crate::query::Cursor;

impl<T> JsonSchema for Id<T> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Id".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "pattern": format!("^[A-Za-z0-9_-]{{1,{BYTES_MAX}}}$") })
    }
}

impl<T: JsonSchema> JsonSchema for WithId<T> {
    fn schema_name() -> Cow<'static, str> {
        format!("{}WithId", T::schema_name()).into()
    }

    fn schema_id() -> Cow<'static, str> {
        format!("WithId<{}>", T::schema_id()).into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = T::json_schema(generator);
        let record = schema.ensure_object();
        record.entry("properties").or_insert(json!({}))["id"] = Id::<T>::json_schema(generator).to_value();
        if let Value::Array(required) = record.entry("required").or_insert(json!([])) {
            required.insert(0, "id".into());
        }
        schema
    }
}

impl JsonSchema for Cursor {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Cursor".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string" })
    }
}
