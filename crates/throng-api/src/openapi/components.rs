//! The named schemas of a document, and what JSON in this API changes in each schema (pure).

use std::collections::{BTreeMap, BTreeSet};

use schemars::{
    Schema, SchemaGenerator,
    generate::SchemaSettings,
    transform::{RecursiveTransform, Transform},
};
use serde_json::{Map, Value, json};

use crate::json::SAFE_INTEGER_MAX;

const SCHEMAS: &str = "#/components/schemas/";
const INPUTS: &str = "#/inputs/";
const OUTPUTS: &str = "#/outputs/";
/// The name of the schema of errors.
pub(super) const PROBLEM: &str = "Problem";

#[derive(Debug)]
pub(super) struct Components {
    inputs: SchemaGenerator,
    outputs: SchemaGenerator,
    pub(super) security_schemes: Map<String, Value>,
}

impl Components {
    pub(super) fn new() -> Components {
        let settings =
            |path: &'static str| SchemaSettings::draft2020_12().with(|it| it.definitions_path = path.into());
        Components {
            inputs: settings(INPUTS).for_deserialize().into_generator(),
            outputs: settings(OUTPUTS).for_serialize().into_generator(),
            security_schemes: Map::new(),
        }
    }

    pub(super) fn input(&mut self, describe: fn(&mut SchemaGenerator) -> Schema) -> Value {
        adapt_input(describe(&mut self.inputs).to_value())
    }

    pub(super) fn output(&mut self, describe: fn(&mut SchemaGenerator) -> Schema) -> Value {
        adapt(describe(&mut self.outputs).to_value(), adapt_integer)
    }

    /// Names the schemas, and points the document's references at them.
    pub(super) fn add_to(mut self, document: &mut Value) {
        let mut schemas = Map::from_iter([(PROBLEM.to_owned(), problem())]);
        let mut references = BTreeMap::new();
        for (name, schema) in self.outputs.take_definitions(false) {
            let unique = insert(&mut schemas, &name, "Output", adapt(schema, adapt_integer));
            references.insert(format!("{OUTPUTS}{name}"), format!("{SCHEMAS}{unique}"));
        }
        let inputs = self.inputs.take_definitions(false);
        let mut extended = BTreeSet::new();
        for schema in inputs.values().chain([&*document]) {
            add_extended(schema, &mut extended);
        }
        for (name, schema) in inputs {
            let is_extended = extended.contains(&format!("{INPUTS}{name}"));
            let schema = if is_extended { adapt_input(schema) } else { closed(adapt_input(schema)) };
            let unique = insert(&mut schemas, &name, "Input", schema);
            references.insert(format!("{INPUTS}{name}"), format!("{SCHEMAS}{unique}"));
        }
        document["components"] = json!({ "schemas": schemas, "securitySchemes": self.security_schemes });
        replace_references(document, &references);
    }
}

/// A schema shares the name of an equal schema. Otherwise its name gets the suffix.
fn insert(schemas: &mut Map<String, Value>, name: &str, suffix: &str, schema: Value) -> String {
    let mut name = name.to_owned();
    while schemas.get(&name).is_some_and(|other| *other != schema) {
        name += suffix;
    }
    schemas.insert(name.clone(), schema);
    name
}

fn replace_references(value: &mut Value, references: &BTreeMap<String, String>) {
    match value {
        Value::Object(members) => {
            for (key, member) in members {
                match member.as_str().and_then(|target| references.get(target)) {
                    Some(target) if key == "$ref" => *member = target.as_str().into(),
                    _ => replace_references(member, references),
                }
            }
        }
        Value::Array(items) => {
            for item in items {
                replace_references(item, references);
            }
        }
        _ => {}
    }
}

fn adapt(schema: Value, change: fn(&mut Schema)) -> Value {
    let mut schema = Schema::try_from(schema).expect("schemars has made this schema");
    RecursiveTransform(change).transform(&mut schema);
    schema.to_value()
}

/// openapi-typescript would require each field that has a `default`.
fn adapt_input(schema: Value) -> Value {
    adapt(adapt(schema, adapt_integer), |schema| drop(schema.remove("default")))
}

/// Adds the references that have further properties beside them, such as the tag of an enum's variant.
fn add_extended(value: &Value, references: &mut BTreeSet<String>) {
    if let (Some(target), Some(_)) = (value["$ref"].as_str(), value.get("properties")) {
        references.insert(target.to_owned());
    }
    let members = value.as_object().into_iter().flat_map(Map::values);
    for child in members.chain(value.as_array().into_iter().flatten()) {
        add_extended(child, references);
    }
}

/// A request with an unknown field is refused.
fn closed(mut schema: Value) -> Value {
    let is_open =
        ["additionalProperties", "allOf", "anyOf", "oneOf"].iter().any(|key| schema.get(key).is_some());
    if schema.get("properties").is_some() && !is_open {
        schema["additionalProperties"] = false.into();
    }
    schema
}

/// Gives an integer its range. One that can exceed what JavaScript counts may also be a string.
fn adapt_integer(schema: &mut Schema) {
    let format = schema.get("format").and_then(Value::as_str).unwrap_or_default();
    let (min, max) = match format {
        "int32" => (i32::MIN.into(), i32::MAX.into()),
        "uint32" => (0, u32::MAX.into()),
        "int" | "int64" | "int128" => (-SAFE_INTEGER_MAX, SAFE_INTEGER_MAX),
        "uint" | "uint64" | "uint128" => (0, SAFE_INTEGER_MAX),
        _ => return,
    };
    let integer = schema.ensure_object();
    let is_bounded = integer.contains_key("minimum") && integer.contains_key("maximum");
    integer.entry("minimum").or_insert(min.into());
    integer.entry("maximum").or_insert(max.into());
    if max == SAFE_INTEGER_MAX && !is_bounded {
        let mut types = integer["type"].as_array().cloned().unwrap_or_else(|| vec!["integer".into()]);
        types.insert(1, "string".into());
        integer.insert("type".to_owned(), types.into());
        integer.insert("pattern".to_owned(), if min == 0 { "^[0-9]+$" } else { "^-?[0-9]+$" }.into());
    }
}

fn problem() -> Value {
    let text = |description: &str| json!({ "type": "string", "description": description });
    json!({
        "description": "An error, as in RFC 9457.",
        "type": "object",
        "required": ["type", "title", "status", "code", "detail"],
        "properties": {
            "type": { "type": "string" },
            "title": { "type": "string" },
            "status": { "type": "integer" },
            "code": text("It names the error for programs, and does not change."),
            "detail": text("It explains the error to people."),
            "errors": {
                "description": "A message for each field of the request that was refused.",
                "type": "object",
                "additionalProperties": { "type": "string" },
            },
            "request_id": text("The log of the server has this id too."),
        },
    })
}
