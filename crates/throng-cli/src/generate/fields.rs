//! The fields of a generated record (pure).

use std::collections::{BTreeMap, BTreeSet};

use super::{error::GenerateError, name::PartName};

/// Each kind with its other names, its type, and the beginning of its control in a form.
const KINDS: [(&str, &[&str], &str, &str); 5] = [
    ("string", &["str"], "String", "input(\"text\", "),
    ("text", &[], "String", "textarea("),
    ("integer", &["int", "i64"], "i64", "input(\"number\", "),
    ("float", &["f64"], "f64", "attr(\"step\", \"any\").input(\"number\", "),
    ("bool", &["boolean"], "bool", "checkbox("),
];

/// The variables of one field in a template.
pub(super) type Field = BTreeMap<&'static str, String>;

/// Parses words such as `title` and `done:bool`.
pub(super) fn parse(words: &[String]) -> Result<Vec<Field>, GenerateError> {
    let mut names = BTreeSet::new();
    let mut fields = Vec::new();
    for word in words {
        let refuse = |why| GenerateError::Field { field: word.clone(), why };
        let (name, typed) = word.split_once(':').unwrap_or((word, "string"));
        let name = PartName::parse_field(name)?;
        let typed = typed.to_ascii_lowercase();
        let found = KINDS.into_iter().find(|(kind, others, ..)| *kind == typed || others.contains(&&*typed));
        let (kind, _, rust_type, control) =
            found.ok_or_else(|| refuse("use one of the types string, text, integer, float and bool"))?;
        if name.module() == "id" {
            return Err(refuse("each record has an id already, so choose another name"));
        }
        if !names.insert(name.module()) {
            return Err(refuse("another field has this name"));
        }
        if fields.is_empty() && matches!(kind, "bool" | "text") {
            return Err(refuse(
                "the first field names a record in the list, so begin with a string or a number",
            ));
        }
        fields.push(Field::from([
            ("name", name.module()),
            ("title", name.title()),
            ("kind", kind.into()),
            ("type", rust_type.into()),
            ("control", control.into()),
        ]));
    }
    Ok(fields)
}
