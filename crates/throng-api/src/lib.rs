//! JSON APIs whose OpenAPI document follows from the types of their handlers. Begin with [`get`].
//!
//! The handlers are those of axum. [`Json`] reads and validates a body, [`New`] and [`Patch`] write the
//! [fields of a record](Writable), and a [`Watcher`] lets clients follow the result of a route.
//!
//! The guide is `docs/web/api.md`, and the rules are in `docs/internals/api-rules.md`.
#![forbid(unsafe_code)]

mod fields;
pub mod formats;
mod json;
mod openapi;
mod routing;
mod watch;

/// The version of schemars that describes the types. `use throng::api::schemars::{self, JsonSchema}` is all
/// that its derive needs.
pub use schemars;
pub use throng_live::{FormErrors, Validate};

pub use self::{
    fields::{New, Patch, PatchError, Writable},
    json::{Created, Json, Query},
    openapi::{Input, Operation, Output},
    routing::{Methods, delete, get, patch, post, put},
    watch::Watcher,
};

/// For Throng's other crates. Not a part of the API.
#[doc(hidden)]
pub mod __private {
    pub use crate::{
        openapi::Catalog,
        watch::{mount, sockets},
    };
}
