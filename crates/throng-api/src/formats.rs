//! The schemas of times and decimals, for types that schemars does not know.
//!
//! ```
//! use throng::api::schemars::{self, JsonSchema};
//! use throng::api::formats;
//!
//! #[derive(serde::Serialize, JsonSchema)]
//! struct Invoice {
//!     #[schemars(with = "Option<formats::Date>")]
//!     due: Option<jiff::civil::Date>,
//! }
//! ```

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

pub(crate) const DECIMAL_PATTERN: &str = r"^-?[0-9]+(\.[0-9]+)?$";

macro_rules! formats {
    ($($(#[$docs:meta])* $name:ident => $schema:expr;)*) => {$(
        $(#[$docs])*
        #[derive(Debug)]
        pub enum $name {}

        impl JsonSchema for $name {
            fn inline_schema() -> bool {
                true
            }

            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }

            fn json_schema(generator: &mut SchemaGenerator) -> Schema {
                let schema: fn(&SchemaGenerator) -> Schema = $schema;
                schema(generator)
            }
        }
    )*};
}

formats! {
    /// A day, such as `2030-01-02`.
    Date => |_| json_schema!({ "type": "string", "format": "date" });
    /// A time with its offset, such as `2030-01-02T03:04:05Z`.
    Timestamp => |_| json_schema!({ "type": "string", "format": "date-time" });
    /// An exact number in a text, such as `"19.90"`. A request may also have a number.
    Decimal => decimal;
}

fn decimal(generator: &SchemaGenerator) -> Schema {
    let mut schema = json_schema!({ "type": "string", "pattern": DECIMAL_PATTERN });
    if generator.contract().is_deserialize() {
        schema.insert("type".to_owned(), ["string", "number"].as_slice().into());
    }
    schema
}
