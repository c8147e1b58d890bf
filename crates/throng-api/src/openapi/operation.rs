//! `Operation`: what the document says of one handler.

use std::mem;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::{Map, Value, json};
use throng_web::axum::http::StatusCode;

use super::components::{Components, PROBLEM};

type Describe = fn(&mut SchemaGenerator) -> Schema;

/// The description of one handler, to which its [`Input`](crate::Input)s and its [`Output`](crate::Output)
/// add.
#[derive(Debug)]
pub struct Operation {
    components: Components,
    /// Those of the path come first, in its order.
    parameters: Vec<Value>,
    path_parameters: usize,
    body: Option<Value>,
    responses: Map<String, Value>,
    /// The names of the schemes, any of which logs a user in.
    logins: Vec<&'static str>,
    requires_login: bool,
    /// Whether the input that is being described is an `Option`.
    is_optional: bool,
    is_watchable: bool,
}

impl Operation {
    /// Adds a header of the request. It is required, unless the handler takes an `Option` of this input.
    pub fn header<T: JsonSchema>(&mut self, name: &str, description: &str) {
        let schema = self.components.input(SchemaGenerator::subschema_for::<T>);
        let mut header = parameter(name, "header", !self.is_optional, schema);
        header["description"] = description.into();
        self.parameters.push(header);
    }

    /// Adds a login by `Authorization: Bearer`.
    pub fn bearer_login(&mut self) {
        self.login("bearer", json!({ "type": "http", "scheme": "bearer" }));
    }

    /// Adds a login by the cookie of this name.
    pub fn cookie_login(&mut self, name: &str) {
        self.login("cookie", json!({ "type": "apiKey", "in": "cookie", "name": name }));
    }

    /// Adds a response in JSON.
    pub fn json_response<T: JsonSchema>(&mut self, status: StatusCode) {
        let schema = self.components.output(SchemaGenerator::subschema_for::<T>);
        self.empty_response(status);
        self.responses[status.as_str()]["content"] = json!({ "application/json": { "schema": schema } });
    }

    /// Adds a response whose body is empty, or not described.
    pub fn empty_response(&mut self, status: StatusCode) {
        let description = status.canonical_reason().unwrap_or_default();
        self.responses.insert(status.as_str().to_owned(), json!({ "description": description }));
    }

    /// A parameter of the path is a text, until a `Path` gives it a type.
    pub(super) fn new(path: &str, components: Components) -> Operation {
        let names = path.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
        let parameters =
            Vec::from_iter(names.map(|name| parameter(name, "path", true, json!({ "type": "string" }))));
        Operation {
            components,
            path_parameters: parameters.len(),
            parameters,
            body: None,
            responses: Map::new(),
            logins: Vec::new(),
            requires_login: false,
            is_optional: false,
            is_watchable: false,
        }
    }

    pub(super) fn optionally(&mut self, describe: fn(&mut Operation)) {
        let was_optional = mem::replace(&mut self.is_optional, true);
        describe(self);
        self.is_optional = was_optional;
    }

    pub(super) fn json_body(&mut self, describe: Describe) {
        let schema = self.components.input(describe);
        self.body =
            Some(json!({ "required": true, "content": { "application/json": { "schema": schema } } }));
    }

    /// The type is a struct, a tuple or one value.
    pub(super) fn path(&mut self, describe: Describe) {
        let schema = self.components.input(describe);
        for (position, parameter) in self.parameters[..self.path_parameters].iter_mut().enumerate() {
            let own = match (schema.get("properties"), schema.get("prefixItems")) {
                (Some(properties), _) => parameter["name"].as_str().and_then(|name| properties.get(name)),
                (None, Some(items)) => items.get(position),
                (None, None) if self.path_parameters == 1 => Some(&schema),
                (None, None) => None,
            };
            if let Some(own) = own {
                parameter["schema"] = own.clone();
            }
        }
    }

    pub(super) fn query(&mut self, describe: Describe) {
        let schema = self.components.input(describe);
        for (name, own) in schema["properties"].as_object().into_iter().flatten() {
            let is_required =
                schema["required"].as_array().is_some_and(|all| all.contains(&name.as_str().into()));
            self.parameters.push(parameter(name, "query", is_required, without_null(own.clone())));
        }
    }

    pub(crate) fn watchable(&mut self) {
        self.is_watchable = true;
    }

    pub(super) fn finish(mut self) -> (Value, Components) {
        let mut operation = json!({});
        if !self.logins.is_empty() {
            let schemes = self.logins.iter().map(|name| json!({ *name: [] }));
            operation["security"] = schemes.chain((!self.requires_login).then(|| json!({}))).collect();
        }
        if self.requires_login {
            self.responses.insert("401".to_owned(), problem("The login is missing, or has ended."));
        }
        self.responses.insert("4XX".to_owned(), problem("The request was refused."));
        self.responses
            .insert("5XX".to_owned(), problem("The request has failed, and may have taken effect."));
        operation["responses"] = self.responses.into();
        if !self.parameters.is_empty() {
            operation["parameters"] = self.parameters.into();
        }
        if let Some(body) = self.body {
            operation["requestBody"] = body;
        }
        if self.is_watchable {
            operation["description"] = "Clients can watch this result.".into();
        }
        (operation, self.components)
    }

    fn login(&mut self, name: &'static str, scheme: Value) {
        self.components.security_schemes.insert(name.to_owned(), scheme);
        self.requires_login |= !self.is_optional;
        if !self.logins.contains(&name) {
            self.logins.push(name);
        }
    }
}

fn parameter(name: &str, place: &str, is_required: bool, schema: Value) -> Value {
    let mut parameter = json!({ "name": name, "in": place, "required": is_required });
    parameter["schema"] = schema;
    parameter
}

/// A URL has no `null`: the parameter is left out instead.
fn without_null(mut schema: Value) -> Value {
    if let Some(Value::Array(types)) = schema.get_mut("type") {
        types.retain(|kind| kind != "null");
    }
    if let Some(Value::Array(alternatives)) = schema.get_mut("anyOf") {
        alternatives.retain(|alternative| alternative["type"] != "null");
    }
    schema
}

fn problem(description: &str) -> Value {
    let schema = json!({ "$ref": format!("#/components/schemas/{PROBLEM}") });
    json!({ "description": description, "content": { "application/problem+json": { "schema": schema } } })
}
