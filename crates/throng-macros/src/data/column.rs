//! `#[derive(Column)]`, and the column of a field's type.

use proc_macro2::TokenStream;
use quote::{quote, quote_spanned};
use syn::{Data, DeriveInput, Error, Fields, Result, Type};

use super::{field::serde_options, types};

/// The types of other crates that a mirror knows by their names. It depends on none of these crates.
const FOREIGN: [&str; 9] = [
    "Date",
    "DateTime",
    "NaiveDate",
    "NaiveDateTime",
    "OffsetDateTime",
    "PlainDateTime",
    "PrimitiveDateTime",
    "UtcDateTime",
    "Uuid",
];
/// With these, the type's encoding does not follow from its definition.
const RESHAPING: [&str; 4] = ["into", "tag", "transparent", "untagged"];

pub(crate) fn expand(input: &DeriveInput) -> Result<TokenStream> {
    let name = &input.ident;
    let has = |words: &[&str]| {
        serde_options(&input.attrs).any(|option| words.iter().any(|word| option.path().is_ident(word)))
    };
    let fields = match &input.data {
        Data::Struct(data) => Vec::from_iter(&data.fields),
        Data::Enum(data) => Vec::from_iter(data.variants.iter().flat_map(|variant| &variant.fields)),
        Data::Union(_) => return Err(Error::new(name.span(), "a union has no column")),
    };
    if has(&["into"]) {
        let refusal = "serde converts this type: give its field `#[table(column = \"TYPE\")]` instead";
        return Err(Error::new(name.span(), refusal));
    }
    let is_plain_enum = fields.is_empty() && !has(&RESHAPING);
    if matches!(input.data, Data::Enum(_)) && !is_plain_enum {
        let refusal = "SQL cannot compare variants with data: keep that data in fields of their own, or give \
                       the field that has this type `#[table(column = \"JSON\")]`";
        return Err(Error::new(name.span(), refusal));
    }
    let has_ids = fields.iter().any(|field| types::has_id(&field.ty));
    let is_newtype = |fields: &Fields| matches!(fields, Fields::Unnamed(_)) || has(&["transparent"]);
    let sql_type = match (&input.data, fields.as_slice()) {
        (Data::Enum(_), _) => quote!(::throng::mirror::__private::enum_type::<Self>()),
        (Data::Struct(data), [only]) if is_newtype(&data.fields) => sql_type(&only.ty)?,
        _ => json_of(&fields)?,
    };
    let (parameters, arguments, bounds) = input.generics.split_for_impl();
    Ok(quote! {
        impl #parameters ::throng::mirror::Column for #name #arguments #bounds {
            const HAS_IDS: bool = #has_ids;

            fn sql_type() -> ::std::string::String {
                #sql_type
            }
        }
    })
}

/// An expression for the SQL type of a field. It does not compile if there is none.
pub(super) fn sql_type(of: &Type) -> Result<TokenStream> {
    let of = types::unwrapped(of);
    if is_decimal(of) {
        let refusal = "a decimal's column needs its digits: add `#[table(column = \"DECIMAL(12, 2)\")]`";
        return Err(Error::new_spanned(of, refusal));
    }
    if let Some(element) = types::element(of) {
        let check = check_in_json(element)?;
        return Ok(quote!({ #check ::std::string::String::from("JSON") }));
    }
    if is_foreign(of) {
        return Ok(quote_spanned! {types::span(of)=> {
            #[allow(unused_imports)]
            use ::throng::mirror::__private::ForeignColumn as _;
            ::throng::mirror::__private::ColumnOf::<#of>::sql_type()
        }});
    }
    Ok(quote_spanned!(types::span(of)=> <#of as ::throng::mirror::Column>::sql_type()))
}

/// An expression that says whether the type of a field with a column has an id within it.
pub(super) fn has_nested_ids(of: &Type) -> TokenStream {
    let of = types::unwrapped(of);
    match types::element(of) {
        Some(element) => has_nested_ids(element),
        None if is_foreign(of) => quote!(false),
        None => quote_spanned!(types::span(of)=> <#of as ::throng::mirror::Column>::HAS_IDS),
    }
}

fn is_foreign(of: &Type) -> bool {
    types::name(of).is_some_and(|name| FOREIGN.contains(&&*name))
}

fn json_of(fields: &[&syn::Field]) -> Result<TokenStream> {
    let mut checks = Vec::new();
    for field in fields {
        if serde_options(&field.attrs).any(|option| option.path().is_ident("skip")) {
            continue;
        }
        let name = field.ident.as_ref().map(ToString::to_string).unwrap_or_default();
        if types::has_secret(&field.ty) || is_secret_name(&name) {
            let refusal = "a secret must not reach SQL within JSON: give the field that has this type \
                           `#[table(skip)]`, or move the secret out of it";
            return Err(Error::new_spanned(field, refusal));
        }
        checks.push(check_in_json(&field.ty)?);
    }
    Ok(quote!(#(#checks)* ::std::string::String::from("JSON")))
}

/// Each type within JSON needs a column too, so that no unknown type brings a secret along.
fn check_in_json(of: &Type) -> Result<TokenStream> {
    if is_decimal(types::unwrapped(of)) {
        let refusal = "within JSON, SQL takes a decimal for a text: derive `Table` for its struct and give that \
                       field `#[table(flatten)]`, or give it `#[table(column = \"JSON\")]`";
        return Err(Error::new_spanned(of, refusal));
    }
    let sql_type = sql_type(of)?;
    // It is never called, because a type may contain itself.
    Ok(quote!(let _ = || #sql_type;))
}

/// Whether the name of a field suggests a secret.
pub(super) fn is_secret_name(name: &str) -> bool {
    let name = name.to_lowercase();
    let name = ["_digest", "_hash"].iter().fold(&*name, |name, suffix| name.trim_end_matches(suffix));
    let endings = ["api_key", "passphrase", "password", "private_key", "secret", "secret_key", "token"];
    endings.iter().any(|ending| name.ends_with(ending))
}

fn is_decimal(of: &Type) -> bool {
    types::name(of).is_some_and(|name| name == "Decimal" || name == "BigDecimal")
}
