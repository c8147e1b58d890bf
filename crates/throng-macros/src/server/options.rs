//! The options of the attributes, and the names of messages.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Attribute, Error, Ident, LitStr, Meta, Path, Result, Token, punctuated::Punctuated};

use super::persist::PersistOptions;

/// The options of `#[server(…)]`.
#[derive(Default)]
pub(super) struct Options {
    pub(super) krate: Option<Path>,
    pub(super) client: Option<Ident>,
    /// The name of the server type between nodes.
    pub(super) remote: Option<LitStr>,
    /// The name of the server type in a store.
    pub(super) durable: Option<LitStr>,
    /// Only `#[durable]` has these.
    pub(super) persist: Option<PersistOptions>,
    /// Whether the attribute is `#[methods]`.
    pub(super) is_record: bool,
}

impl Options {
    pub(super) fn parse(tokens: TokenStream) -> Result<Self> {
        let mut options = Self::default();
        let parser = syn::meta::parser(|meta| {
            if meta.path.is_ident("crate") {
                options.krate = Some(meta.value()?.call(Path::parse_mod_style)?);
                Ok(())
            } else if meta.path.is_ident("client") {
                options.client = Some(meta.value()?.parse()?);
                Ok(())
            } else if meta.path.is_ident("remote") {
                options.remote = Some(meta.value()?.parse()?);
                Ok(())
            } else if meta.path.is_ident("durable") {
                options.durable = Some(meta.value()?.parse()?);
                Ok(())
            } else {
                Err(meta.error(
                    "expected `client = Name`, `durable = \"name\"`, `remote = \"name\"` or `crate = path`",
                ))
            }
        });
        syn::parse::Parser::parse2(parser, tokens)?;
        Ok(options)
    }

    pub(super) fn parse_durable(tokens: TokenStream) -> Result<Self> {
        let persist: PersistOptions = syn::parse2(tokens)?;
        Ok(Self { durable: Some(persist.server.clone()), persist: Some(persist), ..Self::default() })
    }

    pub(super) fn parse_methods(tokens: TokenStream) -> Result<Self> {
        if !tokens.is_empty() {
            return Err(Error::new_spanned(tokens, "the options of a record belong into `#[record(…)]`"));
        }
        Ok(Self { is_record: true, ..Self::default() })
    }

    pub(super) fn is_durable(&self) -> bool {
        self.durable.is_some() || self.is_record
    }

    /// The path of the crate that has the traits of durable processes.
    pub(super) fn durable_crate(&self) -> TokenStream {
        match self.krate {
            Some(_) => quote!(::throng_durable),
            None => quote!(::throng::durable),
        }
    }

    /// The path of the crate that has Throng's traits.
    pub(super) fn krate(&self) -> TokenStream {
        self.krate.as_ref().map_or_else(|| quote!(::throng), |krate| quote!(#krate))
    }
}

/// The options of `#[call(…)]` and `#[cast(…)]`.
#[derive(Default)]
pub(super) struct Mark {
    pub(super) message: Option<Ident>,
    pub(super) derives: Vec<Path>,
    pub(super) saves_on_err: bool,
}

impl Mark {
    pub(super) fn parse(attribute: &Attribute) -> Result<Self> {
        let mut mark = Self::default();
        if matches!(attribute.meta, Meta::Path(_)) {
            return Ok(mark);
        }
        attribute.parse_nested_meta(|meta| {
            if meta.path.is_ident("message") {
                mark.message = Some(meta.value()?.parse()?);
                Ok(())
            } else if meta.path.is_ident("derive") {
                let paths;
                syn::parenthesized!(paths in meta.input);
                let paths = Punctuated::<Path, Token![,]>::parse_terminated(&paths)?;
                mark.derives.extend(paths);
                Ok(())
            } else if meta.path.is_ident("save_on_err") {
                mark.saves_on_err = true;
                Ok(())
            } else {
                Err(meta.error("expected `message = Name`, `derive(…)` or `save_on_err`"))
            }
        })?;
        Ok(mark)
    }
}

/// Common names that a message must not hide in its module.
const RESERVED: [&str; 11] =
    ["Box", "Ctx", "Err", "Halt", "None", "Ok", "Option", "Result", "Some", "String", "Vec"];

/// Derives the message's name from the method's: `WithdrawAll` from `withdraw_all`.
pub(super) fn message_name(method: &Ident) -> Result<Ident> {
    let words = method.to_string();
    let name: String = words
        .trim_start_matches("r#")
        .split('_')
        .filter_map(|word| {
            let mut chars = word.chars();
            let first = chars.next()?;
            Some(first.to_uppercase().chain(chars).collect::<String>())
        })
        .collect();
    if RESERVED.contains(&name.as_str()) {
        let refusal = format!(
            "the generated message type would shadow the standard `{name}`: rename it with `message = Name`"
        );
        return Err(Error::new(method.span(), refusal));
    }
    match syn::parse_str::<Ident>(&name) {
        Ok(name) => Ok(Ident::new(&name.to_string(), method.span())),
        Err(_) => Err(Error::new(
            method.span(),
            "cannot derive a message type name from this method name: set it with `message = Name`",
        )),
    }
}
