//! Translates the types and the `TENANT` of a schema into SQLite's SQL (U113, U114). Pure.
//!
//! The translated type begins with the affinity that it needs. So `kind_of` learns it from SQLite again, also
//! for the column of a result.

use std::sync::Arc;

use crate::{
    column::{ColumnKind, TIME_COLLATION, Variants},
    connection::Extensions,
    decimal::DIGITS_MAX,
    lexer::{Edits, Kind, Token, Tokens},
};

/// The words that can follow the type of a column.
const CONSTRAINTS: [&str; 12] = [
    "AS",
    "CHECK",
    "COLLATE",
    "CONSTRAINT",
    "DEFAULT",
    "GENERATED",
    "NOT",
    "NULL",
    "PRIMARY",
    "REFERENCES",
    "TENANT",
    "UNIQUE",
];

#[derive(Default)]
pub(super) struct Translation {
    pub(super) sql: String,
    pub(super) extensions: Extensions,
    /// The table and the column of each `TENANT`.
    pub(super) tenants: Vec<(String, String)>,
    edits: Edits,
}

impl Translation {
    pub(super) fn of(sql: &str) -> Result<Translation, String> {
        let tokens = Tokens::new(sql)?;
        let mut translation = Translation::default();
        for (table, open, is_virtual) in tokens.statements().filter_map(columns_of) {
            let parts = Vec::from_iter(open.children());
            for definition in parts.split(|token| token.is(",")) {
                let [name, declared, ..] = *definition else { continue };
                let column = name.name().unwrap_or_default();
                let failure = |cause| format!("table `{table}`: the column `{column}` {cause}");
                if !is_virtual && !name.is("CONSTRAINT") {
                    translation.translate_type(declared).map_err(failure)?;
                }
                if translation.remove_tenant(definition).map_err(failure)? {
                    translation.tenants.push((table.clone(), column.into()));
                }
            }
        }
        translation.sql = translation.edits.apply(sql, sql.len());
        Ok(translation)
    }

    fn translate_type(&mut self, declared: Token<'_>) -> Result<(), String> {
        let next = declared.next();
        // In release 0.1.4, `JSON TEXT` is a text.
        if next.kind() == Kind::Word && !next.is_any(&CONSTRAINTS) {
            return Ok(());
        }
        let mut last = declared;
        let mut arguments = Vec::new();
        if next.is("(") {
            last = next.partner();
            arguments.extend(next.children().filter(|token| !token.is(",")));
        }
        let translated = match declared.text().to_ascii_uppercase().as_str() {
            "DECIMAL" | "NUMERIC" => self.decimal(&arguments, last)?,
            "TIMESTAMP" | "TIMESTAMPTZ" | "DATETIME" => format!("TEXT_TIMESTAMP COLLATE {TIME_COLLATION}"),
            "DATE" => format!("TEXT_DATE COLLATE {TIME_COLLATION}"),
            "UUID" => "TEXT_UUID COLLATE NOCASE".to_owned(),
            "JSON" | "JSONB" => "TEXT_JSON".to_owned(),
            "ENUM" => self.enumeration(&arguments)?,
            _ => return Ok(()),
        };
        self.edits.replace(declared.through(last), translated + " ");
        Ok(())
    }

    /// The expression of a generated column is rounded to its scale.
    fn decimal(&mut self, arguments: &[Token<'_>], last: Token<'_>) -> Result<String, String> {
        let numbers = Option::<Vec<u32>>::from_iter(arguments.iter().map(|token| token.text().parse().ok()));
        let (precision, scale) = match numbers.as_deref() {
            Some(&[precision]) => (precision, 0),
            Some(&[precision, scale]) if scale <= precision => (precision, scale),
            _ => return Err("needs its digits, and those after the point, as in DECIMAL(12, 2)".to_owned()),
        };
        if precision > DIGITS_MAX {
            return Err(format!("has {precision} digits, but SQLite keeps {DIGITS_MAX}; use DECIMAL(15, …)"));
        }
        let mut constraints = last.siblings().filter(|token| token.range().start > last.range().start);
        if let Some(keyword) =
            constraints.find(|token| token.is_any(&["AS", ","])).filter(|token| token.is("AS"))
        {
            self.edits.insert(keyword.next().range().end, "round(");
            self.edits.insert(keyword.next().partner().range().start, format!(", {scale})"));
        }
        self.extensions.scale_max = self.extensions.scale_max.max(Some(scale));
        Ok(format!("REAL_DECIMAL({precision},{scale})"))
    }

    fn enumeration(&mut self, arguments: &[Token<'_>]) -> Result<String, String> {
        if arguments.is_empty() || arguments.iter().any(|token| token.kind() != Kind::Text) {
            return Err("needs its variants in their order, as in ENUM('Open', 'Closed')".to_owned());
        }
        let variants =
            Variants::new(arguments.iter().filter_map(|token| token.name()).map(Into::into).collect());
        let translated = format!("TEXT_{0} COLLATE {0}", variants.collation);
        self.extensions.enums.push(Arc::new(variants));
        Ok(translated)
    }

    /// Returns whether the column had the word.
    fn remove_tenant(&mut self, definition: &[Token<'_>]) -> Result<bool, String> {
        let is_marker = |token: &&Token<'_>| {
            token.is("TENANT")
                && !token.previous().is_any(&["COLLATE", "CONSTRAINT", "DEFAULT", "REFERENCES", "="])
        };
        let Some(marker) = definition[1..].iter().find(is_marker) else { return Ok(false) };
        if definition.iter().any(|token| token.is("COLLATE")) {
            return Err("has the tenant, which is compared exactly; remove COLLATE".to_owned());
        }
        self.edits.replace(marker.range(), "");
        Ok(true)
    }
}

/// The kind of a type as a user writes it, such as `DECIMAL(12, 2)`.
pub(crate) fn kind_of_written(sql_type: &str) -> Option<ColumnKind> {
    let start = "CREATE TABLE t (c ";
    let translation = Translation::of(&format!("{start}{sql_type} )")).ok()?;
    kind_of(translation.sql.strip_prefix(start)?.split_whitespace().next()?, &translation.extensions)
}

/// The kind of a translated type. Under other names, such as STRING, SQLite would turn the text "007" into
/// the number 7.
pub(super) fn kind_of(declared: &str, extensions: &Extensions) -> Option<ColumnKind> {
    let declared = declared.to_ascii_lowercase();
    if let Some(digits) = declared.strip_prefix("real_decimal(") {
        let (precision, scale) = digits.strip_suffix(')')?.split_once(',')?;
        return Some(ColumnKind::Decimal { precision: precision.parse().ok()?, scale: scale.parse().ok()? });
    }
    let is_declared = |variants: &&Arc<Variants>| declared.ends_with(&variants.collation);
    if let Some(variants) = extensions.enums.iter().find(is_declared) {
        return Some(ColumnKind::Enum(variants.clone()));
    }
    let has = |parts: &[&str]| parts.iter().any(|part| declared.contains(part));
    match declared.as_str() {
        "" => Some(ColumnKind::Any),
        "text_timestamp" => Some(ColumnKind::Timestamp),
        "text_date" => Some(ColumnKind::Date),
        "text_uuid" => Some(ColumnKind::Uuid),
        "text_json" => Some(ColumnKind::Json),
        _ if has(&[" tenant"]) => None,
        _ if has(&["int"]) => Some(ColumnKind::Integer),
        _ if has(&["bool"]) => Some(ColumnKind::Boolean),
        _ if has(&["text", "char"]) => Some(ColumnKind::Text),
        _ if has(&["real", "floa", "doub"]) => Some(ColumnKind::Real),
        _ => None,
    }
}

/// For a `CREATE TABLE`: its name, the parenthesis of its columns, and whether it is virtual.
fn columns_of(first: Token<'_>) -> Option<(String, Token<'_>, bool)> {
    let is_virtual = first.next().is("VIRTUAL");
    let table = if is_virtual { first.next().next() } else { first.next() };
    if !first.is("CREATE") || !table.is("TABLE") {
        return None;
    }
    let name = table.after(&["IF", "NOT", "EXISTS"]).unwrap_or(table.next());
    let name = name.after(&["."]).unwrap_or(name);
    let open = name.after(&["USING"]).unwrap_or(name).next();
    open.is("(").then_some((name.name()?.into(), open, is_virtual))
}
