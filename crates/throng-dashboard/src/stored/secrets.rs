//! Hides secrets in stored values (pure).
//!
//! A collection or a table is filtered as the same map would be in a field of a state.

use serde_json::Value;
pub(crate) use throng_web::__private::hides_all;
use throng_web::telemetry::Filter;

/// Filters the value of an entry. A key that is text counts as the name of a field.
pub(crate) fn filter_entry(filter: &Filter, key: &Value, value: Value) -> Value {
    match key.as_str() {
        Some(key) => filter.apply(Value::from_iter([(key, value)]))[key].take(),
        None => filter.apply(value),
    }
}

pub(crate) fn filter_in_place(filter: &Filter, value: &mut Option<Value>) {
    *value = value.take().map(|value| filter.apply(value));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_that_keeps_some_names_hides_the_keys_that_the_default_hides() {
        let cases =
            [(Filter::default(), true), (Filter::keeping([]), true), (Filter::keeping(["tokens"]), false)];
        for (filter, is_hidden) in cases {
            assert_eq!(hides_all(&filter, "tokens"), is_hidden);
            assert!(!hides_all(&filter, "stock"));
        }
    }
}
