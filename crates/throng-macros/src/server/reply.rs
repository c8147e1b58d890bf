//! Parses the reply from a method's return type.

use proc_macro2::{Group, Ident, TokenStream, TokenTree};
use quote::{ToTokens, quote};
use syn::{Error, GenericArgument, PathArguments, Result, ReturnType, Type};

/// The reply of a method.
pub(super) struct Reply {
    /// The type of the reply.
    pub(super) of: TokenStream,
    /// Whether the method returns `Result<Reply, Halt>`, so that its `?` ends the server.
    pub(super) may_halt: bool,
    pub(super) is_unit: bool,
}

impl Reply {
    pub(super) fn parse(output: &ReturnType, server: &Ident) -> Result<Self> {
        let ReturnType::Type(_, returned) = output else {
            return Ok(Self { of: quote!(()), may_halt: false, is_unit: true });
        };
        let (reply, may_halt) = match result(returned) {
            Some((reply, error)) if is_named(error, "Halt") => (reply, true),
            Some((_, error)) if is_named(error, "Exit") => {
                let refusal = "this `Exit` would be sent as the reply and would not stop the server: write \
                    `Halt` to stop it (`?` converts an `Exit` into a `Halt`)";
                return Err(Error::new_spanned(error, refusal));
            }
            _ => (&**returned, false),
        };
        if let Type::ImplTrait(hidden) = reply {
            return Err(Error::new_spanned(hidden, "a reply cannot be `impl Trait`: use a concrete type"));
        }
        let is_unit = matches!(reply, Type::Tuple(tuple) if tuple.elems.is_empty());
        Ok(Self { of: outside_impl(reply, server), may_halt, is_unit })
    }

    /// A method that creates a record replies with `()` in its place.
    pub(super) fn of_creation(output: &ReturnType, record: &Ident) -> Result<Self> {
        let is_record = |of: &Type| is_named(of, "Self") || is_named(of, &record.to_string());
        let Self { may_halt, .. } = Self::parse(output, record)?;
        let made = match output {
            ReturnType::Type(_, returned) if may_halt => result(returned).map(|(made, _)| made),
            ReturnType::Type(_, returned) => Some(&**returned),
            ReturnType::Default => None,
        };
        match (made, made.and_then(result)) {
            (Some(made), _) if is_record(made) => Ok(Self { of: quote!(()), may_halt, is_unit: true }),
            (_, Some((made, error))) if is_record(made) => {
                let error = outside_impl(error, record);
                Ok(Self { of: quote!(::core::result::Result<(), #error>), may_halt, is_unit: false })
            }
            _ => Err(Error::new_spanned(
                output,
                "a method without `self` creates the record: return `Self` or `Result<Self, Error>`, or take \
                 `&mut self`",
            )),
        }
    }
}

/// The `T` and `E` of a `Result<T, E>`.
fn result(returned: &Type) -> Option<(&Type, &Type)> {
    let Type::Path(path) = returned else { return None };
    let result = path.path.segments.last().filter(|segment| segment.ident == "Result")?;
    let PathArguments::AngleBracketed(arguments) = &result.arguments else { return None };
    let mut types = arguments.args.iter().filter_map(|argument| match argument {
        GenericArgument::Type(of) => Some(of),
        _ => None,
    });
    Some((types.next()?, types.next()?))
}

/// Whether a type has this name, with any path.
fn is_named(of: &Type, name: &str) -> bool {
    matches!(of, Type::Path(path) if path.path.segments.last().is_some_and(|last| last.ident == name))
}

/// The type with `Self` replaced by the server's name, for use outside of its `impl` block.
pub(super) fn outside_impl(of: &Type, server: &Ident) -> TokenStream {
    without_self(of.to_token_stream(), server)
}

fn without_self(tokens: TokenStream, server: &Ident) -> TokenStream {
    tokens
        .into_iter()
        .map(|token| match token {
            TokenTree::Ident(word) if word == "Self" => TokenTree::Ident(server.clone()),
            TokenTree::Group(group) => {
                let mut inside = Group::new(group.delimiter(), without_self(group.stream(), server));
                inside.set_span(group.span());
                TokenTree::Group(inside)
            }
            other => other,
        })
        .collect()
}
