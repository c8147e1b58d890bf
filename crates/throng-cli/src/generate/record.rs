//! What the templates of a record need to know of its fields and of the project.

use std::collections::{BTreeMap, BTreeSet};

use minijinja::Value;

use super::{
    error::GenerateError,
    fields::{Field, Kind},
    name::PartName,
    project::ExistingProject,
};

/// The line for the manifest of each library, with the kinds that need it.
const LIBRARIES: [(&str, &str, &[&str]); 2] = [
    ("jiff", "jiff = { version = \"1\", features = [\"serde\"] }", &["date", "datetime"]),
    (
        "rust_decimal",
        "rust_decimal = { version = \"1\", default-features = false, features = [\"serde\", \"std\"] }",
        &["decimal"],
    ),
];
/// `#[derive(Table)]` refuses a field whose name ends so, also before `_digest` or `_hash`.
const SECRET_ENDINGS: [&str; 7] =
    ["api_key", "passphrase", "password", "private_key", "secret", "secret_key", "token"];

pub(super) struct Record<'a> {
    pub(super) name: &'a PartName,
    pub(super) fields: &'a [Field],
    pub(super) project: &'a ExistingProject,
    pub(super) is_public: bool,
    pub(super) is_json: bool,
}

type Variables = BTreeMap<&'static str, Value>;

impl Record<'_> {
    pub(super) fn variables(&self) -> Result<Variables, GenerateError> {
        if self.is_json && self.owner().is_some() && !self.has_library_accounts() {
            return Err(GenerateError::EarlierAccounts);
        }
        let fields = self.fields.iter().map(|field| self.field_variables(field));
        let fields = fields.collect::<Result<Vec<_>, _>>()?;
        let has_text =
            |field: &Field| matches!(field.kind, Kind::String | Kind::Text | Kind::Integer | Kind::Float);
        let label = self.fields.iter().position(|field| has_text(field) && !field.is_optional);
        let kinds = BTreeSet::from_iter(self.fields.iter().map(|field| describe(&field.kind).0));
        let manifest = format!("{}Cargo.toml", self.project.domain_folder);
        let libraries = LIBRARIES.iter().filter(|(name, _, users)| {
            users.iter().any(|kind| kinds.contains(kind))
                && !self.project.file_contains(&manifest, &format!("\n{name}"))
        });
        Ok(Variables::from([
            ("owner", self.owner().unwrap_or_default().into()),
            ("has_library", self.has_library_accounts().into()),
            ("user_id", if self.has_library_accounts() { "user.account()" } else { "&user.id" }.into()),
            ("private", (self.owner() == Some("owner")).into()),
            ("label", label.map_or(Value::from(false), |position| fields[position].clone())),
            ("kinds", kinds.iter().copied().collect()),
            ("libraries", libraries.map(|(_, line, _)| *line).collect()),
            ("fields", fields.into()),
        ]))
    }

    /// The field for the user who has created it. `owner` is the tenant's column in each table that has it.
    fn owner(&self) -> Option<&'static str> {
        let has_accounts = self.project.has(&self.project.in_domain("accounts/mod.rs"));
        has_accounts.then_some(if self.is_public { "author" } else { "owner" })
    }

    /// The accounts that release 0.1.4 has generated are code of the project, and no target of references.
    fn has_library_accounts(&self) -> bool {
        self.project.file_contains(&self.project.in_domain("accounts/mod.rs"), "throng::accounts")
    }

    fn field_variables(&self, field: &Field) -> Result<Value, GenerateError> {
        let name = field.name.module();
        if self.owner().is_some_and(|owner| name == owner || name == "owner") {
            return Err(field.refuse("it names the user who has created a record, so choose another name"));
        }
        let stem = name.trim_end_matches("_digest").trim_end_matches("_hash");
        if SECRET_ENDINGS.iter().any(|ending| stem.ends_with(ending)) {
            return Err(
                field.refuse("its pages would show this secret, so add it by hand, with `#[table(skip)]`")
            );
        }
        let (kind, mut plain_type) = describe(&field.kind);
        let format = match field.kind {
            Kind::Decimal => "Decimal",
            Kind::Date => "Date",
            Kind::DateTime => "Timestamp",
            _ => "",
        };
        // A form has no time zone, but a program does.
        if self.is_json && matches!(field.kind, Kind::DateTime) {
            plain_type = "jiff::Timestamp";
        }
        let mut variables = Variables::from([
            ("name", name.into()),
            ("title", field.name.title().into()),
            ("kind", kind.into()),
            ("type", plain_type.into()),
            ("format", format.into()),
            ("optional", field.is_optional.into()),
            ("unique", field.is_unique.into()),
        ]);
        match &field.kind {
            Kind::Enum(variants) => {
                let variant = |name: &PartName| Value::from_iter([name.type_name(), name.title()]);
                variables.insert("variants", variants.iter().map(variant).collect());
                variables.insert("type", (self.name.type_name() + &field.name.type_name()).into());
            }
            Kind::Reference(target) => variables.extend(self.target_variables(field, target)?),
            _ => {}
        }
        Ok(variables.into())
    }

    fn target_variables(&self, field: &Field, target: &PartName) -> Result<Variables, GenerateError> {
        let module = target.module();
        if module == "account" && self.has_library_accounts() {
            return Ok(Variables::from([("kind", "account".into()), ("type", "Id<Account>".into())]));
        }
        let file = self.project.in_domain(&format!("{module}/mod.rs"));
        let is_own = module == self.name.module();
        if is_own && !field.is_optional {
            return Err(field.refuse("the first record has none to refer to, so add `:optional`"));
        }
        let has_pages = self.project.file_contains(&file, "pub async fn choices(");
        let has_api = self.project.file_contains(&file, "impl Writable for ");
        if !is_own && !has_pages && !has_api {
            return Err(field.refuse(
                "no generated record has this name: generate that first, or name it, as in \
                 `parent:references:comment`",
            ));
        }
        if !is_own && !(if self.is_json { has_api } else { has_pages }) {
            return Err(field.refuse(
                "only one of the two records has `--json`: generate both alike, or add this field by hand",
            ));
        }
        let is_private = match is_own {
            true => self.owner() == Some("owner"),
            false => self.project.file_contains(&file, "#[table(tenant)]"),
        };
        let path = if is_own { String::new() } else { format!("crate::{module}::") };
        Ok(Variables::from([
            ("type", format!("Id<{path}{}>", target.type_name()).into()),
            ("target", module.into()),
            ("target_path", target.in_plural().path().into()),
            ("target_is_private", is_private.into()),
        ]))
    }
}

/// The name of a kind in the templates, and its type unless that has the name of its field or its target.
fn describe(kind: &Kind) -> (&'static str, &'static str) {
    match kind {
        Kind::String => ("string", "String"),
        Kind::Text => ("text", "String"),
        Kind::Integer => ("integer", "i64"),
        Kind::Float => ("float", "f64"),
        Kind::Decimal => ("decimal", "rust_decimal::Decimal"),
        Kind::Bool => ("bool", "bool"),
        Kind::Date => ("date", "jiff::civil::Date"),
        Kind::DateTime => ("datetime", "jiff::civil::DateTime"),
        Kind::Enum(_) => ("enum", ""),
        Kind::Reference(_) => ("reference", ""),
    }
}
