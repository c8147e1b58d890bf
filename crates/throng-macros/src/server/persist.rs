//! What `#[durable]` adds to a server: the struct is its own state.

use proc_macro2::TokenStream;
use quote::{format_ident, quote, quote_spanned};
use syn::{
    Error, Expr, ExprArray, LitStr, Result, Token, Type,
    meta::ParseNestedMeta,
    parse::{Parse, ParseStream, Parser},
    parse_quote,
};

use super::{Server, write::lints};

/// The options of `#[durable(…)]`.
pub(super) struct PersistOptions {
    name: LitStr,
    /// The name with which stored messages begin.
    pub(super) server: LitStr,
    key: Type,
    env: Type,
    configure: Option<Expr>,
    /// Further items of `impl Persist`.
    items: TokenStream,
}

impl Parse for PersistOptions {
    fn parse(input: ParseStream<'_>) -> Result<Self> {
        let name: LitStr = input.parse().map_err(|error| {
            Error::new(
                error.span(),
                "begin with the name of these processes in the store: `#[durable(\"orders\")]`",
            )
        })?;
        if !input.is_empty() {
            input.parse::<Token![,]>()?;
        }
        let mut options = PersistOptions {
            server: name.clone(),
            name,
            key: parse_quote!(::std::string::String),
            env: parse_quote!(()),
            configure: None,
            items: TokenStream::new(),
        };
        syn::meta::parser(|meta| options.set(&meta)).parse2(input.parse()?)?;
        Ok(options)
    }
}

impl PersistOptions {
    fn set(&mut self, meta: &ParseNestedMeta<'_>) -> Result<()> {
        match meta.path.require_ident()?.to_string().as_str() {
            "server" => self.server = meta.value()?.parse()?,
            "key" => self.key = meta.value()?.parse()?,
            "env" => self.env = meta.value()?.parse()?,
            "configure" => self.configure = Some(meta.value()?.parse()?),
            option => self.items.extend(item_of_persist(option, meta)?),
        }
        Ok(())
    }
}

fn item_of_persist(option: &str, meta: &ParseNestedMeta<'_>) -> Result<TokenStream> {
    let constant = format_ident!("{}", option.trim_start_matches("r#").to_uppercase());
    let list = |of: TokenStream| {
        let elements = meta.value()?.parse::<ExprArray>()?.elems.into_iter();
        Ok(
            quote!(const #constant: &'static [&'static dyn ::throng::queries::#of<Self>] = &[#(&#elements),*];),
        )
    };
    match option {
        "indexes" => list(quote!(AnyIndex)),
        "collections" => list(quote!(AnyCollection)),
        "removed" => {
            let fields: ExprArray = meta.value()?.parse()?;
            Ok(quote!(const REMOVED: &'static [&'static str] = &#fields;))
        }
        "version" | "version_max" => {
            let version: Expr = meta.value()?.parse()?;
            Ok(quote!(const #constant: u32 = #version;))
        }
        "migrate" => {
            let migrate: Expr = meta.value()?.parse()?;
            Ok(quote! {
                fn migrate(
                    __from: u32,
                    __stored: ::throng::durable::Stored<'_>,
                ) -> ::core::result::Result<Self, ::throng::durable::MigrateError> {
                    let __migrate: fn(u32, ::throng::durable::Stored<'_>) -> _ = #migrate;
                    __migrate(__from, __stored)
                }
            })
        }
        _ => Err(meta.error(
            "expected `key`, `env`, `indexes`, `collections`, `removed`, `version`, `version_max`, `migrate`, \
             `configure` or `server`",
        )),
    }
}

impl Server {
    pub(super) fn write_persist(&self, options: &PersistOptions) -> TokenStream {
        let PersistOptions { name, key, env, items, .. } = options;
        let server = &self.name;
        let state = quote_spanned!(server.span()=> type State = #server; const INIT_ONLY_LOADS: bool = true;);
        let configure = options.configure.iter();
        let constructors = self.write_constructors();
        quote! {
            impl ::throng::GenServer for #server {
                type Args = #key;

                async fn init(_: Self::Args, __ctx: &mut ::throng::Ctx<Self>) -> ::throng::Init<Self> {
                    ::core::result::Result::Ok(::throng::durable::DurableCtx::load(__ctx).await?)
                }
            }

            impl ::throng::durable::Persist for #server {
                #state
                #items

                fn state(&self) -> &Self {
                    self
                }
            }

            impl ::throng::app::DurablePart for #server {
                const STORED_AS: &'static str = #name;
                type Env = #env;

                #(fn configure(__durable: ::throng::durable::Durable<Self>) -> ::throng::durable::Durable<Self> {
                    let __configure: fn(::throng::durable::Durable<Self>) -> _ = #configure;
                    __configure(__durable)
                })*
            }

            #constructors
        }
    }

    /// `Order::MESSAGE.place(…)`, since the types of messages have no names for users.
    pub(super) fn write_constructors(&self) -> TokenStream {
        let server = &self.name;
        let holder = format_ident!("__{server}Messages");
        let lints = lints();
        let constructors = self.methods.iter().map(|method| {
            let super::Method { visibility, name, message, conditions, .. } = method;
            let arguments = method.fields().map(|(name, of)| quote!(#name: #of));
            let value = method.value();
            quote!(#(#conditions)* #visibility fn #name(self #(, #arguments)*) -> #message { #value })
        });
        quote! {
            #[doc(hidden)]
            #lints
            pub struct #holder;

            #[doc(hidden)]
            #lints
            impl #holder {
                #(#constructors)*
            }

            #lints
            impl #server {
                /// Its methods build the messages of this process, for timers and posts.
                pub const MESSAGE: #holder = #holder;
            }
        }
    }
}
