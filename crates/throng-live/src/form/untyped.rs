//! Reads the fields whose types serde does not tell, such as those in a `serde_json::Value` (pure, LV26).
//!
//! An edit keeps the kind of the stored value: a number stays a number.

use super::number;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Kind {
    Bool,
    Integer,
    Float,
    List,
}

impl Kind {
    /// It is `None` for a text, a map and `null`.
    pub(super) fn of(json: Option<&str>) -> Option<Kind> {
        match json?.bytes().next()? {
            b't' | b'f' => Some(Kind::Bool),
            b'[' => Some(Kind::List),
            b'-' | b'0'..=b'9' if json?.contains(['.', 'e']) => Some(Kind::Float),
            b'-' | b'0'..=b'9' => Some(Kind::Integer),
            _ => None,
        }
    }

    /// How to read a text that replaces `stored`, for a type that accepts any value.
    pub(super) fn to_read(type_name: &str, stored: Option<&str>, text: &str) -> Option<Kind> {
        // serde holds the fields of `flatten`, `tag` and `untagged` in this type, before it knows theirs.
        let is_buffered = type_name.starts_with("serde") && type_name.contains("::content::Content");
        // Other types, such as decimals, read their exact text.
        let kind = Kind::of(stored).filter(|_| is_buffered || is_json_value(type_name))?;
        let is_number = number::float::<f64>(text).is_ok();
        match kind {
            // Another variant of an untagged enum may take the text.
            Kind::Integer | Kind::Float if is_buffered && !is_number => None,
            Kind::Bool if is_buffered && boolean(text).is_none() => None,
            Kind::Integer if number::integer(text, i128::MIN, i128::MAX).is_err() => Some(Kind::Float),
            kind => Some(kind),
        }
    }
}

pub(super) fn is_json_value(type_name: &str) -> bool {
    type_name == std::any::type_name::<serde_json::Value>()
}

pub(super) fn boolean(text: &str) -> Option<bool> {
    match text {
        "true" | "on" | "yes" | "1" => Some(true),
        "false" | "off" | "no" | "0" | "" => Some(false),
        _ => None,
    }
}
