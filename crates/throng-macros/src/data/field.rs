//! The fields of a struct, with their attributes of serde and of `#[record]`.

use syn::{
    Attribute, Data, DeriveInput, Error, Expr, ExprLit, Fields, Ident, Lit, Meta, Result, Token, Type,
    ext::IdentExt, punctuated::Punctuated,
};

pub(super) struct Field<'a> {
    pub(super) ident: &'a Ident,
    /// The name by which serde knows it.
    pub(super) name: String,
    pub(super) of: &'a Type,
    pub(super) attributes: &'a [Attribute],
    /// Whether serde stores it.
    pub(super) is_stored: bool,
    /// Whether serde reads it, but does not write it.
    pub(super) is_only_read: bool,
    pub(super) is_flattened: bool,
    /// Whether serde writes it by a function, so that its type may lack `Serialize`.
    pub(super) has_own_serializer: bool,
    pub(super) is_unique: bool,
    pub(super) is_creation_time: bool,
    pub(super) on_delete: Option<OnDelete>,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum OnDelete {
    Delete,
    Clear,
    Keep,
}

impl<'a> Field<'a> {
    pub(super) fn all(input: &'a DeriveInput, derive: &str) -> Result<Vec<Field<'a>>> {
        let refuse = |what| Error::new(input.ident.span(), format!("`#[derive({derive})]` needs {what}"));
        if !input.generics.params.is_empty() {
            return Err(refuse("a type without generic parameters"));
        }
        let fields = match &input.data {
            Data::Struct(data) if !matches!(data.fields, Fields::Unnamed(_)) => &data.fields,
            _ => return Err(refuse("a struct with named fields; put this type into a field of one")),
        };
        let case = serde_text(&input.attrs, "rename_all");
        fields.iter().map(|field| Field::parse(field, case.as_deref())).collect()
    }

    /// Whether it has references that a deletion follows.
    pub(super) fn is_reference(&self) -> bool {
        matches!(self.on_delete, Some(OnDelete::Delete | OnDelete::Clear))
    }

    fn parse(field: &'a syn::Field, case: Option<&str>) -> Result<Field<'a>> {
        let ident = field.ident.as_ref().expect("the fields are named");
        let has = |word| serde_options(&field.attrs).any(|option| option.path().is_ident(word));
        let renamed = serde_text(&field.attrs, "rename");
        let mut parsed = Field {
            ident,
            name: renamed.unwrap_or_else(|| in_case(&ident.unraw().to_string(), case)),
            of: &field.ty,
            attributes: &field.attrs,
            is_stored: !has("skip") && !has("skip_serializing"),
            is_only_read: has("skip_serializing") && !has("skip_deserializing"),
            is_flattened: has("flatten"),
            has_own_serializer: has("with") || has("serialize_with"),
            is_unique: false,
            is_creation_time: false,
            on_delete: None,
        };
        for attribute in named(&field.attrs, "record") {
            attribute.parse_nested_meta(|meta| {
                match meta.path.require_ident()?.to_string().as_str() {
                    "unique" => parsed.is_unique = true,
                    "created_at" => parsed.is_creation_time = true,
                    "on_delete" => parsed.on_delete = Some(OnDelete::parse(&meta.value()?.parse()?)?),
                    _ => {
                        return Err(meta.error(
                            "expected `unique`, `on_delete = …` or `created_at`; indexes, the tenant and \
                             columns belong into `#[table(…)]`",
                        ));
                    }
                }
                Ok(())
            })?;
        }
        if !parsed.is_stored && (parsed.is_unique || parsed.is_reference()) {
            return Err(Error::new(ident.span(), "serde skips this field, so it is not stored"));
        }
        Ok(parsed)
    }
}

impl OnDelete {
    fn parse(word: &Ident) -> Result<OnDelete> {
        match word.to_string().as_str() {
            "delete" => Ok(OnDelete::Delete),
            "clear" => Ok(OnDelete::Clear),
            "keep" => Ok(OnDelete::Keep),
            _ => Err(Error::new(word.span(), "expected `delete`, `clear` or `keep`")),
        }
    }
}

pub(super) fn named<'a>(attributes: &'a [Attribute], name: &'a str) -> impl Iterator<Item = &'a Attribute> {
    attributes.iter().filter(move |attribute| attribute.path().is_ident(name))
}

/// The field of this name.
pub(super) fn find<'a, 'b>(fields: &'a [Field<'b>], name: &Ident) -> Result<&'a Field<'b>> {
    let found = fields.iter().find(|field| field.ident == name);
    found.ok_or_else(|| Error::new(name.span(), format!("the struct has no field `{name}`")))
}

/// serde reports its own mistakes.
pub(super) fn serde_options(attributes: &[Attribute]) -> impl Iterator<Item = Meta> {
    named(attributes, "serde").flat_map(|attribute| options_of(&attribute.meta))
}

fn options_of(list: &Meta) -> Punctuated<Meta, Token![,]> {
    let options = list.require_list().and_then(|list| list.parse_args_with(Punctuated::parse_terminated));
    options.unwrap_or_default()
}

/// The text of `option = "…"`, or of `option(deserialize = "…")`.
fn serde_text(attributes: &[Attribute], option: &str) -> Option<String> {
    let found = serde_options(attributes).find(|found| found.path().is_ident(option))?;
    let inner = options_of(&found).into_iter().find(|inner| inner.path().is_ident("deserialize"));
    match &inner.as_ref().unwrap_or(&found).require_name_value().ok()?.value {
        Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value()),
        _ => None,
    }
}

/// As serde's `rename_all`.
fn in_case(name: &str, case: Option<&str>) -> String {
    let capitalize = |word: &str| {
        let mut letters = word.chars();
        letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect::<String>()
    };
    match case {
        Some("UPPERCASE" | "SCREAMING_SNAKE_CASE") => name.to_ascii_uppercase(),
        Some("kebab-case") => name.replace('_', "-"),
        Some("SCREAMING-KEBAB-CASE") => name.to_ascii_uppercase().replace('_', "-"),
        Some("PascalCase") => name.split('_').map(capitalize).collect(),
        Some("camelCase") => {
            let mut words = name.split('_').filter(|word| !word.is_empty());
            words.next().map(str::to_owned).into_iter().chain(words.map(capitalize)).collect()
        }
        _ => name.to_owned(),
    }
}
