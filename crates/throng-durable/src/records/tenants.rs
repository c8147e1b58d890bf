//! The tenant of a record or an item, as a text to compare (pure, U122).

use serde_json::Value;

use crate::format::references::{Row, Tenant};

/// `keys` has the key of the record, and that of an item.
pub(super) fn of(row: &Row, keys: &[&Value]) -> Option<String> {
    Some(match row.tenant.as_ref()? {
        Tenant::Field(text) => text.clone(),
        Tenant::KeyPart(position) => match keys.iter().flat_map(|key| parts(key)).nth(*position)? {
            Value::String(text) => text.clone(),
            other => other.to_string(),
        },
    })
}

fn parts(key: &Value) -> &[Value] {
    key.as_array().map_or(std::slice::from_ref(key), Vec::as_slice)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn u122_a_tenant_is_a_field_or_a_part_of_the_keys() {
        let keys = [&json!(["acme", 7]), &json!("line")];
        for (tenant, expected) in [
            (Tenant::Field("acme".into()), Some("acme")),
            (Tenant::Field(String::new()), Some("")),
            (Tenant::KeyPart(0), Some("acme")),
            (Tenant::KeyPart(1), Some("7")),
            (Tenant::KeyPart(2), Some("line")),
        ] {
            assert_eq!(of(&Row { tenant: Some(tenant), ..Row::default() }, &keys).as_deref(), expected);
        }
    }
}
