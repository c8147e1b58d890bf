//! The fields of a generated record (pure).

use super::{error::GenerateError, name::PartName};

const TYPES: &str = "use one of the types string, text, integer, float, decimal, bool, date, datetime, \
                     enum:one,other and references:record, and then `:optional` or `:unique`";

/// A field, as `NAME:TYPE:optional:unique` describes it.
pub(super) struct Field {
    /// The word that the user has typed.
    pub(super) typed: String,
    pub(super) name: PartName,
    pub(super) kind: Kind,
    pub(super) is_optional: bool,
    pub(super) is_unique: bool,
}

pub(super) enum Kind {
    String,
    Text,
    Integer,
    Float,
    Decimal,
    Bool,
    Date,
    DateTime,
    Enum(Vec<PartName>),
    Reference(PartName),
}

impl Field {
    pub(super) fn refuse(&self, why: &'static str) -> GenerateError {
        GenerateError::Field { field: self.typed.clone(), why }
    }

    fn parse(word: &str) -> Result<Field, GenerateError> {
        let refuse = |why| GenerateError::Field { field: word.to_owned(), why };
        let mut parts = Vec::from_iter(word.split(':'));
        let name = PartName::parse_field(parts.remove(0))?;
        let mut take = |flag: &str| parts.extract_if(.., |part| part.eq_ignore_ascii_case(flag)).count() > 0;
        let is_optional = take("optional");
        let is_unique = take("unique");
        let typed = parts.first().map_or("string".to_owned(), |typed| typed.to_ascii_lowercase());
        let kind = match (typed.as_str(), parts.get(1..).unwrap_or_default()) {
            ("string" | "str", []) => Kind::String,
            ("text", []) => Kind::Text,
            ("integer" | "int" | "i64", []) => Kind::Integer,
            ("float" | "f64", []) => Kind::Float,
            ("decimal", []) => Kind::Decimal,
            ("bool" | "boolean", []) => Kind::Bool,
            ("date", []) => Kind::Date,
            ("datetime" | "time", []) => Kind::DateTime,
            ("enum", [variants]) => {
                Kind::Enum(variants.split(',').map(PartName::parse_field).collect::<Result<_, _>>()?)
            }
            ("enum", _) => return Err(refuse("list its values, as in `status:enum:draft,published`")),
            ("references" | "reference", []) => Kind::Reference(name.clone()),
            ("references" | "reference", [target]) => Kind::Reference(PartName::parse(target)?),
            _ => return Err(refuse(TYPES)),
        };
        let field = Field { typed: word.to_owned(), name, kind, is_optional, is_unique };
        field.check().map_err(refuse)?;
        Ok(field)
    }

    fn check(&self) -> Result<(), &'static str> {
        let has_twins = |names: &[PartName]| {
            (0..names.len()).any(|at| names[..at].iter().any(|other| other.module() == names[at].module()))
        };
        match &self.kind {
            _ if self.name.module() == "id" => Err("each record has an id already, so choose another name"),
            Kind::Bool if self.is_optional => Err("a checkbox is on or off, so remove `:optional`"),
            Kind::Text | Kind::Float | Kind::Decimal | Kind::Bool | Kind::Enum(_) if self.is_unique => {
                Err("only a string, an integer, a date, a datetime or a reference can be unique")
            }
            Kind::Enum(variants) if has_twins(variants) => Err("two of its values have the same name"),
            _ => Ok(()),
        }
    }
}

/// Parses words such as `title` and `done:bool`.
pub(super) fn parse(words: &[String]) -> Result<Vec<Field>, GenerateError> {
    let mut fields: Vec<Field> = Vec::new();
    for word in words {
        let field = Field::parse(word)?;
        if fields.iter().any(|other| other.name.module() == field.name.module()) {
            return Err(field.refuse("another field has this name"));
        }
        fields.push(field);
    }
    Ok(fields)
}
