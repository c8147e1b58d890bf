//! The options of `#[record(…)]` on a struct.

use proc_macro2::TokenStream;
use quote::{format_ident, quote};
use syn::{
    DeriveInput, Error, Expr, ExprArray, Ident, LitStr, Result, Token, Type, bracketed,
    meta::ParseNestedMeta,
    parenthesized,
    parse::{ParseStream, Parser},
    punctuated::Punctuated,
};

use super::field::named;

#[derive(Default)]
pub(super) struct RecordOptions {
    pub(super) name: Option<LitStr>,
    pub(super) key: Option<Type>,
    pub(super) env: Option<Type>,
    pub(super) indexes: Vec<Expr>,
    /// The fields that are unique together.
    pub(super) unique: Vec<Vec<Ident>>,
    pub(super) collections: Vec<Collection>,
    /// Further items of `impl Record`.
    pub(super) items: TokenStream,
}

pub(super) struct Collection {
    pub(super) name: Ident,
    pub(super) key: Type,
    pub(super) item: Type,
}

impl RecordOptions {
    pub(super) fn parse(input: &DeriveInput) -> Result<RecordOptions> {
        let mut options = RecordOptions::default();
        for attribute in named(&input.attrs, "record") {
            attribute.parse_args_with(|input: ParseStream<'_>| {
                if input.peek(LitStr) {
                    options.name = Some(input.parse()?);
                    input.parse::<Option<Token![,]>>()?;
                }
                syn::meta::parser(|meta| options.set(&meta)).parse2(input.parse()?)
            })?;
        }
        Ok(options)
    }

    fn set(&mut self, meta: &ParseNestedMeta<'_>) -> Result<()> {
        let option = meta.path.require_ident()?.to_string();
        match option.as_str() {
            "key" => self.key = Some(meta.value()?.parse()?),
            "env" => self.env = Some(meta.value()?.parse()?),
            "indexes" => self.indexes.extend(meta.value()?.parse::<ExprArray>()?.elems),
            "unique" => self.unique.push(names(meta)?),
            "collection" => self.collections.push(Collection::parse(meta)?),
            option => self.items.extend(item_of_record(option, meta)?),
        }
        Ok(())
    }
}

impl Collection {
    fn parse(meta: &ParseNestedMeta<'_>) -> Result<Collection> {
        let parse = || {
            let input;
            parenthesized!(input in meta.input);
            let name = input.parse()?;
            input.parse::<Token![:]>()?;
            let key = input.parse()?;
            input.parse::<Token![=>]>()?;
            Ok(Collection { name, key, item: input.parse()? })
        };
        let advice = "expected a name, and the types of its keys and items: `collection(lines: u64 => Line)`";
        parse().map_err(|error: Error| Error::new(error.span(), advice))
    }
}

/// The names in `option = [one, other]`. In parentheses, clippy would take a name in two lists for a mistake.
pub(super) fn names(meta: &ParseNestedMeta<'_>) -> Result<Vec<Ident>> {
    let parse = || {
        let value = meta.value()?;
        let input;
        bracketed!(input in value);
        Punctuated::<Ident, Token![,]>::parse_separated_nonempty(&input)
    };
    Ok(parse().map_err(|_| meta.error("expected a list of fields: `= [one, other]`"))?.into_iter().collect())
}

fn item_of_record(option: &str, meta: &ParseNestedMeta<'_>) -> Result<TokenStream> {
    let durable = quote!(::throng::durable::Durable<::throng::records::RecordServer<Self>>);
    let value = || meta.value()?.parse::<Expr>();
    Ok(match option {
        "removed" => {
            let fields = value()?;
            quote!(const REMOVED: &'static [&'static str] = &#fields;)
        }
        "version" | "version_max" => {
            let constant = format_ident!("{}", option.to_uppercase());
            let version = value()?;
            quote!(const #constant: u32 = #version;)
        }
        "configure" => {
            let configure = value()?;
            quote! {
                fn configure(__durable: #durable) -> #durable {
                    let __configure: fn(#durable) -> _ = #configure;
                    __configure(__durable)
                }
            }
        }
        "migrate" => {
            let migrate = value()?;
            quote! {
                fn migrate(
                    __from: u32,
                    __stored: ::throng::durable::Stored<'_>,
                ) -> ::core::result::Result<::core::option::Option<Self>, ::throng::durable::MigrateError> {
                    let __migrate: fn(u32, ::throng::durable::Stored<'_>) -> ::core::result::Result<_, _> = #migrate;
                    __migrate(__from, __stored).map(::core::convert::Into::into)
                }
            }
        }
        _ => {
            return Err(meta.error(
                "expected the name in quotes, `collection(…)`, `unique = […]`, `key`, `env`, `indexes`, `removed`, \
                 `version`, `version_max`, `migrate` or `configure`",
            ));
        }
    })
}
