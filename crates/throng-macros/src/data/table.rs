//! `#[derive(Table)]`.

use proc_macro2::TokenStream;
use quote::{quote, quote_spanned};
use syn::{DeriveInput, Error, Ident, LitStr, Result, ext::IdentExt};

use super::{
    column::{has_nested_ids, is_secret_name, sql_type},
    field::{Field, named},
    record_options::names,
    types,
};

const NESTED_ID: &str = "a deletion does not follow an id within a field's value: move it into a field of the \
                         record or the item, or accept that with `#[record(on_delete = keep)]` on this field";

/// The options of `#[table(…)]` on a field.
#[derive(Default)]
struct ColumnOptions {
    is_skipped: bool,
    is_indexed: bool,
    is_tenant: bool,
    is_flattened: bool,
    is_shared: bool,
    sql_type: Option<LitStr>,
}

pub(crate) fn expand(input: &DeriveInput) -> Result<TokenStream> {
    let name = &input.ident;
    let fields = Field::all(input, "Table")?;
    let private = quote!(::throng::records::__private);
    let mut statements = Vec::new();
    let mut values = Vec::new();
    let mut id_checks = Vec::new();
    for field in &fields {
        let options = ColumnOptions::parse(field)?;
        if field.is_reference() {
            let Field { name, of, .. } = field;
            statements.push(
                quote!(__table.reference(#name, #private::reference_field::<#of>(#name, false).target);),
            );
            statements.extend(options.is_shared.then(|| quote!(__table.shared_reference(#name);)));
        }
        if options.is_skipped || !field.is_stored || types::has_secret(field.of) {
            continue;
        }
        let Field { ident, of, .. } = field;
        if options.is_flattened || field.is_flattened {
            id_checks.extend(refuse_nested_ids(field, &quote!(<#of as ::throng::mirror::Table>::HAS_IDS)));
            statements
                .push(quote_spanned!(types::span(of)=> <#of as ::throng::mirror::Table>::describe(__table);));
            values.push(
                quote_spanned!(types::span(of)=> ::throng::mirror::Table::values(&self.#ident, __values);),
            );
        } else {
            statements.push(describe_column(field, &options)?);
            if options.sql_type.is_none() {
                id_checks.extend(refuse_nested_ids(field, &has_nested_ids(of)));
            }
            values.push(quote!(__values.add(&self.#ident);));
        }
    }
    statements.extend(table_options(input, &fields)?);
    let has_ids = fields.iter().any(|field| field.is_stored && types::has_id(field.of));
    Ok(quote! {
        impl ::throng::mirror::Table for #name {
            const HAS_IDS: bool = {
                #(#id_checks)*
                #has_ids
            };

            fn describe(__table: &mut ::throng::mirror::__private::TableDescription) {
                #(#statements)*
            }

            fn values(&self, __values: &mut ::throng::mirror::__private::Values) {
                #(#values)*
            }
        }

        const _: bool = <#name as ::throng::mirror::Table>::HAS_IDS;

        impl #name {
            #[doc(hidden)]
            pub fn __row(&self) -> #private::Row {
                static CHECK: ::std::sync::LazyLock<::throng::mirror::__private::RowCheck> =
                    ::std::sync::LazyLock::new(::throng::mirror::__private::RowCheck::of::<#name>);
                CHECK.row(self)
            }
        }
    })
}

fn refuse_nested_ids(field: &Field<'_>, has_ids: &TokenStream) -> Option<TokenStream> {
    let check = quote_spanned!(types::span(field.of)=> ::core::assert!(!#has_ids, #NESTED_ID););
    field.on_delete.is_none().then_some(check)
}

fn describe_column(field: &Field<'_>, options: &ColumnOptions) -> Result<TokenStream> {
    let name = &field.name;
    if options.sql_type.is_none() && is_secret_name(&field.ident.to_string()) {
        let refusal = "this looks like a secret, which `throng sql` would show: add `#[table(skip)]`, or \
                       `#[table(column = \"TEXT\")]` if it is none";
        return Err(Error::new(field.ident.span(), refusal));
    }
    let column_type = match &options.sql_type {
        Some(written) => quote!(::std::string::String::from(#written)),
        None => sql_type(field.of)?,
    };
    let mut statements = quote!(__table.column(#name, #column_type););
    if options.is_tenant {
        statements.extend(quote!(__table.tenant(#name);));
    }
    match types::element(field.of) {
        Some(element) if options.is_indexed => {
            let element_type = sql_type(element)?;
            statements.extend(quote!(__table.list(#name, #element_type);));
        }
        None if options.is_indexed || field.is_unique || field.is_reference() => {
            statements.extend(quote!(__table.index(&[#name]);));
        }
        _ => {}
    }
    Ok(statements)
}

/// A name that is no field may be that of a key's column. The mirror checks that at its start.
fn table_options(input: &DeriveInput, fields: &[Field<'_>]) -> Result<Vec<TokenStream>> {
    let column = |name: &Ident| match fields.iter().find(|field| field.ident == name) {
        Some(field) => field.name.clone(),
        None => name.unraw().to_string(),
    };
    let mut statements = Vec::new();
    for attribute in named(&input.attrs, "table") {
        attribute.parse_nested_meta(|meta| {
            let option = meta.path.require_ident()?;
            statements.push(match option.to_string().as_str() {
                "name" => {
                    let name: LitStr = meta.value()?.parse()?;
                    quote!(__table.name(#name);)
                }
                "shared" => quote!(__table.shared();),
                "tenant" => {
                    let name = column(&meta.value()?.parse()?);
                    quote!(__table.tenant(#name);)
                }
                "index" | "key" => {
                    let names = Vec::from_iter(names(&meta)?.iter().map(column));
                    quote!(__table.#option(&[#(#names),*]);)
                }
                _ => {
                    return Err(
                        meta.error("expected `index = […]`, `key = […]`, `tenant`, `shared` or `name`")
                    );
                }
            });
            Ok(())
        })?;
    }
    Ok(statements)
}

impl ColumnOptions {
    fn parse(field: &Field<'_>) -> Result<ColumnOptions> {
        let mut options = ColumnOptions::default();
        for attribute in named(field.attributes, "table") {
            attribute.parse_nested_meta(|meta| {
                match meta.path.require_ident()?.to_string().as_str() {
                    "skip" => options.is_skipped = true,
                    "index" => options.is_indexed = true,
                    "tenant" => options.is_tenant = true,
                    "flatten" => options.is_flattened = true,
                    "shared" if field.is_reference() => options.is_shared = true,
                    "shared" => {
                        return Err(meta.error("only a reference, or the whole struct, can be `shared`"));
                    }
                    "column" => options.sql_type = Some(meta.value()?.parse()?),
                    "unique" => {
                        return Err(meta.error("a record keeps a value unique: write `#[record(unique)]`"));
                    }
                    _ => {
                        return Err(meta.error(
                            "expected `index`, `tenant`, `skip`, `flatten`, `shared` or `column = \"…\"`",
                        ));
                    }
                }
                Ok(())
            })?;
        }
        let has_no_column = options.is_skipped
            || options.is_flattened
            || field.is_flattened
            || !field.is_stored
            || types::has_secret(field.of);
        if has_no_column && (options.is_tenant || options.is_indexed || options.sql_type.is_some()) {
            let refusal = "this field is skipped, flattened or a secret, so it has no column of its own";
            return Err(Error::new(field.ident.span(), refusal));
        }
        Ok(options)
    }
}
