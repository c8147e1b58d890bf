//! Expands `#[server]` to messages, handlers and a client trait (pure).

mod durable;
mod fields;
mod method;
mod options;
mod persist;
mod record;
mod remote;
mod reply;
mod write;

use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::{Error, Ident, ImplItem, ItemImpl, Result, Type, Visibility, parse_quote};

pub(crate) use self::write::lints;
use self::{method::Method, options::Options};

/// A parsed `#[server]` block.
struct Server {
    options: Options,
    block: ItemImpl,
    name: Ident,
    methods: Vec<Method>,
}

/// Generates the code for a block.
///
/// After a mistake it returns the block without its `#[call]` and `#[cast]`, so that the compiler does not
/// report missing methods as well.
pub(crate) fn expand(options: TokenStream, block: ItemImpl) -> TokenStream {
    expand_with(Options::parse(options), block)
}

/// The same for `#[durable]`.
pub(crate) fn expand_durable(options: TokenStream, block: ItemImpl) -> TokenStream {
    expand_with(Options::parse_durable(options), block)
}

/// The same for `#[methods]`.
pub(crate) fn expand_methods(options: TokenStream, block: ItemImpl) -> TokenStream {
    expand_with(Options::parse_methods(options), block)
}

fn expand_with(options: Result<Options>, block: ItemImpl) -> TokenStream {
    match options.and_then(|options| Server::parse(options, block.clone())) {
        Ok(server) => server.write(),
        Err(error) => {
            let mut block = block;
            methods_of(&mut block)
                .for_each(|method| method.attrs.retain(|attribute| !method::is_mark(attribute)));
            let mut refusal = error.into_compile_error();
            block.to_tokens(&mut refusal);
            refusal
        }
    }
}

impl Server {
    fn parse(options: Options, mut block: ItemImpl) -> Result<Self> {
        let name = server_name(&block)?;
        let mut methods = Vec::new();
        let mut mistakes: Option<Error> = None;
        for method in methods_of(&mut block) {
            if options.is_record {
                record::rewrite_context(method, &name);
            }
            match Method::take(method, &name, &options) {
                Ok(method) => methods.extend(method),
                Err(error) => match &mut mistakes {
                    Some(mistakes) => mistakes.combine(error),
                    None => mistakes = Some(error),
                },
            }
        }
        if let Some(mistakes) = mistakes {
            return Err(mistakes);
        }
        if methods.is_empty() {
            return Err(Error::new_spanned(&block.self_ty, "no method is marked `#[call]` or `#[cast]`"));
        }
        if options.remote.is_some() {
            methods.iter().try_for_each(Method::check_remote_name)?;
        }
        if !options.is_durable()
            && let Some(method) = methods.iter().find(|method| method.saves_on_err)
        {
            let refusal = "`save_on_err` is for durable processes; other servers never undo a change";
            return Err(Error::new(method.name.span(), refusal));
        }
        Ok(Self { options, block, name, methods })
    }

    /// The type that has the handlers.
    fn handler_type(&self) -> TokenStream {
        let name = &self.name;
        if self.options.is_record { quote!(::throng::records::RecordServer<#name>) } else { quote!(#name) }
    }

    /// The visibility of the client trait, which includes those of all methods. A method with less visibility
    /// cannot be called from outside, because its result has the type of its message in it.
    fn visibility(&self) -> Visibility {
        let text = |method: &Method| method.visibility.to_token_stream().to_string();
        match &*self.methods {
            [first, rest @ ..] if rest.iter().all(|other| text(other) == text(first)) => {
                first.visibility.clone()
            }
            all if all.iter().any(|method| matches!(method.visibility, Visibility::Public(_))) => {
                parse_quote!(pub)
            }
            _ => parse_quote!(pub(crate)),
        }
    }

    /// Whether a method is private among methods that are not.
    fn is_internal(&self, method: &Method) -> bool {
        let is_private = |method: &Method| matches!(method.visibility, Visibility::Inherited);
        is_private(method) && !self.methods.iter().all(is_private)
    }
}

fn methods_of(block: &mut ItemImpl) -> impl Iterator<Item = &mut syn::ImplItemFn> {
    block.items.iter_mut().filter_map(|item| match item {
        ImplItem::Fn(method) => Some(method),
        _ => None,
    })
}

fn server_name(block: &ItemImpl) -> Result<Ident> {
    if let Some((of, _)) = &block.trait_ {
        return Err(Error::new_spanned(
            of,
            "`#[server]` must be on an inherent `impl` block, not on a trait implementation",
        ));
    }
    if !block.generics.params.is_empty() {
        let refusal = "`#[server]` does not support generics: write `impl Handler` for a generic server";
        return Err(Error::new_spanned(&block.generics, refusal));
    }
    match &*block.self_ty {
        Type::Path(path) if path.qself.is_none() => match path.path.get_ident() {
            Some(name) => Ok(name.clone()),
            None => Err(Error::new_spanned(path, "expected a type name without a path or generics")),
        },
        other => Err(Error::new_spanned(other, "expected a type name without a path or generics")),
    }
}

#[cfg(test)]
mod tests;
