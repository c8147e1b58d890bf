//! The OpenAPI document of an application (pure, X6).
//!
//! schemars describes each type twice, as it is read and as it is written, because defaults and skipped
//! fields make those differ. A route only keeps two functions, so nothing is described until the document is
//! asked for.

mod components;
mod operation;
mod parts;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use throng_web::axum::routing::MethodRouter;

use self::components::Components;
pub use self::{
    operation::Operation,
    parts::{Input, Output},
};
use crate::Methods;

/// One handler.
#[derive(Clone, Debug)]
pub(crate) struct Described {
    pub(crate) method: &'static str,
    /// Its path in Rust.
    pub(crate) function: &'static str,
    pub(crate) input: fn(&mut Operation),
    pub(crate) output: fn(&mut Operation),
}

/// The handlers of an application's API, by their paths.
#[derive(Clone, Debug, Default)]
pub struct Catalog(BTreeMap<String, Vec<Described>>);

impl Catalog {
    /// Notes the handlers of a path, and returns their router.
    pub fn add<S>(&mut self, path: &str, methods: Methods<S>) -> MethodRouter<S> {
        self.0.entry(path.to_owned()).or_default().extend(methods.handlers);
        methods.router
    }

    /// Whether it has no path.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The document in JSON, with a line for each value.
    pub fn document(&self, title: &str) -> String {
        let mut components = Components::new();
        let mut ids = BTreeSet::new();
        let mut paths = json!({});
        for (path, handlers) in &self.0 {
            let path = path.replace("{*", "{");
            for handler in handlers {
                let mut operation = Operation::new(&path, components);
                (handler.input)(&mut operation);
                (handler.output)(&mut operation);
                let mut described;
                (described, components) = operation.finish();
                if let Some((module, id)) = name(handler.function).filter(|(_, id)| ids.insert(id.clone())) {
                    described["operationId"] = id.into();
                    described["tags"] = json!([module]);
                }
                paths[&path][handler.method] = described;
            }
        }
        // With the program's version, each release would change the recorded document.
        let mut document =
            json!({ "openapi": "3.1.0", "info": { "title": title, "version": "1" }, "paths": paths });
        components.add_to(&mut document);
        Value::sort_all_objects(&mut document);
        format!("{document:#}\n")
    }
}

/// The tag and the id of an operation: `shop::note::routes::list` has `note` and `note_list`.
fn name(function: &str) -> Option<(&str, String)> {
    if function.contains(['{', '<']) {
        return None;
    }
    let mut names = function.rsplit("::");
    let function = names.next()?;
    let module = names.find(|module| !["api", "handlers", "routes"].contains(module))?;
    Some((module, format!("{module}_{function}")))
}
